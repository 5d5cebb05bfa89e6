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
	if t, ok := parseUsualTimestamp(text); ok {
		return t, true, nil
	}
	if t, err := time.Parse(time.RFC3339Nano, text); err == nil { // the pattern is much slower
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

// ParseUTC reads only the form in which sources send an instant, such as 2024-01-31T10:00:00.25Z, and reports whether a text has it.
// It is faster than [ParseTimestamp].
func ParseUTC(text []byte) (time.Time, bool) { return parseUsualTimestamp(text) }

// ParseUTCMicros is like [ParseUTC], but returns the microseconds since 1970. It reports false for a time that is finer.
func ParseUTCMicros(text []byte) (micros int64, ok bool) {
	seconds, nanos, ok := splitUsualTimestamp(text)
	return seconds*1e6 + nanos/1e3, ok && nanos%1e3 == 0
}

func parseUsualTimestamp[Text string | []byte](text Text) (time.Time, bool) {
	seconds, nanos, ok := splitUsualTimestamp(text)
	return time.Unix(seconds, nanos).UTC(), ok
}

// splitUsualTimestamp is like parseUsualTimestamp, but returns the seconds since 1970 and their fraction.
func splitUsualTimestamp[Text string | []byte](text Text) (seconds, nanos int64, ok bool) {
	const whole = len("2024-01-31T10:00:00")
	if len(text) <= whole || len(text) > whole+len(".123456789Z") || text[len(text)-1] != 'Z' {
		return 0, 0, false
	}
	ok = text[4] == '-' && text[7] == '-' && text[10] == 'T' && text[13] == ':' && text[16] == ':'
	pair := func(at int) int {
		tens, ones := text[at]-'0', text[at+1]-'0'
		ok = ok && tens <= 9 && ones <= 9
		return int(tens)*10 + int(ones)
	}
	year, month, dayOfMonth, hour, minute, second := pair(0)*100+pair(2), pair(5), pair(8), pair(11), pair(14), pair(17)

	if fraction := text[whole : len(text)-1]; len(fraction) > 0 {
		ok = ok && fraction[0] == '.' && len(fraction) > 1
		for i, weight := 1, 100_000_000; i < len(fraction); i, weight = i+1, weight/10 {
			ok = ok && fraction[i]-'0' <= 9
			nanos += int64(fraction[i]-'0') * int64(weight)
		}
	}
	if !ok || month < 1 || month > 12 || dayOfMonth < 1 || hour > 23 || minute > 59 || second > 59 {
		return 0, 0, false
	}

	days := daysSince1970(year, month) + dayOfMonth - 1
	seconds = int64(days)*secondsPerDay + int64(hour*3600+minute*60+second)
	return seconds, nanos, dayOfMonth <= 28 || days < daysSince1970(year+month/12, month%12+1)
}

// daysSince1970 returns the number of the first day of a month, in a year that is not negative. It is much faster than time.Date.
func daysSince1970(year, month int) int {
	const shift, daysBefore1970 = 400, 865_565 // years are counted from March of the year -400, so leap days are their last
	if year += shift; month < 3 {
		year, month = year-1, month+12
	}
	return year*365 + year/4 - year/100 + year/400 + (153*(month-3)+2)/5 - daysBefore1970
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
