package dial

import (
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"syscall"
)

// A channel of SSH has no deadlines, and the drivers need those to cancel statements and to notice silent servers. They also
// recognize a broken connection by the errors of a socket. So a driver gets one end of a pair of sockets, and two goroutines copy
// between the other end and the channel. The pair has no address, so no other process can connect to it.

// bridge returns a socket that leads to a channel. When either has ended, it closes both, and calls release.
func bridge(channel net.Conn, address string, release func()) (net.Conn, error) {
	near, far, err := socketPair()
	if err != nil {
		_ = channel.Close()
		release()
		return nil, &Error{Key: HostKey, Text: fmt.Sprintf("opening a socket for the SSH tunnel: %v", err), IsTransient: true}
	}

	go func() {
		_, _ = io.Copy(far, channel) // the driver sees that the connection has ended
		_ = far.Close()
	}()
	go func() {
		_, _ = io.Copy(channel, far)
		_ = channel.Close()
		release()
	}()
	return tunneledConn{near, remoteAddress(address)}, nil
}

func socketPair() (near, far *net.UnixConn, err error) {
	syscall.ForkLock.RLock() // so that no child process inherits the sockets
	pair, err := syscall.Socketpair(syscall.AF_UNIX, syscall.SOCK_STREAM, 0)
	if err == nil {
		syscall.CloseOnExec(pair[0])
		syscall.CloseOnExec(pair[1])
	}
	syscall.ForkLock.RUnlock()
	if err != nil {
		return nil, nil, err
	}

	near, nearErr := asConn(pair[0])
	far, farErr := asConn(pair[1])
	switch {
	case nearErr == nil && farErr == nil:
		return near, far, nil
	case nearErr == nil:
		_ = near.Close()
	case farErr == nil:
		_ = far.Close()
	}
	return nil, nil, errors.Join(nearErr, farErr)
}

// asConn returns a connection for a socket, and closes the descriptor.
func asConn(descriptor int) (*net.UnixConn, error) {
	file := os.NewFile(uintptr(descriptor), "SSH tunnel")
	defer file.Close()

	conn, err := net.FileConn(file)
	if err != nil {
		return nil, err
	}
	return conn.(*net.UnixConn), nil
}

// tunneledConn is a socket that has the database as its peer. PostgreSQL's driver dials that address to cancel a statement.
type tunneledConn struct {
	*net.UnixConn
	remote remoteAddress
}

func (c tunneledConn) RemoteAddr() net.Addr { return c.remote }

// remoteAddress is a host and a port that only the SSH server may be able to resolve.
type remoteAddress string

func (remoteAddress) Network() string  { return "tcp" }
func (a remoteAddress) String() string { return string(a) }
