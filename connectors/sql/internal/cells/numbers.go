package cells

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connectors/sql/internal/sqldb"
)

var (
	errNoInteger = errors.New("it is no whole number")
	errNoNumber  = errors.New("it is no number")
	errTooLarge  = errors.New("it has too many digits before its point")
	errNotFinite = errors.New("only PostgreSQL stores NaN and infinity")
	errTooExact  = fmt.Errorf("SQLite would keep only %d of its digits; use a column of type TEXT", exactSQLiteDigits)
)

// wholeNumber returns a number without the zeros after its point. MySQL would round any other.
func wholeNumber(cell []byte) ([]byte, error) {
	whole, fraction, _ := bytes.Cut(cell, []byte("."))
	digits := whole
	if len(whole) > 0 && (whole[0] == '+' || whole[0] == '-') {
		digits = whole[1:]
	}
	if len(digits) == 0 || len(bytes.Trim(digits, "0123456789")) > 0 || len(bytes.Trim(fraction, "0")) > 0 {
		return nil, errNoInteger
	}
	return whole, nil
}

// withoutExponent returns a whole number such as 1.2E+03 with all its digits. It returns any other cell as it is.
func withoutExponent(cell []byte) []byte {
	const maxDigits = 20
	digits, exponent := appendDigits(nil, cell)
	if _, err := strconv.ParseFloat(string(cell), 64); err != nil || exponent < 0 || exponent > maxDigits {
		return cell
	}

	var sign []byte
	if cell[0] == '-' {
		sign = cell[:1]
	}
	if len(digits) == 0 {
		return []byte("0")
	}
	return slices.Concat(sign, digits, bytes.Repeat([]byte("0"), exponent))
}

// checkNumber checks the cell for a column of floats or decimals.
func (e *Encoder) checkNumber(cell []byte) error {
	if e.field.Kind == table.Float32 || e.field.Kind == table.Float64 {
		return nil
	}
	if e.field.Kind != table.Decimal {
		f, err := strconv.ParseFloat(string(cell), 64)
		if errors.Is(err, strconv.ErrSyntax) {
			return errNoNumber
		}
		if bytes.ContainsAny(cell, "eEnN") { // it has an exponent, or is NaN or infinity
			return e.checkFinite(f)
		}
	}

	if whole, _, _ := bytes.Cut(cell, []byte(".")); e.maxWholeDigits > 0 && len(bytes.TrimLeft(whole, "-0")) > e.maxWholeDigits {
		return errTooLarge
	}
	return e.checkSQLiteDigits(cell)
}

// checkSQLiteDigits returns an error if SQLite would make a float of an exact number, and lose digits.
func (e *Encoder) checkSQLiteDigits(cell []byte) error {
	if e.dialect != sqldb.SQLite || e.column.Kind == table.Float64 {
		return nil
	}

	whole, fraction, _ := bytes.Cut(cell, []byte("."))
	_, err := strconv.ParseInt(string(whole), 10, 64)
	isInteger := err == nil && len(whole) == len(cell)
	digits := len(bytes.TrimLeft(slices.Concat(whole, bytes.TrimRight(fraction, "0")), "-0"))
	isDouble := e.column.bindsNumbers(e.dialect) && digits > exactSQLiteDigits && !isRoundedInFloat(cell, 64)
	if digits > exactSQLiteDigits && !isInteger && !isDouble {
		return errTooExact
	}
	return nil
}

func (e *Encoder) checkFinite(f float64) error {
	isKept := e.dialect == sqldb.PostgreSQL || e.dialect == sqldb.SQLite && e.column.HasRawCells && math.IsInf(f, 0)
	if !table.IsFinite(f) && e.column.Kind.IsNumber() && !isKept {
		return errNotFinite
	}
	return nil
}

func (e *Encoder) appendFloat(dst []byte, v connectapi.Value) ([]byte, error) {
	f, err := v.Float64()
	if err := cmp.Or(err, e.checkFinite(f)); err != nil {
		return nil, err
	}

	// The other databases read a double first, and the shortest text of the largest float32 is too large for them.
	bits := 64
	if e.field.Kind == table.Float32 && (e.dialect == sqldb.PostgreSQL || e.column.Kind != table.Float64) {
		bits = 32
	}
	return table.AppendFloat(dst, f, bits), nil
}

// appendJSONNumber appends a number that is no int64. One that a float64 holds is written like a float64, since
// columns of integers take no exponent.
func (e *Encoder) appendJSONNumber(dst, text []byte) ([]byte, error) {
	f, rangeErr := strconv.ParseFloat(string(text), 64)
	isFloat := rangeErr == nil && len(text) <= float64Digits && !isRoundedInFloat(text, 64)
	if isFloat && e.column.Kind != table.JSON {
		return table.AppendFloat(dst, f, 64), nil
	}
	return append(dst, text...), e.checkFinite(f)
}

// appendSigned appends an unsigned integer for a column of signed ones.
func appendSigned(dst []byte, v connectapi.Value) ([]byte, error) {
	n, err := v.Int64()
	if n < 0 {
		return nil, errTooLarge
	}
	return strconv.AppendInt(dst, n, 10), err
}
