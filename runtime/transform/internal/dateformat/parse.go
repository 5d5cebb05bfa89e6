package dateformat

import (
	"bytes"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"
)

// Parse returns the time at the beginning of a text, in milliseconds since 1970.
func (f *Format) Parse(text string) (int64, error) {
	if f.has("Eu") && !f.has("dD") {
		return 0, fmt.Errorf("the format %s has a day of the week but none of the month, and can't be used to read a date", f.pattern)
	}

	p := parser{rest: text, date: date{year: 1970, month: time.January, day: 1}}
	for i, e := range f.elements {
		if !e.isLiteral() && strings.IndexByte("YwWF", e.letter) >= 0 {
			return 0, fmt.Errorf("the letter %c in the format %s counts weeks, and can't be used to read a time; "+
				"the year is yyyy", e.letter, f.pattern)
		}

		// A number takes all digits, unless another one follows directly. Then blanks and a sign count towards its width.
		width := len(p.rest)
		if e.isNumber() && i+1 < len(f.elements) && f.elements[i+1].isNumber() {
			width = e.count
		}
		if width > len(p.rest) || !p.element(e, width) {
			return 0, fmt.Errorf("the text %.40q does not have the format %s", text, f.pattern)
		}
	}
	if p.hasShortYear && p.isBeforeChrist {
		return 0, fmt.Errorf("the text %.40q has a year of two digits before Christ: use yyyy in the format %s", text, f.pattern)
	}
	return p.result(), nil
}

// has reports whether the format has one of some letters.
func (f *Format) has(letters string) bool {
	return slices.ContainsFunc(f.elements, func(e element) bool {
		return !e.isLiteral() && strings.IndexByte(letters, e.letter) >= 0
	})
}

// parser reads a text from left to right. Its methods report whether they have found what they are named after.
type parser struct {
	rest string

	date
	dayOfYear             int
	hour, hourOfHalf      int // of the day, and of the morning or afternoon
	minute, second, milli int
	offsetMinutes         int

	hasShortYear, isBeforeChrist, isAfternoon, hasZone bool

	letters []byte // of the elements that were read
}

// last returns the position of the last element with one of some letters, or -1.
func (p *parser) last(letters string) int { return bytes.LastIndexAny(p.letters, letters) }

// resolve decides between elements that name the day or the hour in different ways. As in Java, the last way counts.
func (p *parser) resolve() {
	if p.last("D") > p.last("d") {
		p.month, p.day = time.January, p.dayOfYear
	}

	hasWholeHalfDay := p.last("hK") >= 0 && p.last("a") >= 0
	if p.last("Hk") < 0 || hasWholeHalfDay && p.last("hKa") > p.last("Hk") {
		p.hour = p.hourOfHalf
		if p.isAfternoon {
			p.hour += 12
		}
	}
}

func (p *parser) result() int64 {
	if p.isBeforeChrist {
		p.year = 1 - p.year
	}
	p.resolve()

	if p.hasShortYear { // it is within the hundred years that began 80 years ago
		earliest := time.Now().AddDate(-80, 0, 0)
		p.year += earliest.Year() / 100 * 100
		if p.millis() < earliest.UnixMilli() {
			p.year += 100
		}
	}
	return p.millis()
}

func (p *parser) millis() int64 {
	minutes := (p.days()*24+int64(p.hour))*60 + int64(p.minute-p.offsetMinutes)
	return (minutes*60+int64(p.second))*1000 + int64(p.milli)
}

func (p *parser) element(e element, width int) bool {
	if e.isLiteral() {
		return p.skip(string([]byte{e.letter}))
	}

	p.letters = append(p.letters, e.letter)
	lengthBefore := len(p.rest)
	p.rest = strings.TrimLeft(p.rest, " \t")
	if e.isNumber() {
		return p.number(e, width-(lengthBefore-len(p.rest)))
	}

	var index int
	switch e.letter {
	case 'X', 'z', 'Z':
		return p.zoneOrOffset(e)
	case 'G':
		index = p.indexOfName(eras)
		p.isBeforeChrist = index == 0
	case 'a':
		index = p.indexOfName(dayHalves)
		p.isAfternoon = index == 1
	case 'E':
		index = p.indexOfName(weekdays)
	default:
		index = p.indexOfName(months)
		p.month = time.Month(index + 1)
	}
	return index >= 0
}

func (p *parser) number(e element, width int) bool {
	isNegative := p.skip("-")
	if isNegative {
		width--
	}
	n, length := p.digits(width)
	if isNegative {
		n = -n
	}

	switch e.letter {
	case 'y':
		p.year, p.hasShortYear = n, e.count <= 2 && length == 2 && !isNegative
	case 'M', 'L':
		p.month = time.Month(n)
	case 'D':
		p.dayOfYear = n
	case 'd':
		p.day = n
	case 'H', 'k', 'K', 'h':
		if isZero := (e.letter == 'k' && n == 24) || (e.letter == 'h' && n == 12); isZero {
			n = 0
		}
		if e.letter == 'H' || e.letter == 'k' {
			p.hour = n
		} else {
			p.hourOfHalf = n
		}
	case 'm':
		p.minute = n
	case 's':
		p.second = n
	case 'S':
		p.milli = n
	}
	return length > 0
}

// digits reads a number with at most width digits. The length is 0 if there is none, or if it is too large.
func (p *parser) digits(width int) (n, length int) {
	for length < min(width, len(p.rest)) && '0' <= p.rest[length] && p.rest[length] <= '9' {
		length++
	}
	number, err := strconv.ParseInt(p.rest[:length], 10, 32)
	if err != nil {
		return 0, 0
	}
	p.rest = p.rest[length:]
	return int(number), length
}

func (p *parser) skip(text string) (isFound bool) {
	p.rest, isFound = strings.CutPrefix(p.rest, text)
	return isFound
}

// indexOfName reads one of the names or its first three letters, in any case. It returns -1 if there is none.
func (p *parser) indexOfName(names []string) int {
	for i, name := range names {
		for _, length := range []int{len(name), min(len(name), 3)} {
			if len(p.rest) >= length && strings.EqualFold(p.rest[:length], name[:length]) {
				p.rest = p.rest[length:]
				return i
			}
		}
	}
	return -1
}

// The forms of an offset, by the number of X in a pattern.
const (
	offsetHours   = 1 // +02
	offsetCompact = 2 // +0200
	offsetColon   = 3 // +02:00
)

var zoneHours = map[string]int{
	"UTC": 0, "CET": 1, "CEST": 2, "JST": 9,
	"EST": -5, "EDT": -4, "CST": -6, "CDT": -5, "MST": -7, "MDT": -6, "PST": -8, "PDT": -7,
}

// zoneOrOffset does not take one that contradicts an earlier one.
func (p *parser) zoneOrOffset(e element) (isFound bool) {
	earlier, isFirst := p.offsetMinutes, !p.hasZone
	p.offsetMinutes, p.hasZone = 0, true

	if e.letter == 'X' {
		isFound = p.skip("Z") || p.offset(e.count)
	} else {
		isFound = p.zone()
	}
	return isFound && (isFirst || p.offsetMinutes == earlier)
}

func (p *parser) zone() bool {
	if p.skip("GMT") {
		hasOffset := strings.HasPrefix(p.rest, "+") || strings.HasPrefix(p.rest, "-")
		return !hasOffset || p.offset(offsetColon)
	}

	for name, hours := range zoneHours {
		if len(p.rest) >= len(name) && strings.EqualFold(p.rest[:len(name)], name) {
			p.rest, p.offsetMinutes = p.rest[len(name):], hours*60
			return true
		}
	}
	return p.offset(offsetCompact)
}

func (p *parser) offset(form int) bool {
	sign := 1
	if p.skip("-") {
		sign = -1
	} else if !p.skip("+") {
		return false
	}

	hours, length := p.digits(2)
	if length == 0 || hours > 23 {
		return false
	}
	p.offsetMinutes = sign * hours * 60
	if form == offsetHours {
		return true
	}

	if form == offsetColon && !p.skip(":") {
		return false
	}
	minutes, length := p.digits(2)
	p.offsetMinutes += sign * minutes
	return length == 2 && minutes < 60
}
