package tablestate

import (
	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/sink/shapes"
)

// ChooseLayout gives a state the layout of the rules. A renamed table for whose name they have none keeps that of its former name.
func (s *State) ChooseLayout(designer *shapes.Designer, source replica.Name) {
	if s.Layout = designer.LayoutFor(source); !s.Layout.IsZero() {
		s.LayoutOf = replica.Name{}
	} else if s.LayoutOf != (replica.Name{}) {
		s.Layout = designer.LayoutFor(s.LayoutOf)
	}
}

// PassOnLayout is ChooseLayout for the state of a table that the source has renamed.
func (s *State) PassOnLayout(designer *shapes.Designer, d *tablestream.Definition) {
	if s.LayoutOf == (replica.Name{}) && !s.Layout.IsZero() {
		s.LayoutOf = d.FormerName
	}
	s.ChooseLayout(designer, d.Name)
}
