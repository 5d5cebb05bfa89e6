package sqldb

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// Dialect is a kind of database.
type Dialect uint8

// The dialects. SQLServer and Oracle have never run against a server, see IsProven.
const (
	PostgreSQL Dialect = iota
	MySQL
	MariaDB
	SQLite
	SQLServer
	Oracle
)

// Dialects lists all dialects.
var Dialects = []Dialect{PostgreSQL, MySQL, MariaDB, SQLite, SQLServer, Oracle}

// String returns the name of the product.
func (d Dialect) String() string {
	return [...]string{"PostgreSQL", "MySQL", "MariaDB", "SQLite", "SQL Server", "Oracle"}[d]
}

// scheme returns what follows "jdbc:" in a URL.
func (d Dialect) scheme() string {
	return strings.ToLower(strings.ReplaceAll(d.String(), " ", ""))
}

// IsMySQL reports whether the dialect is MySQL or MariaDB. The URL of either may lead to the other.
func (d Dialect) IsMySQL() bool {
	return d == MySQL || d == MariaDB
}

// IsProven reports whether the tests run against a server of the dialect.
func (d Dialect) IsProven() bool {
	return d != SQLServer && d != Oracle
}

// Quote returns a name as a quoted identifier.
func (d Dialect) Quote(name string) string {
	switch d {
	case MySQL, MariaDB, SQLite: // SQLite takes a name in double quotes for a string if no column has it
		return "`" + strings.ReplaceAll(name, "`", "``") + "`"
	case SQLServer:
		return "[" + strings.ReplaceAll(name, "]", "]]") + "]"
	}
	return `"` + strings.ReplaceAll(name, `"`, `""`) + `"`
}

// QuoteAll returns a list of names, each in quotes and with a prefix.
func (d Dialect) QuoteAll(prefix string, names []string) string {
	quoted := make([]string, len(names))
	for i, name := range names {
		quoted[i] = prefix + d.Quote(name)
	}
	return strings.Join(quoted, ", ")
}

// Fold returns the name that the database makes of an identifier without quotes. Statements always quote their names.
// A connector that is told not to quote folds them first, which has the same effect and is safe for any name.
func (d Dialect) Fold(name string) string {
	switch d {
	case PostgreSQL:
		return strings.Map(lowerASCII, name)
	case Oracle:
		return strings.ToUpper(name)
	}
	return name
}

func lowerASCII(r rune) rune {
	if 'A' <= r && r <= 'Z' {
		return r + 'a' - 'A'
	}
	return r
}

// Param returns the placeholder for the nth parameter of a statement. The first is 1.
func (d Dialect) Param(n int) string {
	switch d {
	case PostgreSQL:
		return "$" + strconv.Itoa(n)
	case SQLServer:
		return "@p" + strconv.Itoa(n)
	case Oracle:
		return ":" + strconv.Itoa(n)
	}
	return "?"
}

// TableName is the name of a table, with the parts that JDBC has. An empty part is that of the connection. The
// databases of MySQL are catalogs, and it has no schemas.
type TableName struct {
	Catalog, Schema, Table string
}

// ParseTableName splits a name at its dots. It has no quotes.
func (d Dialect) ParseTableName(name string) (TableName, error) {
	parts := strings.Split(name, ".")
	form := "catalog.schema.table"
	switch d {
	case MySQL, MariaDB:
		form = "database.table"
	case SQLite:
		form = "table"
	case Oracle:
		form = "schema.table"
	}

	switch {
	case len(parts) > strings.Count(form, ".")+1 || slices.Contains(parts, ""):
		return TableName{}, fmt.Errorf("%q is no name of a table: in %s the longest form is %s", name, d, form)
	case len(parts) == 3:
		return TableName{Catalog: parts[0], Schema: parts[1], Table: parts[2]}, nil
	case len(parts) == 2 && d.IsMySQL():
		return TableName{Catalog: parts[0], Table: parts[1]}, nil
	case len(parts) == 2:
		return TableName{Schema: parts[0], Table: parts[1]}, nil
	}
	return TableName{Table: name}, nil
}

// String returns the parts that are not empty, with dots between them and without quotes.
func (n TableName) String() string {
	return strings.Join(n.parts(), ".")
}

func (n TableName) parts() []string {
	return slices.DeleteFunc([]string{n.Catalog, n.Schema, n.Table}, func(part string) bool { return part == "" })
}

// QuoteTable returns the name of a table for a statement.
func (d Dialect) QuoteTable(name TableName) string {
	parts := name.parts()
	for i, part := range parts {
		parts[i] = d.Quote(part)
	}
	return strings.Join(parts, ".")
}
