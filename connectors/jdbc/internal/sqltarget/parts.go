package sqltarget

import (
	"context"
	"slices"
	"strings"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connectors/jdbc/internal/sqldb"
	"github.com/penstockio/penstock/connectors/jdbc/internal/sqltarget/store"
)

// A copy lists the parts of a table before and after its swap, and names the differences. The swap has several ways, and the
// database drops some objects by itself, so no forecast would be as exact.

// These select the name and the definition of the parts of a table that sqldb.Table lacks.
const (
	postgreSQLPartsQuery = `
SELECT 'the constraint ' || conname, '' FROM pg_constraint WHERE conrelid = $1::regclass AND contype IN ('c', 'f')
UNION ALL SELECT 'the index ' || relname, '' FROM pg_index JOIN pg_class ON oid = indexrelid
	WHERE indrelid = $1::regclass AND NOT indisprimary
UNION ALL SELECT 'the collation of column ' || attname, collname::text FROM pg_attribute JOIN pg_collation c ON c.oid = attcollation
	WHERE attrelid = $1::regclass AND NOT attisdropped AND collname <> 'default'`

	// SQLite has checks and collations only in the text of the table's definition.
	sqlitePartsQuery = `
SELECT 'the ' || type || ' ' || name, '' FROM sqlite_schema
	WHERE tbl_name = ?1 COLLATE NOCASE AND type IN ('index', 'trigger') AND sql IS NOT NULL
UNION ALL SELECT 'UNIQUE (' || (SELECT group_concat(name, ', ') FROM pragma_index_info(l.name)) || ')', ''
	FROM pragma_index_list(?1) l WHERE origin = 'u'
UNION ALL SELECT 'the foreign key to table ' || "table", '' FROM pragma_foreign_key_list(?1)
UNION ALL SELECT 'its ' || column1 || ' clauses', ''
	FROM (VALUES ('CHECK'), ('COLLATE'), ('AUTOINCREMENT'), ('STRICT'), ('WITHOUT ROWID')), sqlite_schema
	WHERE name = ?1 COLLATE NOCASE AND upper(sql) || ' ' GLOB '*[^A-Z0-9_"]' || column1 || '[^A-Z0-9_"]*'`
)

// The views of MySQL have different collations, so a union of them can fail.
var mySQLPartsQueries = []string{
	`SELECT CONCAT(IF(non_unique, 'the index ', 'the unique index '), index_name), '' FROM information_schema.statistics
		WHERE index_name <> 'PRIMARY' AND ` + store.MySQLTable,
	`SELECT CONCAT('the constraint ', constraint_name), '' FROM information_schema.table_constraints
		WHERE constraint_type IN ('CHECK', 'FOREIGN KEY') AND ` + store.MySQLTable,
	`SELECT CONCAT('the trigger ', trigger_name), '' FROM information_schema.triggers
		WHERE event_object_schema = COALESCE(NULLIF(?, ''), DATABASE()) AND event_object_table = ?`,
	`SELECT CONCAT('the collation of column ', column_name), collation_name FROM information_schema.columns
		WHERE collation_name IS NOT NULL AND ` + store.MySQLTable,
	`SELECT CONCAT('the comment of column ', column_name), '' FROM information_schema.columns
		WHERE column_comment <> '' AND ` + store.MySQLTable,
	`SELECT CONCAT('the ON UPDATE of column ', column_name), '' FROM information_schema.columns
		WHERE extra LIKE '%on update%' AND ` + store.MySQLTable,
	`SELECT 'its options', CONCAT_WS(' ', engine, NULLIF(create_options, ''), IF(table_comment = '', NULL, 'with a comment'))
		FROM information_schema.tables WHERE engine IS NOT NULL AND ` + store.MySQLTable,
}

// ListParts returns the columns, constraints and other parts of a table, with their definitions. If the table gets the schema of
// its source after its swap, it returns only the names of the columns, and the key.
func (r *Target) ListParts(ctx context.Context, name replica.Name) (map[string]string, error) {
	description, err := r.DB.Describe(ctx, r.DB, r.SQLName(name))
	if description == nil {
		return nil, r.Explain(err)
	}
	isDeclared, err := r.getsSourceSchema(ctx, name)
	if err != nil {
		return nil, err
	}

	parts := map[string]string{}
	if key := description.Key; len(key) > 0 && !slices.ContainsFunc(key, isOwnColumn) {
		parts["the primary key"] = "(" + strings.Join(key, ", ") + ")"
	}
	for _, c := range description.Columns {
		switch {
		case isOwnColumn(c.Name):
		case isDeclared:
			parts["column "+c.Name] = ""
		default:
			addColumnParts(parts, c)
		}
	}
	if isDeclared {
		return parts, nil
	}
	return parts, r.Explain(r.addOtherParts(ctx, parts, description.Name))
}

func isOwnColumn(name string) bool {
	return name == "_"+string(replica.RoleID) || name == store.KeyHashColumn
}

func addColumnParts(parts map[string]string, c sqldb.Column) {
	parts["column "+c.Name] = c.Declaration
	for part, exists := range map[string]bool{
		"NOT NULL":       !c.IsNullable,
		"default":        c.HasDefault,
		"auto-increment": c.IsAutoIncrement,
		"expression":     c.IsGenerated,
	} {
		if exists {
			parts["the "+part+" of column "+c.Name] = ""
		}
	}
}

func (r *Target) addOtherParts(ctx context.Context, parts map[string]string, name sqldb.TableName) error {
	queries, args := mySQLPartsQueries, []any{name.Catalog, name.Table}
	switch d := r.DB.Dialect; d {
	case sqldb.PostgreSQL:
		queries, args = []string{postgreSQLPartsQuery}, []any{d.QuoteTable(name)}
	case sqldb.SQLite:
		queries, args = []string{sqlitePartsQuery}, []any{name.Table}
	}

	for _, query := range queries {
		rows, err := sqldb.Texts(ctx, r.DB, query, args...)
		if err != nil {
			return err
		}
		for _, row := range rows {
			if !strings.Contains(row[0], store.OwnPrefix) {
				parts[row[0]] = row[1]
			}
		}
	}
	return nil
}
