package server

import (
	"fmt"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"
)

// Generator has the server compute generated columns that the WAL stream lacks, from the other values of a row. Their expressions
// are immutable, so the result is what the row had at that change, whatever the table has by now.
type Generator struct {
	Inputs []string // the names of the columns that the expressions use

	query, searchPath string
}

// isHarmlessExpression is the condition that the expression d may be evaluated with the connector's privileges. It must run no
// code of a role that lacks those privileges: no function that such a role owns, and no check of a domain.
const isHarmlessExpression = `d.adbin::text !~ 'COERCETODOMAIN|:varattno -' AND NOT EXISTS (
	SELECT FROM regexp_matches(d.adbin::text, 'funcid (\d+)', 'g') m JOIN pg_proc p ON p.oid = m[1]::oid
	WHERE NOT pg_has_role(p.proowner, current_user, 'USAGE') OR NOT has_function_privilege(p.oid, 'EXECUTE'))`

const expressionsQuery = `
SELECT a.attnum, nullif(a.attcollation, 0)::regcollation, format_type(a.atttypid, a.atttypmod),
	CASE WHEN a.attgenerated <> '' AND ` + isHarmlessExpression + ` THEN pg_get_expr(d.adbin, d.adrelid) END
FROM pg_attribute a LEFT JOIN pg_attrdef d ON d.adrelid = a.attrelid AND d.adnum = a.attnum
WHERE a.attrelid = %d AND a.attnum > 0 AND NOT a.attisdropped`

// The body of a function may name other functions without their schema, which the application finds on its search path. So the
// path has public and the schemas of the table's functions, except those in which a less privileged role could put its own code.
const searchPathQuery = `
SELECT concat_ws(', ', 'pg_catalog', string_agg(quote_ident(n.nspname), ', ' ORDER BY n.nspname = 'public', n.nspname), 'pg_temp')
FROM pg_namespace n
WHERE n.nspname <> 'pg_catalog' AND (n.nspname = 'public' OR n.oid IN (
	SELECT p.pronamespace FROM pg_attrdef d, regexp_matches(d.adbin::text, 'funcid (\d+)', 'g') m, pg_proc p
	WHERE d.adrelid = %d AND p.oid = m[1]::oid
)) AND NOT EXISTS (
	SELECT FROM pg_roles r WHERE r.rolname <> 'pg_database_owner' AND NOT pg_has_role(r.oid, current_user, 'USAGE')
		AND (has_schema_privilege(r.oid, n.oid, 'CREATE') OR pg_has_role(r.oid, n.nspowner, 'MEMBER')))`

// CanCompute reports whether a [Generator] can compute a column.
func (d *Definition) CanCompute(c *Column) bool {
	isUnusable := func(number int64) bool { return d.Numbered(number) == nil || !d.Numbered(number).IsComparable() }
	return c.hasHarmlessExpression && !slices.ContainsFunc(c.Inputs, isUnusable)
}

// Numbered returns the column with a number, or nil.
func (d *Definition) Numbered(number int64) *Column {
	if i := slices.IndexFunc(d.Columns, func(c Column) bool { return c.Number == number }); i >= 0 {
		return &d.Columns[i]
	}
	return nil
}

// NewGenerator returns the generator for some columns of a table, which must pass [Definition.CanCompute]. Unlike other questions
// to the catalog, it may wait for a lock on the table.
func (c *Conn) NewGenerator(table uint32, d *Definition, columns []*Column) (*Generator, error) {
	rows, err := c.Query(fmt.Sprintf(expressionsQuery, table))
	if err != nil {
		return nil, fmt.Errorf("reading the expressions of generated columns: %w", err)
	}
	type details struct{ collation, typeName, expression string }
	byNumber := map[int64]details{}
	for _, row := range rows {
		f := fields(row)
		number := f.number()
		byNumber[number] = details{f.text(), f.text(), f.text()}
	}

	paths, err := c.Query(fmt.Sprintf(searchPathQuery, table))
	if err != nil {
		return nil, fmt.Errorf("reading the schemas of the functions of generated columns: %w", err)
	}

	g := &Generator{searchPath: paths[0][0]}
	var outputs, inputs []string
	for _, column := range columns {
		own := byNumber[column.Number]
		if own.expression == "" {
			return nil, ErrTableChanged
		}
		outputs = append(outputs, "("+own.expression+")::"+own.typeName)

		for _, number := range column.Inputs {
			input := d.Numbered(number)
			if slices.Contains(g.Inputs, input.Name) {
				continue
			}
			g.Inputs = append(g.Inputs, input.Name)
			value := fmt.Sprintf("$%d::%s", len(g.Inputs), input.baseType())
			if collation := byNumber[number].collation; collation != "" {
				value += " COLLATE " + collation
			}
			inputs = append(inputs, value+" AS "+QuoteName(input.Name))
		}
	}

	// OFFSET keeps the planner from evaluating branches that the row does not take.
	g.query = fmt.Sprintf("SELECT %s FROM (SELECT %s OFFSET 0) inputs", strings.Join(outputs, ", "), strings.Join(inputs, ", "))
	return g, nil
}

// Compute returns the texts of the generated columns for the inputs of some rows, in one round trip. Nil is NULL.
func (g *Generator) Compute(c *Conn, rows ...[][]byte) (computed [][][]byte, err error) {
	var batch pgconn.Batch
	batch.ExecParams("SELECT pg_catalog.set_config('search_path', $1, true)", [][]byte{[]byte(g.searchPath)}, nil, nil, nil)
	for _, inputs := range rows {
		batch.ExecParams(g.query, inputs, nil, nil, nil)
	}

	results, err := c.pg.ExecBatch(c.ctx, &batch).ReadAll()
	if err != nil {
		return nil, err
	}
	for _, result := range results[min(len(results), 1):] {
		computed = append(computed, result.Rows...)
	}
	if len(computed) != len(rows) {
		return nil, fmt.Errorf("the server has computed %d rows in place of %d", len(computed), len(rows))
	}
	return computed, nil
}
