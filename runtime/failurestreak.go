package runtime

import "time"

// FailureStreakGap is the time without a failure after which a task's streak of failures has ended.
const FailureStreakGap = 10 * time.Minute

// A failureStreak counts how often a running task has failed. Automatic restarts hide that from whoever looks at its state
// now and then.
type failureStreak struct {
	count int
	last  time.Time
}

// add returns the streak after one more failure.
func (s failureStreak) add(now time.Time) failureStreak {
	if now.Sub(s.last) > FailureStreakGap {
		s.count = 0
	}
	return failureStreak{count: s.count + 1, last: now}
}
