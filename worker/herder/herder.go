package herder

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"golang.org/x/sync/semaphore"

	"github.com/penstockio/penstock/internal/wait"
	"github.com/penstockio/penstock/rest/api"
	"github.com/penstockio/penstock/runtime"
	"github.com/penstockio/penstock/runtime/providers"
	"github.com/penstockio/penstock/worker/peer"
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
	Signing      peer.Signing   // of calls between workers
	PeerTLS      peer.TLSConfig // of calls to other workers; nil: the system's authorities

	// Secrets has the providers, the keyring, and the users and rules. The keyring seals secrets once there are users, or from
	// the start with AlwaysSeals.
	Secrets      providers.Resolver
	AlwaysSeals  bool
	ShowsSecrets bool // rest.secrets.plain

	UserLimits UserLimits

	// ExactlyOnce makes new tasks of a source wait until the producers of the earlier ones have been fenced. It is
	// also set while exactly-once support is only preparing.
	ExactlyOnce bool

	Lease     func() error // returns nil while this worker may act on its assignment; see group.Member.Lease
	Rebalance func()       // asks for a rebalance

	// NodeCheck returns why the node does not work although the worker does, for example because of its
	// broker. It may be nil.
	NodeCheck func() error
}

// Herder decides what runs on this worker. Its exported methods are safe for concurrent use.
type Herder struct {
	cfg Config
	log *slog.Logger

	loop         *eventLoop
	membership   *membership
	writeGate    *writeGate
	statusWriter *statusWriter
	peers        *peer.Client

	queueReaders *semaphore.Weighted // calls that read dead letters
	replaying    wait.Mutexes        // by connector
	reloads      *reloadTracker
	groupLags    *groupLags

	unsealedWarning sync.Once
	configCache     configCache

	// The fields below belong to the goroutine of loop.
	units      unitSet // the connectors and tasks that are assigned to this worker
	runners    runnerSet
	taskGate   *taskGate
	generated  generatedTaskSet
	fencing    fencingState
	keyRenewal *time.Timer       // of the session key, while this worker leads
	weights    map[string]string // by connector: the weight of its tasks, as it was last configured
}

// New returns a herder. ConfigChanged may be called at once, but no other method before Open.
func New(log *slog.Logger) *Herder {
	loop := newEventLoop()
	return &Herder{
		log:        log,
		loop:       loop,
		membership: &membership{workerCtx: loop.ctx},
		units:      unitSet{},
		runners:    newRunnerSet(),
		taskGate:   newTaskGate(),
		generated:  generatedTaskSet{},
		fencing:    newFencingState(),
		weights:    map[string]string{},

		queueReaders: semaphore.NewWeighted(maxQueueReaders),
		reloads:      newReloadTracker(),
	}
}

// Open gives the herder what it needs.
func (h *Herder) Open(cfg Config) {
	h.cfg = cfg
	h.groupLags = &groupLags{measure: h.measureGroupLag, last: map[string]measuredLag{}}
	h.peers = peer.NewClient(cfg.PeerTLS)
	h.membership.askBroker = cfg.Configs.ReadToEnd
	h.writeGate = newWriteGate(h.loop.ctx, cfg, h.membership, h.log)
	h.statusWriter = newStatusWriter(cfg.Statuses, cfg.WorkerID, cfg.Lease, h.log)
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
	go h.followReloads(h.loop.ctx) // like a call of a user, a step ends with the herder

	h.loop.run()

	h.stopRunners()
	h.loop.runWhile(h.runners.areClosing)
	h.statusWriter.close()
	<-statusesWritten
	h.writeGate.close()
	h.peers.Close()
}

// ConfigChanged is called with every change of the config topic.
func (h *Herder) ConfigChanged(change topics.Change) {
	h.loop.post(func() { h.applyChange(change) })
}

func (h *Herder) applyChange(change topics.Change) {
	name := change.Connector
	switch change.Kind {
	case topics.ConnectorDeleted:
		h.deleted(name)
		h.cfg.Rebalance()

	case topics.ConnectorConfigured:
		h.updateRunner(name)
		hasNewWeight := h.updateWeight(name)
		// A connector that does not run here may be new. A rebalance finds out.
		if !h.units.hasConnector(name) || hasNewWeight {
			h.cfg.Rebalance()
		}

	case topics.TasksCommitted:
		h.taskGate.tasksChanged(name)
		h.fencing.tasksCommitted(name, change.TasksBefore)
		h.updateRunner(name)
		if h.taskGate.isWaiting(name) || h.needsAssignment(name) {
			h.cfg.Rebalance()
		}

	case topics.RestartRequested:
		h.restartHere(change)

	default:
		h.updateRunner(name)
	}
	h.publishTasksIfDue(name)
}

// updateWeight notes the weight of a connector's tasks, and reports whether it has changed.
func (h *Herder) updateWeight(name string) bool {
	connector, _ := h.cfg.Configs.Get(name)
	before, now := h.weights[name], connector.Config[runtime.TaskWeightKey]
	if now == "" {
		delete(h.weights, name)
	} else {
		h.weights[name] = now
	}
	return before != now
}

// needsAssignment reports whether a connector has tasks that are not assigned to this worker, or no longer has some
// that are.
func (h *Herder) needsAssignment(name string) bool {
	connector, _ := h.cfg.Configs.Get(name)
	for task := range connector.Tasks {
		if !h.units.hasTask(name, task) {
			return true
		}
	}
	for unit := range h.units {
		if unit.Connector == name && int(unit.Task) >= len(connector.Tasks) {
			return true
		}
	}
	return false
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
		return true, errors.New("the worker hangs: the goroutine that decides what runs here did not answer in time")
	}
}
