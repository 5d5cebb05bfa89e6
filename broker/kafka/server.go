package kafka

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/penstockio/penstock/broker/group"
	"github.com/penstockio/penstock/broker/store"
	"github.com/penstockio/penstock/broker/topic"
	"github.com/penstockio/penstock/broker/txn"
	"github.com/penstockio/penstock/internal/wait"
)

// Backend holds the parts of the broker that answer requests.
type Backend struct {
	Store        store.API
	Topics       *topic.Registry
	Groups       *group.Coordinator
	Transactions *txn.Coordinator
	Authorizer   Authorizer
}

// Server serves the Kafka protocol on any number of listeners and single connections.
type Server struct {
	config     Config
	store      store.API
	topics     *topic.Registry
	groups     *group.Coordinator
	txns       *txn.Coordinator
	authorizer Authorizer
	log        *slog.Logger
	limiters   logLimiters
	metrics    *metrics

	// The memory that all connections share: see doc.go.
	requestBudget  *budget
	responseBudget *budget
	fetchBudget    fetchBudget

	draining       context.Context // ends when the server takes no more requests
	startDraining  context.CancelFunc
	connGoroutines sync.WaitGroup

	mu              sync.Mutex
	conns           map[*conn]struct{}
	connsByListener map[string]int
	listeners       map[net.Listener]struct{}

	warnAboutReplicas sync.Once
	panics            atomic.Int64
}

// ErrClosed is returned by Serve and ServeConn after Drain.
var ErrClosed = errors.New("the Kafka server is closed")

// New returns a server. It serves nothing until Serve or ServeConn is called.
func New(config Config, backend Backend, log *slog.Logger, registerer prometheus.Registerer) *Server {
	if config.MaxFetchBytes <= 0 {
		config.MaxFetchBytes = defaultMaxFetchBytes
	}

	s := &Server{
		config:          config,
		store:           backend.Store,
		topics:          backend.Topics,
		groups:          backend.Groups,
		txns:            backend.Transactions,
		authorizer:      backend.Authorizer,
		log:             log.With("component", "kafka"),
		requestBudget:   newBudget(cmp.Or(config.RequestMemory, defaultRequestMemory), connAllowance),
		responseBudget:  newBudget(responseMemory, connAllowance),
		fetchBudget:     fetchBudget{size: fetchMemory, minimum: minFetchMemory},
		conns:           map[*conn]struct{}{},
		connsByListener: map[string]int{},
		listeners:       map[net.Listener]struct{}{},
	}

	s.metrics = newMetrics(registerer, s)
	s.draining, s.startDraining = context.WithCancel(context.Background())
	return s
}

// Serve accepts the connections of a listener until Drain is called, or until the listener is closed.
func (s *Server) Serve(listener net.Listener, name string, limits Limits) error {
	defer listener.Close()
	if !s.addListener(listener) {
		return ErrClosed
	}

	backoff := wait.Backoff{First: 5 * time.Millisecond, Max: time.Second}
	for {
		netConn, err := listener.Accept()
		if s.draining.Err() != nil {
			if netConn != nil {
				netConn.Close()
			}
			return ErrClosed
		}
		if errors.Is(err, net.ErrClosed) {
			return fmt.Errorf("accepting on listener %s: %w", name, err)
		}
		if err != nil { // probably there are no file descriptors left: wait until other connections have ended
			pause := backoff.Next()
			s.limiters.refusedConns.Log(s.log, slog.LevelWarn, "accepting a connection failed; trying again",
				"listener", name, "in", pause, "error", err)
			wait.Sleep(s.draining, pause)
			continue
		}

		backoff.Reset()
		if socket, ok := netConn.(*net.TCPConn); ok {
			_ = socket.SetNoDelay(true)
		}
		session := &Session{
			Principal: "User:ANONYMOUS",
			Address:   netConn.RemoteAddr().String(),
			Listener:  name,
		}
		if err := s.ServeConn(netConn, session, limits); err != nil {
			s.limiters.refusedConns.Log(s.log, slog.LevelWarn, "refusing a connection",
				"peer", session.Address, "error", err)
		}
	}
}

// addListener remembers a listener, so that Drain closes it. It returns false if Drain was called already.
func (s *Server) addListener(listener net.Listener) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.draining.Err() != nil {
		return false
	}
	s.listeners[listener] = struct{}{}
	return true
}

// ServeConn serves one connection in the background. The server believes what the session says about the client. It
// closes the connection in the end, also if ServeConn returns an error.
func (s *Server) ServeConn(netConn net.Conn, session *Session, limits Limits) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.draining.Err() != nil {
		netConn.Close()
		return ErrClosed
	}
	if s.connsByListener[session.Listener] >= limits.Connections {
		netConn.Close()
		return fmt.Errorf("listener %s has %d connections, its limit", session.Listener, limits.Connections)
	}

	c := newConn(s, netConn, session, limits)
	s.conns[c] = struct{}{}
	s.connsByListener[session.Listener]++
	s.metrics.connections.Inc()

	s.connGoroutines.Go(func() {
		c.run(s.draining)

		s.mu.Lock()
		delete(s.conns, c)
		s.connsByListener[session.Listener]--
		s.mu.Unlock()
		s.metrics.connections.Dec()
	})
	return nil
}

// Drain stops taking connections and requests, answers the requests in flight, and closes all connections.
// When ctx ends, it closes the remaining ones without answering, and returns an error.
func (s *Server) Drain(ctx context.Context) error {
	s.mu.Lock()
	s.startDraining()
	for listener := range s.listeners {
		listener.Close()
	}
	s.mu.Unlock()

	done := make(chan struct{})
	go func() {
		s.connGoroutines.Wait()
		close(done)
	}()
	select {
	case <-done:
		return nil
	case <-ctx.Done():
	}

	s.mu.Lock()
	remaining := len(s.conns)
	for c := range s.conns {
		c.netConn.Close()
	}
	s.mu.Unlock()
	<-done
	return fmt.Errorf("draining connections: %d were closed before their requests were answered: %w",
		remaining, context.Cause(ctx))
}

// Panics returns how many handlers have panicked. Each panic is a bug.
// Only tests call it.
func (s *Server) Panics() int { return int(s.panics.Load()) }
