package sink

import (
	"cmp"
	"slices"

	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/sink/contract"
	"github.com/penstockio/penstock/internal/pipeline/sink/shapes"
	"github.com/penstockio/penstock/internal/pipeline/sink/tablestate"
)

// A rule that excludes a further column gives its table another epoch, so that every sink gets rid of that column's values, if only
// by a load. But the other columns keep theirs, which the source shows by sending the same base epoch. A mirror can then drop the
// column instead, provided that its target leaves none of the values behind.

// canErase reports whether the table could drop an excluded column now.
func (t *storedTable) canErase() bool {
	s := &t.state
	dropsColumns := s.Mode == contract.Mirror && t.cfg.SchemaChanges != contract.KeepColumns && !s.IsPrepared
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
	isNew := func(c tablestream.Column) bool { return !hasSourceID(&live, c.ID) } // it may have been excluded so far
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
func (t *storedTable) noteBase(r *tablestream.Record) {
	t.state.Base = tablestate.Base{}
	if r.BaseEpoch != "" {
		t.state.Base = tablestate.Base{Epoch: r.BaseEpoch, Of: r.Definition.Epoch}
	}
}

// blank reports whether the table can take waiting changes without their hidden columns, since it is about to drop those. If so,
// it notes the columns.
func (w *tableWriter) blank(r *tablestream.Record) bool {
	d := r.Definition
	if !w.table.canErase() || r.Kind != tablestream.Changes || r.Generation != 0 || len(d.Key) == 0 || hasKeyAmong(d, w.hidden) {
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

// checkBlanked is called with a definition that obeys the present rules. A blanked column that is still in it lacks values.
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
func withoutMasks(h tablestream.Hiding) *tablestream.Hiding {
	h.Rules = slices.Clone(h.Rules)
	for i := range h.Rules {
		h.Rules[i].Mask = nil
	}
	return &h
}
