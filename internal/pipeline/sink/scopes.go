package sink

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/scopes"
	"github.com/penstockio/penstock/internal/pipeline/sink/errclass"
	"github.com/penstockio/penstock/internal/pipeline/sink/rowbuffer"
	"github.com/penstockio/penstock/internal/pipeline/sink/shapes"
	"github.com/penstockio/penstock/internal/pipeline/sink/tablestate"
	"github.com/penstockio/penstock/internal/pipeline/streamformat"
)

// A resync with a scope is a load in ranges that replaces only some rows.
//
// A mirror stops taking the changes within the scope, so readers see those rows as they were. It takes all other changes as usual.
// The ranges go into a staging table, whose replay takes only the changes within the scope. The swap then moves its rows.
//
// A table with past rows takes all changes, and is loaded in place. The rows that the scope has lost are then marked as deleted,
// or get a delete in a history.

// rescope takes a record which says that only the rows in a scope differ in the next epoch. That says nothing to a table whose
// epoch is not the record's former one, so such a table ignores the record. Unless the record is a repeat, the next definition
// then has an unknown epoch, and the table asks for all rows.
func (sc *schemaChanger) rescope(ctx context.Context, r *streamformat.Record) error {
	s, d := &sc.table.state, r.Definition
	if !s.IsFollowing() || s.Current().Epoch == d.Epoch {
		return nil
	}
	if err := sc.returnTo(ctx, r.FormerEpoch); err != nil || s.Current().Epoch != r.FormerEpoch {
		return err
	}

	if err := sc.table.awaitApproval(d); err != nil {
		return err
	}
	sc.table.warnOfDepartures(d)
	if err := sc.writer.flushRows(ctx); err != nil || !s.IsFollowing() {
		return err
	}

	s.Rescope(tablestate.Rescoping{From: r.FormerEpoch, To: d.Epoch, Scope: r.Scope}, d.Departures.Count, r.Reason)
	return sc.table.useShape()
}

// returnTo takes the table back to the epoch before its last scope, if a record has that epoch. A restarted source repeats such
// records. Only the rows of that scope differ between the two epochs, so the table needs no load of all rows.
func (sc *schemaChanger) returnTo(ctx context.Context, epoch string) error {
	s, last := &sc.table.state, sc.table.state.LastRescoping
	if last == nil || last.From != epoch || !s.IsFollowing() || last.To != s.Current().Epoch {
		return nil
	}
	if err := sc.writer.flushRows(ctx); err != nil || !s.IsFollowing() {
		return err
	}

	back := tablestate.Rescoping{From: last.To, To: last.From, Scope: last.Scope}
	s.Rescope(back, s.Current().Departures, "the source was restarted")
	return sc.table.useShape()
}

// filterFor returns the filter of a scope for a table with a shape, or nil if the scope is nil.
func filterFor(scope *tablestream.Scope, s *shapes.Shape) (*replica.Scope, error) {
	if scope == nil {
		return nil, nil
	}
	return scopes.NewFilter(scope, s.Definition())
}

// changeFilter returns a function that reports whether the table takes a change, or nil if it takes all.
func (t *storedTable) changeFilter(d *tablestream.Definition) func(*streamformat.Change) bool {
	s := &t.state
	if s.Mode != replica.Mirror || s.Stale == nil && s.LoadScope() == nil || !s.IsFollowing() {
		return nil
	}

	stale, staleErr := filterFor(s.Stale, s.Current())
	loaded, loadedErr := filterFor(s.LoadScope(), s.Current())
	if err := cmp.Or(staleErr, loadedErr); err != nil {
		s.NeedLoad(causeOfWhole(s.Cause, err))
		return nil
	}

	isReplay := s.IsApplying()

	// Further rows may have become stale during the load. The replay takes their changes if the table has a key, since a change
	// by key can always be written. Without a key, an update or a delete finds its row by all its values, and could miss a
	// stale row. So such a table keeps skipping those changes until their own resync.
	if isReplay && len(d.Key) > 0 {
		stale = nil
	}
	return func(c *streamformat.Change) bool {
		return (stale == nil || !stale.HasChange(d, c)) && (loaded == nil || loaded.HasChange(d, c) == isReplay)
	}
}

func causeOfWhole(cause string, obstacle error) string {
	return fmt.Sprintf("%s, and the whole table is resynced since %.500s", cmp.Or(cause, "some rows need a load"), obstacle)
}

// checkScope makes the table wait for all rows if it can't be resynced within a scope.
func (ld *loader) checkScope(scope *tablestream.Scope, r *streamformat.Record) {
	if err := ld.obstacleOfScope(scope, r); err != nil {
		ld.table.state.NeedLoad(causeOfWhole(ld.table.state.Cause, err))
	}
}

func (ld *loader) obstacleOfScope(scope *tablestream.Scope, r *streamformat.Record) error {
	s := &ld.table.state
	switch {
	case !ld.traits.HasScopes, s.Mode == replica.History && ld.target.ScopeScanner == nil:
		return errors.New("its target replaces only whole tables")
	case s.Live == nil, s.IsPrepared:
		return errors.New("a user has prepared it")
	case scope.IsWhole():
		return errors.New("too many of its parts have changed")
	case s.KeepsPastRows() && len(s.Live.SourceKey) == 0:
		return errors.New("it has past rows and no key")
	}

	f, err := filterFor(scope, s.Live)
	if err != nil {
		return err
	}
	compared := f.Columns()
	if s.Mode == replica.History {
		compared = s.Live.SourceKey
	}
	for _, i := range compared {
		if c := s.Live.Columns[i]; c.Conversion.To != "" || !survivesScan(table.TypeOf(c.Schema.Schema)) {
			return fmt.Errorf("its column %s can't be compared in the target", c.Source)
		}
	}

	if scope.NeedsValidDates && !s.HasValidDates && !ld.refusesInvalidDates(s.Live.Columns[f.Column], r) {
		return errors.New("it may have dates that no calendar has")
	}
	return nil
}

// refusesInvalidDates reports whether the table would have paused at a date such as 2001-02-00 in a column.
func (ld *loader) refusesInvalidDates(c shapes.Column, r *streamformat.Record) bool {
	keeper := ld.target.OriginalKeeper
	storesThem := keeper != nil && keeper.FormsOf(ld.table.encoder.Table, c.Column()).Has(tablestream.MySQLValue)
	return c.IsKey && r.SendsOriginals && !storesThem
}

// beginScope prepares the table for the writers of a scope. If the table needs all rows instead, it only stores the load's
// generation. The writers then find that the load is lost, and the source begins one of all rows.
func (ld *loader) beginScope(ctx context.Context, offset int64, r *streamformat.Record) error {
	s := &ld.table.state
	if err := ld.writer.abandonRanges(r.Reason); err != nil {
		return err
	}
	if s.HasLoad() {
		s.NeedLoad("its last load was interrupted")
	}
	if err := ld.table.useShape(); err != nil {
		return err
	}
	if isRepeat := r.Position.Compare(s.Position) < 0; isRepeat && s.Live != nil && !s.Live.IsFor(r.Definition) {
		// A restarted source has begun the load with an older definition than the table has. Altering the table back would lose
		// the values of newer columns.
		s.NeedLoad("the source was restarted before its last schema change")
	} else if err := ld.schema.follow(ctx, r); err != nil {
		return err
	}
	ld.table.checkIdentity(ctx)
	if err := ld.writer.flushRows(ctx); err != nil {
		return err
	}

	if !s.NeedsLoad {
		ld.checkScope(r.Scope, r)
	}
	if s.NeedsLoad {
		s.DeclineLoad(r)
		return nil
	}

	next, err := ld.prepareLoad(ctx, r)
	if err != nil {
		return err
	}
	next.BeginScope(r, offset)
	if !ld.loadsInPlace() {
		return ld.schema.createOrStage(ctx, next, r)
	}
	*s, ld.writer.isDirty = next, true
	return ld.writer.flush(ctx)
}

// finishScope ends the load of a scope after its replay. Whatever the target refuses here is left to a resync of all rows.
func (ld *loader) finishScope(ctx context.Context, r *streamformat.Record) error {
	s := &ld.table.state
	if err := ld.writer.flushRows(ctx); err != nil || !s.IsApplying() {
		return err
	}
	if ld.checkScope(s.Load.Scope, r); s.NeedsLoad {
		return nil
	}

	f, err := filterFor(s.Load.Scope, s.Live)
	switch {
	case err != nil:
	case s.Mode == replica.Mirror:
		err = ld.swapScope(ctx, f)
	case s.Mode == replica.History:
		err = ld.deleteVanished(ctx, f, r)
	}

	if errclass.Is(err, errclass.Refused) {
		s.NeedLoad(causeOfWhole(s.Cause, err))
		return nil
	}
	if err == nil && s.IsApplying() {
		s.EndLoad()
	}
	return err
}

func (ld *loader) swapScope(ctx context.Context, f *replica.Scope) error {
	next := ld.table.state
	if !next.Live.HasColumnsOf(next.Staged.Definition()) {
		return fmt.Errorf("%w: it was altered during its load", replica.ErrNeedsLoad)
	}

	next.EndLoad()
	next.Staged = nil
	if next.MergeLeftOut(); next.LeftOut.Live.AreTooMany() || ld.table.wantsRowsWithoutSourceKey(next.LeftOut.Live) {
		return fmt.Errorf("%w: it has left out rows that the scope may have replaced", replica.ErrNeedsLoad)
	}
	return ld.table.change(ctx, next, next.Live, func(ctx context.Context, s *replica.Step) error {
		s.Scope = f
		return ld.target.Swap(ctx, s)
	})
}

// deleteVanished adds a delete to a history for each key in the scope that neither the load nor a change has brought again.
func (ld *loader) deleteVanished(ctx context.Context, f *replica.Scope, r *streamformat.Record) error {
	const maxBufferBytes = 4 << 20

	// The search tells loaded rows from older ones by their numbers. So all rows, and the state with the last number, must be
	// stored first.
	if err := ld.writer.flush(ctx); err != nil {
		return err
	}

	s := &ld.table.state
	search := &vanishedKeySearch{Table: ld.table.encoder.Table, Definition: s.Live.Definition(), Scope: f}
	search.LoadedAfter, search.LastID = s.Load.FirstID, s.LastID
	defer search.Close()
	scan := func(ctx context.Context, _ *replica.Step) error { return search.Scan(ctx, ld.target.ScopeScanner) }
	if err := ld.table.asLongStep(scan)(ctx, &replica.Step{Table: search.Table}); err != nil {
		return err
	}

	return search.EachKey(func(key []byte) error {
		add := func(b *rowbuffer.Builder, r *streamformat.Record) error { return b.AddVanished(key, r.Millis) }
		if err := ld.writer.fill(r, add); err != nil || ld.writer.counted < maxBufferBytes {
			return err
		}
		return ld.writer.flush(ctx)
	})
}
