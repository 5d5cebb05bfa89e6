package leanhttp

import (
	"context"
	"net"
	"net/http"
	"sync"
)

// Server is an HTTP server with the loop.
type Server struct {
	*http.Server
	handler http.Handler
	selects func(*http.Request) bool

	handedBack *handBackListener

	stopping context.Context // ends with Shutdown or Close
	stop     context.CancelFunc
	closing  context.Context // ends with Close
	close    context.CancelFunc

	mu    sync.Mutex // no loop begins after stopping has ended
	loops sync.WaitGroup
}

// New returns a Server that wraps an HTTP server, whose Handler it replaces. That server must not be serving yet, and needs
// an IdleTimeout, which in the loop also limits the time to send a request or to read a response. selects reports whether
// a request begins a loop, and must not read its body.
//
// The server's hooks see a connection that was handed back as a new one. [Unwrap] returns the original.
func New(server *http.Server, selects func(*http.Request) bool) *Server {
	s := &Server{Server: server, handler: server.Handler, selects: selects, handedBack: newHandBackListener()}
	s.closing, s.close = context.WithCancel(context.Background())
	s.stopping, s.stop = context.WithCancel(s.closing)

	server.Handler = http.HandlerFunc(s.serveHTTP)
	return s
}

// Serve is like [http.Server.Serve], but may be called only once.
func (s *Server) Serve(listener net.Listener) error {
	go s.Server.Serve(s.handedBack) //nolint:errcheck // it only ends with Shutdown or Close
	return s.Server.Serve(listener)
}

// Shutdown is like [http.Server.Shutdown], and also waits for the requests in loops.
func (s *Server) Shutdown(ctx context.Context) error {
	s.mu.Lock()
	s.stop()
	s.mu.Unlock()

	if err := s.Server.Shutdown(ctx); err != nil {
		return err
	}

	ended := make(chan struct{})
	go func() {
		s.loops.Wait()
		close(ended)
	}()
	select {
	case <-ended:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// Close is like [http.Server.Close], and also closes the connections of loops.
func (s *Server) Close() error {
	s.close()
	return s.Server.Close()
}

func (s *Server) serveHTTP(w http.ResponseWriter, r *http.Request) {
	if !s.selects(r) || !isRepeatable(r) || !s.beginLoop() {
		s.handler.ServeHTTP(w, r)
		return
	}
	defer s.loops.Done()

	conn, buffers, err := http.NewResponseController(w).Hijack()
	if err != nil {
		s.handler.ServeHTTP(w, r)
		return
	}
	unread, _ := buffers.Peek(buffers.Reader.Buffered()) // they are there
	newLoop(s, withUnread(conn, unread)).run(r)
}

// beginLoop counts a loop, and reports whether the server still takes one.
func (s *Server) beginLoop() bool {
	s.mu.Lock()
	defer s.mu.Unlock()

	if s.stopping.Err() != nil {
		return false
	}
	s.loops.Add(1)
	return true
}
