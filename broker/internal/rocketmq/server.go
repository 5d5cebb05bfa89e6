package rocketmq

import (
	"context"
	"crypto/tls"
	"fmt"
	"log/slog"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"golang.org/x/sync/semaphore"

	"github.com/penstockio/penstock/access/admission"
	"github.com/penstockio/penstock/broker/internal/accept"
	"github.com/penstockio/penstock/broker/internal/leangrpc"
	"github.com/penstockio/penstock/broker/lograte"
)

const (
	// maxStreams is per connection. A push consumer has a stream for each of its queues.
	maxStreams = 10_000

	maxMetadataBytes = 8 << 10
)

// Server serves RocketMQ's protocol on one listener.
type Server struct {
	Backend
	config  Config
	log     *slog.Logger
	metrics *metrics
	tls     *tls.Config
	grpc    leangrpc.Config
	methods map[string]method // by their paths

	connections connections
	sessions    sessions
	requests    requestMemory
	responses   responseMemory
	receives    waitingReceives

	unreadPauses atomic.Int32 // see caller.pause

	turns    turns
	gatherer gatherer

	draining      context.Context // ends when the server takes no more requests
	startDraining context.CancelFunc
	background    sync.WaitGroup

	refusalLog, failureLog lograte.Limiter
}

// New returns a server. It serves nothing until Serve is called. Call Drain in the end, also without Serve.
func New(config Config, backend Backend, log *slog.Logger, registerer prometheus.Registerer) *Server {
	config = config.withDefaults(backend.Access)
	s := &Server{
		Backend:     backend,
		config:      config,
		log:         log.With("component", "rocketmq"),
		connections: connections{all: map[*connection]struct{}{}, byUser: map[string]int{}},
		sessions:    sessions{all: map[sessionKey]*session{}, byUser: map[string]int{}},
		requests:    requestMemory{poolSize: config.RequestMemory / 2},
		responses:   responseMemory{size: config.ResponseMemory, free: semaphore.NewWeighted(config.ResponseMemory)},
		receives:    waitingReceives{byUser: map[string]int{}},
	}
	s.metrics = newMetrics(registerer, s)
	s.Parked.SetProducers(&producers{server: s})
	s.draining, s.startDraining = context.WithCancel(context.Background())

	s.tls = s.newTLSConfig()
	s.grpc = leangrpc.Config{
		MetadataKeys:     []string{clientIDKey, languageKey, namespaceKey, dateTimeKey, authorizationKey},
		MaxMetadataBytes: maxMetadataBytes,
		MaxStreams:       maxStreams,
		HandshakeTimeout: config.LoginTimeout,
		StallTimeout:     config.StallTimeout,
		PingInterval:     15 * time.Second, // so the telemetry stream of a dead client ends within 30 seconds
		IdleTimeout:      2 * time.Minute,
	}
	s.methods = s.newMethods()

	s.background.Go(s.watchSessions)
	if config.TLS != nil {
		s.background.Go(func() { config.TLS.Watch(s.draining, s.closeUntrustedConnections) })
	}
	return s
}

// Serve accepts the connections of a listener. It returns nil after Drain, and an error if the listener fails.
func (s *Server) Serve(listener net.Listener) error {
	gate := admission.NewGate(s.config.Admission, s.metrics.refuse)
	admit := func(socket net.Conn) { s.admit(gate, socket) }
	logFailure := func(err error) {
		s.failureLog.Log(s.log, slog.LevelError, "a connection could not be accepted", "error", err)
	}

	if err := accept.Loop(s.draining, listener, admit, logFailure); err != nil {
		return fmt.Errorf("accepting RocketMQ clients: %w", err)
	}
	return nil
}

// Drain asks clients to connect again, answers the requests in flight, and closes all connections. When ctx ends, it
// closes the remaining ones without answering, and returns an error.
func (s *Server) Drain(ctx context.Context) error {
	s.startDraining()
	s.connections.stopAdding()

	stopCutting := context.AfterFunc(ctx, func() {
		for _, c := range s.connections.list() {
			_ = c.Close()
		}
	})
	s.connections.serving.Wait()
	s.background.Wait()

	if !stopCutting() {
		return fmt.Errorf("draining RocketMQ connections: the last ones were cut: %w", context.Cause(ctx))
	}
	return nil
}
