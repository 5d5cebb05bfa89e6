package runtime

import (
	"time"

	"github.com/penstockio/penstock/internal/wait"
)

// healthyAfter is how long something must have run until its earlier failures no longer count.
const healthyAfter = time.Minute

// retrySchedule plans the attempts at something that keeps failing.
type retrySchedule struct {
	backoff  wait.Backoff
	attempts int       // that were planned since the last success
	outages  int       // those of the attempts that were planned because a server was away
	next     time.Time // when the next attempt is due; zero: none is planned
}

// plan plans the next attempt, no sooner than after minDelay, and returns the time until then.
func (s *retrySchedule) plan(minDelay time.Duration) time.Duration {
	delay := max(s.backoff.Next(), minDelay)
	s.attempts++
	s.next = time.Now().Add(delay)
	return delay
}

// mustWait reports whether the time for the planned attempt has not come.
func (s *retrySchedule) mustWait() bool { return time.Now().Before(s.next) }

// clearPlan forgets the planned attempt. Another one is possible at once.
func (s *retrySchedule) clearPlan() { s.next = time.Time{} }

// reset is called after a success.
func (s *retrySchedule) reset() {
	s.backoff.Reset()
	s.attempts, s.outages = 0, 0
	s.next = time.Time{}
}
