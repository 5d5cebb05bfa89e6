package javatext

import (
	"cmp"
	"encoding/base64"
	"fmt"
	"strconv"
	"strings"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
)

const millisPerDay = 24 * 60 * 60 * 1000

// Append appends the text of a value that has a primitive schema and is not null. Bytes become base64.
func Append(dst []byte, v connectapi.Value) ([]byte, error) {
	switch s := v.Schema(); {
	case IsTime(s):
		millis, err := Millis(v)
		return appendTime(dst, millis), err
	case s.Type() <= connectapi.TypeInt64:
		n, err := v.Int64()
		return strconv.AppendInt(dst, n, 10), err
	case s.Type() != connectapi.TypeBytes:
		return v.AppendText(dst)
	case s.Name() == connectapi.DecimalName:
		scale, err := s.Scale()
		if err := cmp.Or(err, connectapi.CheckUnscaled(v.Encoded())); err != nil {
			return dst, err
		}
		return appendDecimal(dst, connectapi.Decimal{Unscaled: connectapi.ParseUnscaled(v.Encoded()), Scale: scale}), nil
	}
	return base64.StdEncoding.AppendEncode(dst, v.Encoded()), nil
}

// IsTime reports whether a schema is Kafka's Date, Time or Timestamp. In Java their values are all a java.util.Date.
func IsTime(s *connectapi.Schema) bool {
	name := s.Name()
	return name == connectapi.DateName || name == connectapi.TimeName || name == connectapi.TimestampName
}

// Millis returns a Date, a Time or a Timestamp in milliseconds since 1970.
func Millis(v connectapi.Value) (int64, error) {
	n, err := v.Int64()
	if v.Schema().Name() == connectapi.DateName {
		n *= millisPerDay
	}
	return n, err
}

// appendTime chooses the form by the value and not by the schema, as Java does. But a time before 1970 keeps its date.
func appendTime(dst []byte, millis int64) []byte {
	layout := "2006-01-02T15:04:05.000Z"
	switch {
	case 0 <= millis && millis < millisPerDay:
		layout = "15:04:05.000Z"
	case millis%millisPerDay == 0:
		layout = time.DateOnly
	}
	return time.UnixMilli(millis).UTC().AppendFormat(dst, layout)
}

// appendDecimal appends a number as BigDecimal.toString does: with an exponent if it is tiny or its scale is negative.
func appendDecimal(dst []byte, d connectapi.Decimal) []byte {
	digits := len(strings.TrimPrefix(d.Unscaled.String(), "-"))
	exponent := digits - 1 - d.Scale
	if d.Scale >= 0 && exponent >= -6 {
		return append(dst, d.String()...)
	}
	return fmt.Appendf(dst, "%sE%+d", connectapi.Decimal{Unscaled: d.Unscaled, Scale: digits - 1}, exponent)
}
