package sink

import (
	"context"
	"math/rand/v2"
	"reflect"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
)

// Each run of penstock sync sends a barrier for each table. In a lake, storing the offset after it would cost a commit
// for each of thousands of tables that have not changed. But such a table has stored everything before the barrier
// already. So it reports the barrier without a commit. Its offset then stays before the barrier (I3), and the next task
// reads that record again.
//
// In other targets a commit is cheap, and shows at once that a table was dropped. So a table there is only idle until the
// task first writes to it, which is enough for a run with nothing to do.

const (
	// A task that keeps running stores the offset of an idle table after idleLinger. Where each commit costs money, it waits
	// for at least chargedIdleLinger.
	idleLinger, chargedIdleLinger = 10 * time.Minute, 2 * time.Hour

	// These bound the records that are read again. A Kafka cluster must still have them, and keeps records for a week by default.
	maxIdleRecords = 100
	maxIdleAge     = 3 * 24 * time.Hour

	// maxInspectionAge is how long a table counts as existing after it was inspected. Later, a barrier has to find that
	// out again.
	maxInspectionAge = time.Minute
)

// idleLinger returns how long an idle table waits. In an object store that varies, so that the tables do not commit all at once.
func (d *dispatcher) idleLinger() time.Duration {
	if isCharged(d.traits.Traffic) {
		return chargedIdleLinger + rand.N(chargedIdleLinger)
	}
	return idleLinger
}

// noteIdleness notes whether the table is idle: the records since its last commit have changed nothing but its offset and its
// barrier. readAt is the time of the last of those records. A merged table is not idle while it needs a write to be altered.
func (w *tableWriter) noteIdleness(ctx context.Context, wasIdle bool, readAt time.Time) {
	hasCostlyCommits := w.target.RangeCommitter != nil
	mayBeIdle := hasCostlyCommits || w.table.storedAt.IsZero()
	if !mayBeIdle || w.buffer != nil || !w.table.exists {
		return
	}
	if !wasIdle {
		w.idleSince = readAt
	}

	s := w.table.state
	isRecent := s.Offset-w.table.stored.Offset <= maxIdleRecords && time.Since(w.idleSince) < maxIdleAge
	s.Offset, s.Barrier, s.Run = w.table.stored.Offset, w.table.stored.Barrier, w.table.stored.Run
	isUnchanged := !s.IsApplying() && reflect.DeepEqual(s, w.table.stored)
	w.isIdle = isUnchanged && isRecent && (wasIdle || w.due.IsZero()) &&
		!w.shared.AwaitsAlteration(w.table.name) && w.table.stillExists(ctx)
	if w.isIdle {
		w.idleBarrier = w.table.state.Barrier
	}
}

// answeredBarrier returns the last barrier before which the target has all records. A barrier that the table has answered while
// it was idle stays answered while later changes wait in the buffer. Otherwise the leader would send another barrier, and that
// would commit all tables.
func (w *tableWriter) answeredBarrier() int64 {
	if w.isIdle {
		return w.table.state.Barrier
	}
	if isStreaming(&w.table.state) && isStreaming(&w.table.stored) && w.idleBarrier <= w.table.state.Barrier {
		return max(w.idleBarrier, w.table.stored.Barrier)
	}
	return w.table.stored.Barrier
}

// moveHoldOfIdleTable lets the offset pass what an idle table has stored. A step such as a swap or a new column stores
// the earlier records by itself, and no flush follows it for idleLinger. The leader would take those records for changes
// that the table lacks, and show a growing lag.
func (d *dispatcher) moveHoldOfIdleTable(t *topic, origin connectapi.Origin) {
	stored := &t.replica.table.stored
	if t.replica.writer.isIdle && !stored.TakesRanges() && stored.Offset >= origin.Offset && !d.transactions.isMember(t) {
		d.moveHold(t, origin)
	}
}

// stillExists reports whether the table is as it was stored. If that is not certain, the commit that follows finds out why.
func (t *storedTable) stillExists(ctx context.Context) bool {
	if time.Since(t.inspectedAt) < maxInspectionAge {
		return true
	}
	found, err := t.calls.inspect(ctx, t.name)
	if err != nil || !found.Exists || found.State.Revision != t.revision || found.State.IsDamaged {
		return false
	}
	t.inspectedAt = time.Now()
	return true
}
