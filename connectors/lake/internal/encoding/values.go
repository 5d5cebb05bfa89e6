package encoding

import (
	"errors"
	"fmt"
	"math"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/table"
)

// columnError says why a column can't hold a value.
type columnError struct {
	path    string
	problem string
	limits  table.Limits // that the value is beyond, if it can be replaced
}

func (e *columnError) Error() string {
	return "column " + e.path + ": " + e.problem
}

func (c *column) errorf(format string, args ...any) error {
	return &columnError{path: c.name, problem: fmt.Sprintf(format, args...)}
}

// beyond returns the error for a value that the toolkit can replace.
func (c *column) beyond(limits table.Limits, problem string) error {
	return &columnError{path: c.name, problem: problem, limits: limits}
}

// LimitsOf returns the limits that a value was beyond, if that is what an error of an encoder says.
func LimitsOf(err error) (limits table.Limits, isBeyond bool) {
	if e, isColumnError := errors.AsType[*columnError](err); isColumnError {
		limits = e.limits
	}
	return limits, limits != table.Limits{}
}

// addToPath puts the column's name before the path in an error of one of its children.
func (c *column) addToPath(err error) error {
	if e, isColumnError := errors.AsType[*columnError](err); isColumnError {
		e.path = c.name + "." + e.path
	}
	return err
}

func (c *column) nullError() error {
	return c.errorf("null in a required column")
}

func (c *column) int32Error(n int64) error {
	return c.errorf("%d is beyond 32 bits", n)
}

func (c *column) utf8Error(text []byte) error {
	return c.errorf("%.50q is no UTF-8, which readers of the file would refuse", text)
}

func (c *column) precisionError(unscaled []byte) error {
	text, err := c.appendText(nil, connectapi.NewValue(c.schema, unscaled))
	if err != nil {
		return err
	}
	return c.errorf("%.80s has more than the %d digits of its column", text, c.precision)
}

func isInt32(n int64) bool {
	return n >= math.MinInt32 && n <= math.MaxInt32
}

// checked returns an integer as a column of checkedKind or dateKind stores it.
func (c *column) checked(n int64) (int64, error) {
	switch t := c.typ; {
	case t.IsInfinite(n):
		return 0, c.infinityError()
	case c.isClock && !table.IsTimeOfDay(n, t.Unit):
		return 0, c.beyond(table.Limits{OnlyTimesOfDay: true}, "the time is negative, or has 24 hours or more")
	case t.IsUnsigned && n < 0:
		return 0, c.beyond(table.Limits{OnlySignedIntegers: true}, "the integer is 2^63 or more")
	case c.schema.Type() == connectapi.TypeInt32 && !isInt32(n):
		return 0, c.int32Error(n)
	case c.factor > 1 && (n > math.MaxInt64/c.factor || n < math.MinInt64/c.factor):
		return 0, c.errorf("the time %d is too far away to be stored", n)
	}
	return n * c.factor, nil
}

func (c *column) infinityError() error {
	return c.beyond(table.Limits{OnlyFiniteDates: true}, "the date is infinite")
}

// JSONLimits are those of Parquet's type JSON. DuckDB can't read a column in which one value has a lone surrogate.
var JSONLimits = table.JSONLimits{NoLoneSurrogates: true}

// Microseconds since 1970 count all of these years in 64 bits.
const FirstYear, LastYear = -290_000, 294_246

// zonedTicks parses an instant, and returns the time since 1970 in the column's unit.
func (c *column) zonedTicks(text []byte) (int64, error) {
	if t, isUsual := table.ParseUTC(text); isUsual && t.Nanosecond()%1000 == 0 {
		return t.UnixMicro() * c.factor, nil
	}

	switch t, hasZone, err := table.ParseTimestamp(string(text)); {
	case t.Equal(table.Infinity), t.Equal(table.NegativeInfinity):
		return 0, c.infinityError()
	case err != nil || !hasZone:
		return 0, c.errorf("%.50q is no time with a zone (ISO 8601)", text)
	case c.countsNanos:
		return t.UnixNano(), nil
	case t.Nanosecond()%1000 != 0 && !c.cutsNanos:
		return 0, c.errorf("%.50q is finer than the microseconds of the column. To store it as a text, add the transform Cast", text)
	case max(t.Unix(), -t.Unix()) > 1<<40 && (t.Year() < FirstYear || t.Year() > LastYear):
		return 0, c.beyond(table.Limits{MinYear: FirstYear, MaxYear: LastYear}, "the time is too far away to be stored")
	default:
		return t.UnixMicro(), nil
	}
}

// appendText appends the text of a value that is not null.
func (c *column) appendText(dst []byte, v connectapi.Value) ([]byte, error) {
	dst, err := c.typ.AppendText(dst, v)
	if err != nil {
		return nil, c.errorf("%v", err)
	}
	return dst, nil
}

// readWhole reads a string, bytes or a decimal in a struct, after its marker of null.
func (c *column) readWhole(in *connectapi.Reader) []byte {
	if c.schema.Type() != connectapi.TypeStruct {
		return in.Bytes()
	}

	rest := in.Rest()
	in.SkipPresent(c.schema)
	return rest[:len(rest)-in.Len()]
}

func isStringOrBytes(s *connectapi.Schema) bool {
	return s.Type() == connectapi.TypeString || s.Type() == connectapi.TypeBytes
}

// CheckEnd returns an error unless a reader has read exactly one whole value.
func CheckEnd(in *connectapi.Reader) error {
	if in.Err() == nil && in.Len() > 0 {
		return fmt.Errorf("the value has %d bytes more than its schema says", in.Len())
	}
	return in.Err()
}
