package mqtt

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"runtime"
	"strings"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"golang.org/x/sync/semaphore"

	"github.com/penstockio/penstock/broker/internal/lograte"
	"github.com/penstockio/penstock/broker/internal/mqtt/packet"
	"github.com/penstockio/penstock/broker/internal/serving"
	"github.com/penstockio/penstock/broker/topic"
	"github.com/penstockio/penstock/internal/access/admission"
	"github.com/penstockio/penstock/internal/wait"
)

// Config.Memory is divided by these for its uses.
const (
	liveShare   = 8 // the live queues
	largeShare  = 4 // large packets that are read, and as much for those that are written
	clientShare = 4 // the aliases and the subscriptions of connected clients
)

// Server serves MQTT on one listener.
type Server struct {
	Backend
	config       Config
	mappedTopics []string
	log          *slog.Logger
	metrics      *metrics
	journal      *journal
	sources      sources
	isStarted    bool

	incoming, outgoing budget
	readers            *semaphore.Weighted // turns at reading links and records
	plainBatches       plainBatches

	draining, stopped   context.Context // the first ends when no more clients are served, the second with the journal
	startDraining, stop context.CancelFunc
	background, clients sync.WaitGroup
	journaling          sync.WaitGroup

	refusalLog, failureLog, lossLog lograte.Limiter

	conns serving.Connections[*conn]

	mu     sync.Mutex
	claims map[sessionID]*claim
	groups map[string]*group // by the texts of their subscriptions

	filters       filterIndex
	number        int64 // of the last message that was dispatched
	indexedNumber int64 // the index is known to have all links up to it
	unstored      unstored
	retained      retainedSizes

	changedSessions map[*session]struct{} // whose progress is not stored
	changedGroups   map[*group]struct{}
	storedSessions  int
	firstDue        int64 // no session is due before it

	liveBytes, clientBytes int64
}

// New returns a server. The store must not have been started. Call Drain in the end, also without Start.
func New(config Config, backend Backend, log *slog.Logger, registerer prometheus.Registerer) *Server {
	config = config.withDefaults(backend.Access)
	s := &Server{
		Backend:         backend,
		config:          config,
		mappedTopics:    config.TopicMap.topics(),
		log:             log.With("component", "mqtt"),
		sources:         sources{work: wait.NewSignal()},
		incoming:        newBudget(config.Memory / largeShare),
		outgoing:        newBudget(config.Memory / largeShare),
		readers:         semaphore.NewWeighted(int64(2 * runtime.GOMAXPROCS(0))),
		claims:          map[sessionID]*claim{},
		groups:          map[string]*group{},
		filters:         newFilterIndex(),
		changedSessions: map[*session]struct{}{},
		changedGroups:   map[*group]struct{}{},
	}
	s.draining, s.startDraining = context.WithCancel(context.Background())
	s.stopped, s.stop = context.WithCancel(context.Background())
	s.journal, s.metrics = newJournal(s), newMetrics(registerer, s)
	s.Store.Watch(s.sources.noteAdvances)
	return s
}

// Start creates the mapped topics that are missing, and reads the state. The store and the registry of topics must have started.
func (s *Server) Start(ctx context.Context) error {
	if err := s.createTopics(ctx); err != nil {
		return err
	}
	if err := s.load(); err != nil {
		return fmt.Errorf("reading the sessions of MQTT: %w", err)
	}

	s.isStarted = true
	s.journaling.Go(s.journal.run)
	for loaded := s.journal.change(nil); !wait.IsClosed(loaded.done) && s.journal.problem() == nil; { // see invariant 3
		if !wait.Sleep(ctx, time.Millisecond) {
			return ctx.Err()
		}
	}

	for _, work := range []func(){s.dispatchAll, s.storeRegularly, s.watchExpiry, s.sweepRegularly, s.watchLogins} {
		s.background.Go(work)
	}
	if s.config.TLS != nil {
		s.background.Go(func() { s.config.TLS.Watch(s.draining, s.checkLogins) })
	}
	return nil
}

func (s *Server) createTopics(ctx context.Context) error {
	var missing []topic.Spec
	for _, name := range s.mappedTopics {
		if strings.HasPrefix(name, "_") || s.Access.IsOwnTopic(name) || s.Access.IsWorkerTopic(name) {
			return fmt.Errorf("broker.mqtt.topic.map names the internal topic %s: choose another one", name)
		}
		if s.Topics.Get(name) == nil {
			missing = append(missing, topic.Spec{Name: name, Partitions: s.config.DefaultPartitions})
		}
	}
	if len(missing) == 0 {
		return nil
	}

	for i, result := range s.Topics.Create(ctx, missing, topic.Apply) {
		if result.Err != nil { // the broker must also start on a full disk
			s.log.Error("a mapped topic could not be created", "topic", missing[i].Name, "error", result.Err)
		}
	}
	return nil
}

func (s *Server) load() error {
	s.mu.Lock()
	defer s.mu.Unlock()

	number, err := s.State.get(keyOf(keyNumber))
	if number != nil {
		r := valueReader{rest: number}
		s.number, err = r.number(), r.err
	}
	s.indexedNumber = s.number
	if err = errors.Join(err, s.loadSubscriptions(), s.loadRetained(), s.loadSessions()); err != nil {
		return err
	}

	c, err := s.loadSources()
	s.journal.change(c)
	return err
}

// storeRegularly stores once a second what need not be durable at once, until the server drains.
func (s *Server) storeRegularly() {
	const positionTicks = 10 // they only save work after a crash
	for tick := 1; wait.Sleep(s.draining, time.Second); tick++ {
		if s.journal.problem() == nil {
			s.storeAll(tick%positionTicks == 0)
		}
	}
}

func (s *Server) storeAll(includesPositions bool) *commit {
	s.mu.Lock()
	defer s.mu.Unlock()

	var c changes
	for g := range s.changedGroups {
		s.addGroupProgress(g, &c)
	}
	for se := range s.changedSessions {
		if s.addProgress(se, &c); len(c) >= fullCommitBytes {
			s.store(c)
			c = nil
		}
	}
	stored := s.store(c)
	if includesPositions {
		stored = s.journal.change(s.withPositions(nil))
	}
	return stored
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

	c := &conn{server: s, socket: socket, ticket: ticket, ended: make(latch)}
	c.origin = s.Access.OriginOf(socket, "mqtt", ListenerName)
	s.conns.Add(c)
	s.clients.Go(c.serve)
	return nil
}

// connected returns the connections that have a session.
func (s *Server) connected() (conns []*conn) {
	s.mu.Lock()
	defer s.mu.Unlock()

	for _, c := range s.conns.List() {
		if c.session != nil {
			conns = append(conns, c)
		}
	}
	return conns
}

var errShuttingDown = packet.Errorf(packet.ServerShuttingDown, "the broker is shutting down")

// Drain acknowledges what clients have sent, disconnects them, and stores their sessions. When ctx ends, it gives up and returns
// an error.
func (s *Server) Drain(ctx context.Context) error {
	s.mu.Lock()
	s.startDraining()
	for _, c := range s.conns.List() {
		c.end(errShuttingDown)
	}
	s.mu.Unlock()

	defer context.AfterFunc(ctx, s.stop)()
	if s.journal.problem() != nil {
		s.stop()
	}
	s.clients.Wait()
	s.background.Wait()

	isStored := !s.isStarted || await(s.storeAll(true).done, s.stopped.Done())
	s.stop()
	s.journaling.Wait()
	if !isStored && ctx.Err() != nil {
		return fmt.Errorf("storing the sessions of MQTT: %w", context.Cause(ctx))
	}
	return nil
}
