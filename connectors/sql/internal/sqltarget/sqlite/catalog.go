package sqlite

import (
	"context"
	"errors"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connectors/sql/internal/batches"
	"github.com/penstockio/penstock/connectors/sql/internal/catalog"
	"github.com/penstockio/penstock/connectors/sql/internal/cells"
	"github.com/penstockio/penstock/connectors/sql/internal/sqldb"
	"github.com/penstockio/penstock/connectors/sql/internal/sqltarget/store"
)

// CompleteDescription lets the rowid stand in for the row numbers of a copy, see numbersByRowID.
func (d *Dialect) CompleteDescription(_ context.Context, _ *batches.Transaction, present *catalog.Table) error {
	if d.IsCopy && len(present.Description.Key) == 0 && present.Columns[store.RowNumberColumn] == nil {
		present.Columns[store.RowNumberColumn] = cells.Declare(sqldb.SQLite, rowID, "INTEGER")
	}
	return nil
}

// A table has no lasting number, and its values need nothing but their declared types. No column updates itself, and
// HasLinks sees all foreign keys. The catalog does not list collations.

func (*Dialect) Identify(context.Context, replica.Name) (string, error) { return "", nil }

func (*Dialect) DescribeForRows(context.Context, *batches.Transaction, *replica.Table, *catalog.Table) error {
	return nil
}

func (*Dialect) DescribeForScan(context.Context, *replica.Table, *catalog.Table) error { return nil }

func (*Dialect) SelfUpdatingColumns(context.Context, sqldb.Querier, sqldb.TableName) ([]string, error) {
	return nil, nil
}

func (*Dialect) HasUnlistedLinks(context.Context, sqldb.Querier, *replica.Table) (bool, error) {
	return false, nil
}

func (*Dialect) Collations(context.Context, sqldb.Querier, sqldb.TableName) (map[string]string, error) {
	return nil, nil
}

// FindTables would save no round trips.
func (*Dialect) FindTables(context.Context, string, []string) ([][]string, error) {
	return nil, errors.ErrUnsupported
}

func (d *Dialect) TablesNear(ctx context.Context, _ replica.Name) ([][]string, error) {
	return sqldb.Texts(ctx, d.DB, "SELECT '', name FROM sqlite_schema WHERE type = 'table'")
}

func (d *Dialect) NamespacesWith(ctx context.Context, table string) ([]string, error) {
	return sqldb.List(ctx, d.DB, "SELECT '' FROM sqlite_schema WHERE name = '"+table+"'")
}

func (*Dialect) OneOf(texts []string) (list string, args []any) { return store.InList(texts) }

func (*Dialect) HasUniqueIndex(ctx context.Context, q sqldb.Querier, name sqldb.TableName) (bool, error) {
	return sqldb.FindsRow(ctx, q, `SELECT 'found' FROM pragma_index_list(?1) WHERE "unique" AND origin <> 'pk'`, name.Table)
}

func (*Dialect) MayCascade(ctx context.Context, q sqldb.Querier, _ *replica.Table) (bool, error) {
	return sqldb.HasRows(ctx, q, "FROM pragma_foreign_keys WHERE foreign_keys")
}

// partsQuery looks for checks and collations in the text of the table's definition, since only that has them.
const partsQuery = `
SELECT 'the ' || type || ' ' || name, '' FROM sqlite_schema
	WHERE tbl_name = ?1 COLLATE NOCASE AND type IN ('index', 'trigger') AND sql IS NOT NULL
UNION ALL SELECT 'UNIQUE (' || (SELECT group_concat(name, ', ') FROM pragma_index_info(l.name)) || ')', ''
	FROM pragma_index_list(?1) l WHERE origin = 'u'
UNION ALL SELECT 'the foreign key to table ' || "table", '' FROM pragma_foreign_key_list(?1)
UNION ALL SELECT 'its ' || column1 || ' clauses', ''
	FROM (VALUES ('CHECK'), ('COLLATE'), ('AUTOINCREMENT'), ('STRICT'), ('WITHOUT ROWID')), sqlite_schema
	WHERE name = ?1 COLLATE NOCASE AND upper(sql) || ' ' GLOB '*[^A-Z0-9_"]' || column1 || '[^A-Z0-9_"]*'`

func (d *Dialect) ReadParts(ctx context.Context, name sqldb.TableName) ([][]string, error) {
	return sqldb.Texts(ctx, d.DB, partsQuery, name.Table)
}

func (*Dialect) FindObstacles(context.Context, *batches.Transaction, *replica.Table) ([]string, error) {
	return []string{"it only leads into PostgreSQL, MySQL and MariaDB"}, nil
}
