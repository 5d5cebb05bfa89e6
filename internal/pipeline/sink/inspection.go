package sink

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"github.com/penstockio/penstock/internal/pipeline/follow"
	"github.com/penstockio/penstock/internal/pipeline/sink/errclass"
	"github.com/penstockio/penstock/internal/pipeline/sink/wave"
)

// A write notices that somebody has dropped or restored its table. A table whose source is idle gets no writes, so the task
// inspects all its tables in regular passes. It forgets a table that is not as it has left it. The leader sends a barrier for
// each table that no task reports. That barrier opens the table again, and the task then finds that it needs a load.
//
// A table that is restored alone from a dump keeps its state, since that is in another table. Only a [replica.TableIdentifier]
// shows that it is no longer the same table. Identities are not stored, so such a restore is noticed only while the task runs.

const (
	defaultCheckInterval = 30 * time.Second
	inspectionTimeout    = 10 * time.Second

	// In an object store each inspection costs some reads, so the passes are further apart with more tables. A table is left
	// out if it was written within half that interval. So a dropped table is noticed within one and a half intervals.
	chargedTimePerTable, maxChargedInterval = 1200 * time.Millisecond, 8 * time.Minute

	// Changes wait during an inspection. So a pass is cut into short slices, which take a twentieth of the task's time at most.
	inspectionSlice = 20 * time.Millisecond
	restsPerSlice   = 19

	// Each slice is part of a flush, which costs time for every table. So a task with thousands has fewer and longer slices.
	slicePerTable = 20 * time.Microsecond
)

// inspection is a task's progress in its passes over all tables.
type inspection struct {
	remaining []string // the topics that the present pass has yet to inspect
	passAt    time.Time
	sliceAt   time.Time
}

// checkInterval returns the time between two passes.
func (d *dispatcher) checkInterval() time.Duration {
	interval := cmp.Or(d.traits.CheckInterval, defaultCheckInterval)
	if isCharged(d.traits.Traffic) {
		return max(interval, min(time.Duration(len(d.topics))*chargedTimePerTable, maxChargedInterval))
	}
	return interval
}

// inspectIdleTables inspects some tables, if that is due.
func (d *dispatcher) inspectIdleTables(ctx context.Context) {
	i, began := &d.inspection, time.Now()
	defer func() { d.task.FlushAt(i.sliceAt) }()
	if began.Before(i.sliceAt) {
		return
	}

	interval := d.checkInterval()
	if len(i.remaining) == 0 {
		i.remaining, i.passAt = slices.Sorted(maps.Keys(d.topics)), began
	}
	ctx, cancel := context.WithTimeout(ctx, inspectionTimeout)
	defer cancel()
	slice := max(inspectionSlice, time.Duration(len(d.topics))*slicePerTable)
	for len(i.remaining) > 0 && time.Since(began) < slice {
		some := i.remaining[:min(len(i.remaining), d.calls.width())]
		if !d.calls.canGroup() {
			some = some[:min(len(some), max(d.traits.Concurrency, 1))]
		}
		i.remaining = i.remaining[len(some):]

		_ = wave.Run(d.calls.waves, len(some), some, func(name string) error {
			if t := d.topics[name]; t != nil && t.replica != nil && !t.isBusy() && t.isStale(ctx, interval/2) {
				d.remove(name)
			}
			return nil
		})
	}

	i.sliceAt = time.Now().Add(min(restsPerSlice*time.Since(began), interval))
	if nextPass := i.passAt.Add(interval); len(i.remaining) == 0 && i.sliceAt.Before(nextPass) {
		i.sliceAt = nextPass
	}
}

// isStale reports whether the task should forget a table, because somebody else has changed it in the target. The cause need
// not be kept, since it is found again when the leader's barrier opens the table. The stored state is only read if the last
// inspection is older than age.
func (t *topic) isStale(ctx context.Context, age time.Duration) bool {
	stored := t.replica.table
	isKnown := time.Since(stored.inspectedAt) < age || time.Since(stored.storedAt) < age && isCharged(stored.traits.Traffic)
	isDue := t.hasOnlyStoredRows() && !isKnown

	if isDue && stored.isEmptied(ctx) {
		return true
	}

	// A Grouper returns the table's identity and its state in one call, which saves a round trip.
	if isDue && stored.calls.canGroup() && !stored.transactions.hasWritten(stored) {
		found, err := stored.calls.inspect(ctx, stored.name)
		isReplaced := stored.calls.target.TableIdentifier != nil && stored.isReplaced(found.Identity)
		return err == nil && (isReplaced || !found.Exists || found.State.Revision != stored.revision)
	}

	if stored.isReplaced(stored.identify(ctx)) {
		if t.hasOnlyStoredRows() {
			return true
		}
		stored.state.NeedLoad(causeReplaced)
	}

	// Only a conflict shows that the table has changed. If any other error lasts, the next write reports it.
	return isDue && errclass.Is(stored.checkExistence(ctx), errclass.Conflict)
}

const causeReplaced = "somebody has restored or replaced the target's table"

// isReplaced reports whether a streaming table has another identity than before. It notes the identity if none is known.
func (t *storedTable) isReplaced(identity string) bool {
	topic := t.state.Topic
	t.catalog.identities[topic] = cmp.Or(t.catalog.identities[topic], identity)
	isStreaming := (t.state.Phase() == follow.Streaming || t.state.NeedsScope()) && !t.state.IsDropped
	return isStreaming && identity != "" && identity != t.catalog.identities[topic]
}

// checkIdentity makes a table wait for a load if it was replaced. The caller has to store the state.
func (t *storedTable) checkIdentity(ctx context.Context) {
	if t.isReplaced(t.identify(ctx)) {
		t.state.NeedLoad(causeReplaced)
	}
}

// checkFoundIdentity is checkIdentity for a table that has just been opened. It also notices a table that was emptied.
func (t *storedTable) checkFoundIdentity(ctx context.Context) {
	t.checkEmptiness(ctx)
	if !t.calls.canGroup() {
		t.checkIdentity(ctx)
	} else if t.exists && t.isReplaced(t.found.Identity) {
		t.state.NeedLoad(causeReplaced)
	}
}

func (t *storedTable) identify(ctx context.Context) string {
	if t.topic == nil || !t.exists {
		return ""
	}
	return t.calls.identify(ctx, t.name)
}

// forgetIdentity is called before a step that may replace the table, whose new identity would otherwise look like a restore. It
// is also called before a load, after which the table is right whatever it was before.
func (t *storedTable) forgetIdentity() { delete(t.catalog.identities, t.state.Topic) }

func (t *topic) hasOnlyStoredRows() bool {
	return t.replica != nil && t.replica.table.exists && !t.isBusy() && (t.hold == nil || t.replica.writer.isIdle)
}
