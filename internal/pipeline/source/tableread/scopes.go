package tableread

import (
	"slices"

	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/scopes"
	"github.com/penstockio/penstock/internal/pipeline/source/rules"
)

// Seal returns the value for [RangeSpec.Columns]. A reader that does not know scopes gets another one, and so reads no rows.
func (s *RangeSpec) Seal(d *tablestream.Definition) string {
	if s.Scope == nil {
		return s.DigestOf(d)
	}
	return rules.Digest(s.DigestOf(d), s.Scope)
}

// useScope chooses the source tables and the rows that the spec asks for.
func (r *RangeReader) useScope() error {
	if r.spec.Scope == nil {
		r.read = r.members
		return nil
	}
	f, err := scopes.NewFilter(r.spec.Scope, r.definition)
	if err != nil {
		return err
	}

	r.read = nil
	for i, m := range r.members {
		if slices.Contains(r.spec.Reads, i) {
			m.scope, r.read = f, append(r.read, m)
		}
	}
	return nil
}

// HasBounds reports whether only the rows that meet [Member.Bounds] may be read.
func (m *Member) HasBounds() bool { return m.scope != nil && m.scope.Column >= 0 }

// Bounds returns the condition for the table's rows in the scope. quote quotes the name of a column.
func (m *Member) Bounds(dialect string, quote func(string) string) string {
	scope := m.scope
	if dialect == tablestream.MySQL && scope.Type.Kind == table.Instant { // its only type with a time zone
		scope = scope.WithinTimestamp()
	}
	return scope.Condition(dialect, quote(m.Columns[m.Projection.SourceOf(m.scope.Column)].Name))
}
