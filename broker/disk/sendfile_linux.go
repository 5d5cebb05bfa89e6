package disk

import (
	"errors"
	"io"
	"net"
	"sync/atomic"

	"golang.org/x/sys/unix"
)

// canSendFiles is false once a file system has said that it doesn't support sendfile.
var canSendFiles atomic.Bool

func init() { canSendFiles.Store(true) }

// SendTo uses the system call sendfile, which copies nothing: the connection sends the pages of the page cache. It
// respects the connection's write deadline.
func (f osFile) SendTo(c *net.TCPConn, off int64, n int) error {
	file, err := f.SyscallConn()
	if err != nil {
		return err
	}
	socket, err := c.SyscallConn()
	if err != nil {
		return err
	}

	var sendErr, socketErr error
	fileErr := file.Control(func(from uintptr) {
		socketErr = socket.Write(func(to uintptr) (done bool) {
			done, sendErr = sendFile(int(to), int(from), &off, &n)
			return done
		})
	})
	if err := errors.Join(fileErr, socketErr); err != nil {
		return err
	}

	isUnsupported := errors.Is(sendErr, unix.EINVAL) || errors.Is(sendErr, unix.ENOSYS) || errors.Is(sendErr, unix.EOPNOTSUPP)
	if isUnsupported {
		canSendFiles.Store(false)
		return copyTo(c, f, off, n)
	}
	return sendErr
}

// sendFile sends until nothing is left, or until the socket takes no more for now. In the second case it returns false.
// off and n are moved to what is left.
func sendFile(to, from int, off *int64, n *int) (done bool, err error) {
	for *n > 0 {
		sent, err := unix.Sendfile(to, from, off, *n)
		switch {
		case errors.Is(err, unix.EINTR):
			continue
		case errors.Is(err, unix.EAGAIN):
			return false, nil
		case err != nil:
			return true, err
		case sent == 0:
			return true, io.ErrUnexpectedEOF
		}
		*n -= sent
	}
	return true, nil
}
