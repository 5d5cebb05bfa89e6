package kafka

import (
	"context"
	"encoding/binary"
	"errors"
	"io"
	"net"
	"sync/atomic"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// A broker sends a batch of any size, however little a fetch asks for. All tasks of an owner could get such an answer at the
// same moment, so it must not even be read without room. It can't wait in the connection either, where it would hold the
// memory that the broker has for everybody's answers. So the connection is ended, and the next one is made when there is room.

var errNoRoomForAnswer = errors.New("the memory of the connector's owner has no room for a large answer now")

// isLarge reports whether an answer is larger than one that keeps to the limits of its fetch, with a usual batch too many.
func (m *fetchMeter) isLarge(bytes int) bool {
	return bytes > m.account.BufferSize(maxFetchPerBroker)+maxFetchPerPartition
}

// guard returns a dialer whose connections refuse large answers to fetches while there is no room for them.
func (m *fetchMeter) guard(dial Dialer) Dialer {
	return func(ctx context.Context, network, address string) (net.Conn, error) {
		if bytes := int(m.refused.Swap(0)); bytes > 0 {
			if err := m.account.ReserveFetch(ctx, bytes); err != nil {
				m.refused.Store(int64(bytes))
				return nil, err
			}
			m.mu.Lock()
			m.noteExpected(bytes)
			m.mu.Unlock()
		}

		conn, err := dial(ctx, network, address)
		if err != nil {
			return nil, err
		}
		return &guardedConn{Conn: conn, meter: m}, nil
	}
}

// admit reports whether a large answer may be read, and reserves the memory for it.
func (m *fetchMeter) admit(bytes int) bool {
	reserve := m.account.TryReserveUrgentFetch
	if m.waits {
		reserve = m.account.TryReserveFetch
	}

	expected := maxDecodedRatio * bytes
	if !reserve(expected) {
		if m.waits {
			m.refused.Store(int64(expected))
		}
		return false
	}

	m.mu.Lock()
	defer m.mu.Unlock()
	m.noteExpected(expected)
	return true
}

// guardedConn looks at the size that precedes each answer.
type guardedConn struct {
	net.Conn
	meter     *fetchMeter
	isFetched atomic.Bool // the client has a connection of its own for fetches

	size   [4]byte
	unread []byte // of size
	left   int    // bytes of the answer after its size
}

// Write sends a request. The client writes each as a whole.
func (c *guardedConn) Write(request []byte) (int, error) {
	if len(request) >= 6 && int16(binary.BigEndian.Uint16(request[4:])) == kmsg.Fetch.Int16() {
		c.isFetched.Store(true)
	}
	return c.Conn.Write(request)
}

// Read fails at the beginning of an answer that is not admitted.
func (c *guardedConn) Read(p []byte) (int, error) {
	if len(c.unread) == 0 && c.left == 0 {
		if _, err := io.ReadFull(c.Conn, c.size[:]); err != nil {
			return 0, err
		}
		c.unread, c.left = c.size[:], int(binary.BigEndian.Uint32(c.size[:]))
		if bytes := len(c.size) + c.left; c.isFetched.Load() && c.meter.isLarge(bytes) && !c.meter.admit(bytes) {
			return 0, errNoRoomForAnswer
		}
	}

	if len(c.unread) > 0 {
		n := copy(p, c.unread)
		c.unread = c.unread[n:]
		return n, nil
	}
	n, err := c.Conn.Read(p[:min(len(p), c.left)])
	c.left -= n
	return n, err
}
