//go:build !linux && !darwin

package localsocket

import (
	"errors"
	"net"
)

func peerUID(*net.UnixConn) (int, error) {
	return 0, errors.New("the client's user id is only known on Linux and macOS")
}
