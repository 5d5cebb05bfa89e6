package sink

import (
	"context"
	"time"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/internal/pipeline/sink/errclass"
	"github.com/penstockio/penstock/internal/pipeline/sink/tablestate"
	"github.com/penstockio/penstock/internal/pipeline/streamformat"
)

// loader carries out the loads of a table, in ranges (ranges.go) or in blocks (blocks.go).
type loader struct {
	*setup
	catalog  *catalog
	calls    *caller
	task     *table.Task
	openedAt time.Time

	table  *storedTable
	writer *tableWriter
	schema *schemaChanger

	// These are for lateswap.go.
	swapAt     time.Time
	swapPause  time.Duration
	isOutdated bool // the replica has to be made again from the stored state
}

// begin begins the load of the record at an offset.
func (ld *loader) begin(ctx context.Context, offset int64, r *streamformat.Record) error {
	if isDeclined, err := ld.reviewLoad(ctx, r); isDeclined || err != nil {
		return err
	}
	if r.Scope != nil {
		return ld.beginScope(ctx, offset, r)
	}
	if r.Ranges != nil {
		return ld.beginRanges(ctx, offset, r)
	}
	if r.Partial != "" {
		return ld.beginPartial(ctx, r)
	}
	if err := ld.table.checkAdoptionFrom(ctx, r.Definition); err != nil {
		return err
	}
	return ld.beginBlocks(ctx, r)
}

// end ends a load at its last record.
func (ld *loader) end(ctx context.Context, r *streamformat.Record) error {
	if ld.table.state.LoadScope() != nil {
		return ld.finishScope(ctx, r)
	}
	if r.Ranges != nil {
		return ld.finishLoad(ctx)
	}
	return ld.endBlocks(ctx, r)
}

// prepareLoad does what precedes a load, and returns the state from which that begins.
func (ld *loader) prepareLoad(ctx context.Context, r *streamformat.Record) (next tablestate.State, err error) {
	if err := ld.writer.abandonRanges(r.Reason); err != nil {
		return next, err
	}
	if err := ld.table.awaitApproval(r.Definition); err != nil {
		return next, err
	}
	ld.table.warnOfDepartures(r.Definition)
	if err := ld.writer.flushRows(ctx); err != nil {
		return next, err
	}
	if err := ld.table.checkExistence(ctx); err != nil {
		return next, err
	}
	if err := ld.table.checkOwnColumns(ctx, r.Definition); err != nil {
		return next, err
	}
	if ld.table.state.Mode != replica.Mirror && ld.table.state.Live != nil {
		if err := ld.schema.alter(ctx, r); err != nil {
			return next, err
		}
	}

	if err := ld.schema.addOriginals(ctx); err != nil {
		return next, err
	}

	// A table that takes the place of an archived one is created before its load in two cases. The load must mark a gap in it,
	// or it has no key and must keep the changes that come before the ranges.
	if ld.table.state.Gap.IsUnmarked() || len(r.Definition.Key) == 0 {
		if err := ld.schema.createSuccessor(ctx, r); err != nil {
			return next, err
		}
	}

	ld.noteLoad(r)
	ld.table.forgetIdentity()
	ld.table.checkIdentity(ctx) // with no identity known, this only notes the present one
	next = ld.table.state
	next.MinRows = 0
	ld.chooseLoadStamp(&next)

	// With the full schema, a barrier also stands for the indexes and constraints. So the table gives up its last barrier. The
	// leader repeats that after the load, and the table answers it when it has those objects.
	if ld.designer.WantsFullSchema() {
		next.Barrier = 0
	}
	return next, nil
}

// loadsInPlace reports whether a load writes into the table that exists, so that its past rows stay.
func (ld *loader) loadsInPlace() bool { return ld.table.exists && ld.table.state.KeepsPastRows() }

// finishLoad ends a load whose table has caught up, and swaps the table in if it is a staging table. A first load is not
// flushed here. Its last rows are committed with the barrier that follows, which saves a commit for each small table.
func (ld *loader) finishLoad(ctx context.Context) error {
	if ld.table.state.Staged == nil {
		ld.table.state.EndLoad()
		return nil
	}
	if err := ld.writer.flushRows(ctx); err != nil || !ld.table.state.IsApplying() {
		return err
	}
	if ld.catalog.holdsSwaps() && ld.table.state.Copy == tablestate.CopyReplacing {
		return ld.holdSwap(ctx)
	}
	if ld.table.staysInStep() {
		return ld.leaveSwapToCommit(ctx)
	}
	return ld.swap(ctx)
}

// swap puts the staging table in the place of the table.
func (ld *loader) swap(ctx context.Context) error {
	before, next, began := ld.table.state, ld.table.state, time.Now()
	next.EndLoad()
	next.Live, next.Staged, next.FieldIDs = before.Staged, nil, ""
	next.LeftOut = tablestate.LeftOut{Live: before.LeftOut.Staged}
	next.ForgetEarlierLostValues()
	if err := ld.table.guard(ctx); err != nil {
		return err
	}
	err := ld.table.change(ctx, next, before.Live, ld.swapUnlessRowsAreLost(&before))
	if errclass.Is(err, errclass.Rejected) && before.Mode == replica.Mirror {
		ld.awaitSwap(before, err, time.Since(began))
		return nil
	}

	// A prepared table that has refused the rows is unchanged, so the guard's need for a load is taken back. The table then
	// stays paused at this step, instead of being loaded again.
	if errclass.Is(err, errclass.Blocked) && before.IsPrepared && ld.table.state.NeedsLoad {
		if err := ld.table.write(ctx, before, nil); err != nil {
			return err
		}
	}
	if errclass.Is(err, errclass.Refused) {
		ld.table.state.FailLoad(err, true)
		return nil
	}
	return err
}
