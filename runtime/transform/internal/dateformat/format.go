package dateformat

import (
	"cmp"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"
)

const patternLetters = "GyYMLwWDdFEuaHkKhmsSzZX"

// Format is a compiled pattern.
type Format struct {
	pattern  string
	elements []element
}

// element is a run of one letter of a pattern, or a byte that stands for itself.
type element struct {
	letter byte
	count  int // 0: the byte stands for itself
}

func (e element) isLiteral() bool { return e.count == 0 }

func (e element) isMonthName() bool { return (e.letter == 'M' || e.letter == 'L') && e.count >= 3 }

func (e element) isNumber() bool {
	return !e.isLiteral() && !e.isMonthName() && strings.IndexByte("GEazZX", e.letter) < 0
}

// Compile reads a pattern.
func Compile(pattern string) (*Format, error) {
	f := &Format{pattern: pattern}

	isQuoted := false
	for rest := pattern; rest != ""; {
		c, length := rest[0], 1
		isLetter := ('a' <= c && c <= 'z') || ('A' <= c && c <= 'Z')
		switch {
		case strings.HasPrefix(rest, "''"):
			f.elements, length = append(f.elements, element{letter: c}), 2
		case c == '\'':
			isQuoted = !isQuoted
		case isQuoted || !isLetter:
			f.elements = append(f.elements, element{letter: c})
		case strings.IndexByte(patternLetters, c) < 0:
			return nil, fmt.Errorf("the letter %c has no meaning; put it in quotes, as in '%c'", c, c)
		case strings.HasPrefix(rest, "XXXX"):
			return nil, errors.New("a time zone is X, XX or XXX")
		default:
			length = len(rest) - len(strings.TrimLeft(rest, rest[:1]))
			f.elements = append(f.elements, element{letter: c, count: length})
		}
		rest = rest[length:]
	}

	if isQuoted {
		return nil, errors.New("a quote is not closed")
	}
	return f, nil
}

// Append appends a time, which is in milliseconds since 1970.
func (f *Format) Append(dst []byte, millis int64) []byte {
	m := moment{date: dateOf(floorDivide(millis, secondsPerDay*1000)), clock: time.UnixMilli(millis).UTC()}
	for _, e := range f.elements {
		switch {
		case e.isLiteral():
			dst = append(dst, e.letter)
		case !e.isNumber():
			dst = append(dst, m.name(e)...)
		case e.count == 2 && (e.letter == 'y' || e.letter == 'Y'):
			dst = appendPadded(dst, m.number(e.letter)%100, e.count)
		default:
			dst = appendPadded(dst, m.number(e.letter), e.count)
		}
	}
	return dst
}

func appendPadded(dst []byte, n, width int) []byte {
	for rest := n; rest >= 10; rest /= 10 {
		width--
	}
	for range width - 1 {
		dst = append(dst, '0')
	}
	return strconv.AppendInt(dst, int64(n), 10)
}

// moment is a time that is being written.
type moment struct {
	date
	clock time.Time // for the time of day and the day of the week
}

// daysToSaturday returns the days to the end of the week. A week belongs to the year in which it ends.
func (m *moment) daysToSaturday() int { return int(time.Saturday - m.clock.Weekday()) }

func (m *moment) saturday() date { return dateOf(m.days() + int64(m.daysToSaturday())) }

func (m *moment) number(letter byte) int {
	switch letter {
	case 'y':
		return m.yearOfEra()
	case 'Y':
		return m.saturday().yearOfEra()
	case 'M', 'L':
		return int(m.month)
	case 'w':
		return (m.saturday().dayOfYear()-1)/7 + 1
	case 'W':
		return (m.day+m.daysToSaturday()-1)/7 + 1
	case 'D':
		return m.dayOfYear()
	case 'd':
		return m.day
	case 'F':
		return (m.day-1)/7 + 1
	case 'u':
		return cmp.Or(int(m.clock.Weekday()), 7)
	case 'H':
		return m.clock.Hour()
	case 'k':
		return cmp.Or(m.clock.Hour(), 24)
	case 'K':
		return m.clock.Hour() % 12
	case 'h':
		return cmp.Or(m.clock.Hour()%12, 12)
	case 'm':
		return m.clock.Minute()
	case 's':
		return m.clock.Second()
	}
	return m.clock.Nanosecond() / 1e6
}

var (
	eras      = []string{"BC", "AD"}
	dayHalves = []string{"AM", "PM"}
	months    = strings.Fields("January February March April May June July August September October November December")
	weekdays  = strings.Fields("Sunday Monday Tuesday Wednesday Thursday Friday Saturday")
)

func (m *moment) name(e element) string {
	var long, short string
	switch e.letter {
	case 'G':
		return eras[min(max(m.year, 0), 1)]
	case 'a':
		return dayHalves[m.clock.Hour()/12]
	case 'Z':
		return "+0000"
	case 'X':
		return "Z"
	case 'z':
		long, short = "Coordinated Universal Time", "UTC"
	case 'E':
		long = m.clock.Weekday().String()
	default:
		long = m.month.String()
	}

	if e.count >= 4 {
		return long
	}
	return cmp.Or(short, long[:3])
}
