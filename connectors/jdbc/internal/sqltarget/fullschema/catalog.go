package fullschema

import (
	"context"
	"regexp"
	"slices"
	"strings"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connectors/jdbc/internal/batches"
	"github.com/penstockio/penstock/connectors/jdbc/internal/catalog"
	"github.com/penstockio/penstock/connectors/jdbc/internal/sqldb"
	"github.com/penstockio/penstock/connectors/jdbc/internal/sqltarget/fullschema/ddl"
	"github.com/penstockio/penstock/connectors/jdbc/internal/sqltarget/store"
)

// presentSchema is what the catalog says of the objects of a table.
type presentSchema struct {
	dialect sqldb.Dialect
	*catalog.Table
	facts map[fact]string
}

// fact names something in a catalog, such as an index or the comment on a column.
type fact struct{ kind, partition, name string }

// The kinds of facts that are no kinds of objects.
const (
	factGenerated = "generated"
	factPartition = "partition key"
	factCollation = "column collation"
)

// isInTree is the condition for the rows of pg_class of the table $1 and its partitions. With OR or IN, the server would read
// the catalog of all tables for each table.
const isInTree = "oid = ANY (ARRAY(SELECT relid::oid FROM pg_partition_tree($1::regclass)) || $1::regclass::oid)"

// Each row of these queries has the kind, the partition, the name and the value of a fact.
const postgreSQLFactsQuery = `
WITH tree AS (
	SELECT oid, CASE WHEN oid = $1::regclass THEN '' ELSE relname::text END AS partition FROM pg_class
	WHERE ` + isInTree + `
), columns AS (
	SELECT a.*, pg_get_expr(adbin, adrelid) AS expression FROM pg_attribute a LEFT JOIN pg_attrdef ON adrelid = attrelid AND adnum = attnum
	WHERE attrelid = $1::regclass AND attnum > 0 AND NOT attisdropped
), facts (kind, partition, name, value) AS (
	SELECT kind, '', attname::text, value FROM columns JOIN pg_type y ON y.oid = atttypid, LATERAL (VALUES
		('type', format_type(atttypid, atttypmod)),
		('column collation', CASE WHEN attcollation <> typcollation THEN attcollation::regcollation::text END),
		('NOT NULL', CASE WHEN attnotnull THEN '' END),
		(CASE attgenerated WHEN '' THEN 'default' ELSE 'generated' END, expression),
		('identity', NULLIF(attidentity::text, '')),
		('comment', col_description(attrelid, attnum))) AS v (kind, value)
	UNION ALL
	SELECT kind, partition, relname, value FROM tree JOIN pg_index ON indrelid = tree.oid JOIN pg_class c ON c.oid = indexrelid, LATERAL (VALUES
		('index', ''), ('comment on', obj_description(c.oid, 'pg_class'))) AS v (kind, value)
	UNION ALL
	SELECT kind, partition, name, value FROM tree JOIN pg_constraint k ON conrelid = tree.oid, LATERAL (VALUES
		(CASE contype WHEN 'c' THEN 'check' WHEN 'f' THEN 'foreign key' END, conname::text, convalidated::text),
		(CASE contype WHEN 'p' THEN 'name of the primary key' END, '', conname::text),
		('comment on', conname, obj_description(k.oid, 'pg_constraint'))) AS v (kind, name, value)
	UNION ALL
	VALUES ('comment on', '', '', obj_description($1::regclass, 'pg_class')), ('partition key', '', '', pg_get_partkeydef($1::regclass))
)
SELECT * FROM facts WHERE kind IS NOT NULL AND value IS NOT NULL`

// The views have different collations in MySQL, so they can't be in one union.
var mySQLFactsQueries = []string{
	"SELECT DISTINCT 'index', '', index_name, '' FROM information_schema.statistics WHERE " + store.MySQLTable,
	"SELECT LOWER(constraint_type), '', constraint_name, 'true' FROM information_schema.table_constraints WHERE " + store.MySQLTable,
	"SELECT DISTINCT 'partitioning', '', '', '' FROM information_schema.partitions WHERE partition_name IS NOT NULL AND " + store.MySQLTable,
	"SELECT 'column collation', '', column_name, collation_name FROM information_schema.columns WHERE collation_name <> '' AND " + store.MySQLTable,
}

const sqliteFactsQuery = "SELECT 'index', '', name, '' FROM pragma_index_list(?1)"

// readPresent reads the catalog.
func (m *Manager) readPresent(ctx context.Context, tx *batches.Transaction, name sqldb.TableName) (*presentSchema, error) {
	table, err := m.Describe(ctx, tx, name)
	if err != nil {
		return nil, err
	}

	d := m.DB.Dialect
	queries, args := []string{sqliteFactsQuery}, []any{name.Table}
	if d == sqldb.PostgreSQL {
		queries, args = []string{postgreSQLFactsQuery}, []any{d.QuoteTable(name)}
	} else if d.IsMySQL() {
		queries, args = mySQLFactsQueries, []any{name.Catalog, name.Table}
	}

	p := &presentSchema{dialect: d, Table: table, facts: map[fact]string{}}
	for _, query := range queries {
		rows, err := sqldb.Texts(ctx, tx, query, args...)
		if err != nil {
			return nil, err
		}
		for _, row := range rows {
			p.facts[fact{row[0], row[1], row[2]}] = row[3]
		}
	}
	return p, nil
}

// of returns the value of the fact that is about an object, and whether there is one.
func (p *presentSchema) of(o ddl.Object) (value string, exists bool) {
	key := fact{string(o.Kind), o.Partition.Table, o.Name}
	switch o.Kind {
	case ddl.Unique:
		key.kind = string(ddl.Index)
	case ddl.Always:
		key.kind = string(ddl.Identity)
	case ddl.KeyName:
		key.name = ""
	}
	value, exists = p.facts[key]
	return value, exists
}

// valuesOf returns the facts of one kind about the table itself, by their names.
func (p *presentSchema) valuesOf(kind string) map[string]string {
	values := map[string]string{}
	for key, value := range p.facts {
		if key.kind == kind && key.partition == "" {
			values[key.name] = value
		}
	}
	return values
}

// tells reports whether the catalog says if the table has an object of a kind.
func (p *presentSchema) tells(kind ddl.Kind) bool {
	switch {
	case p.dialect == sqldb.PostgreSQL:
		return kind != ddl.Sequence
	case p.dialect.IsMySQL():
		return kind.IsIndex() || kind == ddl.Check || kind == ddl.ForeignKey || kind == ddl.Partitioning
	}
	return kind.IsIndex()
}

// mayHave reports whether the table may have a recorded object, so that a statement can remove it.
func (p *presentSchema) mayHave(o ddl.Object) bool {
	if !p.tells(o.Kind) {
		return !o.Kind.IsOfColumn() || p.Columns[o.Name] != nil || o.Kind == ddl.Sequence
	}
	_, exists := p.of(o)
	isInKey := o.Kind == ddl.NotNull && slices.Contains(p.Description.Key, o.Name)
	return exists && !isInKey
}

// has reports whether the table has a recorded object as it should be.
func (p *presentSchema) has(o ddl.Object) bool {
	if !p.tells(o.Kind) {
		return o.IsDone
	}

	value, exists := p.of(o)
	switch o.Kind {
	case ddl.Type:
		collation := p.facts[fact{factCollation, "", o.Name}]
		return withoutSchema(value) == withoutSchema(o.SQL) && withoutSchema(collation) == withoutSchema(o.Collation)
	case ddl.Default, ddl.Partitioning: // the server prints them in its own way
		return exists && o.IsDone
	case ddl.Always:
		return value == "a"
	case ddl.KeyName:
		return value == o.Name
	case ddl.Remark, ddl.TableRemark:
		return value == o.Comment
	}
	return exists
}

var schemaOrQuote = regexp.MustCompile(`^(?:"(?:[^"]|"")*"|[^".(]+)\.|"`)

// withoutSchema returns the name of a type or a collation in the form that does not depend on the search path.
func withoutSchema(name string) string { return schemaOrQuote.ReplaceAllString(name, "") }

// takenNamesQuery selects those of the names $2 that other tables than $1 and its partitions use in its schema.
const takenNamesQuery = `
SELECT relname FROM pg_class c WHERE relname = ANY ($2::text[]) AND relnamespace = (SELECT relnamespace FROM pg_class WHERE oid = $1::regclass)
	AND NOT EXISTS (SELECT FROM pg_index WHERE indexrelid = c.oid AND COALESCE(pg_partition_root(indrelid), indrelid) = $1::regclass)
	AND NOT EXISTS (SELECT FROM pg_depend WHERE classid = 'pg_class'::regclass AND objid = c.oid AND refobjid = $1::regclass)`

// takenNames returns the names of indexes and sequences in a design that the table can't have. A table that the source has dropped
// keeps its own, for example.
func (m *Manager) takenNames(ctx context.Context, t *replica.Table, design *ddl.Design) ([]string, error) {
	names := sharedNames(design)

	var rows [][]string
	var err error
	switch d := m.DB.Dialect; {
	case len(names) == 0 || d.IsMySQL():
	case d == sqldb.PostgreSQL:
		rows, err = sqldb.Texts(ctx, m.ReaderFor(ctx), takenNamesQuery, m.Quoted(t), names)
	default:
		rows, err = sqldb.Texts(ctx, m.ReaderFor(ctx), "SELECT name FROM sqlite_schema WHERE tbl_name <> ?1 COLLATE NOCASE", t.Name.Table)
	}

	taken := slices.Concat(rows...)
	return slices.DeleteFunc(names, func(name string) bool {
		return !slices.ContainsFunc(taken, func(other string) bool { return strings.EqualFold(name, other) })
	}), m.Explain(err)
}

// sharedNames returns the names in a design that must be unique among all tables of a namespace.
func sharedNames(design *ddl.Design) []string {
	var names []string
	for _, o := range design.Objects {
		if o.Kind.IsIndex() || o.Kind == ddl.KeyName {
			names = append(names, o.Name)
		} else if o.Kind == ddl.Identity {
			names = append(names, o.Sequence.Table)
		}
	}
	return names
}
