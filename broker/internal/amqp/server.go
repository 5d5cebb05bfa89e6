package amqp

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"golang.org/x/sync/semaphore"

	"github.com/penstockio/penstock/broker/internal/amqp/wire"
	"github.com/penstockio/penstock/broker/internal/drain"
	"github.com/penstockio/penstock/broker/internal/lograte"
	"github.com/penstockio/penstock/broker/internal/serving"
	"github.com/penstockio/penstock/broker/internal/store"
	"github.com/penstockio/penstock/broker/sharegroup"
	"github.com/penstockio/penstock/broker/topic"
	"github.com/penstockio/penstock/internal/access"
	"github.com/penstockio/penstock/internal/access/admission"
	"github.com/penstockio/penstock/internal/access/audit"
	"github.com/penstockio/penstock/internal/brokerinfo/producers"
	"github.com/penstockio/penstock/internal/wait"
)

// ListenerName is the name of the listener in settings, metrics and the audit log.
const ListenerName = "AMQP"

// The limits that have no setting.
const (
	maxFrameBytes    = 128 << 10
	maxChannels      = 2047    // of a connection
	maxRoutingKeys   = 256     // of a message, with CC and BCC
	maxUnsettled     = 200_000 // deliveries of a connection
	heartbeatSeconds = 60      // what the server proposes

	// connectionAllowance is how many bytes a connection may buffer in each direction without Config.Memory.
	connectionAllowance = 256 << 10

	readTimeout   = 10 * time.Second // for a frame or a message that has begun
	minBodyRate   = 128 << 10        // a message gets another second for so many bytes that have arrived
	writeTimeout  = 30 * time.Second // for a client to read maxFrameBytes
	memoryTimeout = 30 * time.Second // for a large message to get memory
	closeTimeout  = time.Second
)

// Backend holds the parts of the broker that the server uses.
type Backend struct {
	Store       store.API
	State       *State
	Topics      *topic.Registry
	ShareGroups *sharegroup.Coordinator
	Transit     *drain.Transit
	Access      *access.Store
	Meter       serving.Meter
	Producers   *producers.Tracker
}

// Config is the configuration of a server.
type Config struct {
	serving.Config // without a certificate, TLS is refused

	AllowsPlainPasswords bool // passwords are accepted without TLS
	MaxMessageBytes      int64
	Memory               int64
}

// memoryShare returns the memory for each of incoming messages, outgoing messages, and definitions.
func (c *Config) memoryShare() int64 { return c.Memory / 3 }

// Server serves AMQP on one listener.
type Server struct {
	Backend
	config   Config
	log      *slog.Logger
	metrics  metrics
	topology *topology
	conns    serving.Connections[*conn]

	replyConsumers sync.Map // of *consumer, by its address for direct reply-to

	incoming *semaphore.Weighted // bytes of large messages that are being read
	outgoing atomic.Int64        // bytes in all outboxes
	readers  chan struct{}       // turns at reading from queues

	refusalLog, failureLog, dropLog lograte.Limiter

	spawning      sync.RWMutex // keeps spawn from racing with Drain
	running       sync.WaitGroup
	draining      context.Context
	startDraining context.CancelCauseFunc
}

type metrics struct {
	serving.Refusals
	messages                         *prometheus.CounterVec
	published, delivered, unroutable prometheus.Counter
}

// New returns a server. The store must not have been started. Call Drain in the end, also without Start.
func New(config Config, backend Backend, log *slog.Logger, registerer prometheus.Registerer) *Server {
	config.Config = config.WithDefaults(backend.Access)
	s := &Server{
		Backend:  backend,
		config:   config,
		log:      log.With("component", "amqp"),
		incoming: semaphore.NewWeighted(config.memoryShare()),
		readers:  make(chan struct{}, 2*runtime.GOMAXPROCS(0)),
	}
	s.draining, s.startDraining = context.WithCancelCause(context.Background())
	s.topology = newTopology(s)
	s.Store.Watch(s.topology.noteAdvances)

	m := serving.Metrics{Registerer: registerer}
	m.Gauge("penstock_amqp_connections", "Open connections of AMQP clients.", s.conns.Len)
	m.Gauge("penstock_amqp_queues", "Queues of AMQP clients.", func() int { return len(s.topology.allQueues()) })
	messages := m.Counters("penstock_amqp_messages_total",
		"Messages that were published, unroutable, delivered, rejected, expired, beyond a length limit (maxlen), or dropped as dead letters.",
		"outcome")
	s.metrics = metrics{
		Refusals:   m.Refusals("penstock_amqp_refusals_total", "Connections and methods that were refused or delayed."),
		messages:   messages,
		published:  messages.WithLabelValues("published"),
		delivered:  messages.WithLabelValues("delivered"),
		unroutable: messages.WithLabelValues("unroutable"),
	}
	return s
}

// Start opens the queues. The store, the registry of topics and the share groups must have started.
func (s *Server) Start() error {
	if err := s.topology.load(); err != nil {
		return fmt.Errorf("reading the queues of AMQP: %w", err)
	}
	for _, q := range s.topology.allQueues() {
		q.wake() // its messages may have expired meanwhile
	}

	s.spawn(func() {
		for wait.Sleep(s.draining, time.Second) {
			for _, q := range s.topology.allQueues() {
				s.topology.deleteIfAbandoned(q)
			}
		}
	})
	s.spawn(func() {
		for wait.Sleep(s.draining, time.Second) {
			s.checkLogins(func(c *conn) error { return s.config.CheckSession(s.Access, c.user) })
		}
	})
	if s.config.TLS != nil {
		s.spawn(func() { s.config.TLS.Watch(s.draining, func() { s.checkLogins((*conn).verifyCertificates) }) })
	}
	return nil
}

// checkLogins ends the connections whose credentials fail a check.
func (s *Server) checkLogins(check func(*conn) error) {
	for _, c := range s.conns.List() {
		if !c.isOpen.Load() || c.ctx.Err() != nil {
			continue
		}
		if err := check(c); err != nil {
			c.user.Record(audit.Session, "", err.Error())
			c.end(wire.ConnectionForced.Errorf("the credentials are no longer valid"))
		}
	}
}

// spawn runs f in a goroutine for which Drain waits. It returns false if the server is draining already.
func (s *Server) spawn(f func()) bool {
	s.spawning.RLock()
	defer s.spawning.RUnlock()
	if s.draining.Err() != nil {
		return false
	}
	s.running.Go(f)
	return true
}

// Serve accepts the connections of a listener. It returns nil after Drain, and an error if the listener fails.
func (s *Server) Serve(listener net.Listener) error {
	gate := admission.NewGate(s.config.Admission, s.metrics.Refuse)
	acceptor := serving.Acceptor{Listener: listener, Gate: gate, Log: s.log, LogLimit: &s.refusalLog}
	return acceptor.Serve(s.draining, func(socket net.Conn, ticket *admission.Ticket) error {
		if !s.spawn(func() { s.serveConnection(socket, ticket) }) {
			return serving.ErrDraining
		}
		return nil
	})
}

// Drain confirms the messages that it has read, and closes all connections. When ctx ends, it stops waiting for
// clients, and returns an error. Either way, nothing uses the store afterwards.
func (s *Server) Drain(ctx context.Context) error {
	s.spawning.Lock()
	s.startDraining(wire.ConnectionForced.Errorf("the broker is shutting down"))
	s.spawning.Unlock()

	done := make(chan struct{})
	go func() {
		s.running.Wait()
		close(done)
	}()

	select {
	case <-done:
		return nil
	case <-ctx.Done():
		for _, c := range s.conns.List() {
			c.socket.Close()
		}
		<-done
		return fmt.Errorf("closing the connections of AMQP clients: %w", context.Cause(ctx))
	}
}

// logFailure logs an error of background work. It ignores nil, and errors that only mean that a queue was deleted.
func (s *Server) logFailure(work string, err error) {
	if err != nil && !errors.Is(err, store.ErrNoQueue) {
		s.failureLog.Log(s.log, slog.LevelError, "background work for AMQP failed", "work", work, "error", err)
	}
}
