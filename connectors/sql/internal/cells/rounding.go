package cells

import (
	"bytes"
	"errors"
	"math"
	"regexp"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connectors/sql/internal/sqldb"
)

// The databases cut and round some values without an error. This file finds those values. One that would be cut fails,
// and one that is rounded gets a warning.

// float64Digits is the number of digits that a float64 always keeps.
const float64Digits = 15

// ErrTooLong is the error for a text whose column would cut it without an error.
var ErrTooLong = errors.New("it is too long, and its last spaces would be lost")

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

// losesSpaces reports whether the database would cut the spaces at the end of a cell that is too long.
func (e *Encoder) losesSpaces(cell []byte) bool {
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
func (e *Encoder) rounds(cell []byte) bool {
	c := e.column
	hasScale := c.Scale >= 0 || c.Kind == table.Decimal && c.Size > 0 && e.dialect == sqldb.PostgreSQL
	if hasScale && c.HasRawCells && e.dialect.IsMySQL() && c.Kind == table.Float64 && isStoredFloat(cell, c.Scale, floatBits(e.dialect, c)) {
		return false
	}
	if hasScale && e.dialect != sqldb.SQLite && e.exceedsScale(cell, c.Scale) { // SQLite does not heed a scale
		return true
	}

	bits := floatBits(e.dialect, c)
	if e.dialect == sqldb.SQLite && e.field.Kind == table.Float64 { // it stays a float in a column of decimals
		bits = 64
	}
	switch {
	case bits == 0, e.field.Kind == table.Float32:
		return false
	case bits == 64 && e.field.Kind == table.Float64 && !e.field.IsJSONText():
		return false
	case bits == 64 && len(cell) <= float64Digits && !bytes.ContainsAny(cell, "eE"):
		return false
	}
	return isRoundedInFloat(cell, bits)
}

// isStoredFloat reports whether a number is the very float that MySQL stores for it in a column such as FLOAT(7,3). An export has
// 0.0010000000474974513 for the 0.001 of that column.
func isStoredFloat(cell []byte, scale, bits int) bool {
	f, err := strconv.ParseFloat(string(cell), 64)
	whole, factor := math.Floor(f), math.Pow10(scale)
	stored := whole + math.RoundToEven((f-whole)*factor)/factor
	if bits == 32 {
		stored = float64(float32(stored))
	}
	return err == nil && stored == f
}

// exceedsScale reports whether a number has digits that a scale has no place for.
func (e *Encoder) exceedsScale(cell []byte, scale int) bool {
	if e.field.Kind == table.Float32 { // its cell may have the digits of a float64
		f, _ := strconv.ParseFloat(string(cell), 32)
		cell = strconv.AppendFloat(nil, f, 'e', -1, 32)
	}

	var buffer [40]byte
	digits, exponent := appendDigits(buffer[:0], cell)
	return len(digits) > 0 && -exponent > scale
}

// floatBits returns the size of the floats in a column, or 0 if it holds none.
func floatBits(d sqldb.Dialect, c *Column) int {
	switch {
	case c.Kind != table.Float64:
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
	if !table.IsFinite(f) { // the database refuses a number that is too large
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

// TakeRounding reports whether the column rounds a number since the last call, or an element of an array.
func (e *Encoder) TakeRounding() bool {
	isRounded := e.element != nil && e.element.TakeRounding() || e.isRounded
	e.isRounded = false
	return isRounded
}

// TakeCalendarDoubt reports whether the encoder has got a date that depends on a calendar which the user has not named. It does so
// only once.
func (e *Encoder) TakeCalendarDoubt() bool {
	if !e.hasOldDate || !e.field.IsCalendarAssumed {
		return false
	}
	e.field.IsCalendarAssumed = false
	return true
}
