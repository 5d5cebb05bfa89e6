package load

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/calls/comparisons"
)

// To the scheduler, a comparison is a load into one target that has no ranges. It begins as soon as it is asked for, so that the
// changes of all tables flow. The worker of the source's task then compares one table after another, and ends each comparison.
//
// So all that waits for a load also waits for a comparison: barriers, tags, and the repairs of cascades and migrations. And what
// restarts or replaces a load does the same to a comparison.

// Comparability says which targets of a [Request] may get a comparison.
type Comparability uint8

// The values are stored.
const (
	ComparesNone    Comparability = iota
	ComparesAdopted               // the table is new to the pipeline, so only a target that adopts it can have its rows
	ComparesAny
)

// comparerPatience is how long a task waits for its worker to ask for comparisons. An earlier release never does.
const comparerPatience = 2 * time.Minute

// joinComparability returns Compares and Loaded for the targets of two requests. A target that has to be loaded for one is loaded.
func joinComparability(a, b Request) (Comparability, []string) {
	if a.Compares < b.Compares {
		a, b = b, a
	}

	switch {
	case a.Compares == ComparesNone, b.Compares == ComparesNone && len(b.Targets) == 0:
		return ComparesNone, nil
	case b.Compares == ComparesNone:
		return a.Compares, union(a.Loaded, b.Targets)
	}
	return a.Compares, union(a.Loaded, b.Loaded)
}

// comparison is the stored part of a comparison.
type comparison struct {
	Generation int64 `json:"generation"`
	comparisons.Progress

	failure string // of the last attempt, unless it has made progress since; it is not stored
}

// comparisonSet has the comparisons of a scheduler.
type comparisonSet struct {
	offered      []*load // queued loads, some of whose targets may get a comparison
	byGeneration map[int64]*load

	firstAt  time.Time // when the first comparison of this task has begun
	isListed bool      // a worker has asked for the list of comparisons
}

func (c *comparisonSet) sorted() []*load {
	return slices.SortedFunc(maps.Values(c.byGeneration), func(a, b *load) int {
		return cmp.Compare(a.Comparison.Generation, b.Comparison.Generation)
	})
}

// resumable returns the progress of the comparisons that have finished some ranges. The others begin again after a restart.
func (c *comparisonSet) resumable() (all []progress) {
	for _, l := range c.sorted() {
		if l.Comparison.Done != "" {
			all = append(all, l.progress)
		}
	}
	return all
}

// beginComparisons takes the targets that may be compared out of the queued loads, and begins their comparisons.
func (s *Scheduler) beginComparisons(now time.Time, stream Stream) {
	s.compared.offered = slices.DeleteFunc(s.compared.offered, func(l *load) bool {
		if l.isEnded || l.Compares == ComparesNone {
			return true
		}
		if !l.isSized || l.table.revoked > 0 { // I4
			return false
		}

		var loaded []string
		for _, name := range s.workers.settings.targetsAmong(l.Targets, l.table) {
			if s.workers.settings.mayCompare(l, name) {
				s.beginComparison(l, name, stream)
			} else {
				loaded = append(loaded, name)
			}
		}

		l.Targets, l.Compares, l.Loaded = loaded, ComparesNone, nil
		s.journal.noteQueue(l.Topic)
		if len(loaded) == 0 {
			s.end(l)
		}
		return true
	})

	if len(s.compared.byGeneration) > 0 {
		s.compared.firstAt = cmp.Or(s.compared.firstAt, now)
	}
}

// mayCompare reports whether a target may get a comparison in the place of a queued load.
func (s Settings) mayCompare(l *load, name string) bool {
	return !slices.Contains(l.Loaded, name) && slices.ContainsFunc(s.Targets, func(t Target) bool {
		return t.Name == name && t.MayCompare && (l.Compares == ComparesAny || l.table.matches(t.Adopts))
	})
}

func (s *Scheduler) beginComparison(queued *load, target string, stream Stream) {
	l := &load{table: queued.table}
	l.Topic, l.expectedRows, l.Comparison = queued.Topic, queued.expectedRows, &comparison{Generation: s.nextTime()}
	l.Request = Request{Targets: []string{target}, Reason: queued.Reason, Compares: ComparesAny}
	s.addComparison(l)

	h := l.comparisonMark(tablestream.StepCompare)
	h.Reason, h.ExpectedRows = l.Reason, l.expectedRows
	stream.Send(l.Topic, h, nil)
	s.journal.hasMarks = true
}

func (s *Scheduler) addComparison(l *load) {
	if s.compared.byGeneration == nil {
		s.compared.byGeneration = map[int64]*load{}
	}
	l.table.loads, s.compared.byGeneration[l.Comparison.Generation] = append(l.table.loads, l), l
	s.clock = max(s.clock, l.Comparison.Generation)
}

func (s *Scheduler) forgetComparison(l *load) {
	if c := l.Comparison; c != nil {
		delete(s.compared.byGeneration, c.Generation)
		s.journal.isOutdated = s.journal.isOutdated || c.Done != ""
	}
}

func (l *load) comparisonMark(step tablestream.Step) tablestream.Header {
	mark := &tablestream.RangeMark{Step: step}
	return tablestream.Header{Kind: tablestream.Describe, Generation: l.Comparison.Generation, Targets: l.Targets, Ranges: mark}
}

// reviewComparisons follows edits of the pipeline's targets, and loads the tables that no worker compares.
func (s *Scheduler) reviewComparisons(now time.Time) {
	c, settings := &s.compared, s.workers.settings
	isAbandoned := !c.isListed && !c.firstAt.IsZero() && now.Sub(c.firstAt) > comparerPatience
	for _, l := range c.byGeneration {
		switch {
		case settings.Targets == nil:
		case len(settings.targetsAmong(l.Targets, l.table)) == 0:
			s.end(l)
		case !settings.mayCompare(l, l.Targets[0]):
			s.loadInstead(l, "its target takes no more comparisons")
		case isAbandoned:
			s.loadInstead(l, "the worker of the source does not compare tables")
		}
	}
}

func (s *Scheduler) loadInstead(l *load, why string) {
	s.end(l)
	s.queue(l.table, Request{Targets: l.Targets, Reason: l.Reason + ". It is loaded, since " + why})
}

func (l *load) describeComparison() Progress {
	c := l.Comparison
	p := Progress{Targets: l.Targets, Comparison: c.Generation, Rows: c.Rows, Ranges: c.Ranges, ExpectedRanges: c.ExpectedRanges}
	if c.failure != "" {
		p.Cause = "its comparison is retried after an error: " + c.failure
	}
	return p
}

// HasComparisons reports whether any table is compared.
func (s *Scheduler) HasComparisons() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.compared.byGeneration) > 0
}

// MayBeCompared reports whether a table is compared in some target, or may be about to be. After a restart, a sink is still in a
// comparison that is only queued here.
func (s *Scheduler) MayBeCompared(topic string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()

	t := s.tables[topic]
	return t != nil && slices.ContainsFunc(t.loads, func(l *load) bool { return l.Compares != ComparesNone })
}

// ListComparisons returns the comparisons for a worker that carries them out, the oldest first.
func (s *Scheduler) ListComparisons() (all []comparisons.Comparison) {
	s.mu.Lock()
	defer s.mu.Unlock()

	s.compared.isListed = true
	for _, l := range s.compared.sorted() {
		all = append(all, comparisons.Comparison{
			Topic:        l.Topic,
			Target:       l.Targets[0],
			Generation:   l.Comparison.Generation,
			ExpectedRows: l.expectedRows,
			Progress:     l.Comparison.Progress,
		})
	}
	return all
}

// HasComparison reports whether a table has the comparison with a generation.
func (s *Scheduler) HasComparison(topic string, generation int64) bool {
	s.mu.Lock()
	defer s.mu.Unlock()

	l := s.compared.byGeneration[generation]
	return l != nil && l.Topic == topic
}

// CheckMark returns the mark for a barrier of a table's comparison, or false if that has ended. Other targets that have a load
// ignore the barrier.
func (s *Scheduler) CheckMark(topic string, generation int64) (tablestream.Header, bool) {
	s.mu.Lock()
	defer s.mu.Unlock()

	l := s.compared.byGeneration[generation]
	if l == nil || l.Topic != topic {
		return tablestream.Header{}, false
	}

	h := l.comparisonMark(tablestream.StepCheck)
	others := table{loads: slices.DeleteFunc(slices.Clone(l.table.loads), func(other *load) bool { return other == l })}
	h.LoadsFor = others.loadsFor()
	return h, true
}

// NoteCompared stores how far a comparison has got. Its repairs so far must precede the next checkpoint.
func (s *Scheduler) NoteCompared(generation int64, p comparisons.Progress) {
	s.mu.Lock()
	defer s.mu.Unlock()

	if l := s.compared.byGeneration[generation]; l != nil {
		s.journal.isOutdated = s.journal.isOutdated || p.Done != l.Comparison.Done
		l.Comparison.Progress, l.expectedRows = p, max(l.expectedRows, p.Rows)
		l.Comparison.failure = ""
	}
}

// NoteComparisonFailure makes the status of a comparison show an error.
func (s *Scheduler) NoteComparisonFailure(f comparisons.Failure) {
	s.mu.Lock()
	defer s.mu.Unlock()

	if l := s.compared.byGeneration[f.Generation]; l != nil {
		l.Comparison.failure = f.Message
	}
}

// EndComparison ends a comparison, unless it has ended already.
func (s *Scheduler) EndComparison(o comparisons.Outcome, stream Stream) {
	s.mu.Lock()
	defer s.mu.Unlock()

	switch l := s.compared.byGeneration[o.Generation]; {
	case l == nil:
	case o.Result == comparisons.Equal:
		stream.NoteLoaded(l.Topic, l.Targets)
		stream.Send(l.Topic, l.comparisonMark(tablestream.StepCompared), nil)
		s.log.Info("a table is compared", "table", l.table.name.String(), "target", l.Targets[0], "rows", l.Comparison.Rows,
			"repaired", l.Comparison.Repaired, "reason", l.Reason)
		s.end(l)
	case o.Result == comparisons.Declined:
		s.end(l)
	case o.Result == comparisons.Ignored && l.isRestored: // the sink may have had its last mark from the earlier task
		s.restart(l)
	default:
		s.loadInstead(l, o.Why)
	}
}
