package table

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"math"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
)

// infiniteYear is later than the dates of any database.
const infiniteYear = 999_999_999

// [Type.Time] returns these for PostgreSQL's infinity and -infinity. They come after and before all other times.
var (
	Infinity         = time.Date(infiniteYear, time.January, 1, 0, 0, 0, 0, time.UTC)
	NegativeInfinity = time.Date(-infiniteYear, time.January, 1, 0, 0, 0, 0, time.UTC)
)

// Debezium sends these in the place of the infinities. The dates come from an overflow, so both are in the past.
var (
	sentInfiniteDate         = time.Date(-5877611, time.June, 21, 0, 0, 0, 0, time.UTC)
	sentNegativeInfiniteDate = time.Date(-5877611, time.June, 22, 0, 0, 0, 0, time.UTC)
	sentInfiniteTime         = time.UnixMicro(9223372036825200000)
	sentNegativeInfiniteTime = time.UnixMicro(-9223372036832400000)
)

// ErrInvalidDate is the error for a date that no calendar has, such as MySQL's 0000-00-00.
var ErrInvalidDate = errors.New("no calendar has the date")

const secondsPerDay = int64(day / time.Second)

func infinitiesIn(unit time.Duration) (positive, negative int64) {
	switch unit {
	case day:
		return ticksOf(sentInfiniteDate, unit), ticksOf(sentNegativeInfiniteDate, unit)
	case time.Nanosecond:
		return math.MaxInt64, math.MinInt64
	}
	return ticksOf(sentInfiniteTime, unit), ticksOf(sentNegativeInfiniteTime, unit)
}

// ticksOf returns the whole units from 1970 until a time.
func ticksOf(t time.Time, unit time.Duration) int64 {
	if unit == day {
		return t.Truncate(day).Unix() / secondsPerDay
	}
	return t.Unix()*int64(time.Second/unit) + int64(t.Nanosecond())/int64(unit)
}

// IsInfinite reports whether the integer of a Date, a Timestamp or an Instant stands for an infinity.
func (t *Type) IsInfinite(n int64) bool {
	return (n == t.infinity || n == t.negativeInfinity) && n != 0
}

// Time returns a Date, a Timestamp or an Instant, which must not be null. One without a zone is returned as if it were in
// UTC. The result may be [Infinity] or [NegativeInfinity].
func (t *Type) Time(v connectapi.Value) (time.Time, error) {
	if t.Unit > 0 {
		n, err := v.Int64()
		return t.TimeAt(n), err
	}

	read := structuredTime
	if t.IsText() {
		if at, ok := parseUsualTimestamp(v.Encoded()); ok {
			return at, nil
		}
		read = t.timeInText
	}
	switch at, err := read(v); {
	case err != nil:
		return time.Time{}, err
	case at.Equal(sentInfiniteDate), at.Equal(sentInfiniteTime):
		return Infinity, nil
	case at.Equal(sentNegativeInfiniteDate), at.Equal(sentNegativeInfiniteTime):
		return NegativeInfinity, nil
	default:
		return at, nil
	}
}

// TimeAt is like [Type.Time] for a type with a Unit, whose integer the caller has read.
func (t *Type) TimeAt(n int64) time.Time {
	switch {
	case t.IsInfinite(n) && n == t.infinity:
		return Infinity
	case t.IsInfinite(n):
		return NegativeInfinity
	case t.Unit == day:
		return time.Unix(n*secondsPerDay, 0).UTC()
	case t.Unit == time.Millisecond:
		return time.UnixMilli(n).UTC()
	case t.Unit == time.Microsecond:
		return time.UnixMicro(n).UTC()
	}
	return time.Unix(0, n).UTC()
}

func (t *Type) timeInText(v connectapi.Value) (time.Time, error) {
	text := v.Encoded()
	if t.Kind == Date {
		text = bytes.TrimSuffix(text, []byte("Z")) // Debezium adds it
	}

	at, _, err := ParseTimestamp(string(text))
	return at, err
}

// structuredTime reads a date or a timestamp of time.precision.mode=structured.
func structuredTime(v connectapi.Value) (time.Time, error) {
	if special, err := v.Field("specialValue"); err == nil && !special.IsNull() {
		if text := bytes.ToLower(special.Encoded()); bytes.HasPrefix(text, []byte("-")) || bytes.HasPrefix(text, []byte("neg")) {
			return NegativeInfinity, nil
		}
		return Infinity, nil
	}

	n, err := partsOf(v, "year", "month", "day", "hour", "minute", "second", "nanos", "offsetSeconds")
	if err != nil {
		return time.Time{}, err
	}
	at := time.Date(n[0], time.Month(n[1]), n[2], n[3], n[4], n[5], n[6], time.UTC)
	if int(at.Month()) != n[1] || at.Day() != n[2] {
		return time.Time{}, ErrInvalidDate
	}
	return at.Add(-time.Duration(n[7]) * time.Second), nil
}

// partsOf returns up to eight integer fields of a struct. Those that are null or missing are 0.
func partsOf(v connectapi.Value, names ...string) (parts [8]int, err error) {
	for i, name := range names {
		n, fieldErr := optionalInt(v, name)
		parts[i], err = int(n), cmp.Or(err, fieldErr)
	}
	return parts, err
}

// Ticks returns a Time or a Duration, which must not be null, as a number of units. A time.Duration holds only 292 years.
func (t *Type) Ticks(v connectapi.Value) (n int64, unit time.Duration, err error) {
	switch {
	case t.Unit > 0:
		n, err = v.Int64()
		return n, t.Unit, err
	case t.IsText():
		d, err := parseClock(string(bytes.TrimSuffix(v.Encoded(), []byte("Z"))))
		return int64(d), time.Nanosecond, err
	}

	const secondsPerMonth = 2_629_800 // 30.4375 days, as in Debezium's MicroDuration
	p, err := partsOf(v, "years", "months", "days", "hours", "minutes", "seconds", "nanos")
	seconds := int64(p[0]*12+p[1])*secondsPerMonth + int64(p[2])*secondsPerDay + int64(p[3]*3600+p[4]*60+p[5])
	if size := max(seconds, -seconds); size >= math.MaxInt64/1_000_000-10_000 {
		return 0, 0, fmt.Errorf("a duration of %d seconds is too long for microseconds", seconds)
	}
	return seconds*1_000_000 + int64(p[6]/1000), time.Microsecond, err
}

// IsTimeOfDay reports whether so many units are at least 00:00:00 and less than 24:00:00.
func IsTimeOfDay(n int64, unit time.Duration) bool {
	return n >= 0 && n < int64(day/unit)
}

// AppendClock appends a time of day or a duration, such as 09:30:00.25. It may be negative, or have more than 24 hours.
func AppendClock(dst []byte, n int64, unit time.Duration) []byte {
	size := uint64(n)
	if n < 0 {
		dst, size = append(dst, '-'), -size
	}

	perSecond := uint64(time.Second / unit)
	seconds := size / perSecond
	dst = append(appendPadded(dst, seconds/3600, 2), ':')
	dst = append(appendPadded(dst, seconds/60%60, 2), ':')
	return appendFraction(appendPadded(dst, seconds%60, 2), size%perSecond*uint64(unit))
}

func appendFraction(dst []byte, nanos uint64) []byte {
	const firstDigit = 100_000_000
	if nanos == 0 {
		return dst
	}

	for dst = append(dst, '.'); nanos > 0; nanos = nanos % firstDigit * 10 {
		dst = append(dst, byte('0'+nanos/firstDigit))
	}
	return dst
}

// AppendDate appends the date of a time as in ISO 8601, such as 2024-02-29. Years before 0 and after 9999 have a sign.
func AppendDate(dst []byte, t time.Time) []byte {
	year, month, dayOfMonth := t.Date()
	switch {
	case year < 0:
		dst, year = append(dst, '-'), -year
	case year > 9999:
		dst = append(dst, '+')
	}

	y, m, d := uint(year)%100, uint(month), uint(dayOfMonth)
	dst = appendPadded(dst, uint64(year)/100, 2)
	return append(dst, byte('0'+y/10), byte('0'+y%10), '-', byte('0'+m/10), byte('0'+m%10), '-', byte('0'+d/10), byte('0'+d%10))
}

func appendTwoDigits(dst []byte, n int) []byte {
	return append(dst, byte('0'+n/10), byte('0'+n%10))
}

// AppendTimestamp appends a time without its zone, such as 2024-02-29T09:30:00.25.
func AppendTimestamp(dst []byte, t time.Time) []byte {
	hour, minute, second := t.Clock()
	dst = appendTwoDigits(append(AppendDate(dst, t), 'T'), hour)
	dst = appendTwoDigits(append(dst, ':'), minute)
	dst = appendTwoDigits(append(dst, ':'), second)
	return appendFraction(dst, uint64(t.Nanosecond()))
}
