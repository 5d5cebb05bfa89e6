package document

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"math"
	"math/big"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/internal/format/jsonvalue"
)

// lastNano is the latest time that a field of the type date_nanos holds.
var lastNano = time.Unix(0, math.MaxInt64)

// dateWriter writes the dates or timestamps of one field.
type dateWriter struct {
	*Encoder
	typ    *table.Type
	at     place
	format *dateFormat // nil for the default
	limits table.Limits
}

// addDateWriter chooses how the dates of a type are written.
func (b *builder) addDateWriter(t *table.Type, at place) {
	w := &dateWriter{Encoder: b.Encoder, typ: t, at: at, limits: table.Limits{OnlyFiniteDates: true}}
	if b.isKey { // this type knows no infinities, so they stay the distant dates that the source sends
		w.typ = &table.Type{Kind: t.Kind, Schema: t.Schema, Unit: t.Unit}
	}
	if formats, _ := at.field["format"].(string); formats != "" {
		w.format = parseDateFormat(formats, t.Kind)
	}

	switch {
	case at.kind == "date_nanos":
		w.limits.MinYear, w.limits.MaxYear = 1970, lastNano.Year()-1
	case w.format == nil || w.format.epochUnit != 0:
	case w.format.takesISO:
		w.limits.MinYear, w.limits.MaxYear = 0, 9999
	default:
		w.limits.MinYear, w.limits.MaxYear = 1, 9999
	}
	if t.Unit > 0 && w.format == nil && w.limits.MaxYear == 0 {
		b.intWriters[t] = w.appendTicks
	} else {
		b.writers[t] = w.append
	}
}

// appendTicks is a faster append for the usual case: an integer, and a field that holds all finite dates.
func (w *dateWriter) appendTicks(dst []byte, n int64) ([]byte, error) {
	switch {
	case w.typ.IsInfinite(n):
		return w.append(dst, connectapi.NewValue(w.typ.Schema, connectapi.AppendInt(nil, n)))
	case w.typ.Kind == table.Instant:
		return appendEpoch(dst, n, w.options.IsMapped), nil
	default:
		return w.appendISO(dst, w.typ.TimeAt(n)), nil
	}
}

func (w *dateWriter) append(dst []byte, v connectapi.Value) ([]byte, error) {
	isText := w.typ.IsText()
	staysInfinite := isText && w.at.takesAnyText() && bytes.HasSuffix(v.Encoded(), []byte("infinity"))
	if staysInfinite || isText && w.format == nil && w.limits.MaxYear == 0 && w.takesText(v.Encoded()) {
		return jsonvalue.AppendString(dst, v.Encoded()), nil
	}

	when, err := w.typ.Time(v)
	switch {
	case err == nil && !w.holds(when), err != nil && errors.Is(err, table.ErrInvalidDate):
		return dst, w.unfit(w.at.column, w.limits, fmt.Errorf("field %s has a date that Elasticsearch can't hold", w.at.path))
	case err != nil && isText: // Elasticsearch may know the form
		return jsonvalue.AppendString(dst, v.Encoded()), nil
	case err != nil:
		return dst, err
	}

	usual := w.appendUsual(dst, v, when)
	if w.format == nil || w.format.takes(usual[len(dst):], when) {
		return usual, nil
	}
	dst, isExact := w.format.append(dst, when)
	if !isExact {
		w.report(table.CodeValueRounded, w.at.path, "has a date format that leaves out a part of its values. "+
			"Add epoch_millis to the format in the mapping")
	}
	return dst, nil
}

// takesText reports whether a date in text has a year of four digits, and needs no other form for the default format.
func (w *dateWriter) takesText(text []byte) bool {
	text = bytes.TrimPrefix(text, []byte("-"))
	hasUsualYear := len(text) > 4 && text[4] == '-'
	return hasUsualYear && (w.typ.Kind != table.Date || !w.at.isDate()) // that is sent with a zone, but without a time
}

// holds reports whether the field holds a time.
func (w *dateWriter) holds(when time.Time) bool {
	switch {
	case when.Equal(table.Infinity) || when.Equal(table.NegativeInfinity):
		return false
	case w.limits.MaxYear == 0:
		return true
	case w.at.kind == "date_nanos":
		return when.Unix() >= 0 && !when.After(lastNano)
	}
	return w.limits.MinYear <= when.Year() && when.Year() <= w.limits.MaxYear
}

// appendUsual appends a time in a form that the default format takes.
func (w *dateWriter) appendUsual(dst []byte, v connectapi.Value, when time.Time) []byte {
	switch t := w.typ; {
	case t.IsText() && (w.takesText(v.Encoded()) || w.at.takesAnyText() || w.at.kind == "" && t.Kind != table.Instant):
		return jsonvalue.AppendString(dst, v.Encoded())
	case t.Kind == table.Instant && t.Unit > 0:
		return appendEpoch(dst, when.UnixMilli(), w.options.IsMapped)
	}
	return w.appendISO(dst, when)
}

// appendISO appends a time as in ISO 8601. Elasticsearch reads only years of four digits, so others become milliseconds.
func (w *dateWriter) appendISO(dst []byte, when time.Time) []byte {
	const firstSecond, lastSecond = -62167219200, 253402300799 // of the years 0 and 9999

	switch second := when.Unix(); {
	case second < firstSecond || second > lastSecond:
		return strconv.AppendInt(dst, when.UnixMilli(), 10)
	case w.typ.Kind == table.Date:
		return append(table.AppendDate(append(dst, '"'), when), '"')
	}
	return append(table.AppendTimestamp(append(dst, '"'), when), 'Z', '"')
}

// appendEpoch appends a number of units since 1970. A date takes one of four digits for a year, unless it has a fraction.
// MySQL's least TIMESTAMP is 1000 milliseconds.
func appendEpoch(dst []byte, n int64, isForDate bool) []byte {
	dst = strconv.AppendInt(dst, n, 10)
	if size := max(n, -n); isForDate && 1000 <= size && size <= 9999 {
		dst = append(dst, ".0"...)
	}
	return dst
}

// dateFormat is what the sink can write of the formats in the mapping of a date.
type dateFormat struct {
	takesISO  bool          // with any number of digits after the second
	epochUnit time.Duration // of the first format that takes a number, or 0
	layouts   []string      // for package time; the most exact one is first
}

// namedFormats has the patterns of some of Elasticsearch's built-in formats.
var namedFormats = map[string]string{
	"date":                             "yyyy-MM-dd",
	"year_month_day":                   "yyyy-MM-dd",
	"date_hour_minute":                 "yyyy-MM-dd'T'HH:mm",
	"date_hour_minute_second":          "yyyy-MM-dd'T'HH:mm:ss",
	"date_hour_minute_second_millis":   "yyyy-MM-dd'T'HH:mm:ss.SSS",
	"date_hour_minute_second_fraction": "yyyy-MM-dd'T'HH:mm:ss.SSS",
	"date_time":                        "yyyy-MM-dd'T'HH:mm:ss.SSSXXX",
	"date_time_no_millis":              "yyyy-MM-dd'T'HH:mm:ssXXX",
	"basic_date":                       "yyyyMMdd",
	"basic_date_time":                  "yyyyMMdd'T'HHmmss.SSSXX",
	"basic_date_time_no_millis":        "yyyyMMdd'T'HHmmssXX",
}

// layoutParts translates Java's patterns. All times are in UTC.
var layoutParts = map[string]string{
	"yyyy": "2006", "uuuu": "2006", "MMM": "Jan", "MM": "01", "M": "1", "dd": "02", "d": "2",
	"HH": "15", "H": "15", "mm": "04", "ss": "05", "'T'": "T", "'Z'": "Z",
	"X": "Z07", "XX": "Z0700", "XXX": "Z07:00", "Z": "-0700", "xxx": "-07:00",
}

var patternPart = regexp.MustCompile(`[.,]S{1,9}|'[^']*'|y+|u+|M+|d+|H+|m+|s+|X+|x+|Z+|[^-/:., ]`)

// layoutOf returns the layout for one of Java's patterns, and whether it knows all its parts.
func layoutOf(pattern string) (layout string, isKnown bool) {
	isKnown = true
	layout = patternPart.ReplaceAllStringFunc(pattern, func(part string) string {
		if part[0] == '.' || part[0] == ',' {
			return strings.ReplaceAll(part, "S", "0")
		}
		isKnown = isKnown && layoutParts[part] != ""
		return layoutParts[part]
	})
	return layout, isKnown
}

// parseDateFormat reads formats such as yyyy-MM-dd||epoch_millis for values of a kind. It returns nil if it knows none.
func parseDateFormat(formats string, kind table.Kind) *dateFormat {
	f := &dateFormat{}
	for format := range strings.SplitSeq(formats, "||") {
		name := strings.TrimPrefix(format, "strict_")
		layout, isKnown := layoutOf(cmp.Or(namedFormats[name], format))
		if isKnown {
			f.layouts = append(f.layouts, layout)
		}

		mayBeISO := !isKnown && (strings.HasPrefix(name, "yyyy-MM-dd") || strings.HasPrefix(name, "uuuu-MM-dd")) &&
			strings.Contains(name, "'T'")
		switch {
		case name == "epoch_millis":
			f.epochUnit = cmp.Or(f.epochUnit, time.Millisecond)
		case name == "epoch_second":
			f.epochUnit = cmp.Or(f.epochUnit, time.Second)
		case name == "date_time" && kind != table.Date, name == "iso8601", strings.HasPrefix(name, "date_optional_time"), mayBeISO:
			f.takesISO = true
		}
	}

	sample := time.Date(2001, time.November, 22, 13, 44, 55, 123456789, time.UTC)
	slices.SortStableFunc(f.layouts, func(a, b string) int { return readBack(sample, b).Compare(readBack(sample, a)) })
	if !f.takesISO && f.epochUnit == 0 && f.layouts == nil {
		return nil
	}
	return f
}

// readBack returns what is left of a time in a layout.
func readBack(when time.Time, layout string) time.Time {
	left, _ := time.Parse(layout, when.Format(layout)) // the zero time is not exact either
	return left
}

// takes reports whether one of the formats reads the JSON of a time.
func (f *dateFormat) takes(usual []byte, when time.Time) bool {
	if usual[0] != '"' {
		return f.epochUnit == time.Millisecond
	}

	isSame := func(layout string) bool { return when.Format(layout) == string(usual[1:len(usual)-1]) }
	return f.takesISO || slices.ContainsFunc(f.layouts, isSame)
}

// append appends a time in the most exact of the formats, and reports whether that has it to the millisecond.
func (f *dateFormat) append(dst []byte, when time.Time) (_ []byte, isExact bool) {
	if f.epochUnit != 0 {
		return appendExactEpoch(dst, when, f.epochUnit), true
	}

	layout := time.RFC3339Nano
	if !f.takesISO {
		layout = f.layouts[0]
	}
	dst = append(when.AppendFormat(append(dst, '"'), layout), '"')
	return dst, when.Sub(readBack(when, layout)).Abs() < time.Millisecond
}

// appendExactEpoch appends the seconds or milliseconds since 1970, with a fraction if there is one.
func appendExactEpoch(dst []byte, when time.Time, unit time.Duration) []byte {
	whole := when.UnixMilli()
	if unit == time.Second {
		whole = when.Unix()
	}
	if when.Nanosecond()%int(unit) == 0 {
		return appendEpoch(dst, whole, true)
	}

	exact := new(big.Rat).Add(big.NewRat(whole, 1), big.NewRat(int64(when.Nanosecond()%int(unit)), int64(unit)))
	digits, _ := exact.FloatPrec() // the unit is a power of ten, so they end
	return append(dst, exact.FloatString(digits)...)
}
