package herder

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/penstockio/penstock/internal/eventbus"
	"github.com/penstockio/penstock/internal/peer"
	"github.com/penstockio/penstock/internal/pipeline/control/service"
	"github.com/penstockio/penstock/rest/api"
	"github.com/penstockio/penstock/runtime"
	"github.com/penstockio/penstock/runtime/kafka"
	"github.com/penstockio/penstock/runtime/providers"
	"github.com/penstockio/penstock/worker/topics"
)

// Config is what a herder needs.
type Config struct {
	Info     api.ServerInfo
	WorkerID string // host:port at which this worker is advertised
	Group    string // group.id

	Configs  *topics.Config
	Statuses *topics.Statuses
	Offsets  *topics.Offsets

	Runtime      *runtime.Runtime
	FencerClient *kgo.Client    // sends the requests that fence producers
	Admin        *kadm.Client   // looks after the topics and groups of pipelines
	Clients      *kafka.Clients // read the topics of pipelines for their lag; nil: the lag is estimated
	Signing      peer.Signing   // of calls between workers
	PeerTLS      peer.TLSConfig // of calls to other workers; nil: the system's authorities

	// Secrets has the providers, the keyring, and the users and rules. The keyring seals secrets if all workers have its key,
	// and in any case once there are users, or with AlwaysSeals.
	Secrets      providers.Resolver
	AlwaysSeals  bool
	ShowsSecrets bool // rest.secrets.plain

	UserLimits UserLimits

	Buses *eventbus.Service // the herder opens it, tells it which buses run here, and closes it; it may be nil

	// ExactlyOnce makes new tasks of a source wait until the producers of the earlier ones have been fenced. It is
	// also set while exactly-once support is only preparing.
	ExactlyOnce bool

	Lease     func() error // returns nil while this worker may act on its assignment; see group.Member.Lease
	Rebalance func()       // asks for a rebalance

	// CheckStateLease returns an error while the lease of a data directory in an object store has lapsed. The worker then can't
	// join its group, although its broker answers. It may be nil.
	CheckStateLease func() error

	// NodeCheck returns why the node does not work although the worker does, for example because of its
	// broker. It may be nil.
	NodeCheck func() error

	PipelinesReleased <-chan struct{} // no task of a pipeline starts here until it is closed; nil: they start at once
	OnlyPlans         bool            // see worker.Options
	RunsOnce          bool            // see worker.Options
	HasRemoteState    bool            // see worker.RemoteState
	DataDir           string          // the same

	// These bound the backlogs of pipelines on the bundled broker. With zero bytes, the defaults of both apply.
	MaxBacklogBytes int64
	MaxBacklogWait  time.Duration
	IsMaxBacklogSet bool  // by a user, so MaxBacklogBytes pauses sources even if it has its default
	BacklogBudget   int64 // bytes for all pipelines together; 0: it depends on the disk
}

// Herder decides what runs on this worker, and answers the requests of users. It only starts and stops its parts, whose
// exported methods it has by embedding. They are safe for concurrent use.
type Herder struct {
	// These only answer questions.
	catalog
	statusReader
	pluginLister

	// These follow the group.
	*membership
	scheduler
	taskPublisher
	fencer
	sessionKeys

	// These change something for users.
	configurator
	controller
	deleter
	offsetEditor
	signaler
	deadLetterQueues
	rebuilder

	// This runs pipelines, whose connectors are like any others to the parts above.
	pipelines

	cfg Config
	log *slog.Logger

	loop         *eventLoop
	writeGate    *writeGate
	statusWriter *statusWriter
	peers        *peer.Client
}

type pipelines = service.Service

// New returns a herder. ConfigChanged and Collectors may be called at once, but no other method before Open.
func New(log *slog.Logger) *Herder {
	loop := newEventLoop()
	return &Herder{log: log, loop: loop, membership: &membership{workerCtx: loop.ctx}}
}

// Open gives the herder what it needs.
func (h *Herder) Open(cfg Config) {
	h.cfg = cfg
	h.peers = peer.NewClient(cfg.PeerTLS)
	h.membership.askBroker, h.membership.checkStateLease = cfg.Configs.ReadToEnd, cfg.CheckStateLease
	h.writeGate = newWriteGate(h.loop.ctx, cfg, h.membership, h.log)
	h.statusWriter = newStatusWriter(cfg.Statuses, cfg.WorkerID, cfg.Lease, h.log)

	gate := newTaskGate()
	h.openReaders(cfg)
	h.openAssignment(cfg, gate)
	h.openWriters(cfg, gate)
	h.openPipelines(cfg)
	if cfg.Buses != nil {
		cfg.Buses.Open(busHost{&h.configurator, &h.statusReader, cfg.Lease}, cfg.Admin)
	}
}

// Run decides what runs here until ctx ends. Then it stops everything and returns.
func (h *Herder) Run(ctx context.Context) {
	defer close(h.loop.ended)
	defer h.loop.stop()
	defer context.AfterFunc(ctx, h.loop.stop)()
	statusesWritten := make(chan struct{})
	go func() {
		defer close(statusesWritten)
		h.statusWriter.run()
	}()
	var servingPipelines sync.WaitGroup
	if !h.cfg.OnlyPlans {
		go h.followReloads(h.loop.ctx) // like a call of a user, a step ends with the herder
		go h.releasePipelines(h.cfg.PipelinesReleased)
		servingPipelines.Go(func() { h.RunPipelines(h.loop.ctx) })
		go h.sealEarlierSecrets(h.loop.ctx)
		go h.markStoredOwners(h.loop.ctx)
	}

	h.loop.run()

	// Before the next run, an edit learns from the last reports what the source has renamed. A copy of a state in a bucket shows them.
	h.statusWriter.keepTables()
	if h.cfg.HasRemoteState && !h.cfg.OnlyPlans {
		h.TrimTopics(context.WithoutCancel(ctx))
	}
	h.stopRunners()
	if h.cfg.Buses != nil {
		h.cfg.Buses.Close()
	}
	h.loop.runWhile(h.runners.areClosing)
	servingPipelines.Wait()
	h.statusWriter.close()
	<-statusesWritten
	h.writeGate.close()
	h.peers.Close()
}

// ConfigChanged is called with every change of the config topic.
func (h *Herder) ConfigChanged(change topics.Change) {
	h.loop.post(func() { h.applyChange(change) })
}

// Health returns nil if the worker works. started is false until it has joined its group for the first time.
func (h *Herder) Health(ctx context.Context) (started bool, err error) {
	state, lostBecause := h.membership.get()
	started = state != notJoined

	if h.cfg.NodeCheck != nil {
		if err := h.cfg.NodeCheck(); err != nil {
			return started, err
		}
	}
	if !started {
		return false, errors.New("Worker is still starting up: it has not joined its group yet.")
	}
	if err := errors.Join(h.cfg.Configs.Problem(), h.cfg.Offsets.Problem(), h.cfg.Statuses.Problem()); err != nil {
		return true, err
	}
	if state != joined {
		return true, fmt.Errorf("the worker is out of its group and tries to join again: %w", lostBecause)
	}

	answered := make(chan struct{})
	go h.loop.post(func() { close(answered) }) // post itself waits if the loop has hung for long
	select {
	case <-answered:
		return true, nil
	case <-h.loop.ended:
		return true, errStopping
	case <-ctx.Done():
		return true, errors.New("the worker hangs: the goroutine that decides what runs here did not respond in time")
	}
}

// Collectors returns the metrics that follow from the internal topics. They are empty until the worker has joined its
// group.
func (h *Herder) Collectors() []prometheus.Collector {
	return []prometheus.Collector{
		groupCollector{h.membership, &h.statusReader},
		infoCollector{&h.cfg, h.membership, &h.statusReader},
		h.PipelineCollector(),
	}
}

// StatusChanged returns a channel that is closed when a task of the group next reports its state or its tables.
func (h *Herder) StatusChanged() <-chan struct{} { return h.cfg.Statuses.Changed() }

// ServerInfo returns the versions of this worker and the id of its Kafka cluster.
func (h *Herder) ServerInfo() api.ServerInfo { return h.cfg.Info }

// BusyWorkers returns the ids of the leader and of the workers that run something, sorted. One of them may have crashed.
func (h *Herder) BusyWorkers() []string {
	if state, _ := h.membership.get(); state != joined {
		return nil
	}
	leaderURL, _ := h.leader()
	return h.busyWorkers(leaderURL)
}
