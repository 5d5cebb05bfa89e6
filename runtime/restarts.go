package runtime

import (
	"context"
	"fmt"
)

// RestartConnector lets the connector make its task configurations again, and waits for the outcome. If the connector
// is paused or stopped, or runs on another worker, it makes none, and RestartConnector does not wait.
func (r *Runner) RestartConnector(ctx context.Context) error {
	return r.requestRestart(ctx, func(done chan<- error) {
		if r.restartConnector() {
			r.connector.waitForNextRun = append(r.connector.waitForNextRun, done)
		} else {
			done <- nil
		}
	})
}

// RestartTask starts one task again. It does not wait until the task runs.
func (r *Runner) RestartTask(ctx context.Context, id int) error {
	return r.requestRestart(ctx, func(done chan<- error) {
		r.restartTask(id)
		done <- nil
	})
}

// Restart starts the connector again, with or without its tasks, or of these only what has failed. It does not wait
// until they run.
func (r *Runner) Restart(ctx context.Context, includeTasks, onlyFailed bool) error {
	return r.requestRestart(ctx, func(done chan<- error) {
		isIncluded := func(unit int) bool { return !onlyFailed || r.statuses.state(unit) == Failed }
		if includeTasks {
			for id := range r.desiredState().Tasks {
				if isIncluded(id) {
					r.restartTask(id)
				}
			}
		}

		if isIncluded(ConnectorUnit) {
			r.restartConnector()
		}
		done <- nil
	})
}

// requestRestart lets the loop's goroutine call restart, and returns what that sends to done. A plugin
// process that has crashed need not wait any longer before it is started again.
func (r *Runner) requestRestart(ctx context.Context, restart func(done chan<- error)) error {
	done := make(chan error, 1)
	call := func() {
		if r.ctx.Err() != nil {
			return // the runner is being closed, and the caller learns of that
		}
		if r.process.running == nil {
			r.process.retry.clearPlan()
		}
		restart(done)
	}

	select {
	case r.calls <- call:
	case <-r.done:
		return fmt.Errorf("connector %s does not run here any more", r.name)
	case <-ctx.Done():
		return ctx.Err()
	}

	select {
	case err := <-done:
		return err
	case <-r.done:
		return fmt.Errorf("connector %s was stopped meanwhile", r.name)
	case <-ctx.Done():
		return ctx.Err()
	}
}

// restartTask stops a task that runs, and starts it as soon as it has ended. Its earlier failures don't count any more.
func (r *Runner) restartTask(id int) {
	if t, ok := r.tasks[id]; ok {
		t.stop(r.desiredState().MembershipLost)
		t.handle(eventRestart) // in case it has ended already
	}
	delete(r.taskRetries, id)
	r.statuses.setOutdated(id)
	r.statuses.clearLastReport(id)
}

// restartConnector makes the connector make its task configurations again. It returns false if the connector should not
// run here.
func (r *Runner) restartConnector() bool {
	if !r.desiredState().runsConnector() {
		return false
	}

	r.connector.endWatch() // it begins anew, too
	r.connector.forgetTaskConfigs()
	r.connector.retry.clearPlan()
	r.statuses.clearLastReport(ConnectorUnit)
	return true
}
