package leangrpc

import (
	"context"
	"errors"
	"io"
	"net/http"
	"slices"
	"time"

	"golang.org/x/net/http2"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

// PrefixBytes is the size of what precedes each message: a flag for compression, and its size in four bytes.
const PrefixBytes = 5

// ErrLater is returned by a handler that leaves its stream open. Somebody must call Reply, before or afterwards.
var ErrLater = errors.New("the response follows later")

var (
	errClosed = errors.New("the connection is closed")
	statusOK  = status.New(codes.OK, "")
)

// Stream is one call of a method. One goroutine may read from it while another one sends. Once the client has cancelled it,
// the connection has ended or its status is sent, its methods return context.Canceled.
type Stream struct {
	Method string // such as /package.Service/Method

	conn      *Conn
	id        uint32
	metadata  []string
	deadline  time.Time
	isStarted bool // belongs to the goroutine that reads

	// The rest is guarded by the lock of the connection.
	hasEnded bool
	ctx      context.Context // nil until it is asked for
	cancel   context.CancelFunc

	unread        []byte
	isComplete    bool // the client sends no more
	receiveWindow int
	readable      signal

	hasHeaders bool
	unsent     []byte
	sendWindow int64
	isQueued   bool
	next       *Stream // in the queue
	sent       signal
}

func newStream(c *Conn, r *request) *Stream {
	s := &Stream{
		Method:        r.path,
		conn:          c,
		id:            r.id,
		metadata:      r.metadata,
		isComplete:    r.isComplete,
		receiveWindow: Window,
		sendWindow:    c.streamWindow,
	}
	if timeout, ok := parseTimeout(r.timeout); ok {
		s.deadline = time.Now().Add(timeout)
	}
	return s
}

// Metadata returns the first value for one of Config.MetadataKeys, or "".
func (s *Stream) Metadata(key string) string {
	return s.metadata[slices.Index(s.conn.config.MetadataKeys, key)]
}

// Detach lets the connection go on without the handler. A handler calls it before it does anything that may take long.
// The stream's own methods do so before they wait.
func (s *Stream) Detach() {
	s.conn.mu.Lock()
	defer s.conn.mu.Unlock()
	s.detach()
}

func (s *Stream) detach() {
	if c := s.conn; c.attached == s {
		c.attached = nil
		c.tasks.Go(c.readFrames)
	}
}

// Context returns a context that ends with the stream, or at the client's deadline. It calls Detach, since
// the caller is about to wait.
func (s *Stream) Context() context.Context {
	s.conn.mu.Lock()
	defer s.conn.mu.Unlock()

	s.detach()
	if s.ctx != nil {
		return s.ctx
	}
	if s.deadline.IsZero() {
		s.ctx, s.cancel = context.WithCancel(context.Background())
	} else {
		s.ctx, s.cancel = context.WithDeadline(context.Background(), s.deadline)
	}
	if s.hasEnded {
		s.cancel()
	}
	return s.ctx
}

// Await waits until the client has sent a byte that is not discarded, for however long. If none will come, it returns io.EOF.
func (s *Stream) Await() error {
	_, err := s.peek(1, &stallTimer{})
	return err
}

// Peek lets the client send the next n bytes, waits for them, and returns them. They never change afterwards. If there are
// fewer, the error is io.ErrUnexpectedEOF, or io.EOF for none.
func (s *Stream) Peek(n int) ([]byte, error) { return s.peek(n, &stallTimer{err: ErrReadStalled}) }

func (s *Stream) peek(n int, timer *stallTimer) ([]byte, error) {
	c := s.conn
	c.mu.Lock()
	defer c.mu.Unlock()
	defer timer.stop()

	for {
		switch {
		case s.hasEnded:
			return nil, context.Canceled
		case len(s.unread) >= n:
			return s.unread[:n:n], nil
		case s.isComplete && len(s.unread) == 0:
			return nil, io.EOF
		case s.isComplete:
			return nil, io.ErrUnexpectedEOF
		}

		if allowed := len(s.unread) + s.receiveWindow; allowed < n {
			more := n + Window - allowed
			s.receiveWindow += more
			_ = c.out.WriteWindowUpdate(s.id, uint32(more))
		}
		s.wait(&s.readable, timer)
	}
}

// Discard drops bytes that Peek has returned.
func (s *Stream) Discard(n int) {
	s.conn.mu.Lock()
	defer s.conn.mu.Unlock()

	rest := s.unread[min(n, len(s.unread)):]
	if n > Window || len(rest) == 0 { // so that the dropped bytes can be freed
		rest = append([]byte(nil), rest...)
	}
	s.unread = rest
}

// Send sends messages, each with its prefix. It waits until the client's windows have let it copy them.
func (s *Stream) Send(messages []byte) error {
	c := s.conn
	c.mu.Lock()
	defer c.mu.Unlock()
	s.beginSending(messages)
	return s.awaitSent()
}

// Reply sends the last messages and the status OK, for a handler that returns ErrLater. It does not wait.
func (s *Stream) Reply(messages []byte) {
	c := s.conn
	c.mu.Lock()
	defer c.mu.Unlock()

	if s.beginSending(messages); len(s.unsent) == 0 {
		s.finish(statusOK)
		return
	}
	s.unsent = slices.Clone(s.unsent)
	go func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		_ = s.awaitSent() // after an error the stream has ended
		s.finish(statusOK)
	}()
}

// serve runs the handler, and sends its status.
func (s *Stream) serve() {
	outcome := statusOK
	if err := s.conn.config.Handle(s); errors.Is(err, ErrLater) {
		return
	} else if err != nil {
		outcome = status.Convert(err)
	}

	s.conn.mu.Lock()
	defer s.conn.mu.Unlock()
	s.finish(outcome)
}

// beginSending writes as much of messages as there is room for. The caller holds the lock, as for all methods below.
func (s *Stream) beginSending(messages []byte) {
	c := s.conn
	if s.hasEnded {
		return
	}

	if !s.hasHeaders {
		s.hasHeaders = true
		c.writeHeaders(s.id, http.StatusOK, nil)
	}
	s.unsent = messages
	c.enqueue(s)
	c.writeData()
}

func (s *Stream) awaitSent() error {
	timer := stallTimer{err: ErrWriteStalled}
	defer timer.stop()

	for len(s.unsent) > 0 {
		s.wait(&s.sent, &timer)
	}
	if s.hasEnded {
		return context.Canceled
	}
	return nil
}

// finish sends the status, unless the stream has ended. From then on the stream does not count.
func (s *Stream) finish(outcome *status.Status) {
	c := s.conn
	if !s.hasEnded {
		httpStatus := http.StatusOK
		if s.hasHeaders {
			httpStatus = 0
		}
		c.writeHeaders(s.id, httpStatus, outcome)
		if !s.isComplete {
			_ = c.out.WriteRSTStream(s.id, http2.ErrCodeNo)
		}
		s.end()
	}

	if c.running--; c.running == 0 {
		c.idleSince = time.Now()
		c.closeIfDrained()
	}
	c.tasks.Done()
}

// end drops what the stream holds, and wakes whoever waits for it.
func (s *Stream) end() {
	delete(s.conn.streams, s.id)
	s.hasEnded, s.unread, s.unsent = true, nil, nil
	s.readable.raise()
	s.sent.raise()
	if s.cancel != nil {
		s.cancel()
	}
}
