package tablescan

import (
	"bytes"
	"encoding/hex"
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/table"
)

// AppendValue appends the canonical text of a value that is not null. It is that of [table.Type.AppendText], except for this:
//
//	Decimal, Bits   no zeros that do not change the value
//	Float           0 for -0
//	JSON            sorted members, no spaces, and numbers that are no integers as doubles
//	Interval        months, days and seconds: P14M3DT6.5S
//	ZonedTime       the offset in seconds: 10:00:00+3600
//	Geometry        no reference system
//	Array           see [AppendList]
//	Map, Struct     see [AppendEntries]
//
// The text keeps the [table.Details] that the type has, here and in all other functions that make canonical texts.
func AppendValue(dst []byte, t *table.Type, v connectapi.Value) []byte {
	switch k := t.Kind; {
	case k == table.Array, k == table.Map, k == table.Struct:
		return appendParts(dst, t, v)
	case k == table.Geometry:
		wkb, srid, _ := t.Geometry(v)
		return AppendShape(dst, t, wkb, srid)
	case t.IsText() && k != table.Date && k != table.Time && k != table.Duration && k != table.Instant && k != table.Timestamp:
		return AppendText(dst, t, v.Encoded())
	case k == table.Instant && t.IsText():
		if usual, isUsual := appendUsualTime(dst, k, v.Encoded()); isUsual {
			return usual
		}
	case k == table.Float32, k == table.Float64:
		f, _ := v.Float64()
		return AppendFloat(dst, t, f)
	}

	extended, err := t.AppendText(dst, v)
	switch text := extended[min(len(dst), len(extended)):]; {
	case err != nil:
		return hex.AppendEncode(dst, v.Encoded())
	case t.Kind == table.Decimal:
		return extended[:len(dst)+len(trimScale(t, text))]
	case t.Kind == table.Bits:
		return appendBits(extended[:len(dst)], text)
	}
	return extended
}

// AppendText appends the canonical text for one that a database has printed, or that [table.Type.AppendText] has made. Bytes
// and shapes must be in hexadecimal digits. An array, a map or a struct must be JSON.
func AppendText(dst []byte, t *table.Type, text []byte) []byte {
	switch t.Kind {
	case table.Bool:
		if isTrue, err := strconv.ParseBool(string(text)); err == nil {
			return strconv.AppendBool(dst, isTrue)
		}
	case table.Float32, table.Float64:
		if t.Kind == table.Float64 && isShortestDouble(text) {
			break
		}
		if f, err := strconv.ParseFloat(string(text), 64); err == nil {
			return AppendFloat(dst, t, nearestFloat(t, text, f))
		}
	case table.Decimal:
		return appendDecimal(dst, t, text)
	case table.Bits:
		return appendBits(dst, text)
	case table.Date, table.Timestamp, table.Instant:
		return appendTimeText(dst, t, text)
	case table.Time, table.Duration:
		if n, err := strconv.ParseInt(string(text), 10, 64); err == nil && t.Unit > 0 {
			return table.AppendClock(dst, n, t.Unit)
		}
		return append(dst, trimFraction(bytes.TrimSuffix(text, []byte("Z")))...)
	case table.ZonedTime:
		if clock, offset, _, err := table.ParseTimeOfDay(string(text)); err == nil {
			return fmt.Appendf(table.AppendClock(dst, int64(clock), time.Nanosecond), "%+d", offset/time.Second)
		}
	case table.Interval:
		return appendInterval(dst, text)
	case table.JSON:
		return appendDocument(dst, text, t.Details)
	case table.Geometry:
		return appendShapeText(dst, t, text)
	case table.Array, table.Map, table.Struct:
		return AppendJSON(dst, t, text)
	}
	return append(dst, text...)
}

// isShortestDouble recognizes most texts that are canonical already. No two numbers with up to 15 digits have the same double.
func isShortestDouble(text []byte) bool {
	const exactDigits = 15
	digits, _ := bytes.CutPrefix(text, []byte("-"))
	if len(digits) == 0 || len(digits) > exactDigits || digits[0] < '1' {
		return false
	}

	hasPoint := false
	for _, c := range digits {
		if c == '.' && !hasPoint {
			hasPoint = true
		} else if c < '0' || c > '9' {
			return false
		}
	}
	return !hasPoint || digits[len(digits)-1] > '0'
}

// nearestFloat avoids rounding a text twice.
func nearestFloat(t *table.Type, text []byte, double float64) float64 {
	if t.Kind == table.Float32 {
		double, _ = strconv.ParseFloat(string(text), 32)
	}
	return double
}

// AppendFloat appends the canonical text of a Float32 or a Float64.
func AppendFloat(dst []byte, t *table.Type, f float64) []byte {
	switch {
	case f == 0 && !t.Details.Has(table.KeepsNegativeZero):
		return append(dst, '0')
	case t.Kind == table.Float32:
		return table.AppendFloat(dst, f, 32)
	}
	return table.AppendFloat(dst, f, 64)
}

// trimFraction removes the zeros at the end of a fraction, and a point without digits.
func trimFraction(text []byte) []byte {
	if bytes.IndexByte(text, '.') < 0 {
		return text
	}

	end := len(text)
	for text[end-1] == '0' {
		end--
	}
	if text[end-1] == '.' {
		end--
	}
	return text[:end]
}

func appendDecimal(dst []byte, t *table.Type, text []byte) []byte {
	if bytes.IndexByte(text, 'e') < 0 && bytes.IndexByte(text, 'E') < 0 {
		return append(dst, trimScale(t, text)...)
	}
	if f, err := strconv.ParseFloat(string(text), 64); err == nil { // the target has stored a double
		return strconv.AppendFloat(dst, f, 'f', -1, 64)
	}
	return append(dst, text...)
}

func appendBits(dst, digits []byte) []byte {
	if digits = bytes.TrimLeft(digits, "0"); len(digits) == 0 {
		return append(dst, '0')
	}
	return append(dst, digits...)
}

// AppendTime appends the canonical text of a Date, a Timestamp or an Instant, which is given in UTC.
func AppendTime(dst []byte, t *table.Type, at time.Time) []byte {
	switch {
	case at.Equal(table.Infinity):
		return append(dst, "infinity"...)
	case at.Equal(table.NegativeInfinity):
		return append(dst, "-infinity"...)
	case t.Kind == table.Instant:
		return append(table.AppendTimestamp(dst, at), 'Z')
	case t.Kind == table.Date && at.Equal(at.Truncate(24*time.Hour)):
		return table.AppendDate(dst, at)
	}
	return table.AppendTimestamp(dst, at)
}

func appendTimeText(dst []byte, t *table.Type, text []byte) []byte {
	if usual, isUsual := appendUsualTime(dst, t.Kind, text); isUsual {
		return usual
	}

	plain := text
	if t.Kind == table.Date {
		plain = bytes.TrimSuffix(text, []byte("Z"))
	}
	if at, _, err := table.ParseTimestamp(string(plain)); err == nil {
		return AppendTime(dst, t, at)
	}
	return append(dst, text...)
}

// appendUsualTime is the fast way for a time in UTC whose year has four digits.
func appendUsualTime(dst []byte, kind table.Kind, text []byte) (_ []byte, isUsual bool) {
	const dateEnd, secondsEnd = len("2024-01-31"), len("2024-01-31T10:00:00")
	if len(text) < dateEnd || text[4] != '-' || text[7] != '-' {
		return dst, false
	}
	if kind == table.Date && len(text) == dateEnd {
		return append(dst, text...), true
	}
	if kind == table.Date || len(text) < secondsEnd || text[13] != ':' || text[16] != ':' {
		return dst, false
	}

	end := secondsEnd
	for end < len(text) && (text[end] == '.' || '0' <= text[end] && text[end] <= '9') {
		end++
	}
	switch string(text[end:]) {
	case "", "Z", "+00":
	default:
		return dst, false
	}

	dst = append(append(append(dst, text[:dateEnd]...), 'T'), trimFraction(text[dateEnd+1:end])...)
	if kind == table.Instant {
		dst = append(dst, 'Z')
	}
	return dst, true
}

// Both patterns have groups for years, months, days, a sign for all that follows, hours, minutes and seconds.
var (
	isoInterval = regexp.MustCompile(`^P(?:(-?\d+)Y)?(?:(-?\d+)M)?(?:(-?\d+)D)?()(?:T(?:(-?\d+)H)?(?:(-?\d+)M)?(?:(-?[\d.]+)S)?)?$`)
	sqlInterval = regexp.MustCompile(`^(?:([+-]?\d+) years? ?)?(?:([+-]?\d+) mons? ?)?(?:([+-]?\d+) days? ?)?` +
		`(?:([+-]?)(\d+):(\d+):([\d.]+))?$`)
)

func appendInterval(dst, text []byte) []byte {
	parts := isoInterval.FindStringSubmatch(string(text))
	if parts == nil {
		parts = sqlInterval.FindStringSubmatch(string(text))
	}
	if parts == nil {
		return append(dst, text...)
	}

	number := func(text string) int64 {
		n, _ := strconv.ParseInt(text, 10, 64)
		return n
	}
	whole, fraction, _ := strings.Cut(parts[7], ".")
	micros := (number(parts[5])*60+number(parts[6]))*60_000_000 + number(whole+(fraction + "000000")[:6])

	sign := ""
	if micros != 0 && (micros < 0) != (parts[4] == "-") {
		sign = "-"
	}
	micros = max(micros, -micros)
	seconds := trimFraction(fmt.Appendf(nil, "%s%d.%06d", sign, micros/1_000_000, micros%1_000_000))
	return fmt.Appendf(dst, "P%dM%dDT%sS", 12*number(parts[1])+number(parts[2]), number(parts[3]), seconds)
}
