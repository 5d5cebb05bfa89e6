package binlog

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"slices"
	"time"

	"github.com/go-mysql-org/go-mysql/mysql"
)

const (
	packetHeaderSize = 4
	readBufferSize   = 256 << 10

	// maxEventSize is a little more than the largest max_allowed_packet.
	maxEventSize = 1<<30 + 1<<20
)

// packetReader reads the packets of MySQL's protocol. Most of them are not copied.
type packetReader struct {
	conn   timedConn
	buffer *bufio.Reader
}

// timedConn is a connection on which each read has a time limit.
type timedConn struct {
	net.Conn
	timeout time.Duration
}

func (c *timedConn) Read(p []byte) (int, error) {
	if err := c.SetReadDeadline(time.Now().Add(c.timeout)); err != nil {
		return 0, err
	}
	return c.Conn.Read(p)
}

func newPacketReader(conn net.Conn, timeout time.Duration) *packetReader {
	r := &packetReader{conn: timedConn{conn, timeout}}
	r.buffer = bufio.NewReaderSize(&r.conn, readBufferSize)
	return r
}

// await reports whether data or an error arrives within a time.
func (r *packetReader) await(limit time.Duration) bool {
	if r.buffer.Buffered() > 0 {
		return true
	}

	usual := r.conn.timeout
	r.conn.timeout = limit
	_, err := r.buffer.Peek(1)
	r.conn.timeout = usual
	return !errors.Is(err, os.ErrDeadlineExceeded)
}

// next returns the payload of a packet, which is valid until the next call of a method. A payload of 16 MiB or more
// comes in several parts.
func (r *packetReader) next() ([]byte, error) {
	var payload []byte
	for {
		header, err := r.take(packetHeaderSize)
		if err != nil {
			return nil, err
		}
		size := int(mysql.FixedLengthInt(header[:3]))
		if payload == nil && size <= readBufferSize {
			return r.take(size)
		}

		start := len(payload)
		if start+size > maxEventSize {
			return nil, fmt.Errorf("the server sent an event of more than %d bytes", maxEventSize)
		}
		payload = slices.Grow(payload, size)[:start+size]
		if _, err := io.ReadFull(r.buffer, payload[start:]); err != nil {
			return nil, brokenConnection(err)
		}
		if size < mysql.MaxPayloadLen {
			return payload, nil
		}
	}
}

func (r *packetReader) take(size int) ([]byte, error) {
	data, err := r.buffer.Peek(size)
	if err != nil {
		return nil, brokenConnection(err)
	}

	_, _ = r.buffer.Discard(size)
	return data, nil
}

func brokenConnection(err error) error {
	return fmt.Errorf("reading the binlog: %w: %w", mysql.ErrBadConn, err)
}
