package fullschema

import (
	"context"
	"slices"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connectors/jdbc/internal/sqldb"
	"github.com/penstockio/penstock/connectors/jdbc/internal/sqltarget/store"
)

// SELECT * and an INSERT without a list of columns depend on the order of a table's columns. A swap in PostgreSQL usually
// alters the table, which can only add a column at the end. A column that the source has renamed and rewritten looks like a
// new one, and would move there.

// hasOrderOf reports whether a list of names has the source's columns in the same order as the table.
func hasOrderOf(t *replica.Table, names []string) bool {
	var places []int
	for _, c := range t.Columns {
		if at := slices.Index(names, c.Name); at >= 0 && c.Role == "" {
			places = append(places, at)
		}
	}
	return slices.IsSorted(places)
}

func columnNames(t *sqldb.Table) (names []string) {
	for _, c := range t.Columns {
		names = append(names, c.Name)
	}
	return names
}

// additionsQuery selects a row if a user has given the table $1 something that a new table would lack, apart from columns.
// $2 says whether the source has row level security.
const additionsQuery = `
SELECT 'found' FROM pg_class t WHERE oid = $1::regclass AND (
	relrowsecurity AND NOT $2 OR relforcerowsecurity OR reloptions IS NOT NULL OR relreplident <> 'd' OR reltablespace <> 0
	OR pg_get_userbyid(relowner) <> current_user OR EXISTS (SELECT FROM pg_attribute WHERE attrelid = t.oid AND attacl IS NOT NULL)
	OR EXISTS (
		SELECT FROM pg_depend WHERE refclassid IN (t.tableoid, 'pg_type'::regclass) AND refobjid IN (t.oid, t.reltype) AND deptype <> 'i'
			AND NOT EXISTS (SELECT FROM pg_constraint WHERE oid = objid AND contype IN ('p', 'n'))
			AND NOT EXISTS (SELECT FROM pg_class WHERE oid = objid AND starts_with(relname, '` + store.OwnPrefix + `'))))`

// needsNewTable reports whether only a new table would have its columns in order, and nothing would be lost with the old one.
func (s Swap) needsNewTable(ctx context.Context, record *Record) (bool, error) {
	if !s.Table.IsFull || s.From == nil || record.Structure == nil {
		return false, nil
	}

	live, err := s.Describe(ctx, s.tx, s.NameOf(s.Table))
	if err != nil || len(live.Columns) != len(s.From.Columns) {
		return false, err
	}

	before := columnNames(live.Description)
	after := slices.Clone(before)
	for _, a := range s.Alterations() {
		if a.From == nil {
			after = append(after, a.To.Name)
		} else if at := slices.Index(before, a.From.Name); at >= 0 {
			after[at] = ""
			if a.To != nil {
				after[at] = a.To.Name
			}
		}
	}
	if hasOrderOf(s.Table, after) {
		return false, nil
	}

	additions, err := sqldb.Texts(ctx, s.tx, additionsQuery, s.live, record.Structure.HasRowSecurity)
	return len(additions) == 0 && err == nil, err
}
