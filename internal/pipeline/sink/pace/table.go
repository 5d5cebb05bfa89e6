package pace

import "time"

const (
	// What a commit writes beyond freeBytes and rowCopies times its changed rows counts as rewritten. The table then waits until it
	// has one change for each bytesPerChange of that.
	freeBytes      = 2 << 20
	rowCopies      = 2
	bytesPerChange = 1 << 10
)

// Commit describes a commit of changes.
type Commit struct {
	Began, Ended time.Time

	Writes       int64
	BytesWritten int64
	RowBytes     int64 // of the changed rows
	IsAwaited    bool  // a barrier has asked for it
}

// Table is what a scheduler knows about a table.
type Table struct {
	fixed time.Duration // 0: the scheduler chooses the interval
	last  Commit        // before the first, only its times are set

	hasCommitted bool
	wasAwaited   bool          // a barrier has also asked for the commit before the last
	lastChanges  int           // in the last commit
	lastSpan     time.Duration // in which those came
	lastQuiet    time.Duration // see quiet

	// A round is the commits within half an interval. The repair of a cascade causes several, time after time.
	roundBegan                  time.Time
	roundCommits, formerCommits int64
	peakWrites                  int64 // of its largest commit

	// These describe the changes that wait.
	changes                 int
	firstChange, lastChange time.Time

	// These are the results of the last schedule.
	interval time.Duration
	due      time.Time
}

// NewTable returns a table that is up to date now. With a fixed interval, it waits that long whatever it costs.
func NewTable(now time.Time, fixed time.Duration) *Table {
	return &Table{fixed: fixed, interval: fixed, last: Commit{Began: now, Ended: now}}
}

// NoteChanges is called when a table has taken changes, with the number of all that wait now.
func (t *Table) NoteChanges(now time.Time, waiting int) {
	if !t.IsWaiting() {
		t.firstChange, t.due = now, time.Time{}
	}
	t.changes, t.lastChange = waiting, now
}

// Forget is called when the changes that wait are gone without a commit.
func (t *Table) Forget() { t.changes = 0 }

// IsWaiting reports whether the table has changes that are not committed.
func (t *Table) IsWaiting() bool { return t.changes > 0 }

// IsFixed reports whether the table has a fixed interval.
func (t *Table) IsFixed() bool { return t.fixed > 0 }

// Due returns when a waiting table should commit. It is zero if no schedule has seen its changes yet.
func (t *Table) Due() time.Time { return t.due }

// Interval returns for how long a change may wait, according to the last schedule.
func (t *Table) Interval() time.Duration { return t.interval }

// RewrittenBytes returns about how many bytes of unchanged rows the last commit has written, unless those were few.
func (t *Table) RewrittenBytes() int64 {
	return max(t.last.BytesWritten-rowCopies*t.last.RowBytes-freeBytes, 0)
}

// writes returns the cost of a round. Further commits only count if two rounds have had them, so one barrier changes nothing.
func (t *Table) writes() int64 {
	if min(t.roundCommits, t.formerCommits) <= 1 {
		return t.peakWrites
	}
	return t.peakWrites * max(t.roundCommits, t.formerCommits)
}

// rewriteInterval returns how long it takes until the table has enough changes for the bytes that a commit rewrites.
func (t *Table) rewriteInterval(now time.Time) time.Duration {
	needed := float64(t.RewrittenBytes()) / bytesPerChange
	if needed == 0 {
		return 0
	}

	changes, span := t.lastChanges, t.lastSpan
	if t.IsWaiting() && now.Sub(t.firstChange) >= time.Second {
		changes, span = t.changes, now.Sub(t.last.Began)
	}
	return seconds(span.Seconds() * needed / float64(changes))
}

// isSteady reports whether the waiting changes have kept coming for some time, as opposed to a single burst.
func (t *Table) isSteady(minimum time.Duration) bool {
	return t.lastChange.Sub(t.firstChange) >= minimum/2
}

// quiet returns for how long a waiting table goes without changes after a commit.
func (t *Table) quiet(minimum time.Duration) time.Duration {
	if t.isSteady(minimum) {
		return 0
	}
	return t.quietUntil(t.firstChange)
}

// quietUntil returns the time since the last commit. The repairs of cascades rest for an interval, and would come sooner with a
// shorter one. So that time does not count if barriers keep asking for the table's commits.
func (t *Table) quietUntil(end time.Time) time.Duration {
	quiet := end.Sub(t.last.Ended)
	if t.last.IsAwaited && t.wasAwaited {
		quiet -= t.interval
	}
	return max(quiet, 0)
}

// period returns the time between the table's commits if they were not held back. It is false for a table that gets no changes.
func (t *Table) period(now time.Time, minimum time.Duration) (time.Duration, bool) {
	if t.IsWaiting() {
		return t.quiet(minimum) + minimum, true
	}
	return t.lastQuiet + minimum, t.hasCommitted && t.quietUntil(now) <= 2*t.lastQuiet+minimum
}

// seconds converts a number of seconds, which may be infinite, to at most MaxInterval.
func seconds(s float64) time.Duration {
	return time.Duration(min(s, MaxInterval.Seconds()) * float64(time.Second))
}
