package sink

import (
	"bytes"
	"errors"
	"strconv"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/jdbc/internal/sqldb"
)

// Debezium sends these integers for PostgreSQL's timestamps infinity and -infinity.
const (
	positiveInfinity = 9223372036825200000
	negativeInfinity = -9223372036832400000
)

var (
	errYear      = errors.New("its year is not between 0 and 9999")
	errTimeOfDay = errors.New("its time of day would be lost; give the column a type with a time")
	errDate      = errors.New("its date would be lost; give the column a type with a date")
	errNoDate    = errors.New("it has no date; give the column a type for a time of day")
	errNoYear    = errors.New("it is not the date on which a year begins; give the column a type with a date")
	errNoUnit    = errors.New("a number has no unit of time; give the records a schema, or use timestamp.fields.list")
)

// takesOnlyTimes reports whether the database reads each cell of the column as a date or a time. SQLite stores any.
func (e *encoder) takesOnlyTimes() bool {
	return e.column.kind.isTemporal() && e.dialect != sqldb.SQLite
}

// appendTemporal appends a date, a time, a timestamp or a duration. A column of numbers gets the number of the record.
func (e *encoder) appendTemporal(dst []byte, v connectapi.Value) ([]byte, error) {
	switch isText := v.Schema().Type() == connectapi.TypeString; {
	case isText && e.column.kind.isTemporal():
		return e.appendTimeText(dst, v.Encoded())
	case isText:
		return append(dst, v.Encoded()...), nil
	}

	n, err := v.Int64()
	if err != nil {
		return nil, err
	}

	if e.field.kind == timeKind {
		n = e.localTime(n)
	}

	switch k := e.field.kind; {
	case e.column.Type == "year" && e.dialect.IsMySQL():
		return e.appendYear(dst, n)
	case e.column.kind == decimalKind && k == dateKind && e.dialect == sqldb.SQLite:
		// Confluent's sink has written milliseconds into such columns.
		return strconv.AppendInt(dst, n*day.Milliseconds(), 10), nil
	case e.column.kind.isNumber():
		return strconv.AppendInt(dst, n, 10), nil
	case k == durationKind, k == timeKind && e.column.kind != localTimestampKind:
		if e.takesOnlyTimes() && !e.column.kind.isTimeOfDay() { // MySQL would take 10:11:12 for a day in 2010
			return nil, errNoDate
		}
		return appendClock(dst, n, e.field.unit), nil
	case k == dateKind:
		return e.appendTimestamp(dst, time.Unix(n*int64(day/time.Second), 0).UTC(), e.field.kind)
	case e.isInfinity(n, positiveInfinity):
		return append(dst, "infinity"...), nil
	case e.isInfinity(n, negativeInfinity):
		return append(dst, "-infinity"...), nil
	}

	perSecond := int64(time.Second / e.field.unit)
	return e.appendTimestamp(dst, time.Unix(n/perSecond, n%perSecond*int64(e.field.unit)).UTC(), e.field.kind)
}

// appendYear appends a date for MySQL's YEAR, which the JDBC source sends as its first day.
func (e *encoder) appendYear(dst []byte, days int64) ([]byte, error) {
	date := time.Unix(days*int64(day/time.Second), 0).UTC()
	if e.field.kind != dateKind || date.YearDay() != 1 || date.Year() < 100 { // MySQL takes 24 for 2024
		return nil, errNoYear
	}
	return strconv.AppendInt(dst, int64(date.Year()), 10), nil
}

// isInfinity reports whether a timestamp stands for an infinity. For a timestamp(3), Debezium divides that by 1,000.
func (e *encoder) isInfinity(n, infinity int64) bool {
	return n == infinity || n == infinity/1000 && e.field.unit == time.Millisecond
}

// localTime returns a time of day as the column needs it. Like Confluent's sink, it moves a Time from UTC to
// db.timezone as on 1970-01-01, which undoes what the JDBC source does.
func (e *encoder) localTime(n int64) int64 {
	isInUTC := e.field.hasTimesInUTC && e.field.schema.Name() == connectapi.TimeName
	if !isInUTC || e.column.kind == zonedTimeKind || e.column.kind.isNumber() {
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
func (e *encoder) dateOf(t time.Time) (year int, month time.Month, dayOfMonth int) {
	year, month, dayOfMonth = t.Date()
	if year > firstGregorianDay.Year() {
		return year, month, dayOfMonth
	}

	midnight := time.Date(year, month, dayOfMonth, 0, 0, 0, 0, time.UTC)
	isOld := midnight.Before(firstGregorianDay)
	e.hasOldDate = e.hasOldDate || isOld
	if isOld && e.field.isJulian {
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

// appendClock appends a time of day, or a duration. It may be negative, or have more than 24 hours.
func appendClock(dst []byte, n int64, unit time.Duration) []byte {
	size := uint64(n)
	if n < 0 {
		dst, size = append(dst, '-'), -size
	}

	perSecond := uint64(time.Second / unit)
	seconds := size / perSecond
	dst = append(appendPadded(dst, seconds/3600, 2), ':')
	dst = append(appendPadded(dst, seconds/60%60, 2), ':')
	dst = appendPadded(dst, seconds%60, 2)
	if nanos := size % perSecond * uint64(unit); nanos > 0 {
		dst = bytes.TrimRight(appendPadded(append(dst, '.'), nanos, 9), "0")
	}
	return dst
}

// appendTimestamp appends a time in UTC. For a kind without a zone that is what a clock showed, in whatever zone.
func (e *encoder) appendTimestamp(dst []byte, t time.Time, k kind) ([]byte, error) {
	isInstant := k == instantKind || k == zonedTimestampKind
	hasZone := e.column.kind == zonedTimestampKind || e.column.kind == zonedTimeKind
	switch {
	case isInstant && !hasZone:
		t = t.In(e.zone)
	case !isInstant && hasZone:
		t = time.Date(t.Year(), t.Month(), t.Day(), t.Hour(), t.Minute(), t.Second(), t.Nanosecond(), e.zone).UTC()
	}

	year, month, dayOfMonth := e.dateOf(t)
	era := ""
	switch {
	case e.takesOnlyTimes() && e.column.kind.isTimeOfDay() && (year != 1970 || t.YearDay() != 1):
		return nil, errDate
	case e.dialect == sqldb.PostgreSQL && year < 1:
		year, era = 1-year, " BC"
	case e.dialect != sqldb.PostgreSQL && (year < 0 || year > 9999):
		return nil, errYear
	}

	dst = append(appendPadded(dst, uint64(year), 4), '-')
	dst = append(appendPadded(dst, uint64(month), 2), '-')
	dst = appendPadded(dst, uint64(dayOfMonth), 2)

	hour, minute, second := t.Clock()
	nanos := int64(hour*3600+minute*60+second)*int64(time.Second) + int64(t.Nanosecond())
	if e.column.kind == dateKind && nanos != 0 {
		return nil, errTimeOfDay
	}
	if isDate := e.column.kind == dateKind || e.field.kind == dateKind && !e.column.kind.isTemporal(); !isDate {
		dst = appendClock(append(dst, ' '), nanos, time.Nanosecond)
	}
	if hasZone && !e.dialect.IsMySQL() { // its sessions have UTC, and MariaDB reads no offsets
		dst = append(dst, "+00:00"...)
	}
	return append(dst, era...), nil
}
