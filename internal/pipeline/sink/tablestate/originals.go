package tablestate

import (
	"slices"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/internal/pipeline/sink/shapes"
)

// Originals is what a table knows about the values that its cells can't hold.
type Originals struct {
	// AreKept is false for a table of a release that replaced such values, until its rows have been looked at.
	AreKept bool `json:"kept,omitempty"`

	// IsNeeded says that the table and each later staging table get the column _originals.
	IsNeeded bool `json:"needed,omitempty"`

	// Members has the columns in which rows have had such values, whether _originals keeps them or the user has allowed their
	// replacement. The slice is never changed.
	Members []OriginalMember `json:"members,omitempty"`
}

// OriginalMember is a name in _originals, with the ID of the column that had the name when the row was written.
type OriginalMember struct {
	Name       string `json:"name"`
	Column     int    `json:"column"`
	Generation int64  `json:"generation,omitempty"` // of the table when a row last had such a value
}

// NoteLostValue records that a row has a value which a column does not hold.
func (s *State) NoteLostValue(c shapes.Column) {
	m, o := OriginalMember{c.Name, c.ID, s.Generation}, &s.Originals
	if !slices.Contains(o.Members, m) {
		isEarlier := func(other OriginalMember) bool { return other.Name == m.Name && other.Column == m.Column }
		o.Members = append(slices.DeleteFunc(slices.Clone(o.Members), isEarlier), m)
	}
}

// ForgetEarlierLostValues is called when the rows of the present load have replaced all others.
func (s *State) ForgetEarlierLostValues() {
	s.Originals.AreKept = true

	isEarlier := func(m OriginalMember) bool { return m.Generation < s.Generation }
	if s.Originals.Members = slices.DeleteFunc(slices.Clone(s.Originals.Members), isEarlier); len(s.Originals.Members) == 0 {
		s.Originals.Members = nil
	}
}

// Names returns the sorted names of all members.
func (o *Originals) Names() (names []string) {
	for _, m := range o.Members {
		names = append(names, m.Name)
	}
	return slices.Compact(slices.Sorted(slices.Values(names)))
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

// OutdatedOriginal returns a name in _originals that only a load can bring up to date, since its column is dropped or renamed between
// two shapes. It returns "" if there is none. A load would not correct the past rows of a history, and may be impossible for the only
// copy of a topic. So their rows keep the names of their time.
func (s *State) OutdatedOriginal(old, next *shapes.Shape, isOnlyCopy bool) string {
	if s.Mode == replica.History || !old.HasOriginals() {
		return ""
	}

	for _, m := range s.Originals.Members {
		before, after := old.IndexOf(m.Column), next.IndexOf(m.Column)
		if before >= 0 && (after < 0 || !isOnlyCopy && next.Columns[after].Name != old.Columns[before].Name) {
			return m.Name
		}
	}
	return ""
}
