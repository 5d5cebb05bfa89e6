package tablestate

import (
	"slices"

	"github.com/penstockio/penstock/internal/pipeline/sink/shapes"
)

// Originals is what a table knows about the values that its cells can't hold.
type Originals struct {
	// AreKept is false for a table of a release that replaced such values, until its rows have been looked at.
	AreKept bool `json:"kept,omitempty"`

	// IsNeeded says that a row has had such a value. The table and each later staging table get the column _originals.
	IsNeeded bool `json:"needed,omitempty"`

	// Members has the names that the JSON in that column may have. The slice is never changed.
	Members []OriginalMember `json:"members,omitempty"`
}

// OriginalMember is a name in _originals, with the ID of the column that had the name when the row was written.
type OriginalMember struct {
	Name   string `json:"name"`
	Column int    `json:"column"`
}

// Note records that a row has a value of a column in _originals.
func (o *Originals) Note(c shapes.Column) {
	if m := (OriginalMember{c.Name, c.ID}); !slices.Contains(o.Members, m) {
		o.IsNeeded, o.Members = true, append(slices.Clip(o.Members), m)
	}
}

// NamesOf returns the names under which rows may have values of the column with an ID.
func (o *Originals) NamesOf(column int) (names []string) {
	for _, m := range o.Members {
		if m.Column == column {
			names = append(names, m.Name)
		}
	}
	return names
}

// PassOn gives the members of the column with an ID to the column that takes its place.
func (o *Originals) PassOn(from, to int) {
	o.Members = slices.Clone(o.Members)
	for i, m := range o.Members {
		if m.Column == from {
			o.Members[i].Column = to
		}
	}
}

// OutdatedBy returns a name in _originals whose column is dropped or renamed between two shapes, or "".
func (o *Originals) OutdatedBy(old, next *shapes.Shape) string {
	for _, m := range o.Members {
		if m.isIn(old) && !m.isIn(next) {
			return m.Name
		}
	}
	return ""
}

func (m OriginalMember) isIn(s *shapes.Shape) bool {
	at := s.IndexOf(m.Column)
	return at >= 0 && s.Columns[at].Name == m.Name
}
