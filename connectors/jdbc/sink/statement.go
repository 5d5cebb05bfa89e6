package sink

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connectors/jdbc/internal/sqldb"
	"github.com/penstockio/penstock/connectors/jdbc/sink/internal/cells"
)

// statement is what a verb does with the rows of a shape.
type statement struct {
	verb verb
	*shape
}

// sql returns the statement for a number of rows.
//
// That for PostgreSQL has an array for each column, whatever the number. The others have the values of each row in the
// order of the columns, but an update has its key last. Only those of MySQL that don't update can have more than one
// row.
func (s statement) sql(d sqldb.Dialect, rows int) string {
	w := sqlWriter{statement: s, dialect: d, name: d.QuoteTable(s.table.name)}
	switch {
	case s.verb == truncate && d == sqldb.PostgreSQL && !s.table.description.IsView:
		return "TRUNCATE " + w.name
	case s.verb == truncate: // their TRUNCATE would commit
		return "DELETE FROM " + w.name
	case d == sqldb.PostgreSQL:
		return w.withArrays()
	case s.verb == update:
		return w.update()
	case s.verb == remove:
		return w.remove(rows)
	case s.verb == upsert && (d == sqldb.SQLServer || d == sqldb.Oracle):
		return w.merge()
	}
	return w.insert(rows)
}

// sqlWriter makes the text of a statement.
type sqlWriter struct {
	statement
	dialect    sqldb.Dialect
	name       string // of the table, in quotes
	parameters int    // so far
}

func (w *sqlWriter) keyColumns() []*cells.Column { return w.columns[:w.keyCount] }

func (w *sqlWriter) otherColumns() []*cells.Column { return w.columns[w.keyCount:] }

// list returns the pattern for each column, with a separator between them. In the pattern, # stands for the name of
// the column, and ? for its value.
func (w *sqlWriter) list(columns []*cells.Column, pattern, separator string) string {
	var text strings.Builder
	for i, c := range columns {
		if i > 0 {
			text.WriteString(separator)
		}
		for _, r := range pattern {
			switch r {
			case '#':
				text.WriteString(w.dialect.Quote(c.Name))
			case '?':
				text.WriteString(w.value(c))
			default:
				text.WriteRune(r)
			}
		}
	}
	return text.String()
}

// value returns the expression for the next value of a column. A key that is looked for is first rounded as it was when
// its row was written.
func (w *sqlWriter) value(c *cells.Column) string {
	isCompared := w.verb != insert && w.verb != upsert && slices.Contains(w.keyColumns(), c)
	if w.dialect == sqldb.PostgreSQL {
		element := "v.c" + strconv.Itoa(slices.Index(w.columns, c)+1)
		if isCompared && (c.Kind == table.Decimal || cells.IsTemporal(c.Kind) || c.Kind == table.Duration) {
			return element + "::" + c.Declaration
		}
		return element + "::" + castType(c)
	}

	w.parameters++
	parameter := w.dialect.Param(w.parameters)
	isCast := w.dialect.IsMySQL() && isCompared
	switch {
	case isCast && c.Kind == table.Decimal: // MySQL would also compare a string and a decimal as doubles
		return fmt.Sprintf("CAST(%s AS DECIMAL(65,%d))", parameter, max(c.Scale, 0))
	case isCast && c.Kind == table.Time: // MySQL finds no row if the parameter itself has the type of the cast
		return fmt.Sprintf("CAST(CONCAT(%s) AS TIME(%d))", parameter, max(c.Size, 0))
	case isCast && (c.Kind == table.Timestamp || c.Kind == table.Instant):
		return fmt.Sprintf("CAST(%s AS DATETIME(%d))", parameter, max(c.Size, 0))
	case w.dialect == sqldb.Oracle && c.Kind == table.Timestamp:
		return "TO_TIMESTAMP(" + parameter + ", 'YYYY-MM-DD HH24:MI:SS.FF')"
	case w.dialect == sqldb.Oracle && c.Kind == table.Instant:
		return "TO_TIMESTAMP_TZ(" + parameter + ", 'YYYY-MM-DD HH24:MI:SS.FFTZH:TZM')"
	}
	return parameter
}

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
	if strings.HasSuffix(element, `"`) {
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

// findKeySQL returns a query for PostgreSQL that has a row if one of the keys is in the table. OFFSET keeps the planner
// from making a join of it, for which it might read the whole table.
func (s statement) findKeySQL() string {
	w := sqlWriter{statement: s, dialect: sqldb.PostgreSQL}
	return fmt.Sprintf("SELECT FROM %s WHERE EXISTS (SELECT FROM %s AS t WHERE %s OFFSET 0) LIMIT 1",
		rowsOfArrays("$%d", s.keyCount), w.dialect.QuoteTable(s.table.name), w.list(w.keyColumns(), "t.# = ?", " AND "))
}

// withArrays returns a statement for PostgreSQL.
func (w *sqlWriter) withArrays() string {
	rows := rowsOfArrays("$%d", len(w.columns))
	match := w.list(w.keyColumns(), "t.# = ?", " AND ")

	switch w.verb {
	case remove:
		return fmt.Sprintf("DELETE FROM %s AS t USING %s WHERE %s", w.name, rows, match)
	case update:
		return fmt.Sprintf("UPDATE %s AS t SET %s FROM %s WHERE %s", w.name, w.assignments("t."), rows, match)
	}

	return fmt.Sprintf("INSERT INTO %s (%s)%s SELECT %s FROM %s%s",
		w.name, w.list(w.columns, "#", ", "), w.overriding(), w.list(w.columns, "?", ", "), rows, w.onConflict())
}

// overriding returns what lets PostgreSQL take the values of a column that it would count itself.
func (w *sqlWriter) overriding() string {
	if w.writesIdentity() {
		return " OVERRIDING SYSTEM VALUE"
	}
	return ""
}

// mergeSQL returns an upsert for PostgreSQL that fails if somebody else inserts one of its keys meanwhile.
func (s statement) mergeSQL() string {
	// The subqueries hide the number of rows from the planner. It then looks up each key, and does not read the table.
	rows := rowsOfArrays("(SELECT $%d)", len(s.columns))

	w := sqlWriter{statement: s, dialect: sqldb.PostgreSQL}
	text := fmt.Sprintf("MERGE INTO ONLY %s AS t USING %s ON %s",
		w.dialect.QuoteTable(s.table.name), rows, w.list(w.keyColumns(), "t.# = ?", " AND "))
	if len(w.otherColumns()) > 0 {
		text += " WHEN MATCHED THEN UPDATE SET " + w.assignments("")
	}
	return fmt.Sprintf("%s WHEN NOT MATCHED THEN INSERT (%s)%s VALUES (%s)",
		text, w.list(s.columns, "#", ", "), w.overriding(), w.list(s.columns, "?", ", "))
}

// copySQL returns the statement with which PostgreSQL inserts rows fastest.
func (s statement) copySQL() string {
	w := sqlWriter{statement: s, dialect: sqldb.PostgreSQL}
	text := fmt.Sprintf("COPY %s (%s) FROM STDIN", w.dialect.QuoteTable(s.table.name), w.list(s.columns, "#", ", "))
	if s.isBinary {
		return text + " (FORMAT binary)"
	}
	return text
}

// writesIdentity reports whether the rows have values for a column that the database would count itself.
func (s *shape) writesIdentity() bool {
	return slices.ContainsFunc(s.columns, func(c *cells.Column) bool { return c.IsAutoIncrement })
}

// assignments returns what follows SET. A row that is nothing but its key gets the key that it has.
func (w *sqlWriter) assignments(tablePrefix string) string {
	if len(w.otherColumns()) == 0 {
		return w.list(w.columns[:1], "# = "+tablePrefix+"#", "")
	}
	return w.list(w.otherColumns(), "# = ?", ", ")
}

func (w *sqlWriter) update() string {
	return fmt.Sprintf("UPDATE %s SET %s WHERE %s",
		w.name, w.assignments(""), w.list(w.keyColumns(), "# = ?", " AND "))
}

// remove returns a delete. Keys of several columns are not listed after IN: MariaDB does not convert their texts to the
// character set of the column there, and then finds no rows.
func (w *sqlWriter) remove(rows int) string {
	if rows > 1 && len(w.columns) == 1 {
		return fmt.Sprintf("DELETE FROM %s WHERE (%s) IN (%s)", w.name, w.list(w.columns, "#", ", "), w.tuples(rows))
	}

	match := w.list(w.columns, "# = ?", " AND ")
	return fmt.Sprintf("DELETE FROM %s WHERE %s%s", w.name, match, strings.Repeat(" OR "+match, rows-1))
}

func (w *sqlWriter) insert(rows int) string {
	return fmt.Sprintf("INSERT INTO %s (%s) VALUES %s%s",
		w.name, w.list(w.columns, "#", ", "), w.tuples(rows), w.onConflict())
}

// tuples returns the values of rows. With more than one row, the parameters must have no numbers.
func (w *sqlWriter) tuples(rows int) string {
	tuple := "(" + w.list(w.columns, "?", ", ") + ")"
	return tuple + strings.Repeat(", "+tuple, rows-1)
}

// onConflict returns what makes an upsert of an insert.
func (w *sqlWriter) onConflict() string {
	switch {
	case w.verb != upsert:
		return ""
	case w.dialect.IsMySQL():
		return w.onDuplicateKey()
	case len(w.otherColumns()) == 0:
		return " ON CONFLICT (" + w.list(w.keyColumns(), "#", ", ") + ") DO NOTHING"
	}
	return fmt.Sprintf(" ON CONFLICT (%s) DO UPDATE SET %s",
		w.list(w.keyColumns(), "#", ", "), w.list(w.otherColumns(), "# = excluded.#", ", "))
}

// onDuplicateKey returns the clause for MySQL. That would also update a row with another key, if it has the same value
// in any unique index. So for such a row the first assignment runs a subquery that fails; see isGuardError.
func (w *sqlWriter) onDuplicateKey() string {
	first := w.dialect.Quote(w.columns[0].Name)
	clause := fmt.Sprintf(" ON DUPLICATE KEY UPDATE %s = IF(%s, %[1]s, (SELECT %[1]s UNION ALL SELECT %[1]s))",
		first, w.list(w.keyColumns(), "# = VALUES(#)", " AND "))
	return clause + w.list(w.otherColumns(), ", # = VALUES(#)", "")
}

// merge returns an upsert for SQL Server or Oracle.
func (w *sqlWriter) merge() string {
	lock, from, end := " WITH (HOLDLOCK)", "", ";"
	if w.dialect == sqldb.Oracle {
		lock, from, end = "", " FROM dual", ""
	}

	text := fmt.Sprintf("MERGE INTO %s%s t USING (SELECT %s%s) v ON (%s)",
		w.name, lock, w.list(w.columns, "? AS #", ", "), from, w.list(w.keyColumns(), "t.# = v.#", " AND "))
	if len(w.otherColumns()) > 0 {
		text += " WHEN MATCHED THEN UPDATE SET " + w.list(w.otherColumns(), "t.# = v.#", ", ")
	}
	return fmt.Sprintf("%s WHEN NOT MATCHED THEN INSERT (%s) VALUES (%s)%s",
		text, w.list(w.columns, "#", ", "), w.list(w.columns, "v.#", ", "), end)
}
