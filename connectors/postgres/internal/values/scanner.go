package values

import (
	"time"

	"github.com/penstockio/penstock/connectors/internal/relational/types"
)

// scanner reads the parts of a date, a time or an interval. After a mistake it returns zeros, so that the caller has to
// check only once, with isComplete.
type scanner struct {
	rest      []byte
	hasFailed bool
}

// isComplete reports whether the whole text was read without a mistake.
func (s *scanner) isComplete() bool {
	return !s.hasFailed && len(s.rest) == 0
}

// check notes a mistake unless the condition holds.
func (s *scanner) check(condition bool) {
	if !condition {
		s.rest, s.hasFailed = nil, true
	}
}

// skip reads a byte if it comes next, and reports whether it did.
func (s *scanner) skip(char byte) bool {
	if len(s.rest) == 0 || s.rest[0] != char {
		return false
	}
	s.rest = s.rest[1:]
	return true
}

// skipWord reads a text if it comes next, and reports whether it did.
func (s *scanner) skipWord(word string) bool {
	if len(s.rest) < len(word) || string(s.rest[:len(word)]) != word {
		return false
	}
	s.rest = s.rest[len(word):]
	return true
}

// sign reads an optional sign, and returns 1 or -1.
func (s *scanner) sign() int64 {
	if s.skip('-') {
		return -1
	}
	s.skip('+')
	return 1
}

// number reads at least one digit, and at most maxDigits.
func (s *scanner) number(maxDigits int) (n int64) {
	count := 0
	for ; count < min(maxDigits, len(s.rest)) && s.rest[count]-'0' <= 9; count++ {
		n = n*10 + int64(s.rest[count]-'0')
	}

	s.rest = s.rest[count:]
	s.check(count > 0)
	return n
}

// part reads a separator and two digits that mean at most limit.
func (s *scanner) part(separator byte, limit int) int {
	if rest := s.rest; len(rest) >= 3 && rest[0] == separator {
		tens, ones := rest[1]-'0', rest[2]-'0'
		if n := int(tens)*10 + int(ones); ones <= 9 && n <= limit {
			s.rest = rest[3:]
			return n
		}
	}

	s.check(false)
	return 0
}

// minutesAndSeconds reads what follows the hours, such as :51:04.777.
func (s *scanner) minutesAndSeconds() time.Duration {
	minutes := s.part(':', 59)
	seconds := s.part(':', 59)
	d := time.Duration(minutes*60+seconds) * time.Second
	if !s.skip('.') {
		return d
	}

	before := len(s.rest)
	micros := s.number(maxTimeDigits)
	for range maxTimeDigits - (before - len(s.rest)) {
		micros *= 10
	}
	return d + time.Duration(micros)*time.Microsecond
}

// clock reads a time from 00:00:00 to 24:00:00.
func (s *scanner) clock() time.Duration {
	hours := time.Duration(s.number(2)) * time.Hour
	d := hours + s.minutesAndSeconds()
	s.check(d <= day)
	return d
}

// offset reads the offset of a time zone, such as +02, -03:30 or +00:53:28.
func (s *scanner) offset() time.Duration {
	s.check(len(s.rest) > 0 && (s.rest[0] == '+' || s.rest[0] == '-'))
	sign := s.sign()
	d := time.Duration(s.number(2)) * time.Hour

	for unit := time.Minute; unit >= time.Second && len(s.rest) > 0 && s.rest[0] == ':'; unit /= 60 {
		d += time.Duration(s.part(':', 59)) * unit
	}
	return time.Duration(sign) * d
}

// date reads a date such as 2018-06-20. Call era at the end of the text.
func (s *scanner) date(maxYearDigits int) (t types.DateTime) {
	t.Year = int(s.number(maxYearDigits))
	t.Month = s.part('-', 12)
	t.Day = s.part('-', 31)
	return t
}

// era reads the BC that may end a text, corrects the year of t by it, and checks that the date exists.
func (s *scanner) era(t *types.DateTime) {
	const earliestYearBC, latestYear = 4714, 5874897
	if s.skipWord(" BC") {
		s.check(t.Year <= earliestYearBC)
		t.Year = 1 - t.Year
	}
	s.check(t.Year <= latestYear && t.IsValid())
}

// timestamp reads a date and a time. Call era at the end of the text.
func (s *scanner) timestamp() types.DateTime {
	t := s.date(timestampYearDigits)
	s.check(s.skip(' '))
	t.Clock = s.clock()
	return t
}
