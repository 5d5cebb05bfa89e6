//go:build !linux

package localuser

import (
	"errors"
	"net"
)

// PeerOf returns an error, since only Linux tells who owns the other end of a TCP connection.
func PeerOf(net.Conn) (uid int, err error) { return 0, errors.ErrUnsupported }
