package load

import (
	"cmp"
	"log/slog"
	"maps"
	"slices"

	"github.com/penstockio/penstock/internal/pipeline/requests/comparisons"
	"github.com/penstockio/penstock/internal/pipeline/streamformat"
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

// Comparisons has the comparisons that take the place of loads. Its methods belong to the goroutine of the stream.
type Comparisons struct {
	log     *slog.Logger
	mu      *monitor
	loads   *Loads
	workers *workerSet
	journal *journal

	offered      []*load // queued loads, some of whose targets may get a comparison
	byGeneration map[int64]*load
}

func (cs *Comparisons) sorted() []*load {
	return slices.SortedFunc(maps.Values(cs.byGeneration), func(a, b *load) int {
		return cmp.Compare(a.Comparison.Generation, b.Comparison.Generation)
	})
}

// resumable returns the progress of the comparisons that have finished some ranges. The others begin again after a restart.
func (cs *Comparisons) resumable() (all []progress) {
	for _, l := range cs.sorted() {
		if l.Comparison.Done != "" {
			all = append(all, l.progress)
		}
	}
	return all
}

// offer notes a queued load if some of its targets may get a comparison instead.
func (cs *Comparisons) offer(queued *load) {
	if queued.Compares != ComparesNone {
		cs.offered = append(cs.offered, queued)
	}
}

// beginOffered takes the targets that may be compared out of the queued loads, and begins their comparisons.
func (cs *Comparisons) beginOffered(stream Stream) {
	cs.offered = slices.DeleteFunc(cs.offered, func(l *load) bool {
		if l.isEnded || l.Compares == ComparesNone {
			return true
		}
		if !l.isSized || l.table.revoked > 0 { // I4
			return false
		}

		var loaded []string
		for _, name := range cs.workers.settings.targetsAmong(l.Targets, l.table) {
			if cs.workers.settings.mayCompare(l, name) {
				cs.begin(l, name, stream)
			} else {
				loaded = append(loaded, name)
			}
		}

		l.Targets, l.Compares, l.Loaded = loaded, ComparesNone, nil
		cs.journal.noteQueue(l.Topic)
		if len(loaded) == 0 {
			cs.loads.end(l)
		}
		return true
	})
}

// mayCompare reports whether a target may get a comparison in the place of a queued load.
func (s Settings) mayCompare(l *load, name string) bool {
	return !slices.Contains(l.Loaded, name) && slices.ContainsFunc(s.Targets, func(t Target) bool {
		return t.Name == name && t.MayCompare && (l.Compares == ComparesAny || l.table.matches(t.Adopts))
	})
}

func (cs *Comparisons) begin(queued *load, target string, stream Stream) {
	l := &load{table: queued.table}
	l.Topic, l.expectedRows, l.Comparison = queued.Topic, queued.expectedRows, &comparison{Generation: cs.loads.nextTime()}
	l.Request = Request{Targets: []string{target}, Reason: queued.Reason, Compares: ComparesAny}
	cs.add(l)

	h := l.comparisonMark(streamformat.StepCompare)
	h.Reason, h.ExpectedRows = l.Reason, l.expectedRows
	stream.Send(l.Topic, h, nil)
	cs.journal.hasMarks = true
}

func (cs *Comparisons) add(l *load) {
	l.table.loads, cs.byGeneration[l.Comparison.Generation] = append(l.table.loads, l), l
	cs.loads.clock = max(cs.loads.clock, l.Comparison.Generation)
}

func (cs *Comparisons) forget(l *load) {
	if c := l.Comparison; c != nil {
		delete(cs.byGeneration, c.Generation)
		cs.journal.isOutdated = cs.journal.isOutdated || c.Done != ""
	}
}

func (l *load) comparisonMark(step streamformat.Step) streamformat.Header {
	mark := &streamformat.RangeMark{Step: step}
	return streamformat.Header{Kind: streamformat.Describe, Generation: l.Comparison.Generation, Targets: l.Targets, Ranges: mark}
}

// review follows edits of the pipeline's targets.
func (cs *Comparisons) review() {
	settings := cs.workers.settings
	for _, l := range cs.byGeneration {
		switch {
		case settings.Targets == nil:
		case len(settings.targetsAmong(l.Targets, l.table)) == 0:
			cs.loads.end(l)
		case !settings.mayCompare(l, l.Targets[0]):
			cs.loadInstead(l, "its target takes no more comparisons")
		}
	}
}

// AdoptionReason is shown in the place of [streamformat.FirstLoadReason] for a table that its target has already.
const AdoptionReason = "the table was adopted"

func (cs *Comparisons) loadInstead(l *load, why string) {
	reason := l.Reason
	if reason == streamformat.FirstLoadReason { // a new table is only compared if its target has adopted it
		reason = AdoptionReason
	}

	cs.loads.end(l)
	cs.loads.queue(l.table, Request{Targets: l.Targets, Reason: reason + ". It is loaded, since " + why})
}

func (l *load) describeComparison() Progress {
	c := l.Comparison
	p := Progress{Targets: l.Targets, Comparison: c.Generation, Rows: c.Rows, Ranges: c.Ranges, ExpectedRanges: c.ExpectedRanges}
	if c.failure != "" {
		p.Cause = "its comparison is retried after an error: " + c.failure
	}
	return p
}

// HasAny reports whether any table is compared.
func (cs *Comparisons) HasAny() bool {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	return len(cs.byGeneration) > 0
}

// MayBeCompared reports whether a table is compared in some target, or may be about to be. After a restart, a sink is still in a
// comparison that is only queued here.
func (cs *Comparisons) MayBeCompared(topic string) bool {
	cs.mu.Lock()
	defer cs.mu.Unlock()

	t := cs.loads.tables[topic]
	return t != nil && slices.ContainsFunc(t.loads, func(l *load) bool { return l.Compares != ComparesNone })
}

// List returns the comparisons for a worker that carries them out, the oldest first.
func (cs *Comparisons) List() (all []comparisons.Comparison) {
	cs.mu.Lock()
	defer cs.mu.Unlock()

	for _, l := range cs.sorted() {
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

// Has reports whether a table has the comparison with a generation.
func (cs *Comparisons) Has(topic string, generation int64) bool {
	cs.mu.Lock()
	defer cs.mu.Unlock()

	l := cs.byGeneration[generation]
	return l != nil && l.Topic == topic
}

// CheckMark returns the mark for a barrier of a table's comparison, or false if that has ended. Other targets that have a load
// ignore the barrier.
func (cs *Comparisons) CheckMark(topic string, generation int64) (streamformat.Header, bool) {
	cs.mu.Lock()
	defer cs.mu.Unlock()

	l := cs.byGeneration[generation]
	if l == nil || l.Topic != topic {
		return streamformat.Header{}, false
	}

	h := l.comparisonMark(streamformat.StepCheck)
	others := table{loads: slices.DeleteFunc(slices.Clone(l.table.loads), func(other *load) bool { return other == l })}
	h.LoadsFor = others.loadsFor()
	return h, true
}

// NoteProgress stores how far a comparison has got. Its repairs so far must precede the next checkpoint.
func (cs *Comparisons) NoteProgress(generation int64, p comparisons.Progress) {
	cs.mu.Lock()
	defer cs.mu.Unlock()

	if l := cs.byGeneration[generation]; l != nil {
		cs.journal.isOutdated = cs.journal.isOutdated || p.Done != l.Comparison.Done
		l.Comparison.Progress, l.expectedRows = p, max(l.expectedRows, p.Rows)
		l.Comparison.failure = ""
	}
}

// NoteFailure makes the status of a comparison show an error.
func (cs *Comparisons) NoteFailure(f comparisons.Failure) {
	cs.mu.Lock()
	defer cs.mu.Unlock()

	if l := cs.byGeneration[f.Generation]; l != nil {
		l.Comparison.failure = f.Message
	}
}

// End ends a comparison, unless it has ended already.
func (cs *Comparisons) End(o comparisons.Outcome, stream Stream) {
	cs.mu.Lock()
	defer cs.mu.Unlock()

	switch l := cs.byGeneration[o.Generation]; {
	case l == nil:
	case o.Result == comparisons.Equal:
		stream.NoteLoaded(l.Topic, l.Targets)
		stream.Send(l.Topic, l.comparisonMark(streamformat.StepCompared), nil)
		cs.log.Info("a table is compared", "table", l.table.name.String(), "target", l.Targets[0], "rows", l.Comparison.Rows,
			"repaired", l.Comparison.Repaired, "reason", l.Reason)
		cs.loads.end(l)
	case o.Result == comparisons.Declined:
		cs.loads.end(l)
	case o.Result == comparisons.Ignored && l.isRestored: // the sink may have had its last mark from the earlier task
		cs.loads.restart(l)
	default:
		cs.loadInstead(l, o.Why)
	}
}
