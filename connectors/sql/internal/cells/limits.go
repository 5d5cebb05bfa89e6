package cells

import (
	"bytes"
	"errors"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connectors/sql/internal/sqldb"
)

var errNUL = errors.New("PostgreSQL stores no NUL character")

// widestWholeDigits returns how many digits a column has before its point if it has as many as any decimal type can, and otherwise 0.
// A narrower one is the user's choice, and the database refuses what does not fit.
func widestWholeDigits(d sqldb.Dialect, c *Column) int {
	if c.Kind == table.Decimal && (d.IsMySQL() && c.Size == 65 || d == sqldb.SQLServer && c.Size == 38) {
		return c.Size - max(c.Scale, 0)
	}
	return 0
}

// hasNUL reports whether the cell of a value has a NUL character, which in a column of jsonb may also be an escape.
func (e *Encoder) hasNUL(cell []byte, v connectapi.Value) bool {
	if bytes.IndexByte(cell, 0) >= 0 {
		return true
	}
	return e.column.Type == "jsonb" && bytes.Contains(cell, []byte(`\u0000`)) &&
		table.Limits{NoNULCharacters: true}.AreExceededBy(e.field.Type, v)
}

// Unfit returns the error with which the toolkit replaces a value that Append has refused, or nil if that would not help.
func (e *Encoder) Unfit(cause error, v connectapi.Value) *table.UnfitError {
	unfit := &table.UnfitError{Err: cause}
	switch limits := &unfit.Limits; {
	case errors.Is(cause, errNotFinite), errors.Is(cause, table.ErrNotFinite):
		limits.OnlyFiniteNumbers = true
	case errors.Is(cause, errNUL):
		limits.NoNULCharacters = true
	case errors.Is(cause, errTooLarge):
		limits.MaxWholeDigits, limits.OnlySignedIntegers = e.maxWholeDigits, true
	case errors.Is(cause, errBeyondDay):
		limits.OnlyTimesOfDay = true
		unfit.Advice = "To keep them, give the column the type INTERVAL and resync the table. New columns get that type " +
			"with time.column.type=interval"
	case errors.Is(cause, errYear) && e.zone == time.UTC:
		limits.MaxYear = 9999
	case errors.Is(cause, errYear): // the end of 9999 may be in 10000 there
		limits.MaxYear = 9998
	}

	if !unfit.Limits.AreExceededBy(table.TypeOf(v.Schema()), v) {
		return nil
	}
	return unfit
}
