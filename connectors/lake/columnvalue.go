package lake

import (
	"errors"
	"fmt"
	"math"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
)

// columnError says why a column can't hold a value.
type columnError struct {
	path    string
	problem string
}

func (e *columnError) Error() string {
	return "column " + e.path + ": " + e.problem
}

func (c *column) errorf(format string, args ...any) error {
	return &columnError{path: c.name, problem: fmt.Sprintf(format, args...)}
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
	text, err := c.decimalText(unscaled)
	if err != nil {
		return err
	}
	return c.errorf("%.80s has more than the %d digits of its column", text, c.precision)
}

func isInt32(n int64) bool {
	return n >= math.MinInt32 && n <= math.MaxInt32
}

// scaled returns a time in the unit of a column of scaledKind or timeKind.
func (c *column) scaled(n int64) (int64, error) {
	if n > math.MaxInt64/c.factor || n < math.MinInt64/c.factor {
		return 0, c.errorf("the time %d is too far away to be stored", n)
	}

	n *= c.factor
	if c.kind == timeKind && (n < 0 || n >= c.dayLength) {
		return 0, c.errorf("%s is no time of a day, which is all that its type holds: "+
			"time.type=micros stores it as an integer", time.Duration(n*(nanosOfDay/c.dayLength)))
	}
	return n, nil
}

// zonedMicros parses a ZonedTimestamp, and returns the microseconds since 1970.
func (c *column) zonedMicros(text []byte) (int64, error) {
	t, err := time.Parse(time.RFC3339Nano, string(text))
	if err != nil {
		return 0, c.errorf("%.50q is no time with a zone (ISO 8601)", text)
	}
	if t.Nanosecond()%1000 != 0 {
		return 0, c.errorf("%.50q is finer than the microseconds of the column. To store it as a text, add the transform Cast", text)
	}
	return t.UnixMicro(), nil
}

// decimalText returns the digits of an encoded decimal.
func (c *column) decimalText(unscaled []byte) (string, error) {
	if err := connectapi.CheckUnscaled(unscaled); err != nil {
		return "", c.errorf("%v", err)
	}
	return connectapi.Decimal{Unscaled: connectapi.ParseUnscaled(unscaled), Scale: c.scale}.String(), nil
}

// checkEnd returns an error unless a reader has read exactly one whole value.
func checkEnd(in *connectapi.Reader) error {
	if in.Err() == nil && in.Len() > 0 {
		return fmt.Errorf("the value has %d bytes more than its schema says", in.Len())
	}
	return in.Err()
}
