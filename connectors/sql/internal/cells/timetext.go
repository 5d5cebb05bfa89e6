package cells

import (
	"bytes"
	"errors"
	"regexp"
	"time"

	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connectors/sql/internal/sqldb"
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

var (
	zeroDatePattern = regexp.MustCompile(`^0000-00-00(?: 00:00:00(?:\.0+)?)?$`)

	// arrayElementPattern matches the parts of an array in the text of PostgreSQL: its bounds, and each element.
	arrayElementPattern = regexp.MustCompile(`^\[[^=]*=|"[^"]*"|[^{},\s][^{},]*`)
)

// appendTimeText appends a string for a column of dates or times.
func (e *Encoder) appendTimeText(dst, text []byte) ([]byte, error) {
	if k := e.field.Kind; k == table.Date || k == table.Time || k == table.Timestamp {
		text = bytes.TrimSuffix(text, []byte("Z")) // Debezium adds it, although these have no zone
	}
	if isZeroDate := e.dialect.IsMySQL() && !isTimeOfDay(e.column.Kind) && zeroDatePattern.Match(text); isZeroDate {
		return append(dst, text...), nil
	}

	switch t, hasZone, err := table.ParseTimestamp(string(text)); {
	case err == nil && hasZone:
		return e.appendTimestamp(dst, t, table.Instant)
	case err == nil:
		return e.appendTimestamp(dst, t, table.Timestamp)
	case isTimeOfDay(e.column.Kind):
		return e.appendTimeOfDayText(dst, string(text))
	}
	return nil, errNoTimestamp
}

// appendTimeOfDayText appends a time without a date. It can't be moved to another zone, since offsets depend on the
// date. So it must have a zone exactly if its column has one, unless all is in UTC.
func (e *Encoder) appendTimeOfDayText(dst []byte, text string) ([]byte, error) {
	clock, offset, textHasZone, err := table.ParseTimeOfDay(text)
	if err != nil {
		return nil, errNoTimeOfDay
	}

	ofDatabase, _ := time.Unix(0, 0).In(e.zone).Zone() // UTC also for Etc/UTC
	isInUTC := offset == 0 && ofDatabase == "UTC"
	switch hasZone := e.column.Kind == table.ZonedTime; {
	case hasZone && !textHasZone && !isInUTC:
		return nil, errNoZone
	case hasZone, e.dialect == sqldb.SQLite:
		return append(dst, text...), nil
	case textHasZone && !isInUTC:
		return nil, errZone
	}
	return table.AppendClock(dst, int64(clock), time.Nanosecond), nil
}

// appendTimeArrayText appends a string with an array of dates or times, in the form that PostgreSQL prints.
func (e *Encoder) appendTimeArrayText(dst, text []byte) (_ []byte, err error) {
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
