package kafka

import (
	"bufio"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"os"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/penstockio/penstock/broker/internal/buffer"
	"github.com/penstockio/penstock/broker/internal/serving"
)

// The buffer of a request begins small and grows when it is full. So a client can't make the broker allocate a large
// buffer by announcing a large request, without sending it.
const (
	minFirstBuffer = 16 << 10
	maxFirstBuffer = 1 << 20 // for a client that has sent a large request before
	bufferGrowth   = 4       // the factor by which it grows
)

// minRequestBytes is the size of the smallest request header: key, version and correlation id.
const minRequestBytes = 8

// requestBuffers keeps the buffers of requests for the next ones.
var requestBuffers = buffer.NewPool(16 << 20)

// requestReader reads the requests of one connection.
type requestReader struct {
	conn    *conn
	ctx     context.Context
	buf     *bufio.Reader
	isFirst bool // no request is complete yet

	// firstBuffer is the size that the buffer of the next request begins with. It depends on the size of the last
	// request: a client that has sent a large one will probably send another, whose buffer then need not grow and be
	// copied.
	firstBuffer int
}

func newRequestReader(ctx context.Context, c *conn) *requestReader {
	r := &requestReader{conn: c, ctx: ctx, isFirst: true, firstBuffer: minFirstBuffer}
	r.buf = bufio.NewReaderSize(r, minFirstBuffer)
	c.incoming.begin(time.Now()) // the time for the first request begins with the connection
	return r
}

// next returns the next request, without its size. Its memory is reserved in the connection's share, and its size in
// conn.inFlightBytes.
func (r *requestReader) next() ([]byte, error) {
	if r.buf.Buffered() > 0 { // the beginning of this request arrived together with the last one
		r.conn.incoming.begin(time.Now())
	}
	defer r.conn.incoming.end()

	size, err := readRequestSize(r.buf, r.conn.limits.RequestBytes)
	if err != nil {
		if errors.Is(err, errRequestSize) {
			r.conn.server.metrics.Refuse(serving.RefusedSize)
		}
		return nil, err
	}
	keyBytes, err := r.buf.Peek(2)
	if err != nil {
		return nil, fmt.Errorf("reading a request: %w", err)
	}
	key := kmsg.Key(binary.BigEndian.Uint16(keyBytes))
	if limit := maxRequestBytes(key); size > limit {
		r.conn.server.metrics.Refuse(serving.RefusedSize)
		return nil, fmt.Errorf("reading a request: a %s of %d bytes, the limit is %d: ask for less at once",
			describeKey(key), size, limit)
	}

	err = r.whilePaused(func() error {
		return r.conn.inFlightBytes.Acquire(r.ctx, r.conn.inFlightWeight(size))
	})
	if err != nil {
		return nil, err
	}
	body := bodyReader{
		from:        r.buf,
		size:        size,
		firstBuffer: r.firstBuffer,
		memory:      estimateRequestMemory(key, size),
	}
	data, err := body.read(r.reserve)
	if err != nil {
		return nil, err
	}

	r.isFirst = false
	r.firstBuffer = min(max(size, minFirstBuffer), maxFirstBuffer)
	return data, nil
}

// describeKey returns the name of a kind of request, or its number if it is not served.
func describeKey(key kmsg.Key) string {
	if findAPI(key) == nil {
		return fmt.Sprintf("request with key %d", key)
	}
	return key.Name()
}

// reserve waits until n bytes of memory are reserved for the request.
func (r *requestReader) reserve(n int64) error {
	err := r.whilePaused(func() error { return r.conn.requestShare.reserve(r.ctx, n) })
	if err != nil {
		if r.ctx.Err() == nil {
			r.conn.server.metrics.Refuse(serving.RefusedMemory)
		}
		return fmt.Errorf("reading a request: %w", err)
	}
	return nil
}

// whilePaused calls a function that waits for something other than the client. That time does not count against the
// client's timeouts.
func (r *requestReader) whilePaused(wait func() error) error {
	began := time.Now()
	r.conn.incoming.end()
	err := wait()
	r.conn.incoming.resume(time.Since(began))
	return err
}

// Read implements io.Reader for the reader's buffer. It reads from the connection with a deadline.
//
// While a request is arriving, each MiB of it has a deadline, which does not move with every byte. Between requests the
// client has Limits.IdleTimeout, but only if it does not wait for a response.
func (r *requestReader) Read(b []byte) (int, error) {
	c := r.conn
	timeout := c.limits.RequestTimeout
	if r.isFirst {
		timeout = c.limits.HandshakeTimeout
	}

	for {
		deadline, isInRequest := c.incoming.deadline(timeout)
		if !isInRequest {
			deadline = time.Now().Add(c.limits.IdleTimeout)
		}

		if err := r.ctx.Err(); err != nil {
			return 0, err
		}
		if err := c.netConn.SetReadDeadline(deadline); err != nil {
			return 0, err
		}
		if err := r.ctx.Err(); err != nil { // the deadline may have replaced the one that conn.run sets when ctx ends
			return 0, err
		}

		n, err := c.netConn.Read(b)
		if n > 0 {
			now := time.Now()
			c.incoming.begin(now)
			c.incoming.add(n, now)
		}

		isIdle := n == 0 && !isInRequest && errors.Is(err, os.ErrDeadlineExceeded)
		if isIdle && c.unanswered.Load() > 0 {
			continue
		}
		return n, err
	}
}

var errRequestSize = errors.New("is the peer speaking the Kafka protocol without TLS?")

// readRequestSize reads the size that precedes a request.
func readRequestSize(r *bufio.Reader, limit int32) (int, error) {
	var b [4]byte
	if _, err := io.ReadFull(r, b[:]); err != nil {
		return 0, err
	}

	size := int32(binary.BigEndian.Uint32(b[:]))
	if size < minRequestBytes || size > limit {
		return 0, fmt.Errorf("reading a request: its size is %d bytes, want %d to %d: %w",
			size, minRequestBytes, limit, errRequestSize)
	}
	return int(size), nil
}

// bodyReader reads one request whose size is known.
type bodyReader struct {
	from        *bufio.Reader
	size        int
	firstBuffer int   // size of the buffer at first
	memory      int64 // that the request will need in total
	reserved    int64 // the part of it that is reserved
}

// read returns the request in a buffer of requestBuffers. It calls reserve, which waits until there is memory
// for n bytes more.
//
// For a buffer of up to minFirstBuffer bytes it reserves only that much. Before it takes a larger one, it reserves
// everything that the request will need. So a request that waits for memory holds little of it.
func (b *bodyReader) read(reserve func(n int64) error) ([]byte, error) {
	var data []byte
	capacity := 0
	for len(data) < b.size {
		if len(data) == capacity {
			capacity = min(max(bufferGrowth*capacity, b.firstBuffer), b.size)
			memory := int64(capacity)
			if capacity > minFirstBuffer {
				memory = b.memory
			}
			if err := b.reserveUpTo(memory, reserve); err != nil {
				requestBuffers.Give(data)
				return nil, err
			}
			data = requestBuffers.Grow(data, capacity)
		}

		n, err := io.ReadFull(b.from, data[len(data):capacity])
		data = data[:len(data)+n]
		if err != nil {
			requestBuffers.Give(data)
			return nil, fmt.Errorf("reading a request: %d of %d bytes came: %w", len(data), b.size, err)
		}
	}

	if err := b.reserveUpTo(b.memory, reserve); err != nil {
		requestBuffers.Give(data)
		return nil, err
	}
	return data, nil
}

// reserveUpTo makes sure that at least n bytes of memory are reserved in total.
func (b *bodyReader) reserveUpTo(n int64, reserve func(n int64) error) error {
	if n <= b.reserved {
		return nil
	}
	more := n - b.reserved
	b.reserved = n
	return reserve(more)
}
