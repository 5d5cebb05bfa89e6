package cells

import (
	"bytes"
	"errors"
	"strconv"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connectors/sql/internal/sqldb"
)

const day = 24 * time.Hour

var (
	errYear      = errors.New("its year is not between 0 and 9999")
	errBeyondDay = errors.New("it is negative, or more than 24:00:00")
	errTimeOfDay = errors.New("its time of day would be lost; give the column a type with a time")
	errDate      = errors.New("its date would be lost; give the column a type with a date")
	errNoDate    = errors.New("it has no date; give the column a type for a time of day")
	errNoYear    = errors.New("it is not the date on which a year begins; give the column a type with a date")
	errNoUnit    = errors.New("a number has no unit of time; give the records a schema, or use timestamp.fields.list")
)

// takesOnlyTimes reports whether the database reads each cell of the column as a date or a time. SQLite stores any.
func (e *Encoder) takesOnlyTimes() bool {
	return IsTemporal(e.column.Kind) && e.dialect != sqldb.SQLite
}

// appendTemporal appends a date, a time, a timestamp or a duration. A column of numbers gets the number of the record.
func (e *Encoder) appendTemporal(dst []byte, v connectapi.Value) ([]byte, error) {
	switch f, c := &e.field, e.column; {
	case f.IsText() && IsTemporal(c.Kind) && !isSentInfinity(f, v):
		return e.appendTimeText(dst, v.Encoded())
	case f.IsText() && c.Kind == table.Duration: // Debezium adds a Z to its times
		return append(dst, bytes.TrimSuffix(v.Encoded(), []byte("Z"))...), nil
	case f.IsText() && !IsTemporal(c.Kind):
		return append(dst, v.Encoded()...), nil
	case c.Type == "year" && e.dialect.IsMySQL():
		return e.appendYear(dst, v)
	case c.Kind.IsNumber():
		n, err := v.Int64()
		if c.Kind == table.Decimal && f.Kind == table.Date && e.dialect == sqldb.SQLite {
			n *= day.Milliseconds() // Confluent's sink has written those into such columns
		}
		return strconv.AppendInt(dst, n, 10), err
	case !f.Kind.HasDate():
		return e.appendClock(dst, v)
	}

	t, err := e.field.Time(v)
	if err != nil {
		return nil, err
	}
	return e.appendTimestamp(dst, t, e.field.Kind)
}

// isSentInfinity reports whether a text is one of the dates that Debezium sends for an infinity. Only their years have a sign.
func isSentInfinity(f *Field, v connectapi.Value) bool {
	if text := v.Encoded(); !f.Kind.HasDate() || len(text) == 0 || text[0] != '+' && text[0] != '-' {
		return false
	}
	t, _ := f.Time(v)
	return t.Equal(table.Infinity) || t.Equal(table.NegativeInfinity)
}

// appendClock appends a time of day or a duration.
func (e *Encoder) appendClock(dst []byte, v connectapi.Value) ([]byte, error) {
	n, unit, err := e.field.Ticks(v)
	if err != nil {
		return nil, err
	}
	if e.field.Kind == table.Time {
		n = e.localTime(n)
	}

	switch isOnlyForDays := isTimeOfDay(e.column.Kind) && e.takesOnlyTimes() && !e.dialect.IsMySQL(); {
	case e.field.Kind == table.Time && e.column.Kind == table.Timestamp:
		perSecond := int64(time.Second / unit)
		return e.appendTimestamp(dst, time.Unix(n/perSecond, n%perSecond*int64(unit)).UTC(), table.Time)
	case e.takesOnlyTimes() && !isTimeOfDay(e.column.Kind): // MySQL would take 10:11:12 for a day in 2010
		return nil, errNoDate
	case isOnlyForDays && (n < 0 || n > int64(day/unit)):
		return nil, errBeyondDay
	}
	return table.AppendClock(dst, n, unit), nil
}

// appendYear appends a date for MySQL's YEAR, which the JDBC source sends as its first day.
func (e *Encoder) appendYear(dst []byte, v connectapi.Value) ([]byte, error) {
	if e.field.Kind != table.Date {
		return nil, errNoYear
	}
	date, err := e.field.Time(v)
	if err != nil || date.YearDay() != 1 || date.Year() < 100 { // MySQL takes 24 for 2024
		return nil, errNoYear
	}
	return strconv.AppendInt(dst, int64(date.Year()), 10), nil
}

// localTime returns a time of day as the column needs it. Like Confluent's sink, it moves a Time from UTC to
// db.timezone as on 1970-01-01, which undoes what the JDBC source does.
func (e *Encoder) localTime(n int64) int64 {
	isInUTC := e.field.HasTimesInUTC && e.field.Schema.Name() == connectapi.TimeName
	if !isInUTC || e.column.Kind == table.ZonedTime {
		return n
	}

	_, offset := time.UnixMilli(n).In(e.zone).Zone()
	if offset == 0 { // 24:00:00 stays
		return n
	}
	return (n + int64(offset)*1000 + day.Milliseconds()) % day.Milliseconds()
}

var firstGregorianDay = time.Date(1582, time.October, 15, 0, 0, 0, 0, time.UTC)

// dateOf returns the date of a time in the calendar of the field.
func (e *Encoder) dateOf(t time.Time) (year int, month time.Month, dayOfMonth int) {
	year, month, dayOfMonth = t.Date()
	if year > firstGregorianDay.Year() {
		return year, month, dayOfMonth
	}

	midnight := time.Date(year, month, dayOfMonth, 0, 0, 0, 0, time.UTC)
	isOld := midnight.Before(firstGregorianDay)
	e.hasOldDate = e.hasOldDate || isOld
	if isOld && e.field.IsJulian {
		return julianDate(midnight)
	}
	return year, month, dayOfMonth
}

// julianDate returns the date of a day in the Julian calendar, in which every fourth year is a leap year.
func julianDate(midnight time.Time) (year int, month time.Month, dayOfMonth int) {
	const daysInFourYears = 4*365 + 1
	const gregorianLead = 13 // in 1970

	// From 1901 to 2099 both calendars have the same leap years. So the date is found there, and then moved back.
	days := int(midnight.Unix()/int64(day/time.Second)) - gregorianLead
	year, month, dayOfMonth = time.Date(1970, time.January, 1+days%daysInFourYears, 0, 0, 0, 0, time.UTC).Date()
	return year + 4*(days/daysInFourYears), month, dayOfMonth
}

// appendTimestamp appends a time in UTC. For a kind without a zone that is what a clock showed, in whatever zone.
func (e *Encoder) appendTimestamp(dst []byte, t time.Time, k table.Kind) ([]byte, error) {
	switch holdsInfinity := e.dialect == sqldb.PostgreSQL || !e.takesOnlyTimes(); {
	case holdsInfinity && t.Equal(table.Infinity):
		return append(dst, "infinity"...), nil
	case holdsInfinity && t.Equal(table.NegativeInfinity):
		return append(dst, "-infinity"...), nil
	}

	isInstant := k == table.Instant
	hasZone := e.column.Kind == table.Instant || e.column.Kind == table.ZonedTime
	switch {
	case isInstant && !hasZone:
		t = t.In(e.zone)
	case !isInstant && hasZone:
		instant := withZone(t, e.zone)
		if e.converter != nil && !withZone(instant, time.UTC).Equal(t) {
			return nil, errSkippedTime
		}
		t = instant.UTC()
	}

	year, month, dayOfMonth := e.dateOf(t)
	era := ""
	switch {
	case e.takesOnlyTimes() && isTimeOfDay(e.column.Kind) && (year != 1970 || t.YearDay() != 1):
		return nil, errDate
	case e.dialect == sqldb.PostgreSQL && year < 1:
		year, era = 1-year, " BC"
	case e.dialect != sqldb.PostgreSQL && (year < 0 || year > 9999):
		return nil, errYear
	}

	dst = appendDate(dst, year, int(month), dayOfMonth)

	hour, minute, second := t.Clock()
	nanos := int64(hour*3600+minute*60+second)*int64(time.Second) + int64(t.Nanosecond())
	if e.column.Kind == table.Date && nanos != 0 {
		return nil, errTimeOfDay
	}
	if isDate := e.column.Kind == table.Date || e.field.Kind == table.Date && !IsTemporal(e.column.Kind); !isDate {
		dst = table.AppendClock(append(dst, ' '), nanos, time.Nanosecond)
	}
	if hasZone && !e.dialect.IsMySQL() { // its sessions have UTC, and MariaDB reads no offsets
		dst = append(dst, "+00:00"...)
	}
	return append(dst, era...), nil
}

// appendDate appends a date that need not be in the Gregorian calendar.
func appendDate(dst []byte, year, month, dayOfMonth int) []byte {
	for limit := 1000; limit > max(year, 1); limit /= 10 {
		dst = append(dst, '0')
	}
	dst = strconv.AppendInt(dst, int64(year), 10)
	return append(dst, '-', byte('0'+month/10), byte('0'+month%10), '-', byte('0'+dayOfMonth/10), byte('0'+dayOfMonth%10))
}
