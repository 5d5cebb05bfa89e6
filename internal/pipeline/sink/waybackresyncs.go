package sink

import (
	"context"
	"maps"
	"slices"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/internal/pipeline/follow"
	"github.com/penstockio/penstock/internal/pipeline/sink/errclass"
	"github.com/penstockio/penstock/internal/pipeline/sink/tablestate"
	"github.com/penstockio/penstock/internal/pipeline/streamformat"
)

// Elsewhere, the other tables go on while one is resynced. On the way back that would leave halves of transactions in a
// database that the application may need at any moment. So the whole old database stays at its last commit during a resync.
//
// As soon as the topic of an old table has a load, the task discards what it has not committed, and stops following the
// commits. The table takes its records ahead of them, and writes only its staging table. When all staging tables are
// complete, the task follows the commits again. Its next boundary is after the last of those records, and there it swaps the
// staging tables in, within the transaction in which the other tables catch up.
//
// No offset moves meanwhile. So the next task meets the same records, and finds the stage of each table in its stored state.

// resyncStage is how far the resync of a table of the way back has got.
type resyncStage uint8

const (
	noResync      resyncStage = iota
	resyncLoading             // the table needs a load or has one, and all other tables wait
	resyncStaged              // its staging table is complete, and the next commit swaps it in
)

// wayBackResyncs is what a task knows about the resyncs of all its tables.
type wayBackResyncs struct {
	isWayBack  bool            // the task has opened a table of the way back
	loading    map[*queue]bool // those in the stage resyncLoading
	announced  map[*queue]bool // those with a lastLoad that findResyncs has not seen
	hasChanged bool            // a table has entered another stage, so other records are due
}

// holdsTables reports whether the tables that are not being loaded have to wait.
func (w *wayBackResyncs) holdsTables() bool { return len(w.loading) > 0 }

// holds reports whether a table has to wait.
func (w *wayBackResyncs) holds(q *queue) bool { return w.holdsTables() && q.stage != resyncLoading }

// announcedLoad is the first record of a load.
type announcedLoad struct {
	origin     connectapi.Origin
	generation int64
	reason     string
}

// isAfter reports whether a table has yet to begin the load. l may be nil.
func (l *announcedLoad) isAfter(s *tablestate.State) bool {
	return l != nil && l.generation != s.Generation && (l.origin.Offset >= s.Offset || l.origin.History != s.HistoryID)
}

// noteLoad notes a record if it begins a load. The record need not be due.
func (x *transactions) noteLoad(q *queue, origin connectapi.Origin, r *streamformat.Record) {
	isKnown := q.lastLoad != nil && q.lastLoad.origin.History == origin.History && q.lastLoad.origin.Offset >= origin.Offset
	if !isKnown && follow.BeginsLoadFor(x.cfg.TargetName, r) {
		q.lastLoad, x.resyncs.announced[q] = &announcedLoad{origin, r.Generation, r.Reason}, true
	}
}

// findResyncs begins the resyncs of the tables whose topics have a new load. It only returns errors of the connection, since
// a table meets any other error again when it is opened.
func (x *transactions) findResyncs(ctx context.Context) error {
	if !x.resyncs.isWayBack {
		return nil
	}

	for _, q := range slices.SortedFunc(maps.Keys(x.resyncs.announced), compareQueues) {
		found, err := x.catalog.find(ctx, q.partition.Topic, q.definition)
		if errclass.Is(err, errclass.Away) {
			return err
		}
		if delete(x.resyncs.announced, q); err == nil && stageOf(found, q.lastLoad) == resyncLoading {
			x.setStage(q, resyncLoading)
		}
	}
	return nil
}

func stageOf(t *storedTable, lastLoad *announcedLoad) resyncStage {
	switch s := &t.state; {
	case !t.staysInStep():
		return noResync
	case lastLoad.isAfter(s):
		return resyncLoading
	case s.IsDropped, s.Phase() == follow.Streaming:
		return noResync
	case s.IsHeld():
		return resyncStaged
	}
	return resyncLoading
}

func (x *transactions) setStage(q *queue, stage resyncStage) {
	if q.stage == stage {
		return
	}

	q.stage, x.resyncs.hasChanged = stage, true
	if delete(x.resyncs.loading, q); stage == resyncLoading {
		x.resyncs.loading[q] = true
		x.queues.notePending(q)
	}
	x.status.noteChange()
}

// reviewStage updates the stage of an open table, before and after each record. A staged table becomes a member.
func (x *transactions) reviewStage(q *queue, t *storedTable) {
	if q.staysInStep = t.staysInStep(); q.staysInStep && !x.resyncs.isWayBack {
		x.resyncs.isWayBack, x.resyncs.hasChanged = true, true
	}

	if x.setStage(q, stageOf(t, q.lastLoad)); q.stage == resyncStaged {
		q.isApart, t.state.IsJoining = false, false
		x.enlist(q)
	}
}

// admitToLoad lets a table in the stage resyncLoading take a record, which must not reach the old table.
func (x *transactions) admitToLoad(q *queue, t *tableReplica) error {
	if len(x.members) > 0 {
		return errDeferred
	}

	switch s := &t.table.state; {
	case q.lastLoad.isAfter(s):
		// The records before the new load are skipped, since the load replaces their rows. That also gets the table past a
		// record that it can't write.
		t.writer.dropBuffer()
		s.NeedLoad(q.lastLoad.reason)
		return t.writer.abandonRanges("")
	case s.IsCurrent():
		// An earlier release has begun the load, and has left the old table taking changes. It must stop, or it would get ahead
		// of the other tables.
		s.NeedLoad(s.Cause)
	}
	return nil
}

// rewindMembers discards all that is not committed, since a load can't go on beside a transaction of the target.
func (x *transactions) rewindMembers() {
	x.rollBack(nil)
	for _, q := range slices.Clone(x.members) {
		if !x.dispatcher.topics[q.partition.Topic].isBusy() {
			x.rewind(q)
		}
	}
	x.queues.resumeHeld()
}

// leaveSwapToCommit stores that the staging table is complete. It follows the changes until the next commit.
func (ld *loader) leaveSwapToCommit(ctx context.Context) error {
	next := ld.table.state
	next.HoldSwap()

	switch preparer := ld.target.FallbackTarget; {
	case ld.table.state.IsHeld():
		return nil
	case preparer != nil:
		next.Live = next.Staged
		return ld.table.change(ctx, next, ld.table.state.Live, preparer.PrepareSwap)
	}
	return ld.table.change(ctx, next, nil, func(ctx context.Context, s *replica.Step) error { return ld.target.Write(ctx, s, nil) })
}

// swapStaged swaps the staging tables of the members in, within the target's transaction. It returns the table of an error.
func (x *transactions) swapStaged(ctx context.Context) (failed *topic, _ error) {
	for _, q := range x.members {
		if q.stage != resyncStaged {
			continue
		}

		t := x.dispatcher.topics[q.partition.Topic]
		ctx, err := x.enter(ctx, q)
		if err != nil {
			return t, err
		}

		stored := t.replica.table
		next := stored.state
		next.EndLoad()
		next.Live, next.Staged = next.Staged, nil
		if err := stored.change(ctx, next, stored.state.Live, x.target.Swap); err != nil {
			return t, err
		}
	}
	return nil, nil
}

// endResync is called when the swap of a table is committed.
func (x *transactions) endResync(ctx context.Context, q *queue, name replica.Name) {
	x.setStage(q, noResync)
	if preparer := x.target.FallbackTarget; preparer != nil {
		if err := preparer.CleanUpSwap(ctx, name); err != nil {
			x.task.Host.Log().Warn("a staging table stays until the next resync or cutover", "table", name.String(), "error", err)
		}
	}
}
