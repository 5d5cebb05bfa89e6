package table

import (
	"errors"
	"regexp"
	"strconv"
	"strings"
	"time"
)

// zonePattern matches UTC or an offset from it, if there is one. Other names of zones are ambiguous.
const zonePattern = `(?: ?(Z|UTC|GMT|[+-][01]\d(?::?[0-5]\d){0,2}))?`

var (
	timestampPattern = regexp.MustCompile(`(?i)^(?:([+-]?\d{4,7})[-/](\d\d?)[-/](\d\d?)|(\d{4})(\d\d)(\d\d))` +
		`(?:[T ](?:(\d\d?):(\d\d)(?::(\d\d)(\.\d+)?)?|(\d\d)(\d\d)(?:(\d\d)(\.\d+)?)?)` + zonePattern + `)?( BC)?$`)

	clockPattern = regexp.MustCompile(`(?i)^(-?)(\d{1,3}):(\d\d)(?::(\d\d)(\.\d+)?)?` + zonePattern + `$`)

	errNoTimestamp = errors.New("it is no date or timestamp such as 2024-01-31 or 2024-01-31T10:00:00-08:00")
	errNoClock     = errors.New("it is no time of day such as 10:00:00")
)

// ParseTimestamp reads a date or a timestamp whose year comes first, in the forms of ISO 8601 and of SQL, or an infinity. It
// returns it in UTC. It refuses other texts, since the order of their day and month would be a guess.
func ParseTimestamp(text string) (t time.Time, hasZone bool, err error) {
	if t, err := time.Parse(time.RFC3339Nano, text); err == nil { // the usual form, for which the pattern is too slow
		return t.UTC(), true, nil
	}

	m := timestampPattern.FindStringSubmatch(text)
	switch {
	case text == "infinity":
		return Infinity, false, nil
	case text == "-infinity":
		return NegativeInfinity, false, nil
	case m == nil:
		return time.Time{}, false, errNoTimestamp
	}

	// Each part is in one of two groups: that of the form with separators, or that of the form without them.
	year, month, dayOfMonth := numberOf(m[1]+m[4]), numberOf(m[2]+m[5]), numberOf(m[3]+m[6])
	hour, minute, second := numberOf(m[7]+m[11]), numberOf(m[8]+m[12]), numberOf(m[9]+m[13])
	fraction, zone, era := m[10]+m[14], m[15], m[16]
	if era != "" {
		year = 1 - year
	}

	t = time.Date(year, time.Month(month), dayOfMonth, hour, minute, second, nanosOf(fraction), time.UTC)
	if int(t.Month()) != month || t.Day() != dayOfMonth || t.Minute() != minute || t.Second() != second {
		return time.Time{}, false, ErrInvalidDate
	}
	return t.Add(-offsetOf(zone)), zone != "", nil
}

// ParseTimeOfDay reads a time such as 10:00 or 10:00:00.5+02:00. Like MySQL's, it may be negative or have more than 24 hours. The
// clock is not moved by the offset.
func ParseTimeOfDay(text string) (clock, offset time.Duration, hasZone bool, err error) {
	m := clockPattern.FindStringSubmatch(text)
	if m == nil || numberOf(m[3]) > 59 || numberOf(m[4]) > 59 {
		return 0, 0, false, errNoClock
	}

	seconds := numberOf(m[2])*3600 + numberOf(m[3])*60 + numberOf(m[4])
	clock = time.Duration(seconds)*time.Second + time.Duration(nanosOf(m[5]))
	if m[1] != "" {
		clock = -clock
	}
	return clock, offsetOf(m[6]), m[6] != "", nil
}

func parseClock(text string) (time.Duration, error) {
	clock, _, _, err := ParseTimeOfDay(text)
	return clock, err
}

// numberOf returns the value of digits that a pattern has matched, or 0 if there are none.
func numberOf(digits string) int {
	n, _ := strconv.Atoi(digits)
	return n
}

func nanosOf(fraction string) int {
	return numberOf((strings.TrimPrefix(fraction, ".") + "000000000")[:9])
}

// offsetOf returns the offset of a zone that zonePattern has matched.
func offsetOf(zone string) time.Duration {
	if zone == "" || zone[0] != '+' && zone[0] != '-' {
		return 0
	}
	n := numberOf((strings.ReplaceAll(zone, ":", "") + "0000")[:len("+hhmmss")])
	return time.Duration(n/10000*3600+n/100%100*60+n%100) * time.Second
}
