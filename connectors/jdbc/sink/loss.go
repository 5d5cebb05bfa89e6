package sink

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math"
	"regexp"
	"strconv"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/penstockio/penstock/connectors/jdbc/internal/sqldb"
)

// The databases cut and round some values without an error. This file finds those values. One that would be cut fails,
// and one that is rounded gets a warning.

// float64Digits is the number of digits that a float64 always keeps.
const float64Digits = 15

var errTooLong = errors.New("it is too long, and its last spaces would be lost")

var (
	errBecomesNumber = errors.New("SQLite would make a number of it, as 7 of 007; use a column of type TEXT")

	// textOrNumberType matches the types of SQLite that keep a text as it is, or are meant for numbers. SQLite takes
	// all others, such as string, json and date, for NUMERIC.
	textOrNumberType = regexp.MustCompile(`^(any)?$|char|clob|text|blob|int|real|float|double|dec|num|money`)
	sqliteNumber     = regexp.MustCompile(`^\s*[+-]?(\d+\.?\d*|\.\d+)([eE][+-]?\d+)?\s*$`)
	plainFraction    = regexp.MustCompile(`^-?(0|[1-9]\d*)\.\d*[1-9]$`)
)

// isChangedAsNumber reports whether SQLite takes a text for a number, and can't give the same text back.
func isChangedAsNumber(cell []byte) bool {
	if !sqliteNumber.Match(cell) {
		return false
	}
	if n, err := strconv.ParseInt(string(cell), 10, 64); err == nil {
		return strconv.FormatInt(n, 10) != string(cell)
	}
	return len(cell) > float64Digits || !plainFraction.Match(cell)
}

const hasBeforeTriggerInMySQL = `
SELECT EXISTS (SELECT 1 FROM information_schema.triggers
	WHERE event_object_schema = COALESCE(NULLIF(?, ''), DATABASE()) AND event_object_table = ?
		AND action_timing = 'BEFORE' AND event_manipulation <> 'DELETE' AND LOCATE(?, action_statement) > 0)`

// silentLossesInPostgreSQL asks whether a table or one of its partitions is unlogged, and whether it hides rows from the user.
const silentLossesInPostgreSQL = `
SELECT COALESCE(bool_or(relpersistence = 'u'), false), COALESCE(row_security_active(to_regclass($1)), false)
FROM pg_class WHERE oid = to_regclass($1) OR oid IN (SELECT relid FROM pg_partition_tree(to_regclass($1)))`

// warnOfSilentLosses warns if a table of PostgreSQL can lose changes without an error.
func (t *task) warnOfSilentLosses(ctx context.Context, target *table) error {
	var isUnlogged, hidesRows bool
	row := t.db.QueryRowContext(ctx, silentLossesInPostgreSQL, t.db.Dialect.QuoteTable(target.name))
	if err := row.Scan(&isUnlogged, &hidesRows); err != nil {
		return fmt.Errorf("finding out how table %s is stored: %w", target.name, err)
	}

	if isUnlogged {
		t.status.warn("table %s is UNLOGGED. A crash of the database empties it, and the connector does not fill it again",
			target.name)
	}
	if hidesRows {
		t.status.warn("table %s has row-level security. Deletes and updates of rows that its policies hide do nothing, "+
			"without an error. Give the user BYPASSRLS, or policies for all rows", target.name)
	}
	return nil
}

// warnOfRepeatedHour warns if two instants can become the same key when the clocks go back.
func (t *task) warnOfRepeatedHour(target *table, f field, c *column) {
	isInstant := f.kind == instantKind || f.kind == zonedTimestampKind
	_, nextChange := time.Now().In(t.db.Zone).ZoneBounds()
	if f.isKey && isInstant && c.kind == localTimestampKind && !nextChange.IsZero() {
		t.status.warn("key column %s of table %s has no time zone. When the clocks of db.timezone go back, two instants get the "+
			"same key there, and one row replaces the other. Give the column a zone, or set db.timezone=UTC", c.Name, target.name)
	}
}

// describeLosses finds out how the columns of a table change values, where their types alone don't tell.
func (t *task) describeLosses(ctx context.Context, target *table) (err error) {
	for _, c := range target.columns {
		switch d := t.db.Dialect; {
		case d.IsMySQL() && c.Type == "timestamp" && !c.IsNullable: // other types refuse a null
			var mayBeSet bool // by a trigger that names the column
			row := t.db.QueryRowContext(ctx, hasBeforeTriggerInMySQL, target.name.Catalog, target.name.Table, c.Name)
			err = row.Scan(&mayBeSet)
			c.replacesNull = !mayBeSet
		case d == sqldb.PostgreSQL && (c.Type == "money" || c.Type == "money[]"):
			err = t.db.QueryRowContext(ctx, "SELECT scale(0::money::numeric)").Scan(&c.moneyScale)
		}
		if err != nil {
			return fmt.Errorf("finding out how column %s of table %s stores values: %w", c.Name, target.name, err)
		}
	}
	return nil
}

// losesSpaces reports whether the database would cut the spaces at the end of a cell that is too long.
func (e *encoder) losesSpaces(cell []byte) bool {
	c := e.column
	if len(cell) == 0 || !unicode.IsSpace(rune(cell[len(cell)-1])) || e.dialect == sqldb.SQLite {
		return false
	}

	switch maxBytes, isText := mySQLTextBytes[c.Type]; {
	case isText && e.dialect.IsMySQL():
		return len(cell) > maxBytes // in UTF-8, which nearly all such columns have
	case c.Type == "char" && e.dialect.IsMySQL(): // it keeps no blanks at the end anyway
		return c.Size >= 0 && utf8.RuneCount(bytes.TrimRight(cell, " ")) > c.Size
	case c.Type == "varchar", c.Type == "character varying":
		return c.Size >= 0 && utf8.RuneCount(cell) > c.Size
	}
	return false
}

var mySQLTextBytes = map[string]int{"tinytext": 1<<8 - 1, "text": 1<<16 - 1, "mediumtext": 1<<24 - 1}

// rounds reports whether the column rounds the cell for a number.
func (e *encoder) rounds(cell []byte) bool {
	c := e.column
	hasScale := c.Scale >= 0 || c.kind == decimalKind && c.Size > 0 && e.dialect == sqldb.PostgreSQL
	if hasScale && e.dialect != sqldb.SQLite && e.exceedsScale(cell, c.Scale) { // SQLite does not heed a scale
		return true
	}

	bits := floatBits(e.dialect, c)
	if e.dialect == sqldb.SQLite && e.field.kind == float64Kind { // it stays a float in a column of decimals
		bits = 64
	}
	switch {
	case bits == 0, e.field.kind == float32Kind:
		return false
	case bits == 64 && e.field.kind == float64Kind && e.field.schema != jsonNumber:
		return false
	case bits == 64 && len(cell) <= float64Digits && !bytes.ContainsAny(cell, "eE"):
		return false
	}
	return isRoundedInFloat(cell, bits)
}

// exceedsScale reports whether a number has digits that a scale has no place for.
func (e *encoder) exceedsScale(cell []byte, scale int) bool {
	if e.field.kind == float32Kind { // its cell may have the digits of a float64
		f, _ := strconv.ParseFloat(string(cell), 32)
		cell = strconv.AppendFloat(nil, f, 'e', -1, 32)
	}

	var buffer [40]byte
	digits, exponent := appendDigits(buffer[:0], cell)
	return len(digits) > 0 && -exponent > scale
}

// floatBits returns the size of the floats in a column, or 0 if it holds none.
func floatBits(d sqldb.Dialect, c *column) int {
	switch {
	case c.kind != float64Kind:
		return 0
	case d == sqldb.SQLite: // all its floats are doubles
		return 64
	case c.Type == "real", c.Type == "binary_float", d.IsMySQL() && strings.HasPrefix(c.Type, "float"):
		return 32
	}
	return 64
}

// isRoundedInFloat reports whether a float rounds a number. Nothing is lost if the float gives the same digits back.
func isRoundedInFloat(cell []byte, bits int) bool {
	f, _ := strconv.ParseFloat(string(cell), bits)
	if math.IsNaN(f) || math.IsInf(f, 0) { // the database refuses a number that is too large
		return false
	}

	digits, exponent := appendDigits(nil, cell)
	readsTheSame := func(precision int) bool {
		stored, storedExponent := appendDigits(nil, strconv.AppendFloat(nil, f, 'e', precision, bits))
		return bytes.Equal(stored, digits) && storedExponent == exponent
	}
	return len(digits) > 0 && !readsTheSame(-1) && !readsTheSame(len(digits)-1)
}

// appendDigits appends the digits of a number without the zeros at both ends. The exponent is the power of ten of the
// last digit.
func appendDigits(dst, number []byte) (digits []byte, exponent int) {
	if i := bytes.IndexAny(number, "eE"); i >= 0 {
		exponent, _ = strconv.Atoi(string(number[i+1:]))
		number = number[:i]
	}

	whole, fraction, _ := bytes.Cut(number, []byte("."))
	all := bytes.TrimLeft(append(append(dst, whole...), fraction...), "+-0")
	digits = bytes.TrimRight(all, "0")
	return digits, exponent - len(fraction) + len(all) - len(digits)
}

// takeRounding reports whether the column rounds a number since the last call, or an element of an array.
func (e *encoder) takeRounding() bool {
	isRounded := e.element != nil && e.element.takeRounding() || e.isRounded
	e.isRounded = false
	return isRounded
}
