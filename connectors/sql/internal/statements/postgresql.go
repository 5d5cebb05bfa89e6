package statements

import (
	"fmt"
	"regexp"
	"strings"

	"github.com/penstockio/penstock/connectors/sql/internal/cells"
	"github.com/penstockio/penstock/connectors/sql/internal/sqldb"
)

var typeModifier = regexp.MustCompile(`\([^()"]*\)`)

// castType returns the type of a column of PostgreSQL without its length. A cast to a length would cut a value in
// silence, while the assignment to the column refuses it.
func castType(c *cells.Column) string {
	element := strings.TrimSuffix(c.Type, "[]")
	switch element {
	case "character": // without a length, these two have the length 1
		return "bpchar" + c.Type[len(element):]
	case "bit":
		return "varbit" + c.Type[len(element):]
	}
	if strings.HasSuffix(element, `"`) || !strings.Contains(c.Declaration, "(") {
		return c.Declaration
	}
	return typeModifier.ReplaceAllString(c.Declaration, "")
}

// rowsOfArrays returns the table v, whose columns are the first parameters. Each is written in the format.
func rowsOfArrays(format string, columns int) string {
	// After FROM, unnest would first store all elements, which makes an upsert a third slower.
	var arrays []string
	for i := range columns {
		arrays = append(arrays, fmt.Sprintf("unnest("+format+") AS c%[1]d", i+1))
	}
	return "(SELECT " + strings.Join(arrays, ", ") + ") AS v"
}

// matchKey returns the condition that a row t has the key of a row v. It casts an array column to the type of its
// parameter, because PostgreSQL only compares arrays of the same type. The two types differ only for arrays of a domain or
// of bit, so other arrays can still use their index.
func (w *sqlWriter) matchKey() string {
	var matches []string
	for _, c := range w.keyColumns() {
		column := "t." + w.dialect.Quote(c.Name)
		if strings.HasSuffix(c.Type, "[]") {
			column += "::" + castType(c)
		}
		matches = append(matches, column+" = "+w.value(c))
	}
	return strings.Join(matches, " AND ")
}

// FindKeySQL returns a query for PostgreSQL that has a row if one of the keys is in the table. OFFSET keeps the planner
// from making a join of it, for which it might read the whole table.
func (s Statement) FindKeySQL() string {
	w := sqlWriter{Statement: s, dialect: sqldb.PostgreSQL}
	return fmt.Sprintf("SELECT FROM %s WHERE EXISTS (SELECT FROM %s AS t WHERE %s OFFSET 0) LIMIT 1",
		rowsOfArrays("$%d", s.KeyCount), w.dialect.QuoteTable(s.Table.Name), w.matchKey())
}

// withArrays returns a statement for PostgreSQL.
func (w *sqlWriter) withArrays() string {
	rows := rowsOfArrays("$%d", len(w.Columns))
	match := w.matchKey()
	if isSame := w.hasSameTexts(w.value); isSame != "" {
		match += " AND " + isSame
	}

	switch w.Verb {
	case Remove:
		return fmt.Sprintf("DELETE FROM %s AS t USING %s WHERE %s", w.name, rows, match)
	case Update:
		if guard := w.sameIdentities(w.value); guard != "" { // the planner chooses the order of conditions, but not that within a CASE
			match += " AND CASE WHEN " + match + " THEN " + guard + " END"
		}
		return fmt.Sprintf("UPDATE %s AS t SET %s FROM %s WHERE %s", w.name, w.assignments("t."), rows, match)
	}

	return fmt.Sprintf("INSERT INTO %s (%s)%s SELECT %s FROM %s%s",
		w.insertTarget(), w.list(w.Columns, "#", ", "), w.overriding(), w.list(w.Columns, "?", ", "), rows, w.onConflict())
}

// overriding returns what lets PostgreSQL take the values of a column that it would count itself.
func (w *sqlWriter) overriding() string {
	if w.WritesIdentity() {
		return " OVERRIDING SYSTEM VALUE"
	}
	return ""
}

// MergeSQL returns an upsert for PostgreSQL that fails if somebody else inserts one of its keys meanwhile.
func (s Statement) MergeSQL() string {
	// The subqueries hide the number of rows from the planner. It then looks up each key, and does not read the table.
	rows := rowsOfArrays("(SELECT $%d)", len(s.Columns))

	w := sqlWriter{Statement: s, dialect: sqldb.PostgreSQL}
	text := fmt.Sprintf("MERGE INTO ONLY %s AS t USING %s ON %s",
		w.dialect.QuoteTable(s.Table.Name), rows, w.matchKey())
	if guard := w.upsertGuard(w.value); guard != "" {
		text += " WHEN MATCHED AND " + guard + " THEN UPDATE SET " + w.assignments("t.")
	} else if len(w.otherColumns()) > 0 {
		text += " WHEN MATCHED THEN UPDATE SET " + w.assignments("")
	}
	return fmt.Sprintf("%s WHEN NOT MATCHED THEN INSERT (%s)%s VALUES (%s)",
		text, w.list(s.Columns, "#", ", "), w.overriding(), w.list(s.Columns, "?", ", "))
}

// CopySQL returns the statement with which PostgreSQL inserts rows fastest.
func (s Statement) CopySQL() string {
	w := sqlWriter{Statement: s, dialect: sqldb.PostgreSQL}
	text := fmt.Sprintf("COPY %s (%s) FROM STDIN", w.dialect.QuoteTable(s.Table.Name), w.list(s.Columns, "#", ", "))
	if s.IsBinary {
		return text + " (FORMAT binary)"
	}
	return text
}
