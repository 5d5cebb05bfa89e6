package source

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/sql/internal/sqldb"
)

const (
	day = 24 * time.Hour

	// These are the milliseconds that PostgreSQL's Java driver gives for infinity and -infinity.
	infinityMillis      = 9223372036825200000
	minusInfinityMillis = -9223372036832400000
)

var (
	// earliestTime is the time in positions for all that are earlier or no dates at all.
	earliestTime = time.Date(1, 1, 1, 0, 0, 0, 0, time.UTC)

	firstGregorianDay = time.Date(1582, 10, 15, 0, 0, 0, 0, time.UTC)
)

// wallOf returns what the clocks of a zone show at an instant, as if that were UTC.
func wallOf(instant time.Time, zone *time.Location) time.Time {
	_, offset := instant.In(zone).Zone()
	return instant.UTC().Add(time.Duration(offset) * time.Second)
}

// instantOf is the reverse of wallOf. Like Java's calendar, it takes the later instant if there are two, and the offset
// from before a change of the clocks if there is none.
func instantOf(wall time.Time, zone *time.Location) time.Time {
	if zone == time.UTC {
		return wall
	}
	withOffsetAt := func(other time.Time) time.Time { return wall.Add(other.Sub(wallOf(other, zone))) }

	if later := withOffsetAt(wall.Add(day)); wallOf(later, zone).Equal(wall) {
		return later
	}
	return withOffsetAt(wall.Add(-day))
}

// moment is a date, a time of day or both, as a database prints them.
type moment struct {
	wall      time.Time     // as if it were UTC; on 1970-01-01 if there is no date
	offset    time.Duration // from UTC
	hasDate   bool
	hasOffset bool // the text has one, or a Z
	infinity  int  // 1 or -1 for PostgreSQL's infinite values
	isZero    bool // its month or its day is 0, as MySQL allows
}

// isEndOfDay reports whether a time of day is 24:00:00, and stays so in UTC. A Time may have that value.
func (m moment) isEndOfDay(k kind, zone *time.Location) bool {
	isInUTC := m.offset == 0 && (k == zonedTime || m.hasOffset || instantOf(m.wall, zone).Equal(m.wall))
	return isInUTC && m.wall.Equal(time.Unix(0, 0).Add(day))
}

// sqliteInstant returns the instant of a value of SQLite, where any column may have values with and without an offset.
func (m moment) sqliteInstant(zone *time.Location) time.Time {
	if m.hasOffset {
		return m.wall.Add(-m.offset)
	}
	return instantOf(m.wall, zone)
}

// scanner reads the parts of a moment.
type scanner struct {
	rest      []byte
	hasFailed bool
}

func (s *scanner) skip(character byte) bool {
	if len(s.rest) == 0 || s.rest[0] != character {
		return false
	}
	s.rest = s.rest[1:]
	return true
}

// number reads one to nine digits.
func (s *scanner) number() (n, digits int) {
	for digits < min(len(s.rest), 9) && s.rest[digits]-'0' < 10 {
		n, digits = n*10+int(s.rest[digits]-'0'), digits+1
	}
	s.rest, s.hasFailed = s.rest[digits:], s.hasFailed || digits == 0
	return n, digits
}

// clock reads hours, and the minutes and seconds that follow them.
func (s *scanner) clock() time.Duration {
	hours, _ := s.number()
	clock := time.Duration(hours) * time.Hour
	for unit := time.Minute; unit >= time.Second && s.skip(':'); unit /= 60 {
		n, _ := s.number()
		clock += time.Duration(n) * unit
		s.hasFailed = s.hasFailed || n > 59
	}
	if s.skip('.') {
		fraction, digits := s.number()
		clock += time.Duration(fraction) * time.Duration(math.Pow10(9-digits))
	}
	return clock
}

// offset reads an offset from UTC, if there is one: Z, +02, +02:00, +0200, or +0200 CEST as Go prints it.
func (s *scanner) offset() (offset time.Duration, isFound bool) {
	isApart := s.skip(' ')
	sign := time.Duration(1)
	if s.skip('-') {
		sign = -1
	} else if !s.skip('+') {
		return 0, s.skip('Z')
	}

	ahead := *s
	if n, digits := ahead.number(); digits == len("0200") {
		*s, offset = ahead, time.Duration(n/100)*time.Hour+time.Duration(n%100)*time.Minute
	} else {
		offset = s.clock()
	}
	if isApart && s.skip(' ') { // the name of the zone follows
		s.rest = nil
	}
	s.hasFailed = s.hasFailed || offset >= day
	return sign * offset, true
}

// parseMoment parses text such as 2026-01-31, 10:00:00.5, or 0044-03-15 10:00:00+01 BC.
func parseMoment(text []byte) (m moment, err error) {
	switch string(text) {
	case "infinity":
		return moment{wall: time.UnixMilli(infinityMillis).UTC(), infinity: 1}, nil
	case "-infinity":
		return moment{wall: time.UnixMilli(minusInfinityMillis).UTC(), infinity: -1}, nil
	}

	rest, isBC := bytes.CutSuffix(text, []byte(" BC"))
	s := scanner{rest: rest}
	year, month, dayOfMonth := 1970, 1, 1
	m.hasDate = len(rest) >= len("2006-01-02") && rest[2] != ':' && rest[3] != ':'
	if m.hasDate {
		year, _ = s.number()
		s.hasFailed = !s.skip('-') || s.hasFailed
		month, _ = s.number()
		s.hasFailed = !s.skip('-') || s.hasFailed
		dayOfMonth, _ = s.number()
	}
	if isBC {
		year = 1 - year
	}

	var clock time.Duration
	if !m.hasDate || s.skip(' ') || s.skip('T') {
		clock = s.clock()
	}
	m.offset, m.hasOffset = s.offset()
	if s.hasFailed || len(s.rest) > 0 || clock > day {
		return m, unfit(text, "a date or a time of day")
	}

	if m.isZero = month == 0 || dayOfMonth == 0; m.isZero {
		year, month, dayOfMonth, clock = 1970, 1, 1, 0
	}
	m.wall = time.Date(year, time.Month(month), dayOfMonth, 0, 0, 0, 0, time.UTC)
	if int(m.wall.Month()) != month || m.wall.Day() != dayOfMonth { // MySQL and SQLite can store 30 February
		return m, unfit(text, "a day of the calendar")
	}
	m.wall = m.wall.Add(clock)
	return m, nil
}

// fromJulian returns the day that a date of the Julian calendar is, if it lies before the Gregorian one began.
func fromJulian(wall time.Time) time.Time {
	if !wall.Before(firstGregorianDay) {
		return wall
	}
	year := wall.Year() + 400*20 // which is not negative
	if wall.Month() <= time.February {
		year--
	}
	return wall.AddDate(0, 0, year/100-year/400-2-3*20)
}

// temporalEncoder returns the encoder for a kind of dates or times.
func temporalEncoder(cfg Config, db *sqldb.DB, k kind) encoder {
	schema, appendInstant := timestampFormat(cfg.Granularity, db.Zone)
	zone := db.Zone
	switch k {
	case year, date:
		schema, appendInstant, zone = connectapi.NewDate().MustBuild(), appendDate, time.UTC
	case localTime, zonedTime:
		schema, appendInstant = connectapi.NewTime().MustBuild(), appendTimeOfDay
	}
	isSQLite := db.Dialect == sqldb.SQLite
	isLegacy := cfg.Calendar == "LEGACY" && schema.Name() != "" // no reader expects Julian dates in plain numbers and strings

	return encoder{schema, func(dst, text []byte) ([]byte, error) {
		if k == year && len(text) == len("24") {
			return nil, unfit(text, "a year of four digits")
		}
		if k == year {
			text = firstDayOf(text)
		}
		if isSQLite && !bytes.ContainsAny(text[min(1, len(text)):], "-:") {
			millis, err := strconv.ParseInt(string(text), 10, 64) // as its Java driver stores them
			if err != nil {
				return nil, unfit(text, "a date or a time of day")
			}
			return appendInstant(dst, time.UnixMilli(millis))
		}

		m, err := parseMoment(text)
		if err != nil {
			return nil, err
		}
		if (k == localTime || k == zonedTime) && m.isEndOfDay(k, zone) {
			return connectapi.AppendInt(dst, day.Milliseconds()), nil
		}
		if k == localTime { // some drivers add a date
			m.wall = time.Unix(0, int64(m.wall.Sub(m.wall.Truncate(day)))).UTC()
		}
		if isLegacy && m.infinity == 0 {
			m.wall = fromJulian(m.wall)
		}

		switch {
		case m.isZero:
			dst, err = appendInstant(dst, m.wall)
			return dst, cmp.Or[error](err, errZeroDate)
		case m.infinity != 0:
			if dst, err = appendInstant(dst, m.wall); err == nil || errors.Is(err, errTimeInDate) {
				err = errInfinite
			}
			return dst, err
		case isSQLite && k == localTime && m.hasDate:
			dst, _ = appendInstant(dst, m.sqliteInstant(zone)) // it can only report a lesser loss
			return dst, errDateInTime
		case isSQLite:
			return appendInstant(dst, m.sqliteInstant(zone))
		case k == zonedTime || k == zonedTimestamp:
			return appendInstant(dst, m.wall.Add(-m.offset))
		}
		return appendInstant(dst, instantOf(m.wall, zone))
	}}
}

// firstDayOf returns the date for MySQL's YEAR.
func firstDayOf(year []byte) []byte {
	if len(year) < 4 || string(year) == "0000" {
		return []byte("0000-00-00")
	}
	return fmt.Appendf(nil, "%s-01-01", year)
}

func appendDate(dst []byte, t time.Time) ([]byte, error) {
	days := t.Truncate(day).Unix() / int64(day/time.Second)
	return connectapi.AppendInt(dst, min(max(days, math.MinInt32), math.MaxInt32)), errorIfFiner(t, day, errTimeInDate)
}

func appendTimeOfDay(dst []byte, t time.Time) ([]byte, error) {
	return connectapi.AppendInt(dst, t.Sub(t.Truncate(day)).Milliseconds()), errorIfFiner(t, time.Millisecond, errFineTime)
}

// errorIfFiner returns a replacement if a time is no whole number of a unit.
func errorIfFiner(t time.Time, unit time.Duration, r *replacement) error {
	if !t.Truncate(unit).Equal(t) {
		return r
	}
	return nil
}

// instantAppender appends an instant as the value of a field.
type instantAppender func(dst []byte, t time.Time) ([]byte, error)

// timestampFormat returns the schema of timestamps and a function that appends one, for timestamp.granularity.
func timestampFormat(granularity string, zone *time.Location) (*connectapi.Schema, instantAppender) {
	unitName, form, _ := strings.Cut(granularity, "_")
	perSecond, layout := int64(1e6), "2006-01-02T15:04:05.000000"
	if unitName == "nanos" {
		perSecond, layout = 1e9, layout+"000"
	}
	count := func(t time.Time) (int64, error) {
		if limit := math.MaxInt64 / perSecond; t.Unix() >= limit || t.Unix() < -limit {
			return 0, fmt.Errorf("the year %d does not fit into timestamp.granularity=%s; choose another one",
				t.Year(), granularity)
		}
		return t.Unix()*perSecond + int64(t.Nanosecond())/(1e9/perSecond), nil
	}

	switch form {
	case "long":
		return connectapi.Int64Schema, func(dst []byte, t time.Time) ([]byte, error) {
			n, err := count(t)
			return connectapi.AppendInt(dst, n), err
		}
	case "string":
		return connectapi.StringSchema, func(dst []byte, t time.Time) ([]byte, error) {
			n, err := count(t)
			return connectapi.AppendString(dst, strconv.FormatInt(n, 10)), err
		}
	case "iso_datetime_string":
		return connectapi.StringSchema, func(dst []byte, t time.Time) ([]byte, error) {
			return connectapi.AppendString(dst, t.In(zone).Format(layout)), nil
		}
	}
	return connectapi.NewTimestamp().MustBuild(), func(dst []byte, t time.Time) ([]byte, error) {
		return connectapi.AppendInt(dst, t.UnixMilli()), errorIfFiner(t, time.Millisecond, errFineTimestamp)
	}
}
