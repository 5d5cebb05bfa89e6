package tables

import (
	"bytes"
	"errors"
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connectors/clickhouse/internal/server"
)

var errOutOfRange = errors.New("the value is out of its range. Give the column a wider type")

// yearRanges has the first and the last year that the types hold wholly.
var yearRanges = map[string][2]int{
	"Date":       {1970, 2148},
	"DateTime":   {1970, 2105},
	"Date32":     {server.Limits.MinYear, server.Limits.MaxYear},
	"DateTime64": {server.Limits.MinYear, server.Limits.MaxYear},
}

// encoderFor returns the function that appends the values of a type as JSON for a column.
func encoderFor(t *table.Type, column server.Type) table.AppendFunc {
	_, isInteger := server.IntegerRanges[column.Name]
	_, hasDate := yearRanges[column.Name]
	isEncodedAsInteger := t.Kind.IsInteger() || t.Unit > 0

	switch {
	case strings.HasSuffix(column.Name, "String"):
		return textEncoder(t)
	case isInteger && (isEncodedAsInteger || t.Kind == table.Bool || t.Kind == table.Decimal):
		return integerEncoder(t, column.Name)
	case hasDate && (t.Kind.HasDate() || t.Kind.IsInteger()):
		return timeEncoder(t, column)
	case column.Name == "Decimal" && t.Kind == table.Decimal:
		return decimalEncoder(t, column)
	case t.Kind == table.Float32, t.Kind == table.Float64: // the server reads NaN and Inf
		return t.AppendText
	}
	return table.NewJSONEncoder(t, table.JSONOptions{EmbedsJSON: true}).Append
}

func textEncoder(t *table.Type) table.AppendFunc {
	if t.Kind == table.Bytes || t.Kind == table.String {
		return func(dst []byte, v connectapi.Value) ([]byte, error) { return appendString(dst, v.Encoded()), nil }
	}

	var text []byte
	appendText := server.TextOf(t)
	return func(dst []byte, v connectapi.Value) (_ []byte, err error) {
		text, err = appendText(text[:0], v)
		return appendString(dst, text), err
	}
}

// appendString appends any bytes as a string. The server does not ask for UTF-8.
func appendString(dst, text []byte) []byte {
	const digits = "0123456789abcdef"
	dst = append(dst, '"')
	start := 0
	for i, b := range text {
		if b < ' ' || b == '"' || b == '\\' {
			dst = append(append(dst, text[start:i]...), '\\', 'u', '0', '0', digits[b>>4], digits[b&15])
			start = i + 1
		}
	}
	return append(append(dst, text[start:]...), '"')
}

// integerEncoder writes a date or a time as the number that the record has.
func integerEncoder(t *table.Type, column string) table.AppendFunc {
	bounds := server.IntegerRanges[column]
	return func(dst []byte, v connectapi.Value) ([]byte, error) {
		n, isBeyondInt64, err := integerOf(t, v)
		switch {
		case err != nil:
			return dst, err
		case isBeyondInt64 && column == "UInt64":
			return strconv.AppendUint(dst, uint64(n), 10), nil
		case isBeyondInt64 || n < bounds[0] || n > bounds[1]:
			return dst, errOutOfRange
		}
		return strconv.AppendInt(dst, n, 10), nil
	}
}

// integerOf returns the bits of an integer, and whether that is 2^63 or more.
func integerOf(t *table.Type, v connectapi.Value) (n int64, isBeyondInt64 bool, err error) {
	switch t.Kind {
	case table.Bool:
		isTrue, err := v.Bool()
		if isTrue {
			n = 1
		}
		return n, false, err

	case table.Decimal:
		text, err := t.AppendText(nil, v)
		whole, fraction, _ := strings.Cut(string(text), ".")
		if err != nil || strings.Trim(fraction, "0") != "" {
			return 0, false, errors.Join(err, errors.New("the value is no integer"))
		}
		if n, err := strconv.ParseInt(whole, 10, 64); err == nil {
			return n, false, nil
		}
		if unsigned, err := strconv.ParseUint(whole, 10, 64); err == nil {
			return int64(unsigned), true, nil
		}
		return 0, false, errOutOfRange
	}

	n, err = v.Int64()
	return n, t.IsUnsigned && n < 0, err
}

func timeEncoder(t *table.Type, column server.Type) table.AppendFunc {
	const lastYearInNanos = 2261
	years, hasTime := yearRanges[column.Name], strings.HasPrefix(column.Name, "DateTime")
	if column.Scale == 9 {
		years[1] = lastYearInNanos
	}

	return func(dst []byte, v connectapi.Value) ([]byte, error) {
		at, err := timeOf(t, v, column)
		switch at = at.UTC(); {
		case err != nil:
			return dst, err
		case at.Year() < years[0] || at.Year() > years[1]:
			return dst, errOutOfRange
		case hasTime:
			return append(table.AppendTimestamp(append(dst, '"'), at), 'Z', '"'), nil
		}
		return append(table.AppendDate(append(dst, '"'), at), '"'), nil
	}
}

// timeOf returns the time of a value. A plain integer counts the units of the column since 1970.
func timeOf(t *table.Type, v connectapi.Value, column server.Type) (time.Time, error) {
	const secondsOfDay = 24 * 60 * 60
	if t.Kind.HasDate() {
		return t.Time(v)
	}

	n, err := v.Int64()
	if !strings.HasPrefix(column.Name, "DateTime") {
		return time.Unix(min(max(n, math.MinInt32), math.MaxInt32)*secondsOfDay, 0), err
	}
	perSecond := int64(math.Pow10(column.Scale))
	return time.Unix(n/perSecond, n%perSecond*(int64(time.Second)/perSecond)), err
}

func decimalEncoder(t *table.Type, column server.Type) table.AppendFunc {
	return func(dst []byte, v connectapi.Value) ([]byte, error) {
		start := len(dst)
		dst, err := t.AppendText(dst, v)
		if err != nil {
			return dst, err
		}

		whole, fraction, _ := bytes.Cut(dst[start:], []byte("."))
		if digits := len(bytes.TrimRight(fraction, "0")); digits > column.Scale {
			return dst, fmt.Errorf("the value has %d digits after its point. Give the column a larger scale", digits)
		}
		if len(bytes.TrimLeft(whole, "-0")) > column.Precision-column.Scale {
			return dst, errOutOfRange
		}
		return dst, nil
	}
}
