package sink

import (
	"time"

	"github.com/penstockio/penstock/internal/pipeline/follow"
	"github.com/penstockio/penstock/internal/pipeline/streamformat"
)

// A prepared mirror pauses at the first mark of a load if the definition in that mark does not fit it. But the user may
// have corrected the source since, and then a later mark has the new definition. A paused table would never get there. So
// before it pauses, and at each further attempt, the table looks through the records that follow. If another load begins
// in them, it goes on with that one.

// lookaheadTime is how long a table waits for those records.
const lookaheadTime = 500 * time.Millisecond

// refusedLoadError says that a table has refused the definition with which a load begins. A later load may have one that fits.
type refusedLoadError struct{ error }

func (e refusedLoadError) Unwrap() error { return e.error }

// refusal is a refusedLoadError that has not paused its table yet.
type refusal struct {
	err    error
	offset int64 // of the mark
	until  time.Time
}

func (d *dispatcher) lookAhead(t *topic, err error) {
	t.refusal = &refusal{err: err, offset: t.last, until: time.Now().Add(lookaheadTime)}
	d.task.FlushAt(t.refusal.until)
}

// skipToLoad reports whether a record begins a later load than the one that a table has refused. The table then goes on with it.
func (d *dispatcher) skipToLoad(t *topic, offset int64, r *streamformat.Record) bool {
	isBegin := r.Ranges != nil && follow.BeginsLoadFor(d.cfg.TargetName, r)
	if !isBegin || offset <= t.refusal.offset {
		return false
	}

	t.refusal, t.replica.table.state.Offset = nil, offset
	t.replica.table.state.PassRun(r)

	// The table has skipped the changes between the two loads, so it must not count as current.
	t.replica.table.state.NeedLoad(r.Reason)
	return true
}

// endLookahead pauses a table that has found no later load in time, or whose task has to store everything now.
func (d *dispatcher) endLookahead(t *topic, all bool) error {
	if !all && time.Now().Before(t.refusal.until) {
		d.task.FlushAt(t.refusal.until)
		return nil
	}
	return d.fail(t, t.refusal.err)
}
