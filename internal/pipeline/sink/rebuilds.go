package sink

import (
	"context"
	"errors"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/follow"
	"github.com/penstockio/penstock/internal/pipeline/sink/errclass"
	"github.com/penstockio/penstock/internal/pipeline/sink/rowbuffer"
	"github.com/penstockio/penstock/internal/pipeline/sink/shapes"
	"github.com/penstockio/penstock/internal/pipeline/sink/tablestate"
	"github.com/penstockio/penstock/internal/pipeline/streamformat"
)

// A mirror that can't follow a definition usually skips its changes until it is loaded. In a [replica.Rebuilder], such as a
// search index, everyday edits cause that, and readers would see old rows for as long as the load takes. So there the old table
// is *fed*: it needs a load as always, but takes the changes meanwhile. They pass a [shapes.Projection] if their rows have
// other fields than the old table. The load and its replay do not depend on the feed, so whatever the old table refuses only
// ends the feed.
//
// A staging table takes the new changes itself if its rows come through the topic, and while its swap is refused. Each change is then
// written to both tables, from a buffer for each.
//
// If all those changes have fitted as they are, the old table is intact. If the user then takes the edit back, a definition
// comes that the old table can follow, and it goes on without a load. The source may still have the load that the table has
// asked for. It flags such a load as optional. The table declines it by storing its generation, as if it had ended.

// feed is what a table that is fed has found out about a definition.
type feed struct {
	table      *storedTable
	definition *tablestream.Definition
	live       *shapes.Shape

	needsRebuild bool
	projection   *shapes.Projection // nil if the rows fit as they are
	encoder      *rowbuffer.Encoder // nil if the table can't take them
}

// canBeFed reports whether a table that now takes all changes could go on doing so while it waits for a load.
func (t *storedTable) canBeFed() bool {
	s := &t.state
	isLoadedMirror := s.Mode == replica.Mirror && s.HasLoaded && !s.IsOnlyCopy
	return t.target.Rebuilder != nil && t.transactions == nil && isLoadedMirror && s.IsCurrent()
}

// awaitLoad calls a function that makes the table need a load, and starts its feed if it can have one.
func (t *storedTable) awaitLoad(need func()) {
	canBeFed, isIntact := t.canBeFed(), !t.state.IsComparing && !t.state.HasLoad()
	if need(); canBeFed {
		t.state.StartFeeding(isIntact)
	}
}

// guardWithFeed is like guard for an Alter in place, but the guarded table is fed. It can take rows with its former fields
// whether or not the Alter takes effect. So after an interruption it is still intact, and the step is repeated without a load
// if the rows stay the same.
func (t *storedTable) guardWithFeed(ctx context.Context) error {
	guarded := t.state
	guarded.NeedLoad(causeOfGuard)
	guarded.StartFeeding(!t.state.IsComparing && !t.state.HasLoad())
	return t.storeGuard(ctx, guarded)
}

// whyRebuilt returns why the table can't follow a definition in place, or "".
func (t *storedTable) whyRebuilt(d *tablestream.Definition) string {
	live := t.state.Live
	e := t.designer.Evolve(live, live.WithoutNewMarks(d))
	t.designer.FillFor(&e, d, len(d.Key) > 0 && !t.state.IsPrepared)
	t.designer.PlanAlter(live, &e)
	return e.WhyLoad
}

// isTakenBackBy reports whether a table that waits for a rebuild would need none with a definition.
func (t *storedTable) isTakenBackBy(d *tablestream.Definition) bool {
	return t.state.CanCancelRebuild() && t.state.Live.HasRowsOf(d) && t.whyRebuilt(d) == ""
}

// feedFor returns the feed for the definition of a record.
func (t *storedTable) feedFor(r *streamformat.Record) *feed {
	d, live := r.Definition, t.state.Live
	if t.feed != nil && t.feed.definition == d && t.feed.live == live {
		return t.feed
	}

	t.feed = &feed{table: t, definition: d, live: live, needsRebuild: t.whyRebuilt(d) != ""}
	if !live.HasRowsOf(d) {
		projection, err := shapes.NewProjection(live, t.state.FieldIDs, d, r.FieldIDs)
		if err != nil {
			return t.feed
		}
		t.feed.projection, live = projection, projection.Shape
	}
	t.feed.encoder, _ = t.newEncoder(t.name, live, false) // after an error the encoder is nil, and the table is not fed
	return t.feed
}

// reviewFeed notes what the definition of a record means for a table that is fed. If it takes the edit back, the table follows again.
func (sc *schemaChanger) reviewFeed(ctx context.Context, r *streamformat.Record) error {
	s := &sc.table.state
	if !s.CanCancelRebuild() {
		return nil
	}

	f := sc.table.feedFor(r)
	if f.projection != nil || f.encoder == nil {
		s.Feed.IsIntact = false
	}

	// A load that is still reading is not cancelled here. The source begins such a load again when the definition changes, and
	// the table can decline it then.
	isBeingRead := s.HasLoad() && s.Phase() != follow.AwaitingSwap
	if !s.Feed.IsIntact || f.needsRebuild || isBeingRead {
		return nil
	}
	if err := sc.writer.flushRows(ctx); err != nil || !s.Feed.IsIntact {
		return err
	}

	next := *s
	next.CancelRebuild()
	return sc.table.change(ctx, next, nil, sc.target.Rebuilder.Unstage)
}

// failRebuild reports whether an error of a step leaves a table with its feed. It then notes the error, which the status shows.
func (sc *schemaChanger) failRebuild(r *streamformat.Record, err error) bool {
	isInterrupted := errors.Is(err, errLeft) || errors.Is(err, context.Canceled) || errclass.Is(err, errclass.Away|errclass.Conflict)
	if !sc.table.state.IsFeeding() || err == nil || isInterrupted {
		return false
	}

	sc.table.state.FailRebuild(err)
	sc.table.feedFor(r).needsRebuild = true
	return true
}

// feed buffers the changes of a record for the old table, if that is fed.
func (w *tableWriter) feed(ctx context.Context, r *streamformat.Record) error {
	s := &w.table.state
	if !s.IsFeeding() && !s.FeedsBothTables() {
		return nil
	}

	f, buffer := w.table.feedFor(r), w.buffer
	if s.FeedsBothTables() {
		buffer = w.oldBuffer
	}
	if buffer != nil && buffer.Encoder != f.encoder {
		if err := w.flush(ctx); err != nil {
			return err
		}
	}

	hasKey := len(r.Definition.Key) > 0
	hidesKey := len(w.hidden) > 0 && (!hasKey || hasKeyAmong(r.Definition, w.hidden))
	switch {
	case f.encoder == nil, hidesKey, s.FeedsBothTables() && !hasKey:
		// The old table misses these changes, so it can no longer do without its rebuild. Rows without a key can't be fed to
		// both tables, since each table has its own numbers for them.
		s.Feed.IsIntact = false
	case s.FeedsBothTables():
		w.fillOldBuffer(f, r)
	case s.IsFeeding():
		if err := w.table.useShape(); err != nil {
			return err
		}
		return w.fillWith(f.encoder, r, f.addChanges)
	}
	return nil
}

// addChanges adds the changes of a record to a buffer of the old table.
func (f *feed) addChanges(b *rowbuffer.Builder, r *streamformat.Record) (err error) {
	b.Takes = func(c *streamformat.Change) bool { return c.Position.Compare(b.State.Feed.Reached) > 0 }

	if f.projection != nil {
		if r, err = f.projection.Project(r, b.Hidden); err != nil {
			return err
		}
		b.Hidden = nil
	}

	// The old table can't be altered any more. If it has to replace a value, it can no longer do without its rebuild.
	b.Losses = rowbuffer.Replace
	if err = b.AddChanges(r); b.State.Originals.Members != nil && !f.live.HasOriginals() {
		f.table.state.Feed.IsIntact = false
	}
	return err
}

// fillOldBuffer buffers the changes of a record for the old table, before the staging table takes them.
func (w *tableWriter) fillOldBuffer(f *feed, r *streamformat.Record) {
	if w.oldBuffer == nil {
		w.oldBuffer = rowbuffer.NewBuffer(f.encoder)
		w.oldBuffer.Stamp = w.table.nextStamp()
	}

	// The builder gets a copy of the state. The table's position must only move when the staging table takes the same changes.
	b, state := w.table.newBuilder(w.oldBuffer), w.table.state
	b.State, b.Hidden = &state, w.hidden
	if f.addChanges(b, r) != nil {
		w.table.state.Feed, w.oldBuffer = tablestate.RebuildFeed{}, nil
	}
}

// writeOldBuffer writes the changes for the old table, if there are some. It leaves the stored state as it is, so they come again
// unless the staging table gets them too.
func (w *tableWriter) writeOldBuffer(ctx context.Context) error {
	if w.oldBuffer == nil {
		return nil
	}

	t := w.table
	batches, err := w.oldBuffer.Batches()
	if err == nil {
		write := func(ctx context.Context, s *replica.Step) error {
			s.IsLoading = false
			return t.target.Write(ctx, s, batches)
		}
		err = t.store(ctx, t.stored, replica.Step{Table: w.oldBuffer.Encoder.Table, MayLeaveOut: t.mayLeaveOut()}, t.asWrite(true, write))
	}

	_, isRefusal := errors.AsType[*replica.RefusalError](err)
	switch {
	case isRefusal, err == nil && len(t.state.LeftOut.Live) > 0:
		// The old table's list of left-out rows is not updated here, and may be wrong now. So that table can no longer do
		// without its rebuild.
		t.state.Feed.IsIntact = false
	case errclass.Is(err, errclass.Refused):
		t.state.Feed = tablestate.RebuildFeed{}
	case err != nil:
		return err
	}
	w.oldBuffer = nil
	return nil
}

// reviewLoad is called for the first record of a load. It starts or ends the table's wait for a rebuild, as the definition of the
// load demands, and reports whether the table declines the load.
func (ld *loader) reviewLoad(ctx context.Context, r *streamformat.Record) (isDeclined bool, _ error) {
	t, s := ld.table, &ld.table.state
	if s.IsFeeding() {
		if err := ld.writer.abandonRanges(r.Reason); err != nil {
			return false, err
		}
	}
	if s.IsFeeding() || t.canBeFed() && r.Scope == nil && t.whyRebuilt(r.Definition) != "" {
		if err := ld.schema.follow(ctx, r); err != nil {
			return false, err
		}
	}
	if !r.IsOptional {
		s.Feed.IsIntact = false
		return false, nil
	}

	isDeclined = t.canBeFed() && !s.HasLoad() && !s.IsComparing && ld.designer.IsUpToDate(s.Live, r.Definition)
	if isDeclined {
		s.DeclineLoad(r)
	}
	return isDeclined, nil
}
