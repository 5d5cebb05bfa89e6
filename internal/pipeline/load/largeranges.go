package load

import (
	"slices"
	"time"
)

// If the rows of a table do not lie in the order of their key, each key range touches almost every page of the table. The cost
// for the source then grows with the number of ranges. So a reader that finds such a table cuts it into a few large
// ranges, one for each reader, and reads each in the order of the pages.
//
// A range is one transaction in the source, so its time is limited, and it gives way to DDL. It can't be divided afterwards,
// since a target may have some of its rows under its number (I2). A load whose large ranges do not get through
// therefore begins again with smaller ones.

// DefaultRangeTime is the usual value of [Settings.MaxRangeTime].
const DefaultRangeTime = 5 * time.Minute

const (
	// defaultLargeReaders limits how often the pages of a table are read, unless the pipeline says how many readers it has.
	defaultLargeReaders = 3

	// maxLargeRows leaves room for a wrong estimate. Sinks have 2^26 row numbers for a range.
	maxLargeRows = 1 << 24

	// assumedBytesPerSecond is the rate of a copier whose rate is not known yet.
	assumedBytesPerSecond = 20 << 20

	// maxInterruptions is how often a large range may be cut off before its load begins again.
	// One that has finished other ranges gives way to DDL more often.
	maxInterruptions, maxLateInterruptions = 3, 20
)

// LargeRanges tells a reader how to size a large range.
type LargeRanges struct {
	Readers int           `json:"readers"`
	Free    int           `json:"free"`               // how many of those have yet to get a range in this turn
	MaxRows int64         `json:"max_rows,omitempty"` // 0 until a range was timed
	MaxTime time.Duration `json:"max_time"`
}

// Parts returns into how many equal ranges the rest of a table should be cut. Each should take half of the allowed time at most.
func (l LargeRanges) Parts(rows, bytes int64) int {
	needed := int64(float64(bytes)/(assumedBytesPerSecond*l.MaxTime.Seconds()/2)) + 1
	if l.MaxRows > 0 {
		needed = rows/l.MaxRows + 1
	}

	beyondTurn := max(int(max(needed, rows/maxLargeRows+1))-l.Free, 0)
	return l.Free + (beyondTurn+l.Readers-1)/l.Readers*l.Readers
}

// timeLargeRange sizes the next large ranges of a load by one that is written.
func (s Settings) timeLargeRange(le *lease, r Report) {
	const maxGrowth = 2
	growth := min(s.MaxRangeTime.Seconds()/2/max(r.Seconds, 1e-3), maxGrowth)
	le.load.largeRows = max(int64(float64(le.start.Rows)*growth), 1)
}

// shrinkLargeRanges is called when a read has failed. It reports whether the load has to begin again with smaller ranges. A load
// that has nothing to lose does so at the first overdue range.
func (l *load) shrinkLargeRanges(failed returnedLeases) (beginsAgain bool) {
	kind := failed.Failure.Kind
	le := slices.MaxFunc(failed.leases, func(a, b *lease) int { return a.grantedAt.Compare(b.grantedAt) })
	if kind != Overdue && kind != SourceBusy || le.startedAt.IsZero() || !le.open.IsLarge {
		return false
	}

	allowed, r := maxInterruptions, le.open
	if l.Rows > 0 && kind == SourceBusy {
		allowed = maxLateInterruptions
	}

	r.interruptions, r.mostRows = r.interruptions+1, max(r.mostRows, failed.Reports[le.id].Rows)
	if beginsAgain = r.interruptions >= allowed || kind == Overdue && l.Rows == 0; beginsAgain {
		l.largeRows = max(r.mostRows/2, 1)
	}
	return beginsAgain
}
