package schema

import (
	"reflect"
	"slices"
	"strings"
)

// Migration is an online schema change of a table that is under way. A tool has created a shadow copy, which it alters,
// fills and then swaps in. The migration is stored with the original, and so it ends with any change of that definition.
type Migration struct {
	Shadow  string `json:"shadow"`  // the name of the copy, which is in the same database
	Columns string `json:"columns"` // what the copy's columns are now, as [Table.String] lists them

	// Alter is the statement that has changed the copy's columns, or empty.
	Alter   string `json:"alter,omitzero"`
	SQLMode uint64 `json:"sqlMode,omitzero"`

	// HasNewConstraints says that the copy may refuse rows for a reason that its definition does not show.
	HasNewConstraints bool `json:"hasNewConstraints,omitzero"`
}

// OriginalsOf returns the tables for whose shadow copy gh-ost or pt-online-schema-change would choose a name. The latter
// adds underscores until the name is free.
func OriginalsOf(shadow TableID) (originals []TableID) {
	name, isShadow := strings.CutSuffix(shadow.Name, "_gho")
	if !isShadow {
		name, isShadow = strings.CutSuffix(name, "_new")
	}

	for isShadow && strings.HasPrefix(name, "_") {
		name = name[1:]
		originals = append(originals, TableID{shadow.Database, name})
	}
	return originals
}

// WithMigration returns a copy of the table with another migration, which may be nil.
func (t *Table) WithMigration(m *Migration) *Table {
	clone := t.cloneAs(t.ID)
	clone.Migration = m
	return clone
}

// MigrationAfter returns the table's migration after a statement about its shadow copy, or nil if that can't be followed.
// before and after are the definitions of the copy, and either may be nil.
func (t *Table) MigrationAfter(s *Statement, before, after *Table) *Migration {
	if after == nil || s.DropsRows || len(s.operations) != 1 {
		return nil
	}
	if _, isCreated := s.operations[0].(createTable); isCreated && slices.Equal(t.ColumnNames(), after.ColumnNames()) {
		return &Migration{Shadow: after.ID.Name, Columns: after.String()}
	}
	if _, isAltered := s.operations[0].(alterTable); !isAltered || !t.Migration.IsAt(before) {
		return nil
	}

	next, a := *t.Migration, s.alteration()
	next.Columns, next.HasNewConstraints = after.String(), next.HasNewConstraints || s.mayAddConstraints()
	if len(a.columns)+len(a.renamedColumns) == 0 && reflect.DeepEqual(before.Columns, after.Columns) {
		return &next
	}
	if next.Alter != "" { // the tools change the columns only once
		return nil
	}

	next.Alter, next.SQLMode = s.Text, s.session.SQLMode
	return &next
}

// IsAt reports whether the migration has led to a definition of its shadow copy. Both may be nil.
func (m *Migration) IsAt(shadow *Table) bool {
	return m != nil && shadow != nil && m.Shadow == shadow.ID.Name && m.Columns == shadow.String()
}

// mayAddConstraints reports whether an ALTER TABLE may add a check, a foreign key or partitions, or may give a column a
// collation in which more of its values are equal.
func (s *Statement) mayAddConstraints() bool {
	words := []string{"CHECK", "ENFORCED", "REFERENCES", "PARTITION", "CONVERT"}
	if slices.ContainsFunc(s.alteration().columns, func(c columnSpec) bool { return c.oldName != "" }) {
		words = append(words, "COLLATE")
	}

	l := lexer{dialect: s.dialect, mode: s.session.SQLMode, sql: s.Text}
	for t := l.next(); t.kind != endToken; t = l.next() {
		if slices.ContainsFunc(words, t.is) {
			return true
		}
	}
	return false
}
