package statements

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connectors/sql/internal/catalog"
	"github.com/penstockio/penstock/connectors/sql/internal/cells"
	"github.com/penstockio/penstock/connectors/sql/internal/sqldb"
)

// Verb is what a record asks of a table.
type Verb uint8

// The verbs.
const (
	Nothing Verb = iota
	Insert
	Upsert
	Update
	Patch // an upsert with values that the source has left out
	Remove
	Truncate
	RemoveEqual // removes one row with the same values, in PostgreSQL or MySQL
	UpdateRange // updates rows with consecutive integer keys, in MySQL
	Lock        // counts and locks the rows with some keys, in MySQL
)

// Statement is what a verb does with the rows of a shape.
type Statement struct {
	Verb Verb
	*catalog.Shape

	// StandIns has the NOT NULL columns that an upsert of existing rows leaves as they are, or is nil. MySQL checks the row that
	// it would insert before it finds the key, so that row gets a stand-in for each.
	StandIns *catalog.Shape

	IsForOceanBase bool
	HasExactKeys   bool // see exactkeys.go
}

// standIn is a valid text, byte string and JSON.
const standIn = "'0'"

// MaxUnsigned is the number that overflows in the upsert for OceanBase.
const MaxUnsigned = "18446744073709551615"

// SQL returns the statement for a number of rows.
//
// That for PostgreSQL has an array for each column, whatever the number. The others have the values of each row in the
// order of the columns, but an update has its key last. Only those of MySQL that don't update, and the inserts and
// upserts of SQLite, can have more than one row.
func (s Statement) SQL(d sqldb.Dialect, rows int) string {
	w := sqlWriter{Statement: s, dialect: d, name: d.QuoteTable(s.Table.Name)}
	switch {
	case s.Verb == Truncate && d == sqldb.PostgreSQL && !s.Table.Description.IsView:
		return "TRUNCATE " + w.name
	case s.Verb == Truncate: // their TRUNCATE would commit
		return "DELETE FROM " + w.name
	case s.Verb == RemoveEqual && d == sqldb.PostgreSQL:
		return w.removeEqualInPostgreSQL()
	case s.Verb == RemoveEqual:
		return w.removeEqualInMySQL()
	case d == sqldb.PostgreSQL:
		return w.withArrays()
	case s.Verb == UpdateRange:
		return w.updateRange(rows)
	case s.Verb == Update:
		return w.update()
	case s.Verb == Remove:
		return "DELETE FROM " + w.name + w.whereKeys(rows)
	case s.Verb == Lock:
		return "SELECT COUNT(*) FROM " + w.name + w.whereKeys(rows) + " FOR UPDATE"
	case s.Verb == Upsert && (d == sqldb.SQLServer || d == sqldb.Oracle):
		return w.merge()
	}
	return w.insert(rows)
}

// sqlWriter makes the text of a statement.
type sqlWriter struct {
	Statement
	dialect    sqldb.Dialect
	name       string // of the table, in quotes
	parameters int    // so far
}

func (w *sqlWriter) keyColumns() []*cells.Column { return w.Columns[:w.KeyCount] }

func (w *sqlWriter) otherColumns() []*cells.Column { return w.Columns[w.KeyCount:] }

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
	isCompared := w.Verb == RemoveEqual || w.Verb != Insert && w.Verb != Upsert && slices.Contains(w.keyColumns(), c)
	if w.dialect == sqldb.PostgreSQL {
		element := "v.c" + strconv.Itoa(slices.Index(w.Columns, c)+1)
		if isCompared && (c.Kind == table.Decimal || cells.IsTemporal(c.Kind) || c.Kind == table.Duration) {
			return element + "::" + c.Declaration
		}
		return element + "::" + castType(c)
	}

	w.parameters++
	parameter := w.dialect.Param(w.parameters)
	isCast := w.dialect.IsMySQL() && isCompared
	switch {
	case c.CellCharset != "":
		return c.TextOfBytes(parameter, isCompared)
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

// assignments returns what follows SET. A row that is nothing but its key gets the key that it has.
func (w *sqlWriter) assignments(tablePrefix string) string {
	assigned := w.assignedColumns()
	if len(assigned) == 0 {
		return w.list(w.Columns[:1], "# = "+tablePrefix+"#", "")
	}
	return w.list(assigned, "# = ?", ", ")
}

func (w *sqlWriter) update() string {
	return fmt.Sprintf("UPDATE %s SET %s WHERE %s%s",
		w.name, w.assignments(""), w.list(w.keyColumns(), "# = ?", " AND "), w.andExactKeys(1))
}

// whereKeys returns the clause that finds rows. Keys of several columns are not listed after IN: MariaDB does not convert their texts to the
// character set of the column there, and then finds no rows.
func (w *sqlWriter) whereKeys(rows int) string {
	if rows > 1 && len(w.Columns) == 1 {
		return fmt.Sprintf(" WHERE (%s) IN (%s)", w.list(w.Columns, "#", ", "), w.tuples(rows)) + w.andExactKeys(rows)
	}

	match := w.list(w.Columns, "# = ?", " AND ")
	match += strings.Repeat(" OR "+match, rows-1)
	if w.RepeatsKeys() {
		match = "(" + match + ")" + w.andExactKeys(rows)
	}
	return " WHERE " + match
}

func (w *sqlWriter) insert(rows int) string {
	return fmt.Sprintf("INSERT INTO %s (%s) VALUES %s%s",
		w.insertTarget(), w.list(w.Columns, "#", ", ")+w.listStandIns(", #"), w.tuples(rows), w.onConflict())
}

// listStandIns returns a pattern for each column that gets a stand-in.
func (w *sqlWriter) listStandIns(pattern string) string {
	if w.StandIns == nil {
		return ""
	}
	return w.list(w.StandIns.Columns, pattern, "")
}

// insertTarget returns the table of an insert. In an upsert of PostgreSQL or SQLite, excluded stands for the new row, so a table
// with that name gets an alias. So does a table whose identity columns or keys are compared.
func (w *sqlWriter) insertTarget() string {
	needsAlias := strings.EqualFold(w.Table.Name.Table, "excluded") || len(w.assignedColumns()) < len(w.otherColumns()) ||
		w.hasLooseKey()
	if w.Verb == Upsert && !w.dialect.IsMySQL() && needsAlias {
		return w.name + " AS t"
	}
	return w.name
}

// tuples returns the values of rows. With more than one row, the parameters must have no numbers.
func (w *sqlWriter) tuples(rows int) string {
	tuple := "(" + w.list(w.Columns, "?", ", ") + w.listStandIns(", "+standIn) + ")"
	return tuple + strings.Repeat(", "+tuple, rows-1)
}

// onConflict returns what makes an upsert of an insert.
func (w *sqlWriter) onConflict() string {
	// The row that an upsert finds may have another spelling of its key.
	respelled := slices.DeleteFunc(slices.Clone(w.keyColumns()), func(c *cells.Column) bool {
		return !w.HasExactKeys || !c.HasSpellings(w.dialect)
	})

	switch {
	case w.Verb != Upsert:
		return ""
	case w.dialect.IsMySQL():
		return w.onDuplicateKey()
	case len(w.otherColumns())+len(respelled) == 0 && !w.hasLooseKey():
		return " ON CONFLICT (" + w.list(w.keyColumns(), "#", ", ") + ") DO NOTHING"
	}

	assigned := append(respelled, w.assignedColumns()...)
	if len(assigned) == 0 {
		assigned = w.Columns[:1]
	}
	clause := fmt.Sprintf(" ON CONFLICT (%s) DO UPDATE SET %s", w.list(w.keyColumns(), "#", ", "), w.list(assigned, "# = excluded.#", ", "))

	excluded := func(c *cells.Column) string { return "excluded." + w.dialect.Quote(c.Name) }
	if guard := w.upsertGuard(excluded); guard != "" {
		clause += " WHERE " + guard
	}
	return clause
}

// onDuplicateKey returns the clause for MySQL. That would also update a row with another key, if it has the same value
// in any unique index. So for such a row the first assignment runs a subquery that fails, which package batches recognizes.
// OceanBase allows no such subquery, so there a sum overflows.
func (w *sqlWriter) onDuplicateKey() string {
	first := w.dialect.Quote(w.Columns[0].Name)
	guard := "IF(%[2]s, %[1]s, (SELECT %[1]s UNION ALL SELECT %[1]s))"
	if w.IsForOceanBase {
		guard = "IF(IF(%[2]s, 0, 1) + " + MaxUnsigned + " > 0, %[1]s, NULL)"
	}
	isSame := "# = VALUES(#)"
	if w.Columns[0].IsPrepared || w.hasLooseKey() { // its collation may take different keys for equal
		isSame += " AND CAST(# AS BINARY) = CAST(VALUES(#) AS BINARY)"
	}
	clause := fmt.Sprintf(" ON DUPLICATE KEY UPDATE %[1]s = "+guard, first, w.list(w.keyColumns(), isSame, " AND "))
	return clause + w.list(w.otherColumns(), ", # = VALUES(#)", "")
}

// merge returns an upsert for SQL Server or Oracle.
func (w *sqlWriter) merge() string {
	lock, from, end := " WITH (HOLDLOCK)", "", ";"
	if w.dialect == sqldb.Oracle {
		lock, from, end = "", " FROM dual", ""
	}

	text := fmt.Sprintf("MERGE INTO %s%s t USING (SELECT %s%s) v ON (%s)",
		w.name, lock, w.list(w.Columns, "? AS #", ", "), from, w.list(w.keyColumns(), "t.# = v.#", " AND "))
	if len(w.otherColumns()) > 0 {
		text += " WHEN MATCHED THEN UPDATE SET " + w.list(w.otherColumns(), "t.# = v.#", ", ")
	}
	return fmt.Sprintf("%s WHEN NOT MATCHED THEN INSERT (%s) VALUES (%s)%s",
		text, w.list(w.Columns, "#", ", "), w.list(w.Columns, "v.#", ", "), end)
}

// Savepoint returns the statements for a savepoint. The last one is empty if there is none.
func Savepoint(d sqldb.Dialect) (set, undo, release string) {
	switch d {
	case sqldb.SQLServer:
		return "SAVE TRANSACTION penstock", "ROLLBACK TRANSACTION penstock", ""
	case sqldb.Oracle:
		return "SAVEPOINT penstock", "ROLLBACK TO SAVEPOINT penstock", ""
	}
	return "SAVEPOINT penstock", "ROLLBACK TO SAVEPOINT penstock", "RELEASE SAVEPOINT penstock"
}
