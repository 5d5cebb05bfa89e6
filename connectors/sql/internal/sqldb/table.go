package sqldb

import (
	"cmp"
	"context"
	"database/sql"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// Table is what the database says about a table or a view.
type Table struct {
	Name    TableName // as it was asked for
	Columns []Column
	Key     []string // the columns of the primary key, in its order

	IsView          bool
	HasTransactions bool // false for MyISAM and the like, and for MySQL's views, which may stand for such a table
}

// Column is a column of a table.
type Column struct {
	Name string

	// Declaration is the type as the database prints it, such as "numeric(10,2)". Type is that in lower case and
	// without its arguments, such as "numeric", "timestamp with time zone", "int unsigned" or "text[]". For a domain
	// of PostgreSQL both are those of its last base type, also in an array.
	Declaration, Type string

	// Size and Scale are the first and the second argument of the type, or -1. Size is a length, or a number of
	// digits.
	Size, Scale int

	IsNullable      bool
	HasDefault      bool
	IsAutoIncrement bool
	IsGenerated     bool // its value is computed, and can't be written

	IsAlwaysIdentity bool // GENERATED ALWAYS AS IDENTITY in PostgreSQL, which an insert can override and an update can't
}

// Querier is a [sql.DB], a [sql.Conn] or a [sql.Tx].
type Querier interface {
	QueryContext(ctx context.Context, query string, args ...any) (*sql.Rows, error)
	QueryRowContext(ctx context.Context, query string, args ...any) *sql.Row
}

// Column returns the column with a name, or nil. If no column has exactly that name, the case does not matter.
func (t *Table) Column(name string) *Column {
	i := slices.IndexFunc(t.Columns, func(c Column) bool { return c.Name == name })
	if i < 0 {
		i = slices.IndexFunc(t.Columns, func(c Column) bool { return strings.EqualFold(c.Name, name) })
	}
	if i < 0 {
		return nil
	}
	return &t.Columns[i]
}

// Describe returns a table, or nil if it does not exist. It asks through q, which is db itself or one of its
// connections.
func (db *DB) Describe(ctx context.Context, q Querier, name TableName) (*Table, error) {
	query, args := db.Dialect.describeQuery(name)
	table, err := readTable(ctx, q, query, args)
	if err != nil {
		return nil, fmt.Errorf("reading the columns of table %s: %w", name, err)
	}

	if len(table.Columns) == 0 {
		return nil, nil
	}
	table.Name = name
	return table, nil
}

func readTable(ctx context.Context, q Querier, query string, args []any) (*Table, error) {
	rows, err := q.QueryContext(ctx, query, args...)
	if err != nil {
		return nil, err
	}
	defer func() { _ = rows.Close() }()

	table := &Table{}
	placeInKey := map[string]int{}
	for rows.Next() {
		var c Column
		var place int
		err := rows.Scan(&c.Name, &c.Declaration, &c.IsNullable, &c.HasDefault, &c.IsAutoIncrement, &c.IsGenerated,
			&place, &table.IsView, &table.HasTransactions, &c.IsAlwaysIdentity)
		if err != nil {
			return nil, err
		}

		c.Type, c.Size, c.Scale = ParseType(c.Declaration)
		table.Columns = append(table.Columns, c)
		if place > 0 {
			table.Key, placeInKey[c.Name] = append(table.Key, c.Name), place
		}
	}

	slices.SortFunc(table.Key, func(a, b string) int { return cmp.Compare(placeInKey[a], placeInKey[b]) })
	return table, rows.Err()
}

var typeArguments = regexp.MustCompile(`(?s)\s*\((?:\s*(\d+)\s*(?:,\s*(-?\d+)\s*)?|.*)\)`)

// ParseType returns the parts of a type's declaration, see [Column].
func ParseType(declaration string) (name string, size, scale int) {
	name, size, scale = declaration, -1, -1
	if strings.Contains(declaration, "(") { // each transaction of the sink gets here, and the pattern is slow
		name = typeArguments.ReplaceAllString(declaration, "")
	}
	if name != declaration {
		match := typeArguments.FindStringSubmatch(declaration)
		if n, err := strconv.Atoi(match[1]); err == nil {
			size = n
		}
		if n, err := strconv.Atoi(match[2]); err == nil {
			scale = n
		}
	}

	name, _, _ = strings.Cut(strings.ToLower(name), " /*") // MariaDB adds comments
	return strings.TrimSuffix(name, " zerofill"), size, scale
}

// describeQuery returns a query with a row for each column of a table. readTable shows what a row has.
func (d Dialect) describeQuery(name TableName) (query string, args []any) {
	switch d {
	case PostgreSQL:
		return describePostgreSQL, []any{d.QuoteTable(name)}
	case MySQL, MariaDB:
		return describeMySQL, slices.Repeat([]any{name.Catalog, name.Table}, 3)
	case SQLite:
		return describeSQLite, []any{name.Table}
	case SQLServer:
		views := "sys."
		if name.Catalog != "" {
			views = d.Quote(name.Catalog) + ".sys."
		}
		return strings.ReplaceAll(describeSQLServer, "sys.", views), []any{d.QuoteTable(name)}
	}
	return describeOracle, []any{name.Schema, name.Table}
}

// The first subquery follows domains to their base types, and arrays of domains to their elements. It does not enter an array
// whose elements are arrays, since that is no array with two dimensions.
// The one for the name makes PostgreSQL keep the plan, instead of making a new one for each call.
const describePostgreSQL = `
SELECT a.attname,
	CASE WHEN t.typtype <> 'd' AND t.typcategory <> 'A' THEN format_type(a.atttypid, a.atttypmod) ELSE (
		WITH RECURSIVE base (id, modifier, brackets, depth) AS (
			SELECT a.atttypid, a.atttypmod, '', 0
			UNION ALL
			SELECT COALESCE(e.oid, b.typbasetype), b.typtypmod,
				CASE WHEN e.oid IS NULL THEN brackets ELSE '[]' END, depth + 1
			FROM base JOIN pg_type b ON b.oid = id
			LEFT JOIN pg_type e ON e.oid = b.typelem AND b.typtype <> 'd' AND e.typtype = 'd' AND e.typcategory <> 'A'
			WHERE b.typtype = 'd' OR e.oid IS NOT NULL)
		SELECT format_type(id, modifier) || brackets FROM base ORDER BY depth DESC LIMIT 1) END,
	NOT (a.attnotnull OR t.typnotnull), a.atthasdef OR a.attidentity <> '' OR t.typdefault IS NOT NULL,
	a.attidentity <> '' OR COALESCE(pg_get_expr(d.adbin, d.adrelid) LIKE 'nextval(%', false), a.attgenerated <> '',
	COALESCE(array_position((i.indkey::int2[])[0:i.indnkeyatts - 1], a.attnum), 0), c.relkind IN ('v', 'm'), true,
	a.attidentity = 'a'
FROM pg_class c
JOIN pg_attribute a ON a.attrelid = c.oid AND a.attnum > 0 AND NOT a.attisdropped
JOIN pg_type t ON t.oid = a.atttypid
LEFT JOIN pg_attrdef d ON d.adrelid = c.oid AND d.adnum = a.attnum
LEFT JOIN pg_index i ON i.indrelid = c.oid AND i.indisprimary
WHERE c.oid = (SELECT to_regclass($1)) AND c.relkind IN ('r', 'p', 'v', 'm', 'f')
ORDER BY a.attnum`

// Each view gets the names as constants. Otherwise MariaDB opens all tables.
const describeMySQL = `
SELECT c.column_name, c.column_type, c.is_nullable = 'YES', COALESCE(c.column_default, 'NULL') <> 'NULL',
	c.extra LIKE '%auto_increment%', COALESCE(c.generation_expression, '') <> '',
	COALESCE(k.seq_in_index, 0), t.table_type = 'VIEW', COALESCE(e.transactions, 'NO') = 'YES', 0
FROM information_schema.columns c
JOIN information_schema.tables t ON t.table_schema = COALESCE(NULLIF(?, ''), DATABASE()) AND t.table_name = ?
LEFT JOIN information_schema.engines e ON e.engine = t.engine
LEFT JOIN (
	SELECT DISTINCT column_name, seq_in_index FROM information_schema.statistics
	WHERE table_schema = COALESCE(NULLIF(?, ''), DATABASE()) AND table_name = ? AND index_name = 'PRIMARY'
) k ON k.column_name = c.column_name
WHERE c.table_schema = COALESCE(NULLIF(?, ''), DATABASE()) AND c.table_name = ?
ORDER BY c.ordinal_position`

const describeSQLite = `
SELECT c.name, c.type, NOT c."notnull", c.dflt_value IS NOT NULL,
	c.pk = 1 AND upper(c.type) = 'INTEGER' AND max(c.pk) OVER () = 1, c.hidden > 1, c.pk,
	EXISTS (SELECT 1 FROM sqlite_schema WHERE type = 'view' AND name = ?1 COLLATE NOCASE), 1, 0
FROM pragma_table_xinfo(?1) c WHERE c.hidden <> 1
ORDER BY c.cid`

const describeSQLServer = `
SELECT c.name,
	TYPE_NAME(c.system_type_id) + CASE
		WHEN TYPE_NAME(c.system_type_id) IN ('decimal', 'numeric') THEN CONCAT('(', c.precision, ',', c.scale, ')')
		ELSE '' END,
	c.is_nullable, IIF(c.default_object_id <> 0, 1, 0), c.is_identity, c.is_computed,
	COALESCE(k.key_ordinal, 0), IIF(o.type = 'V', 1, 0), 1, 0
FROM sys.objects o
JOIN sys.columns c ON c.object_id = o.object_id
LEFT JOIN sys.indexes i ON i.object_id = o.object_id AND i.is_primary_key = 1
LEFT JOIN sys.index_columns k ON k.object_id = i.object_id AND k.index_id = i.index_id AND k.column_id = c.column_id
WHERE o.object_id = OBJECT_ID(@p1) AND o.type IN ('U', 'V')
ORDER BY c.column_id`

const describeOracle = `
SELECT c.column_name,
	c.data_type || CASE WHEN c.data_type = 'NUMBER' AND c.data_precision IS NOT NULL
		THEN '(' || c.data_precision || ',' || c.data_scale || ')' END,
	DECODE(c.nullable, 'Y', 1, 0), NVL2(c.default_length, 1, 0), DECODE(c.identity_column, 'YES', 1, 0),
	DECODE(c.virtual_column, 'YES', 1, 0), NVL(k.position, 0), NVL2(v.view_name, 1, 0), 1, 0
FROM all_tab_cols c
LEFT JOIN all_views v ON v.owner = c.owner AND v.view_name = c.table_name
LEFT JOIN all_constraints p ON p.owner = c.owner AND p.table_name = c.table_name AND p.constraint_type = 'P'
LEFT JOIN all_cons_columns k
	ON k.owner = p.owner AND k.constraint_name = p.constraint_name AND k.column_name = c.column_name
WHERE c.owner = NVL(:1, SYS_CONTEXT('USERENV', 'CURRENT_SCHEMA')) AND c.table_name = :2 AND c.hidden_column = 'NO'
ORDER BY c.column_id`

// Texts returns the rows of a query whose columns are all text.
func Texts(ctx context.Context, q Querier, query string, args ...any) (all [][]string, err error) {
	rows, err := q.QueryContext(ctx, query, args...)
	if err != nil {
		return nil, err
	}
	defer func() { _ = rows.Close() }()

	names, err := rows.Columns()
	for err == nil && rows.Next() {
		row, targets := make([]string, len(names)), make([]any, len(names))
		for i := range row {
			targets[i] = &row[i]
		}
		all, err = append(all, row), rows.Scan(targets...)
	}
	return all, errors.Join(err, rows.Err())
}

// TextsOfAll is like Texts for several queries with the same arguments.
func TextsOfAll(ctx context.Context, q Querier, queries []string, args ...any) (all [][]string, _ error) {
	for _, query := range queries {
		rows, err := Texts(ctx, q, query, args...)
		if all = append(all, rows...); err != nil {
			return nil, err
		}
	}
	return all, nil
}

// List is like Texts for a query with one column.
func List(ctx context.Context, q Querier, query string, args ...any) ([]string, error) {
	rows, err := Texts(ctx, q, query, args...)
	return slices.Concat(rows...), err
}

// FindsRow reports whether a query of texts returns a row.
func FindsRow(ctx context.Context, q Querier, query string, args ...any) (bool, error) {
	rows, err := Texts(ctx, q, query, args...)
	return len(rows) > 0, err
}

// HasRows reports whether the clauses of a query select any row.
func HasRows(ctx context.Context, q Querier, clauses string) (bool, error) {
	return FindsRow(ctx, q, "SELECT 'found' "+clauses+" LIMIT 1")
}
