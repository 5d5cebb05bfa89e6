package filereader

import (
	"bytes"
	"strings"
	"time"
)

// moment is a date as a cell spells it, perhaps with a time and a zone.
type moment struct {
	year, month, day int
	clock            time.Duration // since midnight
	offset           time.Duration // of the zone

	hasTime, hasZone bool
	isShortYear      bool // its century is not known
	isUnordered      bool // it is like 01/02/2024, and day has the first number
}

// cursor reads the parts of a moment.
type cursor struct{ rest []byte }

// digits consumes a number, and returns its value and its count of digits, which is 0 if no digit follows.
func (c *cursor) digits() (value, length int) {
	const longest = 9
	for length < len(c.rest) && length < longest && c.rest[length]-'0' <= 9 {
		value, length = 10*value+int(c.rest[length]-'0'), length+1
	}
	c.rest = c.rest[length:]
	return value, length
}

// oneOf consumes and returns the next character if it is among the given ones. Otherwise it returns 0.
func (c *cursor) oneOf(characters string) byte {
	for i := 0; i < len(characters) && len(c.rest) > 0; i++ {
		if c.rest[0] == characters[i] {
			c.rest = c.rest[1:]
			return characters[i]
		}
	}
	return 0
}

// word reports whether a word follows, in any case and after any spaces. If so, it consumes it.
func (c *cursor) word(word string) bool {
	rest := bytes.TrimLeft(c.rest, " \u202f")
	if len(rest) < len(word) || !bytes.EqualFold(rest[:len(word)], []byte(word)) {
		return false
	}
	c.rest = rest[len(word):]
	return true
}

// monthName consumes the English name of a month or its abbreviation, and returns its number, or 0 if none follows.
func (c *cursor) monthName() int {
	if len(c.rest) < 3 || c.rest[0] < 'A' || strings.IndexByte("jfmasond", c.rest[0]|0x20) < 0 {
		return 0
	}

	for month := time.January; month <= time.December; month++ {
		if name := month.String(); c.word(name) || month == time.September && c.word("sept") || c.word(name[:3]) {
			c.oneOf(".")
			return int(month)
		}
	}
	return 0
}

// parseMoment parses a date in one of the usual spellings. [moment.exists] tells whether the calendar has it.
func parseMoment(text []byte) (m moment, ok bool) {
	if m.parseISO(text) {
		return m, true
	}

	c := cursor{text}
	if !m.parseDate(&c) {
		return m, false
	}
	if len(c.rest) == 0 {
		return m, true
	}

	c.oneOf(",")
	m.hasTime = true
	ok = c.oneOf(" T") != 0 && m.parseClock(&c) && m.parseZone(&c)
	return m, ok && len(c.rest) == 0
}

const isoTimeSize = len("2024-01-31 10:00:00")

// parseISO is a shortcut for 2024-01-31 and 2024-01-31 10:00:00.25. For any other text it reports false, and leaves m alone.
func (m *moment) parseISO(text []byte) bool {
	const dateSize = len("2024-01-31")
	if len(text) < dateSize || text[4] != '-' || text[7] != '-' {
		return false
	}

	century, year := twoDigits(text[0], text[1]), twoDigits(text[2], text[3])
	month, day := twoDigits(text[5], text[6]), twoDigits(text[8], text[9])
	if century|year|month|day < 0 {
		return false
	}

	if len(text) > dateSize {
		if len(text) < isoTimeSize || text[10] != ' ' && text[10] != 'T' || text[13] != ':' || text[16] != ':' {
			return false
		}

		hour, minute, second := twoDigits(text[11], text[12]), twoDigits(text[14], text[15]), twoDigits(text[17], text[18])
		c := cursor{text[isoTimeSize:]}
		nanos := c.nanos()
		if uint(hour) >= 24 || uint(minute) >= 60 || uint(second) >= 60 || len(c.rest) > 0 && string(c.rest) != "Z" {
			return false
		}
		m.clock = time.Duration(3600*hour+60*minute+second)*time.Second + time.Duration(nanos)
		m.hasTime, m.hasZone = true, len(c.rest) > 0
	}

	m.year, m.month, m.day = 100*century+year, month, day
	return true
}

// twoDigits returns -1 unless both characters are digits.
func twoDigits(tens, ones byte) int {
	if tens-'0' > 9 || ones-'0' > 9 {
		return -1
	}
	return int(tens-'0')*10 + int(ones-'0')
}

// nanos consumes the fraction of a second, if one follows.
func (c *cursor) nanos() int {
	if c.oneOf(".,") == 0 {
		return 0
	}

	nanos, length := c.digits()
	for ; length < 9; length++ {
		nanos *= 10
	}
	return nanos
}

// isISO reports whether a text that is a moment is spelled like 2024-01-31 10:00:00.5+01:00, which the functions of SQLite read.
func isISO(text []byte) bool {
	const dateSize = len("2024-01-31")
	if len(text) < dateSize || text[4] != '-' || text[7] != '-' {
		return false
	}
	if bytes.IndexByte(text, ':') != len("2024-01-31 10") {
		return len(text) == dateSize
	}

	zone := text[dateSize+1:]
	for len(zone) > 0 && (zone[0]-'0' <= 9 || zone[0] == ':' || zone[0] == '.') {
		zone = zone[1:]
	}
	return len(zone) == 0 || string(zone) == "Z" || len(zone) == len("+01:00") && zone[0] != ' ' && zone[3] == ':'
}

func isMoment(text []byte) bool {
	_, ok := parseMoment(text)
	return ok
}

func (m *moment) parseDate(c *cursor) bool {
	var dayLength, monthLength, yearLength int
	if m.month = c.monthName(); m.month != 0 {
		c.oneOf(" -")
		m.day, dayLength = c.digits()
		c.oneOf(",")
		c.oneOf(" -")
		m.year, yearLength = c.digits()
		return dayLength > 0 && dayLength <= 2 && yearLength == 4
	}

	m.day, dayLength = c.digits()
	mark := c.oneOf("-/. ")
	if dayLength == 0 || mark == 0 {
		return false
	}
	if mark == '.' {
		c.oneOf(" ")
	}

	if m.month, monthLength = c.digits(); monthLength == 0 {
		if m.month = c.monthName(); m.month == 0 || c.oneOf("-/ ") == 0 {
			return false
		}
	} else if mark == ' ' || monthLength > 2 || c.oneOf("-/.") != mark {
		return false
	}
	if mark == '.' {
		c.oneOf(" ")
	}

	if m.year, yearLength = c.digits(); dayLength == 4 {
		m.year, m.day = m.day, m.year
		return yearLength == 1 || yearLength == 2
	}
	m.isShortYear, m.isUnordered = yearLength == 2, monthLength > 0
	return dayLength <= 2 && (yearLength == 2 || yearLength == 4)
}

func (m *moment) parseClock(c *cursor) bool {
	hour, hourLength := c.digits()
	if hourLength == 0 || c.oneOf(":") == 0 {
		return false
	}
	minute, minuteLength := c.digits()
	second, secondLength := 0, 2
	if c.oneOf(":") != 0 {
		second, secondLength = c.digits()
	}

	nanos := c.nanos()

	if len(c.rest) > 1 {
		if isAfternoon := c.word("PM"); isAfternoon || c.word("AM") {
			if hour < 1 || hour > 12 {
				return false
			}
			if hour %= 12; isAfternoon {
				hour += 12
			}
		}
	}

	m.clock = time.Duration(3600*hour+60*minute+second)*time.Second + time.Duration(nanos)
	return hour < 24 && minute < 60 && second < 60 && minuteLength == 2 && secondLength == 2
}

func (m *moment) parseZone(c *cursor) bool {
	if m.hasZone = len(c.rest) > 0; !m.hasZone || c.oneOf("Z") != 0 || c.word("UTC") {
		return true
	}

	c.oneOf(" ")
	sign := c.oneOf("+-")
	hours, length := c.digits()
	minutes := 0
	if length == 4 {
		hours, minutes = hours/100, hours%100
	} else if c.oneOf(":") != 0 {
		minutes, _ = c.digits()
	}

	if m.offset = time.Duration(60*hours+minutes) * time.Minute; sign == '-' {
		m.offset = -m.offset
	}
	return sign != 0 && (length == 2 || length == 4) && hours < 24 && minutes < 60
}

// exists reports whether the calendar has the date.
func (m *moment) exists(isMonthFirst bool) bool {
	month, day := m.monthAndDay(isMonthFirst)
	if m.year < 1 || month < 1 || month > 12 || day < 1 {
		return false
	}
	return day <= 28 || time.Date(m.year, time.Month(month), day, 0, 0, 0, 0, time.UTC).Day() == day
}

func (m *moment) monthAndDay(isMonthFirst bool) (month, day int) {
	if m.isUnordered && isMonthFirst {
		return m.day, m.month
	}
	return m.month, m.day
}

// unixMicro is a shortcut for the time of a moment that is ordered, and has no offset.
func (m *moment) unixMicro() int64 {
	// Years that begin in March have their leap day at the end, and each five of their months have 153 days.
	const daysBefore1970 = 719_468
	year, month := uint(m.year), uint(m.month+9)%12
	if m.month <= 2 {
		year--
	}

	days := 365*year + year/4 - year/100 + year/400 + (153*month+2)/5 + uint(m.day-1)
	return (int64(days)-daysBefore1970)*microsPerDay + m.clock.Microseconds()
}

// time returns the moment in UTC. One without a zone counts as being there.
func (m *moment) time(isMonthFirst bool) time.Time {
	month, day := m.monthAndDay(isMonthFirst)
	return time.Date(m.year, time.Month(month), day, 0, 0, 0, 0, time.UTC).Add(m.clock - m.offset)
}
