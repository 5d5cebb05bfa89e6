package leanhttp

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"net"
	"net/http"
	"sync"
	"time"
)

// loop serves the requests of one hijacked connection.
type loop struct {
	server *Server
	conn   net.Conn
	in     *bufio.Reader // holds a request whole

	body     body
	response response

	extendedAt time.Time // when the deadline was last set

	mu     sync.Mutex
	isIdle bool // it waits for the first bytes of a request
}

// errNotForLoop means that net/http has to serve the next request.
var errNotForLoop = errors.New("the request is not for the loop")

func newLoop(s *Server, conn net.Conn) *loop {
	return &loop{server: s, conn: conn, in: bufio.NewReaderSize(conn, maxHeadBytes+maxBodyBytes)}
}

// run serves a request whose head was read, and those after it. Then it closes the connection, or hands it back.
func (l *loop) run(first *http.Request) {
	s, isHandedBack := l.server, false
	defer func() { // also after a panic
		if !isHandedBack {
			_ = l.conn.Close()
		}
	}()
	defer context.AfterFunc(s.stopping, l.closeIfIdle)()
	defer context.AfterFunc(s.closing, func() { _ = l.conn.Close() })()

	if errors.Is(l.serveAll(first), errNotForLoop) {
		unread, _ := l.in.Peek(l.in.Buffered()) // they are there
		isHandedBack = s.handedBack.offer(withUnread(l.conn, unread))
	}
}

// serveAll returns why it can't serve another request.
func (l *loop) serveAll(first *http.Request) error {
	if err := l.extendDeadline(); err != nil {
		return err
	}

	parser, r := newParser(first), new(*first) // a copy, since net/http still has the first
	for {
		if err := l.serve(r); err != nil {
			return err
		}
		if err := l.awaitRequest(); err != nil {
			return err
		}

		var err error
		if r, err = parser.read(l.in); err != nil {
			return err
		}
	}
}

// serve reads the body of a request, calls the handler, and sends the response.
func (l *loop) serve(r *http.Request) error {
	content, err := l.in.Peek(int(r.ContentLength))
	if err != nil {
		return err
	}
	l.body.Reset(content)
	r.Body = &l.body

	l.response.reset()
	l.server.handler.ServeHTTP(&l.response, r)
	_, _ = l.in.Discard(len(content)) // they are there

	if l.server.stopping.Err() != nil {
		l.response.Header().Set("Connection", "close")
	}
	if err := l.extendDeadline(); err != nil {
		return err
	}
	if _, err := l.conn.Write(l.response.encode(l.extendedAt)); err != nil {
		return err
	}
	if l.response.closesConnection() {
		return net.ErrClosed
	}
	return nil
}

func (l *loop) extendDeadline() error {
	l.extendedAt = time.Now()
	return l.conn.SetDeadline(l.extendedAt.Add(l.server.IdleTimeout))
}

// awaitRequest waits for the first bytes of a request, unless the server stops. Like net/http, it skips the line ends that
// some clients send after a body.
func (l *loop) awaitRequest() error {
	l.setIdle(true)
	defer l.setIdle(false)

	if err := l.server.stopping.Err(); err != nil {
		return err
	}
	first, err := l.in.Peek(4)
	if err != nil {
		return err
	}
	_, _ = l.in.Discard(len(first) - len(bytes.TrimLeft(first, "\r\n"))) // they are there

	if time.Since(l.extendedAt) > l.server.IdleTimeout/10 { // the idle time does not count for the request
		return l.extendDeadline()
	}
	return nil
}

func (l *loop) setIdle(isIdle bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.isIdle = isIdle
}

func (l *loop) closeIfIdle() {
	l.mu.Lock()
	defer l.mu.Unlock()

	if l.isIdle {
		_ = l.conn.Close()
	}
}

// body is the body of a request. It is valid until the handler returns.
type body struct{ bytes.Reader }

func (*body) Close() error { return nil }
