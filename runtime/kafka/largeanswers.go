package kafka

import (
	"context"
	"encoding/binary"
	"errors"
	"io"
	"net"
	"sync"
	"sync/atomic"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// A broker sends a batch of any size, however little a fetch asks for. All tasks of an owner could get such an answer at the
// same moment, so it must not even be read without room. It can't wait in the connection either, where it would hold the
// memory that the broker has for everybody's answers. So the connection is ended, and the next one is made when there is room.

var errNoRoomForAnswer = errors.New("the memory of the connector's owner has no room for a large response now")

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
	keys      sync.Map    // of the requests in partitionMemoryRatios that wait for an answer, by their correlation ids

	header [8]byte // the size of an answer, and the correlation id that counts to it
	unread []byte  // of header
	left   int     // bytes of the answer after its header
}

// Write sends a request. The client writes each as a whole: its size, key, version and correlation id come first.
func (c *guardedConn) Write(request []byte) (int, error) {
	if len(request) >= 12 {
		key := int16(binary.BigEndian.Uint16(request[4:]))
		if key == kmsg.Fetch.Int16() {
			c.isFetched.Store(true)
		} else if partitionMemoryRatios[key] > 0 {
			c.keys.Store(binary.BigEndian.Uint32(request[8:]), key)
		}
	}
	return c.Conn.Write(request)
}

// Read fails at the beginning of an answer that is not admitted.
func (c *guardedConn) Read(p []byte) (int, error) {
	if len(c.unread) == 0 && c.left == 0 {
		if err := c.beginAnswer(); err != nil {
			return 0, err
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

// beginAnswer reads the header of an answer, and returns an error if the rest must not be read.
func (c *guardedConn) beginAnswer() error {
	if _, err := io.ReadFull(c.Conn, c.header[:]); err != nil {
		return err
	}
	bytes := 4 + int(binary.BigEndian.Uint32(c.header[:]))
	c.unread, c.left = c.header[:], max(bytes-len(c.header), 0)

	if key, hasPartitions := c.keys.LoadAndDelete(binary.BigEndian.Uint32(c.header[4:])); hasPartitions {
		return c.meter.admitPartitions(key.(int16), bytes)
	}
	if c.isFetched.Load() && c.meter.isLarge(bytes) && !c.meter.admit(bytes) {
		return errNoRoomForAnswer
	}
	return nil
}
