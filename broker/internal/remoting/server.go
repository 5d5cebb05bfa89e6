package remoting

import (
	"context"
	"crypto/tls"
	"fmt"
	"log/slog"
	"net"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/penstockio/penstock/broker/internal/lograte"
	"github.com/penstockio/penstock/broker/internal/rocketmq"
	"github.com/penstockio/penstock/broker/internal/serving"
	"github.com/penstockio/penstock/internal/access/admission"
	"github.com/penstockio/penstock/internal/access/audit"
	"github.com/penstockio/penstock/internal/brokerinfo/messages"
	"github.com/penstockio/penstock/internal/wait"
)

// ListenerName is the name of the listener in settings, metrics and the audit log.
const ListenerName = "NAMESRV"

// Backend holds the parts of the broker that answer requests.
type Backend struct {
	rocketmq.Backend
	Finder messages.Finder
}

// Config is the configuration of a server. Its MaxReceives limits the pulls, and its MaxSessions the members of groups.
type Config struct {
	rocketmq.Config

	AdvertisedAddress string // host:port in routes; default: the address at which a connection has arrived
	CreatesTopics     bool   // the first send creates a topic
}

const (
	// clientTimeout is how long a connection may be silent, and how long a heartbeat is good for. Clients send a
	// heartbeat every 30 seconds.
	clientTimeout = 2 * time.Minute

	sweepInterval = 10 * time.Second

	// maxStateBytes limits the subscriptions, locks and producer groups of all clients together.
	maxStateBytes = 128 << 20

	// maxSearches is how many searches may wait for their turn.
	maxSearches = 32
)

// Server serves RocketMQ's remoting protocol on one listener.
type Server struct {
	Backend
	config  Config
	tls     *tls.Config
	log     *slog.Logger
	metrics *metrics

	pools     *pools // all memory for requests and responses
	strangers *pools // the share of the connections on which nobody is logged in

	pulls, searches, members, stateBytes allowance

	groups    consumerGroups
	locks     queueLocks
	producers producerGroups
	batches   batchCache

	connections serving.Connections[*connection]

	mu     sync.Mutex        // also held to start a connection, so that none starts after Drain
	shares map[string]*pools // of each user who is no super user

	draining      context.Context // ends when the server takes no more requests
	startDraining context.CancelFunc
	running       sync.WaitGroup // the connections, and the work in the background

	refusalLog, failureLog lograte.Limiter
}

// New returns a server. It serves nothing until Serve is called. Call Drain in the end, also without Serve.
func New(config Config, backend Backend, log *slog.Logger, registerer prometheus.Registerer) *Server {
	config.Config = config.WithDefaults(backend.Access)
	s := &Server{
		Backend:    backend,
		config:     config,
		tls:        &tls.Config{Certificates: []tls.Certificate{config.SelfSigned}, MinVersion: tls.VersionTLS12},
		log:        log.With("component", "namesrv"),
		pulls:      allowance{limit: config.MaxReceives},
		searches:   allowance{limit: maxSearches},
		members:    allowance{limit: config.MaxSessions},
		stateBytes: allowance{limit: maxStateBytes},
		groups:     consumerGroups{all: map[string]*consumerGroup{}},
		locks:      queueLocks{byGroup: map[string]locksOfGroup{}},
		shares:     map[string]*pools{},
	}
	s.pools = newPools(config.RequestMemory, config.ResponseMemory)
	s.strangers = s.pools.share(1)
	s.producers = producerGroups{
		server:  s,
		byGroup: map[string]map[*connection]producer{},
		groups:  map[*connection]map[string]struct{}{},
	}
	s.metrics = newMetrics(registerer, s)
	s.Parked.AddProducers(&s.producers)
	s.draining, s.startDraining = context.WithCancel(context.Background())

	s.running.Go(s.sweep)
	if config.TLS != nil {
		s.tls = config.TLS.Config()
		s.running.Go(func() { config.TLS.Watch(s.draining, s.closeUntrusted) })
	}
	return s
}

// Serve accepts the connections of a listener. It returns nil after Drain, and an error if the listener fails.
func (s *Server) Serve(listener net.Listener) error {
	gate := admission.NewGate(s.config.Admission, s.metrics.Refuse)
	acceptor := serving.Acceptor{Listener: listener, Gate: gate, Log: s.log, LogLimit: &s.refusalLog}
	return acceptor.Serve(s.draining, s.startConnection)
}

func (s *Server) startConnection(socket net.Conn, ticket *admission.Ticket) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.draining.Err() != nil {
		return serving.ErrDraining
	}

	c := s.newConnection(socket, ticket)
	s.connections.Add(c)
	s.running.Go(c.serve)
	return nil
}

// poolsOf returns the memory that a user may take, which is three quarters. The owner is empty for a super user.
func (s *Server) poolsOf(owner string) *pools {
	const maxShares = 10_000 // certificates can name any number of users
	if owner == "" {
		return s.pools
	}
	s.mu.Lock()
	defer s.mu.Unlock()

	if s.shares[owner] == nil {
		if len(s.shares) >= maxShares {
			clear(s.shares)
		}
		s.shares[owner] = s.pools.share(3)
	}
	return s.shares[owner]
}

// closeUntrusted closes the connections whose certificates are not trusted any more.
func (s *Server) closeUntrusted() {
	for _, c := range s.connections.List() {
		certificates := c.certificates.Load()
		if certificates == nil {
			continue
		}
		if err := s.config.TLS.Verify(*certificates); err != nil {
			if last := c.lastLogin.Load(); last != nil {
				last.Record(audit.Session, "", err.Error())
			}
			c.abort(serving.RefusedSessionEnded, err)
		}
	}
}

// sweep removes the members and the locks that have expired, until the server drains.
func (s *Server) sweep() {
	for wait.Sleep(s.draining, sweepInterval) {
		s.expireMembers(time.Now())
		s.expireLocks(time.Now())
	}
}

// Drain answers the requests in flight, and closes all connections. When ctx ends, it closes the remaining ones without
// answering, and returns an error.
func (s *Server) Drain(ctx context.Context) error {
	s.mu.Lock()
	s.startDraining()
	s.mu.Unlock()
	for _, c := range s.connections.List() {
		_ = c.socket.SetReadDeadline(time.Now()) // the connection may be closed already
	}

	stopCutting := context.AfterFunc(ctx, func() {
		for _, c := range s.connections.List() {
			c.close()
		}
	})
	s.running.Wait()

	if !stopCutting() {
		return fmt.Errorf("draining the connections of classic clients: the last ones were cut: %w", context.Cause(ctx))
	}
	return nil
}
