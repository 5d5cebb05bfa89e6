package rocketmq

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"golang.org/x/sync/semaphore"
	"google.golang.org/grpc"
	"google.golang.org/grpc/keepalive"

	"github.com/penstockio/penstock/broker/internal/lograte"
	"github.com/penstockio/penstock/broker/internal/serving"
	"github.com/penstockio/penstock/internal/access/admission"
)

const (
	// maxStreams is per connection. A push consumer has a stream for each of its queues.
	maxStreams = 10_000

	// streamWorkers is how many goroutines are kept for requests, so that their stacks need not grow each time.
	streamWorkers = 512

	maxMetadataBytes = 8 << 10
)

// Server serves RocketMQ's protocol on one listener.
type Server struct {
	Backend
	config  Config
	log     *slog.Logger
	metrics *metrics
	grpc    *grpc.Server

	connections serving.Connections[*connection]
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
	config = config.WithDefaults(backend.Access)
	s := &Server{
		Backend:   backend,
		config:    config,
		log:       log.With("component", "rocketmq"),
		sessions:  sessions{all: map[sessionKey]*session{}, byUser: map[string]int{}},
		requests:  requestMemory{poolSize: config.RequestMemory / 2},
		responses: responseMemory{size: config.ResponseMemory, free: semaphore.NewWeighted(config.ResponseMemory)},
		receives:  waitingReceives{byUser: map[string]int{}},
	}
	s.metrics = newMetrics(registerer, s)
	s.Parked.AddProducers(&producerSessions{server: s})
	s.draining, s.startDraining = context.WithCancel(context.Background())

	s.grpc = grpc.NewServer(
		grpc.Creds(newHandshaker(s)),
		grpc.ForceServerCodecV2(codec{}),
		grpc.ConnectionTimeout(config.LoginTimeout),
		grpc.MaxConcurrentStreams(maxStreams),
		grpc.MaxHeaderListSize(maxMetadataBytes),
		grpc.StaticStreamWindowSize(streamWindow),
		grpc.StaticConnWindowSize(16<<20),
		grpc.NumStreamWorkers(streamWorkers),
		grpc.WaitForHandlers(true),
		// By default gRPC would close the connections of clients that ping more often than every five minutes.
		grpc.KeepaliveEnforcementPolicy(keepalive.EnforcementPolicy{MinTime: 5 * time.Second, PermitWithoutStream: true}),
		// The server's own pings end the telemetry stream of a dead client within 30 seconds.
		grpc.KeepaliveParams(keepalive.ServerParameters{
			MaxConnectionIdle: 2 * time.Minute,
			Time:              15 * time.Second,
			Timeout:           15 * time.Second,
		}),
	)
	s.grpc.RegisterService(s.service(), nil)

	s.background.Go(s.watchSessions)
	if config.TLS != nil {
		s.background.Go(func() { config.TLS.Watch(s.draining, s.closeUntrustedConnections) })
	}
	return s
}

// Serve accepts the connections of a listener. It returns nil after Drain, and an error if the listener fails.
func (s *Server) Serve(listener net.Listener) error {
	gate := admission.NewGate(s.config.Admission, s.metrics.Refuse)
	acceptor := &serving.Acceptor{Listener: listener, Gate: gate, Log: s.log, LogLimit: &s.refusalLog}
	err := s.grpc.Serve(admittingListener{Listener: listener, server: s, acceptor: acceptor})
	if err == nil || errors.Is(err, grpc.ErrServerStopped) || errors.Is(err, serving.ErrDraining) {
		return nil
	}
	return fmt.Errorf("accepting RocketMQ clients: %w", err)
}

// Drain asks clients to connect again, answers the requests in flight, and closes all connections. When ctx ends, it
// closes the remaining ones without answering, and returns an error.
func (s *Server) Drain(ctx context.Context) error {
	s.startDraining()
	s.closeHandshaking()

	stopCutting := context.AfterFunc(ctx, func() {
		for _, c := range s.connections.List() {
			_ = c.Close()
		}
	})
	s.grpc.GracefulStop()
	s.background.Wait()

	if !stopCutting() {
		return fmt.Errorf("draining RocketMQ connections: the last ones were cut: %w", context.Cause(ctx))
	}
	return nil
}
