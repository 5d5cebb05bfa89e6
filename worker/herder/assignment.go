package herder

import (
	"context"
	"strconv"
	"time"

	"github.com/penstockio/penstock/rest/api"
	"github.com/penstockio/penstock/runtime"
	"github.com/penstockio/penstock/worker/assign"
	"github.com/penstockio/penstock/worker/group"
	"github.com/penstockio/penstock/worker/topics"
)

// rebalanceAgainAfter is the time after which another rebalance is asked for if tasks here still have to wait. Then
// some worker had joined the last rebalance before it had stopped the tasks that they replace.
const rebalanceAgainAfter = 50 * time.Millisecond

// BeforeJoin is called before this worker joins a rebalance; see [group.Config] and [taskGate].
func (h *Herder) BeforeJoin(ctx context.Context) (configOffset int64) {
	err := h.cfg.Configs.ReadToEnd(ctx)
	h.membership.brokerAnswered(err == nil)
	if err != nil {
		if ctx.Err() == nil {
			h.log.Warn("reading the config topic to its end before a rebalance failed", "error", err)
		}
		return h.taskGate.stableOffset.Load()
	}
	configOffset = h.cfg.Configs.Offset()

	// The loop has received all changes up to this offset before it runs this function.
	stopped := make(chan struct{})
	h.loop.post(func() {
		changed := h.taskGate.takeChanged()
		runners := h.runners.of(changed)
		go func() {
			waitStopped(runners)
			close(stopped)
		}()

		// If ctx ends before the tasks have stopped, the next call has to wait for them.
		context.AfterFunc(ctx, func() {
			select {
			case <-stopped:
			default:
				h.loop.post(func() { h.taskGate.putBack(changed) })
			}
		})
	})

	select {
	case <-stopped:
		return configOffset
	case <-ctx.Done():
	case <-h.loop.ended:
	}
	return h.taskGate.stableOffset.Load()
}

// OnAssigned is called at the end of a rebalance. It returns when the tasks have stopped that were revoked.
func (h *Herder) OnAssigned(ctx context.Context, a group.Assignment) {
	if h.cfg.Configs.Offset() < a.ConfigOffset {
		if err := h.cfg.Configs.ReadToEnd(ctx); err != nil {
			h.log.Warn("reading the config topic to its end after an assignment failed", "error", err)
		}
	}

	stopped := make(chan struct{})
	h.loop.post(func() { h.applyAssignment(a, stopped) })
	select {
	case <-stopped:
	case <-ctx.Done():
	case <-h.loop.ended:
	}
	h.log.Debug("took part in a rebalance of the worker group",
		"generation", a.Generation, "leader", a.IsLeader, "added", len(a.Add), "revoked", len(a.Revoke))
}

// applyAssignment starts what a rebalance has assigned, and stops what it has revoked. It does not wait for either,
// but closes the channel stopped when the revoked tasks have stopped.
func (h *Herder) applyAssignment(a group.Assignment, stopped chan<- struct{}) {
	h.membership.assigned(a)
	h.taskGate.raiseStableOffset(a.StableOffset)
	// A group that was deleted at the broker counts generations from 1 again, but readers ignore states of
	// lower generations than they have seen.
	h.statusWriter.joined(max(a.Generation, h.cfg.Statuses.HighestGeneration()))
	if a.IsLeader {
		h.writeGate.elect()
	} else {
		h.writeGate.resign()
	}

	changed, revoked := map[string]bool{}, map[string]bool{}
	for _, unit := range a.Revoke {
		delete(h.units, unit)
		changed[unit.Connector], revoked[unit.Connector] = true, true
	}
	for _, unit := range a.Add {
		h.units[unit] = true
		changed[unit.Connector] = true
	}
	for name := range changed {
		h.publishTasksIfDue(name)
		h.updateRunner(name)
	}
	if h.startWaitingTasks() {
		time.AfterFunc(rebalanceAgainAfter, h.cfg.Rebalance)
	}

	if a.IsLeader {
		h.deleteObsoleteStates()
		h.fenceAndRenewKey()
		h.fenceBeforeStart(h.cfg.Configs.Names()...)
		h.fenceRemovedTasks()
	}
	h.fencing.forgetStable(h.isStable)

	h.closeWhenStopped(stopped, revoked)
}

// isStable reports whether the earlier tasks of a connector have stopped on all workers.
func (h *Herder) isStable(name string) bool {
	connector, _ := h.cfg.Configs.Get(name)
	return !h.taskGate.holdsBack(connector)
}

// OnLost is called when this worker is no member of its group any more. It stops everything, with hardly any time to
// finish: other workers may already run the same connectors and tasks, and writes from here may be refused.
func (h *Herder) OnLost(_ context.Context, cause error) {
	stopped := make(chan struct{})
	h.loop.post(func() {
		h.log.Warn("this worker lost its place in the group; its connectors stop until it has joined again",
			"error", cause)
		h.membership.lost(cause)
		h.statusWriter.lost()
		h.writeGate.resign()

		revoked := map[string]bool{}
		for unit := range h.units {
			revoked[unit.Connector] = true
		}
		clear(h.units)
		for name := range h.runners.active {
			h.generated.forget(name)
			h.updateRunner(name)
		}
		h.closeWhenStopped(stopped, revoked)
	})

	select {
	case <-stopped:
	case <-h.loop.ended:
	}
}

// closeWhenStopped closes the channel stopped when all tasks of some connectors have stopped that are not to run here
// any more, and their states have been written or flushTimeout has passed. It returns at once.
func (h *Herder) closeWhenStopped(stopped chan<- struct{}, connectors map[string]bool) {
	runners := h.runners.of(connectors)
	go func() {
		waitStopped(runners)
		h.statusWriter.flush(connectors)
		close(stopped)
	}()
}

// deleteObsoleteStates deletes the states of connectors and tasks that no longer exist. The leader does that
// after each rebalance.
func (h *Herder) deleteObsoleteStates() {
	for _, name := range h.cfg.Statuses.Names() {
		connector, exists := h.cfg.Configs.Get(name)
		if !exists {
			h.statusWriter.deleteConnector(name)
			continue
		}
		if connector.TasksIncomplete {
			continue // how many there are is not known
		}
		for _, task := range h.cfg.Statuses.Tasks(name) {
			if task.ID >= len(connector.Tasks) {
				h.statusWriter.deleteTask(name, task.ID)
			}
		}
	}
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
