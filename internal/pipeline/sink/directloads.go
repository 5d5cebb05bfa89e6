package sink

import (
	"context"
	"errors"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/sink/shapes"
	"github.com/penstockio/penstock/internal/pipeline/sink/tablestate"
)

// A prepared table can't be replaced, so its swap writes all rows a second time. An empty table has no rows that readers should
// keep seeing, so its first load writes it directly. The state is then that of a table which the pipeline has created, and the
// load resumes after a kill in the same way.
//
// The table's constraints now see each row of the load and of its replay, also one that the source has corrected since. So if the
// table refuses a row, the load begins again with a staging table. The swap of that load replaces the rows of the first attempt,
// and it does not matter whether the user has emptied or recreated the table meanwhile. That is why only mirrors are loaded
// directly: in the other modes, those rows would be past rows, which must stay.

// tryDirectLoad begins a load into the table itself, if it is empty and its target allows that. next is the state of the load,
// without a shape.
func (sc *schemaChanger) tryDirectLoad(
	ctx context.Context, next tablestate.State, shape *shapes.Shape, d *tablestream.Definition,
) (isTried bool, _ error) {
	loader, isFirst := sc.target.InPlaceAdopter, next.Live == nil && next.Staged == nil
	if loader == nil || !sc.table.wasAdoptedEmpty || !isFirst || next.Mode != replica.Mirror || d.IsOnlyCopy {
		return false, nil
	}

	next.Live = shape
	err := sc.table.change(ctx, next, shape, loader.BeginDirectLoad)
	if errors.Is(err, errors.ErrUnsupported) {
		return false, nil
	}
	return true, sc.unlessRejected(ctx, err)
}

// isLoadedDirectly reports whether a load fills a prepared table without a staging table. It goes by the stored state, since the
// last rows of a load may be written after its end.
func (t *storedTable) isLoadedDirectly() bool {
	s := &t.stored
	isFirstLoad := s.HasLoad() && !s.HasLoaded
	return s.IsPrepared && s.Mode == replica.Mirror && isFirstLoad && s.Staged == nil && t.target.InPlaceAdopter != nil
}

// checkDirectLoad is called when the sink or the source resumes a load. A user who has stopped a first load may well have emptied
// or recreated the table, which then lacks the ranges that count as written. So an empty table is loaded again. After a restart
// of the source, the writers wait until this step is stored, or their rows would hide that the table was empty.
func (ld *loader) checkDirectLoad(ctx context.Context) error {
	if !ld.table.isLoadedDirectly() || !ld.table.state.HasLoad() {
		return nil
	}

	found, err := ld.target.Adopter.Survey(ctx, ld.table.name)
	if err != nil || found.HasRows {
		return err
	}

	const cause = "the target's table was empty when its load resumed"
	err = ld.writer.abandonRanges(cause)
	ld.table.state.NeedLoad(cause)
	ld.writer.isDirty = true
	return err
}
