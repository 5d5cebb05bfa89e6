package catalog

import (
	"context"
	"errors"
	"reflect"
	"slices"

	"github.com/penstockio/penstock/connectors/sql/internal/sqldb"
)

// ErrOutdated means that a table is not as the task knows it.
var ErrOutdated = errors.New("a table was altered meanwhile")

// versionQuery lists the transactions that have last written a table's rows in the catalog of PostgreSQL. That changes
// when the columns or the indexes of the table do, and costs a fraction of a description.
const versionQuery = `
SELECT concat(id, ARRAY(SELECT xmin FROM pg_attribute WHERE attrelid = id AND attnum > 0),
	ARRAY(SELECT xmin FROM pg_index WHERE indrelid = id))
FROM (SELECT (SELECT to_regclass($1))::oid AS id) AS t`

// CheckUnchanged returns ErrOutdated if somebody else has altered the table. It asks through q, which is db or a transaction.
func (t *Table) CheckUnchanged(ctx context.Context, db *sqldb.DB, q sqldb.Querier) error {
	var version string
	if db.Dialect == sqldb.PostgreSQL {
		if err := q.QueryRowContext(ctx, versionQuery, db.Dialect.QuoteTable(t.Name)).Scan(&version); err != nil {
			return err
		}
	}
	if version != "" && version == t.checkedVersion {
		return nil
	}

	now, err := db.Describe(ctx, q, t.Name)
	if err != nil {
		return err
	}

	// A column keeps what it was when it was first seen, so the description alone does not tell.
	isAltered := func(c sqldb.Column) bool { return t.Columns[c.Name].Column != c }
	if !reflect.DeepEqual(now, t.Description) || now != nil && slices.ContainsFunc(now.Columns, isAltered) {
		return ErrOutdated
	}
	t.checkedVersion = version
	return nil
}
