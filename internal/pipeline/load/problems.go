package load

import (
	"slices"
	"time"
)

// A load reads each range once for all its targets, so a target that fails or is slow would hold up the others. Such a target is
// detached: it gets a load of its own, with a copy of the progress. From then on the ranges are read for it separately.

const (
	// outagePatience is how long a server may be away before the tables that wait for it show as failed.
	outagePatience = time.Minute

	// maxDetachWait is how long the targets of a large table wait for one that fails. Reading a small one again costs less.
	maxDetachWait = 10 * time.Second

	// maxLosses is how often in a row a target may spoil a load in the same way. The table then waits for a user's resync, since
	// each attempt reads the source again.
	maxLosses = 8

	// A sink that has not taken the first mark of a load for markPatience may have missed it. The time doubles with each restart.
	markPatience, maxMarkPatience = time.Minute, 10 * time.Minute
)

// problem is a failure that keeps a load from going on.
type problem struct {
	Failure
	since, retryAt time.Time
	count          int // in a row
}

// isLasting reports whether only one copier at a time should try the load.
func (p *problem) isLasting() bool { return p.count > 1 }

// note counts a failure, and sets the time of the next attempt.
func (p *problem) note(f *Failure, now time.Time) {
	if p.Kind != f.Kind || p.Target != f.Target {
		p.since, p.count = now, 0
	}

	first, longest := 20*time.Millisecond, time.Second
	switch f.Kind {
	case SourceAway, SourceChanged, TargetAway, ModelFailed:
		first, longest = 100*time.Millisecond, 10*time.Second
	case TargetBlocked, TargetFailed:
		first, longest = time.Second, time.Minute
	}
	p.Failure, p.retryAt = *f, now.Add(doubled(first, p.count, longest))
	p.count++
}

// doubled returns a duration that was doubled so many times, up to a limit.
func doubled(d time.Duration, times int, limit time.Duration) time.Duration {
	const maxDoublings = 20
	return min(d<<min(times, maxDoublings), limit)
}

// fail handles the failure of a load's range.
func (s *Scheduler) fail(l *load, o returnedLeases, now time.Time, stream Stream) (err error) {
	f := o.Failure
	if f.Kind == TargetDone { // an earlier task has ended the load, and has not stored that
		stream.NoteLoaded(l.Topic, []string{f.Target})
		s.Loads.removeTargets(l, []string{f.Target})
		return nil
	}
	if f.Kind == NotInGroup { // it waits for a copier again, so further loads should not begin
		l.isTried = false
		return nil
	}
	if f.Kind == Divisible {
		s.share(l)
		return nil
	}
	if f.Kind != Released {
		l.problem.note(f, now)
	}
	s.outages.note(f, now)

	isOverdue := now.Sub(l.problem.since) >= l.detachWait() || f.Kind == TargetLost
	if f.Target != "" && f.Kind != Released && len(l.Targets) > 1 && isOverdue {
		l = s.Loads.detach(l, f.Target)
	}

	hasMissedMark := f.Kind == TargetBehind && now.Sub(l.problem.since) > doubled(markPatience, l.restarts, maxMarkPatience)
	isVoid := f.Kind == TargetLost || f.Kind == OrderChanged || f.Kind == SnapshotLost
	if isVoid || hasMissedMark || l.shrinkLargeRanges(o) {
		s.Loads.beginAgain(l, now)
	}

	if f.Kind == SourceChanged || f.Kind == SourceFailed || f.Kind == KeyRepeated {
		s.mu.unlocked(func() { err = stream.Fail(l.Topic, f) })
	}
	return err
}

// beginAgain queues a load in the place of one that can't go on. It keeps the problem, for the status and for the backoff.
func (ls *Loads) beginAgain(l *load, now time.Time) {
	const firstPause, maxPause = 100 * time.Millisecond, 5 * time.Minute
	again := &load{progress: progress{Topic: l.Topic, Request: l.Request}, table: l.table, problem: l.problem, restarts: l.restarts + 1}
	again.problem.since, again.losses, again.lossText = now, l.losses, l.lossText
	again.largeRows, again.avoidsSharing = l.largeRows, l.avoidsSharing || l.problem.Kind == SnapshotLost
	if l.problem.Kind == TargetLost || l.problem.Kind == TargetBehind && l.restarts >= maxScopeRestarts {
		again.widen("its target has not taken the scope")
	}
	if l.problem.Kind == TargetLost {
		if l.problem.Message != l.lossText {
			again.losses, again.lossText = 0, l.problem.Message
		}
		again.losses++
	}
	if at := now.Add(doubled(firstPause, l.restarts, maxPause)); at.After(again.problem.retryAt) && l.problem.Kind != TargetBehind {
		again.problem.retryAt = at
	}

	ls.queued.add(again)
	ls.end(l)
}

// isSpoiled reports whether a table has no key, and a target may have rows of an attempt that has failed. Another attempt would
// read the table at another position, so the load has to begin again.
func (l *load) isSpoiled() bool {
	r := l.freeRange()
	return r != nil && r.Member == AllMembers && r.isRepeated
}

func (l *load) detachWait() time.Duration {
	const rowsPerSecond = 100_000
	return min(time.Second+time.Duration(l.expectedRows/rowsPerSecond)*time.Second, maxDetachWait)
}

// detach moves a target of a load, with the load's problem, into a new load, and returns that.
func (ls *Loads) detach(l *load, target string) *load {
	ls.removeTargets(l, []string{target})

	own := &load{progress: l.clone(), table: l.table, id: newID(), isTried: true, problem: l.problem, restarts: l.restarts}
	own.Targets, own.rangeRows, own.largeRows, own.hint = []string{target}, l.rangeRows, l.largeRows, l.hint
	own.isRestored, own.task, own.losses, own.lossText = l.isRestored, l.task, l.losses, l.lossText
	l.table.loads, ls.begun = append(l.table.loads, own), append(ls.begun, own)
	own.reading, ls.undescribed = l.reading, append(ls.undescribed, own)
	l.problem, l.seconds = problem{}, nil

	ls.journal.noteSplit(l)
	ls.journal.noteSplit(own)
	ls.log.Info("a target goes on with the load of a table by itself", "table", l.table.name.String(), "target", target)
	return own
}

// detachSlow adds up the time that each target has taken, and detaches one that takes far longer than all others.
func (ls *Loads) detachSlow(l *load, seconds map[string]float64) {
	const minSeconds, factor = 60, 3
	if len(l.Targets) < 2 {
		return
	}
	if l.seconds == nil {
		l.seconds = map[string]float64{}
	}
	for target, taken := range seconds {
		l.seconds[target] += taken
	}

	for _, target := range l.Targets {
		isClose := func(other string) bool { return other != target && factor*l.seconds[other] > l.seconds[target] }
		if l.seconds[target] > minSeconds && !slices.ContainsFunc(l.Targets, isClose) {
			ls.detach(l, target)
			return
		}
	}
}

// detachAbsent detaches the targets that have been away for long, without an attempt for each table.
func (s *Scheduler) detachAbsent(l *load, now time.Time) {
	for _, target := range l.Targets {
		if outage := s.outages[target]; outage != nil && len(l.Targets) > 1 && now.Sub(outage.since) >= l.detachWait() {
			s.Loads.detach(l, target)
		}
	}
}
