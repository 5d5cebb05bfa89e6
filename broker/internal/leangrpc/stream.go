package leangrpc

import (
	"container/list"
	"context"
	"errors"
	"io"
	"slices"
	"sync"
	"time"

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
	changed  *sync.Cond // nil until somebody waits

	unread        []byte
	isComplete    bool // the client sends no more
	receiveWindow int

	hasHeaders bool
	unsent     []byte
	sendWindow int64
	place      *list.Element  // in the connection's queue, or nil
	sendStall  *time.Timer    // runs while something is unsent
	outcome    *status.Status // is set when the handler is done, and sent after unsent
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

// Await waits without a timeout until there is something to read. At the end of the request it returns io.EOF.
func (s *Stream) Await() error {
	_, err := s.peek(1, nil)
	return err
}

// Peek lets the client send the next n bytes, waits for them, and returns them. They never change afterwards. If there are
// fewer, the error is io.ErrUnexpectedEOF, or io.EOF for none.
func (s *Stream) Peek(n int) ([]byte, error) { return s.peek(n, ErrReadStalled) }

// peek ends the connection with onStall if it waits too long, unless that is nil.
func (s *Stream) peek(n int, onStall error) ([]byte, error) {
	c := s.conn
	c.mu.Lock()
	defer c.mu.Unlock()

	var stall *time.Timer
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
		if stall == nil && onStall != nil {
			stall = c.closeOnStall(onStall)
			defer stall.Stop()
		}
		s.wait()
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

// wait releases the lock until the stream has changed. The caller holds the lock, as for all methods below.
func (s *Stream) wait() {
	s.detach()
	if s.changed == nil {
		s.changed = sync.NewCond(&s.conn.mu)
	}
	s.changed.Wait()
}

func (s *Stream) wake() {
	if s.changed != nil {
		s.changed.Broadcast()
	}
}

// end drops what the stream holds, and wakes whoever waits for it. It is called once.
func (s *Stream) end() {
	delete(s.conn.streams, s.id)
	s.conn.dequeue(s)
	s.hasEnded, s.unread = true, nil
	s.clearUnsent()
	if s.cancel != nil {
		s.cancel()
	}
	if s.outcome != nil {
		s.conn.forgetStream()
	}
}
