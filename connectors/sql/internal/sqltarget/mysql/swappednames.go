package mysql

import (
	"context"
	"net/url"
	"slices"
	"strings"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connectors/sql/internal/batches"
	"github.com/penstockio/penstock/connectors/sql/internal/sqldb"
	"github.com/penstockio/penstock/connectors/sql/internal/sqltarget/store"
)

// If columns exchange their names, the table has the same names before and after its ALTER TABLE. A task that repeated an
// interrupted step would change them back, and no load corrects past rows. So such a column gets a comment with its ID, in the
// same statement. The next task can then see which column has the name.

// takersOfNames returns the columns of a table with past rows that are renamed to the old name of another renamed column.
func takersOfNames(t *replica.Table, alterations []replica.Alteration) (takers []*replica.Column) {
	if !store.KeepsPastRows(t) {
		return nil
	}

	renames := slices.DeleteFunc(slices.Clone(alterations), func(a replica.Alteration) bool {
		return a.From == nil || a.To == nil || strings.EqualFold(a.From.Name, a.To.Name)
	})
	for _, a := range renames {
		if slices.ContainsFunc(renames, func(other replica.Alteration) bool { return strings.EqualFold(other.From.Name, a.To.Name) }) {
			takers = append(takers, a.To)
		}
	}
	return takers
}

func commentFor(c *replica.Column) string { return "Penstock column " + url.QueryEscape(c.ID) }

// hasTakenName reports whether a result of takersOfNames has its new name already.
func (d *Dialect) hasTakenName(ctx context.Context, tx *batches.Transaction, t *replica.Table, c *replica.Column) (bool, error) {
	const query = "SELECT column_name FROM information_schema.columns WHERE " + isTable + " AND column_name = ? AND column_comment = ?"

	// This waits for the ALTER TABLE of a stopped task, if that is still queued for the table's lock.
	if _, err := sqldb.HasRows(ctx, tx, "FROM "+d.Quoted(t)); err != nil {
		return false, err
	}
	name := d.NameOf(t)
	return sqldb.FindsRow(ctx, tx, query, name.Catalog, name.Table, c.Name, commentFor(c))
}
