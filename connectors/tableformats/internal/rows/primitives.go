package rows

import (
	"errors"
	"fmt"
	"math"
	"math/big"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"
	"uuid"

	"github.com/apache/arrow-go/v18/arrow/decimal128"
	"github.com/apache/iceberg-go"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/table"
)

const microsPerDay = 24 * 60 * 60 * 1_000_000

// planPrimitive returns the conversion of a schema's values for a primitive column, or nil if there is none.
func planPrimitive(column iceberg.Type, s *connectapi.Schema) convertFunc {
	if logical, ok := logicalTypeOf(s); ok && logical.factor > 0 {
		return planTime(column, logical)
	}
	if isDecimal(s) {
		return planDecimal(column, s)
	}
	if isVariableDecimal(s) {
		return planVariableDecimal(column, table.TypeOf(s))
	}

	switch s.Type() {
	case connectapi.TypeInt8, connectapi.TypeInt16, connectapi.TypeInt32, connectapi.TypeInt64:
		return planInteger(column)
	case connectapi.TypeFloat32, connectapi.TypeFloat64:
		return planFloat(column, s)
	case connectapi.TypeString:
		return planString(column)
	case connectapi.TypeBytes:
		return planBytes(column)
	}

	switch {
	case s.Type() == connectapi.TypeBoolean && column == types.Bool:
		return func(dst []byte, v connectapi.Value) ([]byte, error) {
			b, err := v.Bool()
			return connectapi.AppendBool(dst, b), err
		}
	case isPrimitive(s) && s.Type() == connectapi.TypeStruct && column == types.String:
		return func(dst []byte, _ connectapi.Value) ([]byte, error) { return append(dst, "{}"...), nil }
	}
	return nil
}

// DateLimits are the dates that microseconds can count.
var DateLimits = table.Limits{OnlyFiniteDates: true, MinYear: -290_000, MaxYear: 290_000}

// limitError is the error for a value that may be beyond the limits of its column.
type limitError struct {
	limits table.Limits
	error
}

// LimitsOf returns the limits that a value was beyond, if that is what an error of a [Converter] says.
func LimitsOf(err error) (limits table.Limits, isBeyond bool) {
	if e, ok := errors.AsType[*limitError](err); ok {
		return e.limits, true
	}
	return limits, false
}

func planVariableDecimal(column iceberg.Type, t *table.Type) convertFunc {
	if column != types.String {
		return nil
	}
	return t.AppendText
}

// planTime plans dates, times and timestamps that are numbers.
func planTime(column iceberg.Type, logical logicalType) convertFunc {
	isTimeAsMicros := logical.column == types.Time && column == types.Int64
	if column != logical.column && !isTimeAsMicros {
		return nil
	}

	return func(dst []byte, v connectapi.Value) ([]byte, error) {
		n, err := v.Int64()
		if logical.IsInfinite(n) || n > math.MaxInt64/logical.factor || n < math.MinInt64/logical.factor {
			return nil, &limitError{DateLimits, fmt.Errorf("the time %d is too far away to be stored in microseconds", n)}
		}

		n *= logical.factor
		if column == types.Time && (n < 0 || n >= microsPerDay) {
			err := fmt.Errorf("%s is not a time of day, which is all that Iceberg's time holds", time.Duration(n)*time.Microsecond)
			return nil, &limitError{table.Limits{OnlyTimesOfDay: true}, err}
		}
		return appendInt(dst, n), err
	}
}

func planInteger(column iceberg.Type) convertFunc {
	if decimal, ok := column.(iceberg.DecimalType); ok {
		return func(dst []byte, v connectapi.Value) ([]byte, error) {
			n, err := v.Int64()
			if err != nil {
				return nil, err
			}
			return appendExactDecimal(dst, connectapi.Decimal{Unscaled: big.NewInt(n)}, decimal)
		}
	}

	var lowest, highest int64 // the range in which the column holds all integers
	switch column {
	case types.Int32:
		lowest, highest = math.MinInt32, math.MaxInt32
	case types.Int64:
		lowest, highest = math.MinInt64, math.MaxInt64
	case types.Float64:
		lowest, highest = -1<<53, 1<<53
	default:
		return nil
	}

	isDouble := column == types.Float64
	return func(dst []byte, v connectapi.Value) ([]byte, error) {
		n, err := v.Int64()
		switch {
		case n < lowest || n > highest:
			return nil, fmt.Errorf("%d does not fit into the type %s", n, column)
		case isDouble:
			return appendFloat(dst, float64(n)), err
		}
		return appendInt(dst, n), err
	}
}

func planFloat(column iceberg.Type, s *connectapi.Schema) convertFunc {
	if decimal, ok := column.(iceberg.DecimalType); ok && s.Type() == connectapi.TypeFloat64 {
		return func(dst []byte, v connectapi.Value) ([]byte, error) {
			f, err := v.Float64()
			if err != nil {
				return nil, err
			}

			const exactDigits = 15 // of a number with more, the float64 may have changed the last ones
			text := strconv.FormatFloat(f, 'f', -1, 64)
			if len(strings.Trim(strings.Replace(text, ".", "", 1), "-0")) > exactDigits {
				return nil, fmt.Errorf("%s has more digits than a double holds exactly. Write it as a string", text)
			}
			return appendDecimalText(dst, text, decimal)
		}
	}

	if column != types.Float64 && (column != types.Float32 || s.Type() != connectapi.TypeFloat32) {
		return nil
	}
	return func(dst []byte, v connectapi.Value) ([]byte, error) {
		f, err := v.Float64()
		return appendFloat(dst, f), err
	}
}

func planBytes(column iceberg.Type) convertFunc {
	fixed, isFixed := column.(iceberg.FixedType)
	if column != types.Binary && !isFixed {
		return nil
	}

	return func(dst []byte, v connectapi.Value) ([]byte, error) {
		if isFixed && len(v.Encoded()) != fixed.Len() {
			return nil, fmt.Errorf("%d bytes do not fit into the type %s", len(v.Encoded()), column)
		}
		return append(dst, v.Encoded()...), nil
	}
}

// planString plans strings. Records without a schema have no other way to hold times, decimals and UUIDs.
func planString(column iceberg.Type) convertFunc {
	if decimal, ok := column.(iceberg.DecimalType); ok {
		return func(dst []byte, v connectapi.Value) ([]byte, error) {
			return appendDecimalText(dst, string(v.Encoded()), decimal)
		}
	}

	switch column {
	case types.String:
		return func(dst []byte, v connectapi.Value) ([]byte, error) {
			if !utf8.Valid(v.Encoded()) {
				return nil, errors.New("the text is not valid UTF-8")
			}
			return append(dst, v.Encoded()...), nil
		}
	case types.UUID:
		return func(dst []byte, v connectapi.Value) ([]byte, error) {
			var id uuid.UUID
			err := id.UnmarshalText(v.Encoded())
			return append(dst, id[:]...), err
		}
	case types.TimestampTz:
		return parseTime(time.RFC3339, time.Time.UnixMicro)
	case types.Timestamp:
		return parseTime("2006-01-02T15:04:05", time.Time.UnixMicro)
	case types.Date:
		return parseTime(time.DateOnly, func(t time.Time) int64 { return t.UnixMicro() / microsPerDay })
	case types.Time:
		return parseTime(time.TimeOnly, func(t time.Time) int64 { return t.Sub(t.Truncate(24 * time.Hour)).Microseconds() })
	}
	return nil
}

func parseTime(layout string, toNumber func(time.Time) int64) convertFunc {
	return func(dst []byte, v connectapi.Value) ([]byte, error) {
		t, err := time.Parse(layout, string(v.Encoded()))
		switch {
		case err != nil:
			return nil, &limitError{table.Limits{MinYear: 0, MaxYear: 9999}, fmt.Errorf("%.50q is not of the form %s", v.Encoded(), layout)}
		case t.Nanosecond()%1000 != 0:
			return nil, fmt.Errorf("%.50q is finer than the microseconds of the column", v.Encoded())
		}
		return appendInt(dst, toNumber(t)), nil
	}
}

func planDecimal(column iceberg.Type, s *connectapi.Schema) convertFunc {
	scale, err := s.Scale()
	decimal, isDecimal := column.(iceberg.DecimalType)
	if err != nil || !isDecimal && column != types.String {
		return nil
	}

	return func(dst []byte, v connectapi.Value) ([]byte, error) {
		unscaled := v.Encoded()
		if isDecimal && scale == decimal.Scale() && len(unscaled) <= 8 { // the usual case needs no big.Int
			if n := decimal128.FromI64(smallInteger(unscaled)); n.FitsInPrecision(int32(decimal.Precision())) {
				return appendDecimal(dst, n), nil
			}
		}

		if err := connectapi.CheckUnscaled(unscaled); err != nil {
			return nil, err
		}
		d := connectapi.Decimal{Unscaled: connectapi.ParseUnscaled(unscaled), Scale: scale}
		if !isDecimal {
			return append(dst, d.String()...), nil
		}
		return appendExactDecimal(dst, d, decimal)
	}
}

// smallInteger returns the number in a big-endian two's complement of at most 8 bytes.
func smallInteger(b []byte) (n int64) {
	if len(b) > 0 && b[0] >= 0x80 {
		n = -1
	}
	for _, digit := range b {
		n = n<<8 | int64(digit)
	}
	return n
}

func appendDecimalText(dst []byte, text string, column iceberg.DecimalType) ([]byte, error) {
	const maxLength = 1000
	if len(text) <= maxLength {
		if d, err := connectapi.ParseDecimal(text); err == nil {
			return appendExactDecimal(dst, d, column)
		}
	}
	return nil, fmt.Errorf("%.50q is not a decimal number", text)
}

func appendExactDecimal(dst []byte, d connectapi.Decimal, column iceberg.DecimalType) ([]byte, error) {
	rescaled, isExact := d.Rescale(column.Scale())
	if isExact && rescaled.Unscaled.BitLen() < 128 {
		if n := decimal128.FromBigInt(rescaled.Unscaled); n.FitsInPrecision(int32(column.Precision())) {
			return appendDecimal(dst, n), nil
		}
	}
	return nil, fmt.Errorf("%.80s does not fit into the type %s. If the source's column has got another scale, set "+
		"iceberg.tables.on-type-change=replace", d, column)
}
