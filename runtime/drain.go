package runtime

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/penstockio/penstock/internal/wait"
)

// WaitDrained waits until all tasks have ended that should not run any more, or only with another configuration. If the
// runner is being closed, it waits until that is done.
//
// It does not wait for a task that is overdue. A rebalance waits for this, so one task that is busy with a record would keep
// all connectors from starting. When such a task goes on, it finds that its time to drain is over.
func (r *Runner) WaitDrained() {
	for r.ctx.Err() == nil {
		t, ok := ask(r, r.nextTaskToEnd)
		if !ok || t == nil {
			return
		}

		select {
		case <-t.ended:
		case <-t.overdue:
		case <-r.done:
			return
		}
	}

	select {
	case <-r.done:
	case <-r.overdue:
	}
}

// nextTaskToEnd stops the tasks that should not run, and returns one that has yet to end, or nil.
func (r *Runner) nextTaskToEnd() *task {
	desired := r.desiredState()
	r.stopUnwantedTasks(desired)

	for _, t := range r.tasks {
		if t.phase.isAlive() && !desired.wants(t) && !wait.IsClosed(t.overdue) {
			return t
		}
	}
	return nil
}

// defaultStopGrace is how long a task may take to close its plugin and its clients after its time to drain.
const defaultStopGrace = 30 * time.Second

// overdueAfter returns a channel that is closed if something has not ended in time after ctx has. Then it also calls report.
func (s *supervisor) overdueAfter(ctx context.Context, ended <-chan struct{}, report func()) <-chan struct{} {
	overdue, limit := make(chan struct{}), s.cfg.DrainTimeout+cmp.Or(s.stopGrace, defaultStopGrace)
	context.AfterFunc(ctx, func() {
		timer := time.NewTimer(limit)
		defer timer.Stop()

		select {
		case <-ended:
		case <-timer.C:
			report()
			close(overdue)
		}
	})
	return overdue
}

// lostDrainTimeout is how long tasks may take to stop when this worker has lost its place in the group. They must not
// write anything any more, and others may run them already, so what they have is read again anyway. Most plugins can
// still close within this time. More of it would keep the worker from joining its group again.
const lostDrainTimeout = 500 * time.Millisecond

// errMembershipLost is the cause with which a task's context ends then.
var errMembershipLost = errors.New("this worker lost its place in the group")

// drainTimeout returns how long a task may take to stop. stopped is its context, which has ended.
func (s *supervisor) drainTimeout(stopped context.Context) time.Duration {
	if errors.Is(context.Cause(stopped), errMembershipLost) {
		return min(s.cfg.DrainTimeout, lostDrainTimeout)
	}
	return s.cfg.DrainTimeout
}
