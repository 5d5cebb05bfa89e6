package ddl

import (
	"slices"
	"strings"

	"github.com/penstockio/penstock/connectors/sql/internal/sqldb"
)

const sqlite = sqldb.SQLite

// CreateInSQLite returns the statement that creates a table with some objects, apart from their indexes. SQLite can't add the
// others to a table that exists. The name is in quotes.
func CreateInSQLite(name string, columns []sqldb.Column, key []string, objects []Object) string {
	var parts []string
	for _, c := range columns {
		own := Select(objects, func(o Object) bool { return o.Kind.IsOfColumn() && o.Name == c.Name })
		definition := sqlite.Quote(c.Name) + " " + c.Declaration
		if slices.Contains(key, c.Name) || len(OfKind(own, NotNull)) > 0 {
			definition += " NOT NULL"
		}
		for _, o := range OfKind(own, Default) {
			definition += " DEFAULT " + o.SQL
		}
		parts = append(parts, definition)
	}

	switch {
	case len(key) == 1 && len(OfKind(objects, Identity)) > 0:
		parts = append(parts, "PRIMARY KEY ("+sqlite.Quote(key[0])+" AUTOINCREMENT)")
	case len(key) > 0:
		parts = append(parts, "PRIMARY KEY ("+sqlite.QuoteAll("", key)+")")
	}
	for _, o := range OfKind(objects, Check) {
		parts = append(parts, "CONSTRAINT "+sqlite.Quote(o.Name)+" CHECK ("+o.SQL+")")
	}
	for _, o := range OfKind(objects, ForeignKey) {
		parts = append(parts, "CONSTRAINT "+sqlite.Quote(o.Name)+" "+o.SQL)
	}
	return "CREATE TABLE " + name + " (" + strings.Join(parts, ", ") + ")"
}

// ChangeIndexesInSQLite returns the statements that drop the indexes of a change, and those that create its indexes.
func ChangeIndexesInSQLite(c Change) (drops, creations []string) {
	for _, o := range OfKind(c.Drops, Index, Unique) {
		drops = append(drops, "DROP INDEX IF EXISTS "+sqlite.Quote(o.Name))
	}
	for _, o := range OfKind(c.Adds, Index, Unique) {
		unique := map[Kind]string{Unique: "UNIQUE "}[o.Kind]
		creations = append(creations, "CREATE "+unique+"INDEX "+sqlite.Quote(o.Name)+" ON "+QuoteName(sqlite, c.Table)+" "+o.SQL)
	}
	return drops, creations
}
