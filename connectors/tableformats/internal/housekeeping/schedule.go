package housekeeping

import (
	"math/rand/v2"
	"time"
)

// schedule says when a table is visited next.
type schedule struct {
	branch      string
	interval    time.Duration // of its routine runs
	followsNeed bool

	dueAt     time.Time // zero: nothing is to be done until the next commit
	routineAt time.Time // a visit from then on is a routine run
	restUntil time.Time // no urgent run comes before

	isRunning, isRoutine bool
	hasCommitted         bool // ever

	maintainedAt time.Time
	failure      string // of the last run
}

// visit is what a run needs of its schedule.
type visit struct {
	branch    string
	interval  time.Duration
	isRoutine bool
}

// outcome is the result of a visit.
type outcome struct {
	err          error
	hasWorked    bool
	isUnfinished bool
	revisitAt    time.Time // when something will be due even without a commit; may be zero or past
}

// newSchedule picks a random time for the first routine run, so that those of many tables, and of many tasks for one table, spread.
func newSchedule(branch string, interval time.Duration, followsNeed bool, now time.Time) *schedule {
	return &schedule{
		branch:      branch,
		interval:    interval,
		followsNeed: followsNeed,
		routineAt:   now.Add(rand.N(interval)),
		restUntil:   now.Add(minPause),
	}
}

func (s *schedule) visitBy(at time.Time) {
	if s.dueAt.IsZero() || at.Before(s.dueAt) {
		s.dueAt = at
	}
}

func (s *schedule) noteCommit(now time.Time) {
	s.hasCommitted = true
	s.noteChange(now)
}

// noteChange is called when the table may need maintenance.
func (s *schedule) noteChange(now time.Time) {
	if late := now.Sub(s.routineAt); late > s.interval { // the first change after a quiet time rarely stays alone
		s.routineAt = now.Add(s.interval - late%s.interval)
	}

	s.visitBy(s.routineAt)
	if s.followsNeed {
		s.visitBy(later(now, s.restUntil))
	}
}

func (s *schedule) begin(now time.Time) visit {
	s.isRunning, s.isRoutine, s.dueAt = true, !now.Before(s.routineAt), time.Time{}
	if s.isRoutine {
		s.routineAt = now.Add(s.interval)
	}
	return visit{s.branch, s.interval, s.isRoutine}
}

func (s *schedule) end(o outcome, now time.Time) {
	s.isRunning = false
	hasRun := s.isRoutine || o.hasWorked
	if hasRun || o.err != nil {
		s.restUntil = now.Add(minPause)
		if s.followsNeed && !s.dueAt.IsZero() { // a commit has come meanwhile
			s.dueAt = s.restUntil
		}
	}

	if o.err != nil {
		s.failure = o.err.Error()
	} else if hasRun {
		s.failure, s.maintainedAt = "", now
	}

	if o.isUnfinished {
		s.noteChange(now)
	}
	if !s.isRoutine || o.err != nil {
		s.visitBy(s.routineAt)
	} else if o.revisitAt.After(now) {
		s.visitBy(later(o.revisitAt, s.routineAt))
	}
}

func later(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}
