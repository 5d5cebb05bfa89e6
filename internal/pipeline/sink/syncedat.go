package sink

import (
	"context"
	"errors"
	"time"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/internal/pipeline/sink/tablestate"
)

// A reader that asks for the rows above the highest _synced_at that it has seen must miss none. So rows that become visible
// together share a stamp, and later rows get a higher one. The table's clock is stored with each write.
//
// A staging table appears long after its rows are written. Its stamp is therefore chosen ahead, and the old table counts up
// toward it. A table with past rows is resynced in place, where ranges appear one by one and in any order. They are written
// with null, and the sweep at the end stamps them all. In a target that can't do that, they share a stamp from the start, and
// readers also have to ask for the highest value that they have seen.

// chooseLoadStamp decides on the stamp of the rows of a load that is about to begin.
func (ld *loader) chooseLoadStamp(next *tablestate.State) {
	if !ld.cfg.HasSyncedAt {
		return
	}

	c := &next.Clock
	switch c.Loaded = c.Tick(time.Now()); {
	case ld.table.exists && !ld.loadsInPlace():
		c.Loaded += tablestate.Stamp(tablestate.ResyncLead.Microseconds())
	case next.HasLoaded && next.Mode != replica.Mirror && ld.traits.Stamping == replica.StampsNulls:
		c.Loaded = 0
	}
}

// lacksStamps reports whether the ranges of the table's load are written with null in _synced_at.
func (t *storedTable) lacksStamps() bool {
	return t.state.Staged == nil && t.state.Live.HasSyncedAt() && t.state.Clock.Loaded == 0
}

// nextStamp returns the encoded stamp for the next write, or nil if the table has no such column.
func (t *storedTable) nextStamp() []byte {
	if !t.state.Current().HasSyncedAt() {
		return nil
	}
	return t.state.NextStamp(time.Now()).Text()
}

// storeClock stores the table's clock before a write of rows. A target without atomic writes may show the rows and then fail to
// store the state. If the wall clock then went back, later rows would get lower stamps, and readers would miss them.
func (t *storedTable) storeClock(ctx context.Context) error {
	if t.traits.HasAtomicWrites || t.stored.Clock.Last == t.state.Clock.Last {
		return nil
	}

	ahead := t.stored
	ahead.Clock.Last = t.state.Clock.Last
	return t.write(ctx, ahead, nil)
}

// sweep marks the rows of other generations as deleted, and stamps them. The table then has the state next.
func (t *storedTable) sweep(ctx context.Context, next tablestate.State, generation int64) error {
	loaded, isStaged := next.Loaded()
	enc, err := t.newEncoder(t.name, loaded, isStaged)
	if err != nil {
		return err
	}

	step := replica.Step{Table: enc.Table}

	// The generation 0 stands for a truncation, which concerns all rows and so has no scope.
	if generation != 0 {
		if step.Scope, err = filterFor(next.LoadScope(), loaded); err != nil {
			return err
		}
	}
	if loaded.HasSyncedAt() {
		if t.traits.Stamping == 0 {
			return &replica.BlockedError{Err: errors.New("its plugin can't set _synced_at in deleted rows. Remove synced_at")}
		}
		if step.Fill, err = enc.FillWith(replica.RoleSyncedAt, t.nextStamp()); err != nil {
			return err
		}
		if err := t.storeClock(ctx); err != nil {
			return err
		}
		next.Clock = t.state.Clock
	}

	sweep := func(ctx context.Context, s *replica.Step) error { return t.target.Sweep(ctx, s, generation) }
	if err = t.store(ctx, next, step, t.asLongStep(sweep)); err == nil {
		t.state = next
	}
	return err
}
