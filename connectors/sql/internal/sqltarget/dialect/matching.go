package dialect

import (
	"context"
	"slices"
	"strings"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connectors/sql/internal/batches"
	"github.com/penstockio/penstock/connectors/sql/internal/cells"
	"github.com/penstockio/penstock/connectors/sql/internal/sqldb"
	"github.com/penstockio/penstock/internal/pipeline/spec/copies"
)

// An upsert of a copy is an UPDATE of the rows that have a staged key, and an INSERT of the others. The databases' own
// upserts would be wrong here. That of MySQL also updates a row that only another unique index matches. All of them
// check the row that they would insert, so they refuse an update if the source lacks a column that is NOT NULL.

// Matching holds the settings for writing the staged rows of a copy into a table of the user.
// In its SQL, t is the user's table and n is the staging table.
type Matching struct {
	Table   *replica.Table // as the source has it
	Present *sqldb.Table
	Columns []*cells.Column // for each column of Table; nil for those that Penstock has added
	Key     []int           // the indexes of the columns by which an upsert finds rows; none for an append

	Live, Staged string // in quotes
	Quote        func(name string) string
}

// NewRows returns the staging table for a clause FROM.
func (m *Matching) NewRows() string { return m.Staged + " AS n" }

// OldRows returns the user's table for a clause FROM.
func (m *Matching) OldRows() string { return m.Live + " AS t" }

// NewValue returns a column of the staging table.
func (m *Matching) NewValue(i int) string { return "n." + m.Quote(m.Table.Columns[i].Name) }

// OldValue returns a column of the user's table.
func (m *Matching) OldValue(i int) string { return "t." + m.OldName(i) }

// OldName is like OldValue without the alias.
func (m *Matching) OldName(i int) string { return m.Quote(m.Columns[i].Name) }

// JoinEach joins the texts for some columns.
func JoinEach(indexes []int, separator string, text func(int) string) string {
	texts := make([]string, len(indexes))
	for at, i := range indexes {
		texts[at] = text(i)
	}
	return strings.Join(texts, separator)
}

// SameKey returns the condition for two rows with the same key.
func (m *Matching) SameKey() string {
	return JoinEach(m.Key, " AND ", func(i int) string { return m.OldValue(i) + " = " + m.NewValue(i) })
}

// Written returns the indexes of the columns whose values go into the table.
func (m *Matching) Written() (indexes []int) {
	for i, c := range m.Columns {
		if c != nil && !c.IsGenerated {
			indexes = append(indexes, i)
		}
	}
	return indexes
}

// IsFixed reports whether an upsert never changes a column. Other rows may refer to a primary key, and PostgreSQL lets no update
// assign to an identity that is generated always.
func (m *Matching) IsFixed(i int) bool {
	return slices.Contains(m.Present.Key, m.Columns[i].Name) || m.Columns[i].IsAlwaysIdentity
}

// Assignments returns the clause SET of the update, or "" if there is nothing to update. name is OldName or OldValue.
func (m *Matching) Assignments(name func(int) string) string {
	set := slices.DeleteFunc(m.Written(), func(i int) bool { return slices.Contains(m.Key, i) || m.IsFixed(i) })
	if len(m.Key) == 0 || len(set) == 0 {
		return ""
	}
	return " SET " + JoinEach(set, ", ", func(i int) string { return name(i) + " = " + m.NewValue(i) })
}

// InsertedColumns returns the list of columns for the INSERT.
func (m *Matching) InsertedColumns() string { return JoinEach(m.Written(), ", ", m.OldName) }

// SelectInserted returns the SELECT for the INSERT. It keeps the order of a file, or else that of the source's key, so
// that the table's counters follow that order.
func (m *Matching) SelectInserted() string {
	order := JoinEach(m.Table.Key, ", ", m.NewValue)
	return " SELECT " + JoinEach(m.Written(), ", ", m.NewValue) + " " + m.FromInserted() + " ORDER BY " + order
}

// FromInserted returns the clauses that select the rows which the table does not have.
func (m *Matching) FromInserted() string {
	if len(m.Key) == 0 {
		return "FROM " + m.NewRows()
	}
	return "FROM " + m.NewRows() + " WHERE NOT EXISTS (SELECT 1 FROM " + m.OldRows() + " WHERE " + m.SameKey() + ")"
}

// UpdateAndInsert runs the two statements of an upsert. It leaves out the update if there are no Assignments.
//
// It also leaves out the insert if no row is new, since MySQL refuses an INSERT that lacks a required column even if
// that has no rows. The count of the update tells whether a row is new. A query would read a snapshot, and miss that
// the application has deleted a row meanwhile.
func (m *Matching) UpdateAndInsert(ctx context.Context, tx *batches.Transaction, update, insert string) (added copies.AddedRows, err error) {
	hasUpdate := m.Assignments(m.OldName) != ""
	if hasUpdate {
		added.Updated, err = tx.ExecCounting(ctx, update)
	}

	var staged int64
	if err == nil {
		err = tx.QueryRowContext(ctx, "SELECT count(*) FROM "+m.NewRows()).Scan(&staged)
	}

	hasNewRows := added.Updated < staged
	if hasNewRows && err == nil && !hasUpdate {
		hasNewRows, err = sqldb.HasRows(ctx, tx, m.FromInserted())
	}
	if hasNewRows && err == nil {
		added.Inserted, err = tx.ExecCounting(ctx, insert)
	}
	return added, err
}
