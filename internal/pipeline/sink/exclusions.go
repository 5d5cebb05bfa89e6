package sink

import (
	"cmp"
	"slices"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/sink/shapes"
	"github.com/penstockio/penstock/internal/pipeline/sink/tablestate"
	"github.com/penstockio/penstock/internal/pipeline/spec/streamspec"
	"github.com/penstockio/penstock/internal/pipeline/streamformat"
)

// A rule that excludes a further column gives its table another epoch. So every sink gets rid of that column's values, if need
// be by a load. But the values of the other columns stay the same, which the source shows by sending the same base epoch. A
// mirror can then drop the column instead of being loaded, provided that its target leaves none of the dropped values behind.

// canErase reports whether the table could drop an excluded column now.
func (t *storedTable) canErase() bool {
	s := &t.state
	dropsColumns := s.Mode == replica.Mirror && t.cfg.SchemaChanges != replica.KeepColumns && !s.IsPrepared
	return t.traits.ErasesColumns && dropsColumns && s.IsCurrent() && !s.HasLoad() && !s.IsComparing
}

// shapeForErasure returns the table's shape in the epoch of a definition, if that epoch only lacks some columns and the table can
// erase those. Otherwise it returns nil.
func (t *storedTable) shapeForErasure(d *tablestream.Definition, baseEpoch string) *shapes.Shape {
	if !t.canErase() || t.state.Live.Epoch == d.Epoch {
		return nil
	}

	live := *t.state.Live
	ownBase := live.Epoch
	if t.state.Base.Of == live.Epoch {
		ownBase = t.state.Base.Epoch
	}

	// A column that the table lacks may have been excluded so far. Its older rows then have values that only a load can bring.
	isNew := func(c tablestream.Column) bool { return !hasSourceID(&live, c.ID) }
	if ownBase != cmp.Or(baseEpoch, d.Epoch) || slices.ContainsFunc(d.Columns, isNew) {
		return nil
	}

	live.Epoch = d.Epoch
	return &live
}

func hasSourceID(s *shapes.Shape, id string) bool {
	return s != nil && slices.ContainsFunc(s.SourceColumns(), func(c shapes.Column) bool { return c.SourceID == id })
}

// noteBase keeps the base epoch of a record that the table follows.
func (t *storedTable) noteBase(r *streamformat.Record) {
	t.state.Base = tablestate.Base{}
	if r.BaseEpoch != "" {
		t.state.Base = tablestate.Base{Epoch: r.BaseEpoch, Of: r.Definition.Epoch}
	}
}

// blank reports whether the table can take waiting changes without the values of columns that are now excluded, and needs no
// load for that, since it is about to drop those columns. If so, it notes the columns as blanked.
func (w *tableWriter) blank(r *streamformat.Record) bool {
	d := r.Definition
	if !w.table.canErase() || r.Kind != streamformat.Changes || r.Generation != 0 || len(d.Key) == 0 || hasKeyAmong(d, w.hidden) {
		return false
	}
	if hasFill(d, w.hidden) || !slices.Equal(w.waiting.exclusions.RevealedIn(d), w.hidden) {
		return false
	}

	s := &w.table.state
	for _, i := range w.hidden {
		if id := d.Columns[i].ID; !slices.Contains(s.Blanked, id) {
			s.Blanked = append(slices.Clip(s.Blanked), id)
		}
	}
	return true
}

// checkBlanked is called with a definition that obeys the present rules. If that still has a blanked column, the column was not
// dropped after all. Some rows then lack its values, so the table needs a load.
func (t *storedTable) checkBlanked(d *tablestream.Definition) {
	s := &t.state
	switch {
	case s.Blanked == nil:
	case !slices.ContainsFunc(s.Blanked, func(id string) bool { return hasSourceID(s.Live, id) }):
		s.Blanked = nil
	case slices.ContainsFunc(d.Columns, func(c tablestream.Column) bool { return slices.Contains(s.Blanked, c.ID) }):
		s.Blanked = nil
		s.NeedLoad("its rules have hidden a column of its waiting changes, which the table keeps")
	}
}

// withoutMasks returns a Hiding that has only the exclusions of another.
func withoutMasks(h streamspec.Hiding) *streamspec.Hiding {
	h.Rules = slices.Clone(h.Rules)
	for i := range h.Rules {
		h.Rules[i].Mask = nil
	}
	return &h
}
