package sink

import (
	"bytes"
	"errors"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/penstockio/penstock/connectors/jdbc/internal/sqldb"
)

// This file reads the strings that go into columns of dates and times. It refuses what it does not understand, since
// the databases would guess the order of day and month, drop an offset, and not know db.timezone.

var (
	errNoTimestamp = errors.New("it is no date or timestamp such as 2024-01-31 or 2024-01-31T10:00:00-08:00; " +
		"convert it with the transform TimestampConverter")
	errNoTimeOfDay = errors.New("it is no time of day such as 10:00:00; convert it with TimestampConverter")
	errZone        = errors.New("its time zone would be lost; give the column a type with a zone")
	errNoZone      = errors.New("it has no offset, and that of db.timezone depends on the date; add one like +01:00")
)

// zonePattern matches UTC or an offset from it, if there is one. Other names of zones are ambiguous.
const zonePattern = `(?: ?(Z|UTC|GMT|[+-][01]\d(?::?[0-5]\d){0,2}))?`

var (
	timestampPattern = regexp.MustCompile(`(?i)^(?:([+-]?\d{4,7})[-/](\d\d?)[-/](\d\d?)|(\d{4})(\d\d)(\d\d))` +
		`(?:[T ](?:(\d\d?):(\d\d)(?::(\d\d)(\.\d+)?)?|(\d\d)(\d\d)(?:(\d\d)(\.\d+)?)?)` + zonePattern + `)?( BC)?$`)

	// MySQL's TIME may be negative, and have more than 24 hours.
	timeOfDayPattern = regexp.MustCompile(`(?i)^(-?\d{1,3}:\d\d(?::\d\d(?:\.\d+)?)?)` + zonePattern + `$`)

	zeroDatePattern = regexp.MustCompile(`^0000-00-00(?: 00:00:00(?:\.0+)?)?$`)

	// arrayElementPattern matches the parts of an array in the text of PostgreSQL: its bounds, and each element.
	arrayElementPattern = regexp.MustCompile(`^\[[^=]*=|"[^"]*"|[^{},\s][^{},]*`)
)

// appendTimeText appends a string for a column of dates or times.
func (e *encoder) appendTimeText(dst, text []byte) ([]byte, error) {
	if k := e.field.kind; k == dateKind || k == timeKind || k == localTimestampKind {
		text = bytes.TrimSuffix(text, []byte("Z")) // Debezium adds it, although these have no zone
	}
	if e.isSpecialTime(text) {
		return append(dst, text...), nil
	}

	t, k, isTimestamp := parseTimestamp(string(text))
	switch {
	case isTimestamp:
		return e.appendTimestamp(dst, t, k)
	case e.column.kind.isTimeOfDay():
		return e.appendTimeOfDayText(dst, string(text))
	}
	return nil, errNoTimestamp
}

// isSpecialTime reports whether a text is a value of the database that is in no calendar.
func (e *encoder) isSpecialTime(text []byte) bool {
	if e.dialect.IsMySQL() {
		return !e.column.kind.isTimeOfDay() && zeroDatePattern.Match(text)
	}
	return string(text) == "infinity" || string(text) == "-infinity"
}

// parseTimestamp returns a date or a timestamp in UTC. Its kind is instantKind if the text has a zone.
func parseTimestamp(text string) (t time.Time, k kind, ok bool) {
	if t, err := time.Parse(time.RFC3339Nano, text); err == nil { // the usual form, for which the pattern is too slow
		return t.UTC(), instantKind, true
	}
	m := timestampPattern.FindStringSubmatch(text)
	if m == nil {
		return t, k, false
	}

	// Each part is in one of two groups: that of the form with separators, or that of the form without them.
	year, month, dayOfMonth := numberOf(m[1]+m[4]), numberOf(m[2]+m[5]), numberOf(m[3]+m[6])
	hour, minute, second := numberOf(m[7]+m[11]), numberOf(m[8]+m[12]), numberOf(m[9]+m[13])
	fraction, zone, era := m[10]+m[14], m[15], m[16]
	if era != "" {
		year = 1 - year
	}

	nanos := numberOf((strings.TrimPrefix(fraction, ".") + "000000000")[:9])
	t = time.Date(year, time.Month(month), dayOfMonth, hour, minute, second, nanos, time.UTC)
	ok = int(t.Month()) == month && t.Day() == dayOfMonth && t.Minute() == minute && t.Second() == second
	if zone == "" {
		return t, localTimestampKind, ok
	}
	return t.Add(-offsetOf(zone)), instantKind, ok
}

// numberOf returns the value of digits that a pattern has matched, or 0 if there are none.
func numberOf(digits string) int {
	n, _ := strconv.Atoi(digits)
	return n
}

// offsetOf returns the offset of a zone that zonePattern has matched.
func offsetOf(zone string) time.Duration {
	if zone == "" || zone[0] != '+' && zone[0] != '-' {
		return 0
	}
	n := numberOf((strings.ReplaceAll(zone, ":", "") + "0000")[:len("+hhmmss")])
	return time.Duration(n/10000*3600+n/100%100*60+n%100) * time.Second
}

// appendTimeOfDayText appends a time without a date. It can't be moved to another zone, since offsets depend on the
// date. So it must have a zone exactly if its column has one, unless all is in UTC.
func (e *encoder) appendTimeOfDayText(dst []byte, text string) ([]byte, error) {
	m := timeOfDayPattern.FindStringSubmatch(text)
	if m == nil {
		return nil, errNoTimeOfDay
	}

	clock, zone := m[1], m[2]
	ofDatabase, _ := time.Unix(0, 0).In(e.zone).Zone() // UTC also for Etc/UTC
	isInUTC := offsetOf(zone) == 0 && ofDatabase == "UTC"
	switch hasZone := e.column.kind == zonedTimeKind; {
	case hasZone && zone == "" && !isInUTC:
		return nil, errNoZone
	case hasZone, e.dialect == sqldb.SQLite:
		return append(dst, text...), nil
	case zone != "" && !isInUTC:
		return nil, errZone
	}
	return append(dst, clock...), nil
}

// appendTimeArrayText appends a string with an array of dates or times, in the form that PostgreSQL prints.
func (e *encoder) appendTimeArrayText(dst, text []byte) (_ []byte, err error) {
	array := arrayElementPattern.ReplaceAllFunc(text, func(part []byte) []byte {
		part = bytes.TrimSpace(part)
		if err != nil || bytes.HasPrefix(part, []byte("[")) || bytes.EqualFold(part, []byte("NULL")) {
			return part
		}
		e.cell, err = e.element.appendTimeText(e.cell[:0], bytes.Trim(part, `"`))
		return appendQuoted(nil, e.cell)
	})
	return append(dst, array...), err
}
