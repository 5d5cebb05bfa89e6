package herder

import (
	"context"
	"fmt"
	"log/slog"
	"strconv"
	"time"

	"github.com/penstockio/penstock/internal/eventbus"
	"github.com/penstockio/penstock/internal/wait"
	"github.com/penstockio/penstock/rest/api"
	"github.com/penstockio/penstock/runtime"
	"github.com/penstockio/penstock/worker/internal/assign"
	"github.com/penstockio/penstock/worker/internal/group"
	"github.com/penstockio/penstock/worker/topics"
)

// rebalanceAgainAfter is the time after which another rebalance is asked for if tasks here still have to wait. Then
// some worker had joined the last rebalance before it had stopped the tasks that they replace.
const rebalanceAgainAfter = 50 * time.Millisecond

// scheduler follows the assignment of this worker: it tells the runners what should run here. Its units, its runners
// and its weights belong to the goroutine of loop.
type scheduler struct {
	buses     *eventbus.Service // may be nil
	configs   *topics.Config
	rebalance func()
	runtime   *runtime.Runtime
	statuses  *topics.Statuses

	log          *slog.Logger
	loop         *eventLoop
	membership   *membership
	statusWriter *statusWriter
	taskGate     *taskGate
	units        unitSet
	writeGate    *writeGate
	fencer       *fencer
	keys         *sessionKeys
	publisher    *taskPublisher

	runners runnerSet
	weights map[string]string // by connector: the weight of its tasks, as it was last configured

	holdsPipelines bool // see Config.PipelinesReleased
	runsNothing    bool // see Config.OnlyPlans
}

// BeforeJoin is called before this worker joins a rebalance; see [group.Config] and [taskGate].
func (s *scheduler) BeforeJoin(ctx context.Context) (configOffset int64) {
	err := s.configs.ReadToEnd(ctx)
	s.membership.brokerAnswered(err == nil)
	if err != nil {
		if ctx.Err() == nil {
			s.log.Warn("reading the config topic to its end before a rebalance failed", "error", err)
		}
		return s.taskGate.stableOffset.Load()
	}
	configOffset = s.configs.Offset()

	// The loop has received all changes up to this offset before it runs this function.
	stopped := make(chan struct{})
	s.loop.post(func() {
		changed := s.taskGate.takeChanged()
		runners := s.runners.of(changed)
		go func() {
			waitStopped(runners)
			close(stopped)
		}()

		// If ctx ends before the tasks have stopped, the next call has to wait for them.
		context.AfterFunc(ctx, func() {
			if !wait.IsClosed(stopped) {
				s.loop.post(func() { s.taskGate.putBack(changed) })
			}
		})
	})

	select {
	case <-stopped:
		return configOffset
	case <-ctx.Done():
	case <-s.loop.ended:
	}
	return s.taskGate.stableOffset.Load()
}

// OnAssigned is called at the end of a rebalance. It returns when the revoked tasks have stopped. It also waits, for
// a few seconds at most, until removed tasks are fenced and obsolete states are deleted.
func (s *scheduler) OnAssigned(ctx context.Context, a group.Assignment) {
	if s.configs.Offset() < a.ConfigOffset {
		if err := s.configs.ReadToEnd(ctx); err != nil {
			s.log.Warn("reading the config topic to its end after an assignment failed", "error", err)
		}
	}

	stopped := make(chan struct{})
	s.loop.post(func() { s.applyAssignment(a, stopped) })
	select {
	case <-stopped:
	case <-ctx.Done():
	case <-s.loop.ended:
	}
	s.log.Debug("took part in a rebalance of the worker group",
		"generation", a.Generation, "leader", a.IsLeader, "added", len(a.Add), "revoked", len(a.Revoke))
}

// applyAssignment starts what a rebalance has assigned, and stops what it has revoked. It does not wait for either,
// but closes the channel stopped when OnAssigned may return.
func (s *scheduler) applyAssignment(a group.Assignment, stopped chan<- struct{}) {
	s.membership.assigned(a)
	s.taskGate.raiseStableOffset(a.StableOffset)
	// A group that was deleted at the broker counts generations from 1 again, but readers ignore states of
	// lower generations than they have seen.
	s.statusWriter.joined(max(a.Generation, s.statuses.HighestGeneration()))
	if a.IsLeader {
		s.writeGate.elect()
	} else {
		s.writeGate.resign()
	}

	changed, revoked := map[string]bool{}, map[string]bool{}
	for _, unit := range a.Revoke {
		delete(s.units, unit)
		changed[unit.Connector], revoked[unit.Connector] = true, true
	}
	for _, unit := range a.Add {
		s.units[unit] = true
		changed[unit.Connector] = true
	}
	for name := range changed {
		s.publisher.publishTasksIfDue(name)
		s.updateRunner(name)
	}
	if s.startWaitingTasks() {
		time.AfterFunc(rebalanceAgainAfter, s.rebalance)
	}

	var obsolete map[string]bool
	if a.IsLeader {
		obsolete = s.deleteObsoleteStates()
		s.keys.fenceAndRenewKey()
		s.fencer.fenceBeforeStart(s.configs.Names()...)
	}
	fenced := s.fencer.fenceRemovedTasks(func(name string) bool { return a.IsLeader || s.units.hasAnyOf(name) })
	s.fencer.fencing.forgetStable(s.fencer.isStable)

	// The next rebalance may start tasks with the same ids, so it waits for the fencing and the tombstones.
	awaitRevoked, timeout := s.stopWaiter(revoked), time.After(fencingPatience)
	go func() {
		defer close(stopped)
		awaitRevoked()
		s.statusWriter.flush(obsolete)
		select {
		case <-fenced:
		case <-timeout:
		}
	}()
}

// OnLost is called when this worker is no member of its group any more. It stops everything, with hardly any time to
// finish: other workers may already run the same connectors and tasks, and writes from here may be refused.
func (s *scheduler) OnLost(_ context.Context, cause error) {
	stopped := make(chan struct{})
	s.loop.post(func() {
		s.log.Warn("this worker lost its place in the group; its connectors stop until it has joined again",
			"error", cause)
		s.membership.lost(cause)
		s.statusWriter.lost()
		s.writeGate.resign()

		revoked := map[string]bool{}
		for unit := range s.units {
			revoked[unit.Connector] = true
		}
		clear(s.units)
		for name := range s.runners.active {
			s.publisher.generated.forget(name)
			s.updateRunner(name)
		}

		awaitRevoked := s.stopWaiter(revoked)
		go func() {
			defer close(stopped)
			awaitRevoked()
		}()
	})

	select {
	case <-stopped:
	case <-s.loop.ended:
	}
}

// stopWaiter returns a function that waits until the revoked event buses, and the revoked tasks of some connectors, have
// stopped. That function then waits up to flushTimeout for their states to be written.
func (s *scheduler) stopWaiter(connectors map[string]bool) (await func()) {
	runners, awaitBuses := s.runners.of(connectors), s.updateBuses()
	return func() {
		waitStopped(runners)
		awaitBuses()
		s.statusWriter.flush(connectors)
	}
}

// deleteObsoleteStates queues tombstones for the states of connectors and tasks that no longer exist. It returns the
// names of the affected connectors. The leader does that after each rebalance.
func (s *scheduler) deleteObsoleteStates() map[string]bool {
	affected := map[string]bool{}
	for _, name := range s.statuses.Names() {
		connector, exists := s.configs.Get(name)
		if !exists {
			s.statusWriter.deleteConnector(name)
			affected[name] = true
			continue
		}

		if connector.TasksIncomplete {
			continue // how many there are is not known
		}
		for _, task := range s.statuses.Tasks(name) {
			if task.ID >= len(connector.Tasks) {
				s.statusWriter.deleteTask(name, task.ID)
				affected[name] = true
			}
		}
	}

	return affected
}

// NewView returns what the leader of the group has to know to assign work.
func NewView(configs *topics.Config, statuses *topics.Statuses) group.View {
	return groupView{configs, statuses}
}

// groupView implements group.View.
type groupView struct {
	*topics.Config
	statuses *topics.Statuses
}

func (v groupView) Configured() map[string]assign.Work {
	// Earlier builds and Kafka Connect take longer names. No task can run with one, and a few would not fit into a rebalance.
	const maxNameBytes = 256

	work := map[string]assign.Work{}
	v.Each(func(name string, config map[string]string, tasks int) {
		if len(name) > maxNameBytes {
			return
		}
		weight, _ := strconv.Atoi(config[runtime.TaskWeightKey]) // it was validated; without one it is 0
		work[name] = assign.Work{Tasks: tasks, Weight: weight}
	})
	for _, name := range v.BusNames() {
		work[busUnitPrefix+name] = assign.Work{}
	}
	return work
}

// LastOwners finds out from the states of some units who ran them last. It is called for units that nobody runs. A
// worker that shuts down writes to the status topic that its units have stopped. So if a state says that a unit still
// runs, its worker has crashed, unless it is still a member of the group.
func (v groupView) LastOwners(ctx context.Context, units []assign.Unit) (map[assign.Unit]group.Owner, error) {
	if err := v.statuses.ReadToEnd(ctx); err != nil {
		return nil, err
	}

	owners := make(map[assign.Unit]group.Owner, len(units))
	for _, unit := range units {
		status, ok := v.statuses.Connector(unit.Connector)
		if unit.Task != runtime.ConnectorUnit {
			status, ok = v.statuses.Task(unit.Connector, int(unit.Task))
		}
		if !ok {
			continue
		}

		owner := group.Owner{URL: "http://" + status.WorkerID + "/"}
		switch api.State(status.State) {
		case api.Running, api.Paused, api.Restarting:
			owner.Crashed = true
		}
		owners[unit] = owner
	}
	return owners, nil
}

// TopicUsed notes that a task here uses a topic. It is part of [runtime.TopicTracker].
func (s *scheduler) TopicUsed(connector string, task int, topic runtime.UsedTopic) {
	s.statusWriter.putActiveTopic(connector, task, topics.ActiveTopic{Name: topic.Name, ID: topic.ID, Partitions: topic.Partitions})
}

func (s *scheduler) applyChange(change topics.Change) {
	name := change.Connector
	switch change.Kind {
	case topics.BusesChanged:
		s.rebalance()
		return

	case topics.ConnectorDeleted:
		s.deleted(name)
		s.rebalance()

	case topics.ConnectorConfigured:
		s.updateRunner(name)
		hasNewWeight := s.updateWeight(name)
		// A connector that does not run here may be new. A rebalance finds out.
		if !s.units.hasConnector(name) || hasNewWeight {
			s.rebalance()
		}

	case topics.TasksCommitted:
		s.taskGate.tasksChanged(name)
		s.fencer.fencing.tasksCommitted(name, change.TasksBefore)
		s.updateRunner(name)
		if s.taskGate.isWaiting(name) || s.needsAssignment(name) {
			s.rebalance()
		}

	case topics.RestartRequested:
		s.restartHere(change)

	default:
		s.updateRunner(name)
	}
	s.publisher.publishTasksIfDue(name)
}

// updateWeight notes the weight of a connector's tasks, and reports whether it has changed.
func (s *scheduler) updateWeight(name string) bool {
	connector, _ := s.configs.Get(name)
	before, now := s.weights[name], connector.Config[runtime.TaskWeightKey]
	if now == "" {
		delete(s.weights, name)
	} else {
		s.weights[name] = now
	}
	return before != now
}

// needsAssignment reports whether a connector has tasks that are not assigned to this worker, or no longer has some
// that are.
func (s *scheduler) needsAssignment(name string) bool {
	connector, _ := s.configs.Get(name)
	for task := range connector.Tasks {
		if !s.units.hasTask(name, task) {
			return true
		}
	}
	for unit := range s.units {
		if unit.Connector == name && int(unit.Task) >= len(connector.Tasks) {
			return true
		}
	}
	return false
}

// Owner returns the URL of the worker that runs a task, or the connector itself if the number of the task is
// negative. It is "" if that is this worker. If only the leader can tell, it is the URL of the leader.
func (s *scheduler) Owner(ctx context.Context, id api.TaskID) (url string, err error) {
	unit := assign.Unit{Connector: id.Connector, Task: int32(max(id.Task, runtime.ConnectorUnit))}
	isHere := make(chan bool, 1)
	s.loop.post(func() { isHere <- s.units[unit] })
	select {
	case here := <-isHere:
		if here {
			return "", nil
		}
	case <-s.loop.ended:
		return "", errStopping
	case <-ctx.Done():
		return "", ctx.Err()
	}

	leaderURL, err := s.membership.Leader(ctx)
	if err != nil || leaderURL != "" {
		return leaderURL, err
	}
	url, ok := s.membership.owner(unit)
	if !ok {
		return "", fmt.Errorf("connector %s is not assigned to a worker yet", id.Connector)
	}
	return url, nil
}
