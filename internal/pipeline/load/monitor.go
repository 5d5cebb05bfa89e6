package load

import (
	"context"
	"sync"
	"time"
)

// monitor is the lock of a [Scheduler] and its parts, on which the calls of copiers can wait for a change.
type monitor struct {
	sync.Mutex
	changed chan struct{} // closed and replaced when a waiting call may be able to go on
}

// wake lets the calls that wait look again.
func (m *monitor) wake() {
	close(m.changed)
	m.changed = make(chan struct{})
}

// await calls isDone until it returns true, or until a call has waited for long enough. The caller holds the lock.
func (m *monitor) await(ctx context.Context, isDone func(now time.Time) bool) {
	const pollInterval = 20 * time.Millisecond // since pauses end without an event
	deadline := time.Now().Add(callPatience)

	for now := time.Now(); ctx.Err() == nil && !isDone(now) && now.Before(deadline); now = time.Now() {
		changed := m.changed
		m.unlocked(func() {
			select {
			case <-changed:
			case <-time.After(pollInterval):
			case <-ctx.Done():
			}
		})
	}
}

// unlocked runs a call of the stream that may take a while, or that may call the scheduler.
func (m *monitor) unlocked(call func()) {
	m.Unlock()
	defer m.Lock()
	call()
}
