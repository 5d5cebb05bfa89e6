package versions

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/penstockio/penstock/internal/installation"
)

// Dialect is the SQL of an engine. Its methods return the parts of the query in which engines differ.
type Dialect string

// The dialects.
const (
	PostgreSQL Dialect = installation.PostgreSQLDialect // also that of DuckDB
	MySQL      Dialect = installation.MySQLDialect      // also that of MariaDB
	SQLite     Dialect = installation.SQLiteDialect
	ClickHouse Dialect = installation.ClickHouseDialect
)

// DialectOf returns the dialect of an engine, which is given by its name or by a URL. For any other system, such as a
// lake, it returns that of DuckDB and false.
func DialectOf(engine string) (_ Dialect, isKnown bool) {
	scheme, _, _ := strings.Cut(strings.ToLower(engine), ":")
	system := installation.FamilyOf(scheme)
	return cmp.Or(Dialect(system.Dialect), PostgreSQL), system.Dialect != "" || system.Name == "duckdb"
}

// From returns the SQL that reads a table, whose name may begin with its schema and a dot.
func (d Dialect) From(table string) string {
	schema, name, hasSchema := strings.Cut(table, ".")
	switch {
	case d == ClickHouse:
		return d.quote(table) + " FINAL" // a row may have been written twice
	case d == SQLite || !hasSchema:
		return d.quote(table)
	}
	return d.quote(schema) + "." + d.quote(name)
}

func (d Dialect) quote(name string) string {
	if d == MySQL {
		return d.escaped(name, "`")
	}
	return d.escaped(name, `"`)
}

func (d Dialect) escaped(text, quote string) string {
	if d == ClickHouse {
		text = strings.ReplaceAll(text, `\`, `\\`)
	}
	return quote + strings.ReplaceAll(text, quote, quote+quote) + quote
}

// Enclosed returns a list with a comma at each end, even if it is null.
func (d Dialect) Enclosed(list string) string {
	if d == MySQL {
		return "CAST(concat(',', coalesce(" + list + ", ''), ',') AS BINARY)"
	}
	return "',' || coalesce(" + list + ", '') || ','"
}

// isAvailable returns the condition that a column is not among the unavailable ones.
func (d Dialect) isAvailable(column string) string {
	entry := "," + column + ","
	function, literal := "instr", d.escaped(entry, "'")
	switch {
	case d == PostgreSQL:
		function = "strpos"
	case d == ClickHouse:
		function = "position"
	case d == MySQL && strings.Contains(column, `\`): // what a backslash means depends on sql_mode
		literal = fmt.Sprintf("X'%x'", entry)
	}
	return function + "(unavailable, " + literal + ") = 0"
}

// exact returns a column in a form that can be compared, and in which letter case and trailing spaces count.
func (d Dialect) exact(column, columnType string) string {
	switch {
	case d == PostgreSQL:
		return "CAST(" + column + " AS varchar)"
	case d == ClickHouse:
		return "toString(" + column + ")"
	case d == MySQL && !smallType.MatchString(columnType):
		return "CAST(" + column + " AS BINARY)"
	}
	return column
}

// Next returns a value in the next row of the same key, or null. ClickHouse has lead and lag only in recent versions.
func (d Dialect) Next(value string) string {
	if d == ClickHouse {
		return "leadInFrame(toNullable(" + value + ")) OVER (by_key ROWS BETWEEN CURRENT ROW AND 1 FOLLOWING)"
	}
	return "lead(" + value + ") OVER by_key"
}

// HasChanged returns the condition that a value differs from that in the previous row of the same key.
func (d Dialect) HasChanged(value string) string {
	format := "%[1]s IS DISTINCT FROM lag(%[1]s) OVER by_key"
	switch d {
	case MySQL:
		format = "NOT (%[1]s <=> lag(%[1]s) OVER by_key)"
	case ClickHouse: // within arrays, a null equals a null
		format = "[%[1]s] != [lagInFrame(toNullable(%[1]s)) OVER by_key]"
	}
	return fmt.Sprintf(format, value)
}

// Settings returns the end of the query. ClickHouse would otherwise take the query's aliases for columns of the same names.
func (d Dialect) Settings() string {
	if d == ClickHouse {
		return "\nSETTINGS prefer_column_name_to_alias = 1"
	}
	return ""
}
