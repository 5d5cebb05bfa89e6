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

	"github.com/penstockio/penstock/access"
	"github.com/penstockio/penstock/access/admission"
	"github.com/penstockio/penstock/broker/drain"
	"github.com/penstockio/penstock/broker/group"
	"github.com/penstockio/penstock/broker/sharegroup"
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
	ShareGroups  *sharegroup.Coordinator
	Transit      *drain.Transit
	Access       *access.Store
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
	access      *access.Store
	log         *slog.Logger
	limiters    logLimiters
	metrics     *metrics

	// The memory that all connections share: see doc.go.
	requestBudget  *budget
	responseBudget *budget
	fetchBudget    fetchBudget

	accounts accounts // of the quotas

	draining       context.Context // ends when the server takes no more requests
	startDraining  context.CancelFunc
	connGoroutines sync.WaitGroup

	turns           *handlerTurns
	checkTurns      userTurns
	shareTurns      userTurns // for acquiring messages, which may decompress batches
	largeBatchTurns userTurns
	searchTurns     userTurns
	changeTurns     userTurns // at the lock of all topics

	mu          sync.Mutex
	conns       map[*conn]struct{}
	connsByUser map[string]int
	listeners   map[net.Listener]struct{}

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
		conns:          map[*conn]struct{}{},
		connsByUser:    map[string]int{},
		accounts:       accounts{paidAt: map[string]time.Time{}},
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
	gate := admission.NewGate(limits, s.metrics.refuse)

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
			return fmt.Errorf("accepting on listener %s: %w", l.Name, err)
		}
		if err != nil { // probably there are no file descriptors left: wait until other connections have ended
			pause := backoff.Next()
			s.limiters.refusedConns.Log(s.log, slog.LevelWarn, "accepting a connection failed; trying again",
				"listener", l.Name, "in", pause, "error", err)
			wait.Sleep(s.draining, pause)
			continue
		}

		backoff.Reset()
		if socket, ok := netConn.(*net.TCPConn); ok {
			_ = socket.SetNoDelay(true)
		}
		if err := s.admit(netConn, l, gate); err != nil {
			netConn.Close()
			s.limiters.refusedConns.Log(s.log, slog.LevelWarn, "refusing a connection",
				"listener", l.Name, "peer", netConn.RemoteAddr().String(), "error", err)
		}
	}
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

// admit serves a connection from the network, unless there are too many. Its client is anonymous until it logs in.
func (s *Server) admit(socket net.Conn, l *Listener, gate *admission.Gate) error {
	origin := access.Origin{Interface: "kafka", Listener: l.Name, Address: admission.AddressOf(socket)}
	ticket, err := gate.Admit(s.draining, socket, origin.Address)
	if err != nil {
		return err
	}

	anonymous := s.access.NewSession(origin, access.Identity{User: access.Anonymous})
	c := newConn(s, socket, l, &session{Session: anonymous, peer: socket.RemoteAddr().String()})
	c.ticket = ticket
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

	s.conns[c] = struct{}{}
	s.metrics.connections.Inc()
	s.connGoroutines.Go(func() {
		c.run(s.draining)
		s.remove(c)
	})
	return nil
}

func (s *Server) remove(c *conn) {
	if c.ticket != nil {
		c.ticket.Close()
	}
	s.metrics.connections.Dec()

	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.conns, c)
	if s.connsByUser[c.countedUser]--; s.connsByUser[c.countedUser] <= 0 {
		delete(s.connsByUser, c.countedUser)
	}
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
		c.socket.Close()
	}
	s.mu.Unlock()
	<-done
	return fmt.Errorf("draining connections: %d were closed before their requests were served: %w",
		remaining, context.Cause(ctx))
}

// Panics returns how many handlers have panicked. Each panic is a bug.
// Only tests call it.
func (s *Server) Panics() int { return int(s.panics.Load()) }
