package load

import (
	"cmp"
	"maps"
	"slices"
	"time"
)

// workerSet is the workers that ask a [Scheduler] for ranges, with the limits that they have brought from the pipeline's file.
type workerSet struct {
	settings Settings
	calledAt map[string]time.Time // when each has last called
	failedAt map[string]time.Time // when a range of each has last failed
	grantAt  time.Time            // the earliest for the next lease, under RowsPerSecond

	readerLimit int // see [Dispatcher.LimitReaders]; 0: none
}

// takeSettings keeps the newest settings that a worker has sent.
func (w *workerSet) takeSettings(sent Settings) {
	if sent.Version < w.settings.Version {
		return
	}
	if sent.RowsPerSecond != w.settings.RowsPerSecond { // rows that were read under another limit are not paid for
		w.grantAt = time.Time{}
	}
	w.settings = sent
}

func (w *workerSet) noteCall(worker string, now time.Time) { w.calledAt[worker] = now }

// noteRenewal is like noteCall, but ignores an unknown worker, since a renewal has no settings.
func (w *workerSet) noteRenewal(worker string, now time.Time) {
	if _, isKnown := w.calledAt[worker]; isKnown {
		w.noteCall(worker, now)
	}
}

// isThrottled reports whether the next lease has to wait for the rows of earlier ones to be paid for.
func (w *workerSet) isThrottled(now time.Time) bool { return now.Before(w.grantAt) }

// hasAny reports whether a worker has called lately, so that the settings are up to date.
func (w *workerSet) hasAny(now time.Time) bool {
	maps.DeleteFunc(w.calledAt, func(_ string, calledAt time.Time) bool { return now.Sub(calledAt) > workerPatience })
	maps.DeleteFunc(w.failedAt, func(worker string, _ time.Time) bool { return w.calledAt[worker].IsZero() })
	return len(w.calledAt) > 0
}

// copiersOf returns how many copiers of a worker get ranges. The pipeline's readers are shared out evenly. If some
// workers get fewer than others, it is those whose ranges have failed last, since such a worker may lack a plugin or a route.
func (w *workerSet) copiersOf(worker string, now time.Time) int {
	if w.readerLimit > 0 {
		return w.readerLimit
	}
	if !w.hasAny(now) || w.settings.Readers == 0 {
		return MaxReaders
	}

	byFailure := func(a, b string) int { return cmp.Or(w.failedAt[a].Compare(w.failedAt[b]), cmp.Compare(a, b)) }
	rank := slices.Index(slices.SortedFunc(maps.Keys(w.calledAt), byFailure), worker)
	return (w.settings.Readers + len(w.calledAt) - 1 - rank) / len(w.calledAt)
}

// blame notes a failure that may be the fault of a worker. If there are several workers, its message names this one.
func (w *workerSet) blame(worker string, f *Failure, now time.Time) {
	if f.Kind != SourceAway && f.Kind != TargetAway && f.Kind != TargetFailed {
		return
	}

	w.failedAt[worker] = now
	if len(w.calledAt) > 1 {
		f.Message += " (on worker " + worker + ")"
	}
}

// charge counts the rows of a lease against RowsPerSecond. The next lease waits until they are paid for.
func (w *workerSet) charge(le *lease, rows int64, now time.Time) {
	if rate := w.settings.RowsPerSecond; rate > 0 && rate == le.rate && rows != le.charged {
		if w.grantAt.Before(now) {
			w.grantAt = now
		}
		w.grantAt = w.grantAt.Add(time.Duration(rows-le.charged) * time.Second / time.Duration(rate))
	}
	le.charged = rows
}

// maxRows returns how many rows the next range of a load may have, or 0 if the reader decides. Towards the end of a table, ranges
// get shorter, so that all copiers finish together.
func (w *workerSet) maxRows(l *load, stretch int) int {
	const rangesPerCopier, minRows, rangesPerSecond = 2, 10_000, 4
	rows := l.rangeRows * stretch
	limit := func(to int) {
		if rows == 0 || to < rows {
			rows = max(to, 1)
		}
	}

	if left := l.expectedRows - l.SplitRows; left > 0 {
		limit(max(int(left)/(rangesPerCopier*max(w.settings.Readers, defaultCopiers()*len(w.calledAt), 1)), minRows*stretch))
	}
	if rate := w.settings.RowsPerSecond; rate > 0 {
		limit(rate * stretch / rangesPerSecond)
	}
	if l.hasVectors() {
		limit(min(cmp.Or(l.rangeRows, firstVectorRows), maxVectorRows))
	}
	return rows
}

func (w *workerSet) largeRangesOf(l *load) LargeRanges {
	if w.settings.MaxRangeTime == 0 || l.hasVectors() {
		return LargeRanges{}
	}

	readers := cmp.Or(w.settings.Readers, min(defaultCopiers()*max(len(w.calledAt), 1), defaultLargeReaders))
	large := LargeRanges{
		Readers: readers,
		Free:    readers - int(l.SplitRanges)%readers,
		MaxRows: l.largeRows,
		MaxTime: w.settings.MaxRangeTime,
	}
	if rate := w.settings.RowsPerSecond; rate > 0 {
		allowed := max(int64(float64(rate)/float64(readers)*large.MaxTime.Seconds()/2), 1)
		large.MaxRows = min(cmp.Or(large.MaxRows, allowed), allowed)
	}
	return large
}
