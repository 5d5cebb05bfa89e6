package server

import (
	"context"
	"net"
	"syscall"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
)

const (
	gatherTime    = 2 * time.Millisecond
	gatherBytes   = 64 << 10
	maxQuickReads = 4
)

// gatheringConn is the socket of a replication session. The server writes each change by itself, and to wake up for each would
// cost more than all other work. So after some small reads in quick succession, messages are left to gather for a moment. This
// happens below TLS, whose reads return one message each however many have come.
type gatheringConn struct {
	net.Conn
	buffer, unread []byte

	readAt     time.Time
	quickReads int
}

// gathering returns a function that dials a gatheringConn.
func gathering(dial pgconn.DialFunc) pgconn.DialFunc {
	return func(ctx context.Context, network, address string) (net.Conn, error) {
		conn, err := dial(ctx, network, address)
		if err != nil {
			return nil, err
		}
		return newGatheringConn(conn), nil
	}
}

func newGatheringConn(conn net.Conn) *gatheringConn {
	return &gatheringConn{Conn: conn, buffer: make([]byte, readBufferBytes)}
}

func (c *gatheringConn) Read(p []byte) (int, error) {
	if len(c.unread) == 0 {
		if err := c.fill(); err != nil {
			return 0, err
		}
	}

	n := copy(p, c.unread)
	c.unread = c.unread[n:]
	return n, nil
}

func (c *gatheringConn) fill() error {
	if pause := gatherTime - time.Since(c.readAt); c.quickReads >= maxQuickReads && pause > 0 {
		setLowWaterMark(c.Conn, gatherBytes) // or each packet would wake Go's poller, although nobody reads
		time.Sleep(pause)
		setLowWaterMark(c.Conn, 1)
	}

	n, err := c.Conn.Read(c.buffer)
	if n == 0 {
		return err
	}

	now := time.Now()
	if c.quickReads++; n >= gatherBytes || now.Sub(c.readAt) > 3*gatherTime {
		c.quickReads = 0
	}
	c.unread, c.readAt = c.buffer[:n], now
	return nil
}

// setLowWaterMark sets the number of bytes from which a socket counts as readable. A tunnel has no such mark.
func setLowWaterMark(conn net.Conn, bytes int) {
	socket, isSocket := conn.(syscall.Conn)
	if !isSocket {
		return
	}
	if raw, err := socket.SyscallConn(); err == nil {
		_ = raw.Control(func(fd uintptr) { _ = syscall.SetsockoptInt(int(fd), syscall.SOL_SOCKET, syscall.SO_RCVLOWAT, bytes) })
	}
}
