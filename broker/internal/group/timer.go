package group

import "time"

// groupTimer calls a function under the lock of its group. The lock guards the timer, too.
type groupTimer struct {
	timer *time.Timer

	// run changes whenever the timer is started or stopped. A timer that has fired may have to wait for the group's
	// lock. If run has changed when it gets the lock, it was stopped or started again meanwhile, and does nothing.
	run uint64
}

// startTimer calls f after some time, unless the timer is started again or stopped before.
func (g *group) startTimer(t *groupTimer, after time.Duration, f func()) {
	t.stop()
	run := t.run
	t.timer = time.AfterFunc(after, func() {
		g.mu.Lock()
		defer g.removeIfUnusedAndUnlock()
		if t.run == run && !g.coordinator.isClosed() {
			f()
		}
	})
}

func (t *groupTimer) stop() {
	t.run++
	if t.timer != nil {
		t.timer.Stop()
		t.timer = nil
	}
}
