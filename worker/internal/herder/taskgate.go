package herder

import (
	"maps"
	"sync/atomic"

	"github.com/penstockio/penstock/runtime"
	"github.com/penstockio/penstock/worker/topics"
)

// taskGate keeps new tasks of a connector from starting while its earlier tasks still stop on other workers.
// New tasks may divide the work differently, so an earlier task could write older data after a new one has written
// newer data.
//
// Before a worker joins a rebalance, it waits until it has stopped the tasks that newer commits have replaced or
// removed. Then it tells the leader up to which config offset that is so. The lowest offset of all workers comes
// back with the assignments: it is the stable offset. Tasks whose commit record comes after it have to wait for
// another rebalance.
//
// This is how a waiting task starts. When it is committed, applyChange calls updateRunner, which gives the runner the
// task with MustWait set, and notes that the connector is waiting. So applyChange asks for a rebalance. At the end of
// that, applyAssignment raises the stable offset and calls startWaitingTasks, which calls updateRunner again, now without
// MustWait. If tasks still have to wait, applyAssignment asks for another rebalance.
//
// All but the stable offset belongs to the goroutine of the event loop.
type taskGate struct {
	stableOffset atomic.Int64

	// changed has the connectors whose tasks were committed, or that were deleted, since this worker last joined a
	// rebalance. waiting has the connectors that have tasks waiting here.
	changed map[string]bool
	waiting map[string]bool
}

func newTaskGate() *taskGate {
	return &taskGate{changed: map[string]bool{}, waiting: map[string]bool{}}
}

// holdsBack reports whether the tasks of a connector have to wait for another rebalance.
func (g *taskGate) holdsBack(connector topics.Connector) bool {
	return connector.TasksOffset > g.stableOffset.Load()
}

// raiseStableOffset notes the stable offset of a rebalance, unless it is lower than an earlier one: tasks that have
// stopped do not start again.
func (g *taskGate) raiseStableOffset(offset int64) {
	g.stableOffset.Store(max(g.stableOffset.Load(), offset))
}

func (g *taskGate) tasksChanged(connector string) { g.changed[connector] = true }

// takeChanged returns the connectors whose earlier tasks have to stop before this worker joins a rebalance,
// and forgets them.
func (g *taskGate) takeChanged() map[string]bool {
	changed := g.changed
	g.changed = map[string]bool{}
	return changed
}

// putBack is called when the worker did not wait until these tasks had stopped.
func (g *taskGate) putBack(changed map[string]bool) { maps.Copy(g.changed, changed) }

func (g *taskGate) noteWaiting(connector string) { g.waiting[connector] = true }

func (g *taskGate) isWaiting(connector string) bool { return g.waiting[connector] }

// takeWaiting returns the connectors that have tasks waiting here, and forgets them.
func (g *taskGate) takeWaiting() map[string]bool {
	waiting := g.waiting
	g.waiting = map[string]bool{}
	return waiting
}

// startWaitingTasks starts the tasks that a rebalance has allowed to start. It reports whether others still
// have to wait.
func (s *scheduler) startWaitingTasks() (moreWait bool) {
	for name := range s.taskGate.takeWaiting() {
		s.updateRunner(name)
	}
	return len(s.taskGate.waiting) > 0
}

// waitStopped waits until all tasks have stopped that the runners are not to run any more.
func waitStopped(runners []*runtime.Runner) {
	for _, runner := range runners {
		runner.WaitDrained()
	}
}
