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

	"github.com/prometheus/client_golang/prometheus"

	"github.com/penstockio/penstock/broker/internal/drain"
	"github.com/penstockio/penstock/broker/internal/group"
	"github.com/penstockio/penstock/broker/internal/serving"
	"github.com/penstockio/penstock/broker/internal/store"
	"github.com/penstockio/penstock/broker/internal/txn"
	"github.com/penstockio/penstock/broker/sharegroup"
	"github.com/penstockio/penstock/broker/topic"
	"github.com/penstockio/penstock/internal/access"
	"github.com/penstockio/penstock/internal/access/admission"
	"github.com/penstockio/penstock/internal/access/login"
	"github.com/penstockio/penstock/internal/brokerinfo/producers"
)

// Backend holds the parts of the broker that answer requests.
type Backend struct {
	Store        store.API
	Topics       *topic.Registry
	Groups       *group.Coordinator
	Transactions *txn.Coordinator
	ShareGroups  *sharegroup.Coordinator
	Transit      *drain.Transit
	Access       *access.Store
	Producers    *producers.Tracker // may be nil
}

// Server serves the Kafka protocol on any number of listeners and single connections.
type Server struct {
	config      Config
	store       store.API
	topics      *topic.Registry
	groups      *group.Coordinator
	txns        *txn.Coordinator
	shareGroups *sharegroup.Coordinator
	transit     *drain.Transit
	producers   *producers.Tracker
	access      *access.Store
	log         *slog.Logger
	limiters    logLimiters
	metrics     *metrics

	// The memory that all connections share: see doc.go.
	requestBudget  *budget
	responseBudget *budget
	fetchBudget    fetchBudget

	accounts serving.Accounts // of the quotas

	draining       context.Context // ends when the server takes no more requests
	startDraining  context.CancelFunc
	connGoroutines sync.WaitGroup

	turns           *handlerTurns
	checkTurns      userTurns
	shareTurns      userTurns // for acquiring messages, which may decompress batches
	largeBatchTurns userTurns
	searchTurns     userTurns
	changeTurns     userTurns // at the lock of all topics

	conns serving.Connections[*conn]

	mu        sync.Mutex // held to start goroutines, so that none starts after Drain
	listeners map[net.Listener]struct{}

	startWatching     sync.Once
	warnAboutReplicas sync.Once
	panics            atomic.Int64
}

// ErrClosed is returned by Serve and ServeInProcess after Drain.
var ErrClosed = errors.New("the Kafka server is closed")

// New returns a server. It serves nothing until Serve or ServeInProcess is called.
func New(config Config, backend Backend, log *slog.Logger, registerer prometheus.Registerer) *Server {
	if config.MaxFetchBytes <= 0 {
		config.MaxFetchBytes = defaultMaxFetchBytes
	}

	s := &Server{
		config:         config,
		store:          backend.Store,
		topics:         backend.Topics,
		transit:        backend.Transit,
		producers:      backend.Producers,
		groups:         backend.Groups,
		txns:           backend.Transactions,
		shareGroups:    backend.ShareGroups,
		access:         backend.Access,
		log:            log.With("component", "kafka"),
		requestBudget:  newBudget(cmp.Or(config.RequestMemory, defaultRequestMemory), connAllowance),
		responseBudget: newBudget(config.responseMemory(), connAllowance),
		fetchBudget:    fetchBudget{size: fetchMemory, minimum: minFetchMemory},
		turns:          newHandlerTurns(),
		shareTurns:     userTurns{size: turnsOfUser},
		changeTurns:    userTurns{size: 1},
		listeners:      map[net.Listener]struct{}{},
	}

	s.metrics = newMetrics(registerer, s)
	s.draining, s.startDraining = context.WithCancel(context.Background())
	return s
}

// Serve accepts the connections of a listener until Drain is called, or until the listener is closed.
func (s *Server) Serve(listener net.Listener, l *Listener) error {
	defer listener.Close()
	if !s.addListener(listener, l) {
		return ErrClosed
	}
	limits := l.Limits.Limits
	limits.RateOf = s.access.ConnectionRate
	acceptor := serving.Acceptor{
		Listener: listener,
		Gate:     admission.NewGate(limits, s.metrics.Refuse),
		Log:      s.log.With("listener", l.Name),
		LogLimit: &s.limiters.refusedConns,
	}

	err := acceptor.Serve(s.draining, func(socket net.Conn, ticket *admission.Ticket) error { return s.startRemote(socket, ticket, l) })
	if err != nil {
		return fmt.Errorf("accepting on listener %s: %w", l.Name, err)
	}
	return ErrClosed
}

// addListener remembers a listener, so that Drain closes it, and starts what ends its sessions. It returns false if Drain
// was called already.
func (s *Server) addListener(listener net.Listener, l *Listener) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.draining.Err() != nil {
		return false
	}

	s.listeners[listener] = struct{}{}
	s.startWatching.Do(func() { s.connGoroutines.Go(s.watchUsers) })
	if l.TLS != nil {
		s.connGoroutines.Go(func() { l.TLS.Watch(s.draining, func() { s.endUntrustedSessions(l) }) })
	}
	return true
}

// startRemote serves a connection from the network. Its client is anonymous until it logs in.
func (s *Server) startRemote(socket net.Conn, ticket *admission.Ticket, l *Listener) error {
	if tcp, ok := socket.(*net.TCPConn); ok {
		_ = tcp.SetNoDelay(true)
	}

	origin := s.access.OriginOf(socket, "kafka", l.Name)
	anonymous := s.access.NewSession(origin, access.Identity{User: access.Anonymous})
	c := newConn(s, socket, l, &session{Session: anonymous, peer: socket.RemoteAddr().String()})
	c.ticket = ticket
	if s.access.RefusalOf(origin) != nil {
		c.mechanisms = []string{login.Plain} // for the token, or else for an error with the reason
	}
	return s.start(c)
}

// ServeInProcess serves a connection from this process in the background. Its client may do everything; user is its name in
// the audit log. The server closes the connection in the end, unless it returns an error.
func (s *Server) ServeInProcess(netConn net.Conn, user string, l *Listener) error {
	local := s.access.LocalSession(user)
	local.Listener = l.Name
	return s.start(newConn(s, netConn, l, &session{Session: local, peer: l.Name}))
}

func (s *Server) start(c *conn) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.draining.Err() != nil {
		return ErrClosed
	}

	s.conns.Add(c)
	s.connGoroutines.Go(func() {
		c.run(s.draining)
		if c.ticket != nil {
			c.ticket.Close()
		}
		s.conns.Remove(c)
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

	remaining := s.conns.List()
	for _, c := range remaining {
		c.socket.Close()
	}
	<-done
	return fmt.Errorf("draining connections: %d were closed before their requests were served: %w",
		len(remaining), context.Cause(ctx))
}

// Panics returns how many handlers have panicked. Each panic is a bug.
// Only tests call it.
func (s *Server) Panics() int { return int(s.panics.Load()) }
