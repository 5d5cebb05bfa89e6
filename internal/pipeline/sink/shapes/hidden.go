package shapes

import (
	"slices"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/tablestream"
)

// The clear values of a column are replaced by their hashes in three changes of the shape, each of which can be repeated after a
// crash. The table gets a column for the hashes. When that is filled, it takes the place of the clear column, which is dropped.
// Then it gets the name of the clear column, since not every target can pass a name on within one step.

// Replacement marks a column for the hashes of another one, until it has the name of that one.
type Replacement struct {
	ID   int    `json:"id"`
	Name string `json:"name"`
}

// ColumnsOf returns the IDs of the columns that may have values of a hidden column, including those that the table only keeps. s
// may be nil.
func (s *Shape) ColumnsOf(h tablestream.HiddenColumn) (ids []int) {
	if s == nil {
		return nil
	}

	for _, c := range s.Columns {
		isMade := c.Role != "" || c.Replaces != Replacement{} || strings.HasPrefix(c.SourceID, "+")
		if !isMade && h.HasName(c.NameInRules()) && (len(h.Fields) == 0 || embeds(c.Schema.Schema, h.Fields)) {
			ids = append(ids, c.ID)
		}
	}
	return ids
}

// embeds reports whether a column of a document has a field with one of some names, or an aggregate of it.
func embeds(s *connectapi.Schema, names []string) bool {
	isNamed := tablestream.HiddenColumn{Names: names}.HasName
	if aggregate, isAggregate := s.Parameter(tablestream.AggregateParameter); isAggregate {
		_, input, _ := strings.Cut(aggregate, ":")
		return isNamed(input)
	}

	row := embeddedIn(s)
	return row != nil && slices.ContainsFunc(row.Fields(), func(f connectapi.Field) bool {
		return isNamed(f.Name) || embeds(f.Schema, names)
	})
}

// IndexOf returns the index of the column with an ID, or -1.
func (s *Shape) IndexOf(id int) int {
	return slices.IndexFunc(s.Columns, func(c Column) bool { return c.ID == id })
}

// LooksHashed reports whether a column has the type of a hash, in a table that has hashes.
func (s *Shape) LooksHashed(column int) bool {
	return hashOf(s.Columns[column].Schema, s.SecretID) != ""
}

// Without returns the shape without a column that is not in its key.
func (s *Shape) Without(column int) *Shape {
	next := *s
	next.Columns, next.SourceKey = slices.Delete(slices.Clone(s.Columns), column, column+1), slices.Clone(s.SourceKey)
	for i, at := range next.SourceKey {
		if at > column {
			next.SourceKey[i]--
		}
	}
	return &next
}

// ReplacementOf returns the index of the column for the hashes of another one, or -1.
func (s *Shape) ReplacementOf(column int) int {
	return slices.IndexFunc(s.Columns, func(c Column) bool { return c.Replaces.ID == s.Columns[column].ID })
}

// WithReplacementOf returns a shape with a last column for the hashes of another one.
func (ds *Designer) WithReplacementOf(s *Shape, column int) *Shape {
	old, next := s.Columns[column], *s
	c := Column{Source: old.Source, IsKept: true, Replaces: Replacement{ID: old.ID, Name: old.Name}}
	c.Schema.Schema = connectapi.OptionalStringSchema

	isTaken := func(other Column) bool { return strings.EqualFold(other.Name, c.Name) }
	for suffix := "_hashed"; c.Name == "" || slices.ContainsFunc(s.Columns, isTaken); suffix += "_" {
		c.Name = ds.WithSuffix(old.Name, suffix)
	}

	next.Columns = slices.Clone(s.Columns)
	ds.addColumn(&next, c)
	return &next
}

// WithReplaced returns the shape in which the column for the hashes of another one has taken its place.
func (s *Shape) WithReplaced(column int, secretID string) *Shape {
	at := s.ReplacementOf(column)
	old, c := s.Columns[column], s.Columns[at]
	c.SourceID, c.IsKept, c.RenamedFrom, c.FormerNames = old.SourceID, old.IsKept, old.RenamedFrom, old.FormerNames

	next := s.Without(at)
	if next.Columns[column] = c; next.SecretID == "" {
		next.SecretID = secretID
	}
	return next
}

// WithFinalNames returns the shape in which each column that has replaced another has its name, or nil if there is none.
func (s *Shape) WithFinalNames() *Shape {
	hasReplaced := func(c Column) bool { return c.Replaces.ID != 0 && s.IndexOf(c.Replaces.ID) < 0 }
	if s == nil || !slices.ContainsFunc(s.Columns, hasReplaced) {
		return nil
	}

	next := *s
	next.Columns = slices.Clone(s.Columns)
	for i, c := range s.Columns {
		if hasReplaced(c) {
			next.Columns[i].Name, next.Columns[i].Replaces = c.Replaces.Name, Replacement{}
		}
	}
	return &next
}

// waitsIn reports whether a definition lacks the column only because that waits for an approval. A table keeps such a column, as
// when it is adopted.
func (c Column) waitsIn(d *tablestream.Definition) bool {
	waits := func(h tablestream.HiddenColumn) bool {
		return h.How == tablestream.Waiting && !h.IsPartial() && h.HasName(c.NameInRules())
	}
	isSent := func(of tablestream.Column) bool { return of.NameInRules() == c.NameInRules() }
	return slices.ContainsFunc(d.Hidden, waits) && !slices.ContainsFunc(d.Columns, isSent)
}

// KeepsWaitingColumnFor reports whether a definition of another epoch lacks one of the columns because that waits for an approval.
// s may be nil.
func (s *Shape) KeepsWaitingColumnFor(d *tablestream.Definition) bool {
	return s != nil && s.Epoch != d.Epoch && slices.ContainsFunc(s.SourceColumns(), func(c Column) bool { return c.waitsIn(d) })
}

// NamesDroppedIn returns the names of the source's columns that a definition lacks. s may be nil.
func (s *Shape) NamesDroppedIn(d *tablestream.Definition) (names []string) {
	if s == nil {
		return nil
	}

	for i, successor := range s.successorsIn(d) {
		if successor < 0 {
			names = append(names, s.Columns[i].NameInRules())
		}
	}
	return names
}
