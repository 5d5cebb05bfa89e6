package herder

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/penstockio/penstock/internal/errs"
	"github.com/penstockio/penstock/internal/peer"
	"github.com/penstockio/penstock/internal/wait"
	"github.com/penstockio/penstock/worker/topics"
)

// Each source task writes its offsets through a transactional id of its own, and its records as well if the worker
// writes exactly once. A task that starts acquires the id that belongs to its connector and number. That fences an
// earlier task with this number, which may still run on a worker that is out of its group. In two cases this is not
// enough, and the leader fences tasks:
//
//   - When a connector has fewer tasks than before, the removed ones have no successor that would fence them
//     (fenceRemovedTasks).
//   - With exactly-once support, preparing or enabled, all earlier tasks have to be fenced before any new one
//     starts, since new tasks may divide the work differently (KIP-618). The leader also writes to the config topic
//     that it has done so (fenceBeforeStart).

// fencingTimeout bounds one attempt to fence the tasks of a connector, and fencingRetryWait is the time
// before the next.
const (
	fencingTimeout   = 30 * time.Second
	fencingRetryWait = time.Second
)

// fencingPatience bounds how long the next rebalance waits for the fencing of removed tasks.
const fencingPatience = 5 * time.Second

// fencingState notes what is to be fenced. It belongs to the goroutine of the event loop.
type fencingState struct {
	inProgress  map[string]bool // connectors whose earlier tasks are being fenced before new ones start
	tasksBefore map[string]int  // the most tasks that a connector has had since its tasks were last stable, see isStable
}

func newFencingState() fencingState {
	return fencingState{inProgress: map[string]bool{}, tasksBefore: map[string]int{}}
}

func (f fencingState) tasksCommitted(connector string, tasksBefore int) {
	f.tasksBefore[connector] = max(f.tasksBefore[connector], tasksBefore)
}

// forgetStable forgets the connectors whose earlier tasks have stopped on all workers.
func (f fencingState) forgetStable(isStable func(connector string) bool) {
	maps.DeleteFunc(f.tasksBefore, func(connector string, _ int) bool { return isStable(connector) })
}

// fencer fences the producers of tasks that were replaced or removed.
type fencer struct {
	configs      *topics.Config
	exactlyOnce  bool
	fencerClient *kgo.Client
	group        string

	log        *slog.Logger
	loop       *eventLoop
	membership *membership
	taskGate   *taskGate
	writeGate  *writeGate
	catalog    *catalog
	keys       *sessionKeys

	fencing fencingState
}

// awaitsFencing reports whether the tasks of a connector must not start yet, because producers of earlier
// tasks have to be fenced.
func (f *fencer) awaitsFencing(connector topics.Connector) bool {
	return f.exactlyOnce && connector.NeedsFencing && f.catalog.typeOf(connector.Config) != "sink"
}

// isFencingDue reports whether the earlier tasks of a connector are to be fenced now. That is so when they
// have stopped, except on workers that are out of the group, and when there are others to start.
func (f *fencer) isFencingDue(connector topics.Connector) bool {
	return connector.NeedsFencing &&
		len(connector.Tasks) > 0 &&
		!f.taskGate.holdsBack(connector) &&
		f.catalog.typeOf(connector.Config) != "sink"
}

// fenceBeforeStart fences the earlier tasks of those connectors whose new tasks wait for that. It returns at once.
func (f *fencer) fenceBeforeStart(names ...string) {
	if !f.exactlyOnce || f.loop.isStopping() {
		return
	}
	for _, name := range names {
		connector, exists := f.configs.Get(name)
		if exists && !f.fencing.inProgress[name] && f.isFencingDue(connector) {
			f.fencing.inProgress[name] = true
			go f.fenceUntilDone(name)
		}
	}
}

// fenceUntilDone fences the earlier tasks of a connector, as long as this worker leads and the connector needs it.
func (f *fencer) fenceUntilDone(name string) {
	defer f.loop.post(func() {
		delete(f.fencing.inProgress, name)
		if f.membership.leads() {
			f.fenceBeforeStart(name) // more tasks may have been committed meanwhile
		}
	})

	for !f.loop.isStopping() {
		// An empty URL means that this worker leads.
		if leaderURL, err := f.membership.Leader(f.loop.ctx); err != nil || leaderURL != "" {
			return // the new leader does it
		}
		connector, exists := f.configs.Get(name)
		if !exists || !f.isFencingDue(connector) {
			return
		}

		ctx, cancel := context.WithTimeout(f.loop.ctx, fencingTimeout)
		err := f.fenceEarlierTasks(ctx, name, connector)
		cancel()
		if err != nil {
			f.log.Warn("fencing the producers of a connector's earlier tasks failed, trying again; its tasks wait",
				"connector", name, "error", err, "in", fencingRetryWait)
			wait.Sleep(f.loop.ctx, fencingRetryWait)
		}
	}
}

// fenceEarlierTasks fences the earlier tasks of a connector, and notes for how many new ones that was done.
func (f *fencer) fenceEarlierTasks(ctx context.Context, name string, connector topics.Connector) error {
	// A single task that follows a single task fences its predecessor itself.
	isSuccessorEnough := connector.FencedTasks == 1 && len(connector.Tasks) == 1
	if !isSuccessorEnough {
		for task := range max(connector.FencedTasks, 0) {
			if err := f.fenceTask(ctx, name, task); err != nil {
				return err
			}
		}
	}

	return f.writeGate.writeAsLeader(ctx, func(ctx context.Context, w *topics.ConfigWriter) error {
		now, exists := f.configs.Get(name)
		if !exists || len(now.Tasks) != len(connector.Tasks) {
			return nil // other tasks were committed meanwhile, which need fencing of their own
		}
		return w.PutFencing(ctx, name, len(connector.Tasks))
	})
}

// fenceRemovedTasks fences the tasks that some connectors no longer have. With exactly-once support fenceBeforeStart does
// that.
//
// The remaining tasks do not wait for it. So the workers that run them fence too, in case the leader hangs before it has.
//
// It returns at once, with a channel that is closed when the fencing has ended.
func (f *fencer) fenceRemovedTasks(isResponsibleFor func(connector string) bool) <-chan struct{} {
	done := make(chan struct{})
	if f.exactlyOnce {
		close(done)
		return done
	}

	var running sync.WaitGroup
	for name, tasksBefore := range f.fencing.tasksBefore {
		connector, exists := f.configs.Get(name)
		hasRemovedTasks := exists && tasksBefore > len(connector.Tasks) && isResponsibleFor(name)
		if hasRemovedTasks && !f.taskGate.holdsBack(connector) && f.catalog.typeOf(connector.Config) == "source" {
			running.Go(func() { f.fenceTasksFrom(name, tasksBefore-1) })
		}
	}

	go func() {
		running.Wait()
		close(done)
	}()
	return done
}

// fenceTasksFrom fences a task and those with lower numbers, down to the first number that the connector uses.
func (f *fencer) fenceTasksFrom(name string, highest int) {
	ctx, cancel := context.WithTimeout(f.loop.ctx, fencingTimeout)
	defer cancel()

	for task := highest; task >= 0; task-- {
		if connector, exists := f.configs.Get(name); !exists || task < len(connector.Tasks) {
			return
		}
		if err := f.fenceTask(ctx, name, task); err != nil && !f.loop.isStopping() {
			f.log.Warn("fencing a removed task failed", "connector", name, "task", task, "error", err)
		}
	}
}

// fenceTask raises the epoch of a task's transactional id, as its next holder would. While a transaction of
// the previous holder is being aborted, the coordinator asks to try again.
func (f *fencer) fenceTask(ctx context.Context, connector string, task int) error {
	transactionalID := fmt.Sprintf("%s-%s-%d", f.group, connector, task)
	if f.isUnusedID(ctx, transactionalID) {
		return nil
	}

	for {
		request := kmsg.NewPtrInitProducerIDRequest()
		request.TransactionalID = &transactionalID
		request.TransactionTimeoutMillis = 1000 // no transaction follows, and every broker allows this

		response, err := request.RequestWith(ctx, f.fencerClient)
		if err == nil {
			err = kerr.ErrorForCode(response.ErrorCode)
		}
		if err == nil {
			return nil
		}

		canRetry := kerr.IsRetriable(err) || errors.Is(err, kerr.ConcurrentTransactions)
		if !canRetry || !wait.Sleep(ctx, 50*time.Millisecond) {
			return fmt.Errorf("fencing the transactional id %s: %w", transactionalID, err)
		}
	}
}

// isUnusedID reports whether the broker says that nobody holds a transactional id. Fencing would create such an id, and
// so let any user fill the room that the bundled broker keeps for workers.
func (f *fencer) isUnusedID(ctx context.Context, transactionalID string) bool {
	request := kmsg.NewPtrDescribeTransactionsRequest()
	request.TransactionalIDs = []string{transactionalID}

	response, err := request.RequestWith(ctx, f.fencerClient) // Kafka knows this request since 3.0
	if err != nil || len(response.TransactionStates) != 1 {
		return false
	}
	return response.TransactionStates[0].ErrorCode == kerr.TransactionalIDNotFound.Code
}

// FenceTasks fences the earlier tasks of a source connector at the request of another worker.
// Kafka Connect's workers make this call. Ours never do, since the leader fences by itself.
func (f *fencer) FenceTasks(ctx context.Context, name string, signed peer.SignedBody) error {
	if err := f.keys.verifySignature(signed); err != nil {
		return err
	}
	if err := f.membership.requireLeader(ctx); err != nil {
		return err
	}

	connector, exists := f.configs.Get(name)
	switch {
	case !exists:
		return notFoundError(name)
	case f.catalog.typeOf(connector.Config) == "sink":
		return errs.Errorf(errs.Invalid, "Connector %s is not a source connector", name)
	case !connector.NeedsFencing:
		return nil
	}

	if err := f.fenceEarlierTasks(ctx, name, connector); err != nil {
		return err
	}
	if now, exists := f.configs.Get(name); exists && now.NeedsFencing {
		return errs.Errorf(errs.Rebalancing, "the tasks of connector %s changed meanwhile", name)
	}
	return nil
}

// isStable reports whether the earlier tasks of a connector have stopped on all workers.
func (f *fencer) isStable(name string) bool {
	connector, _ := f.configs.Get(name)
	return !f.taskGate.holdsBack(connector)
}
