package http

import (
	"cmp"
	"net/mail"
	"strconv"
	"strings"
	"time"

	"github.com/penstockio/penstock/connect-api/table"
)

// cursor is a value of a stream's cursor field. The zero value comes before all others.
type cursor struct {
	text string

	// A number or a time is compared by these.
	isNumber, isTime bool
	whole            int64   // an integer, or seconds
	rest             float64 // any other number, or nanoseconds
}

func newCursor(text string) cursor {
	c := cursor{text: text}
	if whole, err := strconv.ParseInt(text, 10, 64); err == nil {
		c.isNumber, c.whole = true, whole
	} else if at, err := parseTime(text); err == nil {
		c.isTime, c.whole, c.rest = true, at.Unix(), float64(at.Nanosecond())
	} else if number, err := strconv.ParseFloat(text, 64); err == nil && strings.Contains(text, ".") {
		c.isNumber, c.rest = true, number // without a point it may be a hexadecimal id, such as 12e4
	}
	return c
}

// parseTime reads the forms of ISO 8601, of SQL and of mail headers. A time without a zone is taken as UTC.
func parseTime(text string) (time.Time, error) {
	if strings.Contains(text, ", ") {
		return mail.ParseDate(text)
	}
	at, _, err := table.ParseTimestamp(text)
	return at, err
}

func (c cursor) isSet() bool { return c.text != "" }

// compare orders numbers and times by their values, and anything else as text.
func (c cursor) compare(other cursor) int {
	switch {
	case c.isNumber && other.isNumber:
		return cmp.Or(cmp.Compare(float64(c.whole)+c.rest, float64(other.whole)+other.rest), c.compareIntegers(other))
	case c.isTime && other.isTime:
		return cmp.Or(cmp.Compare(c.whole, other.whole), cmp.Compare(c.rest, other.rest))
	}
	return strings.Compare(c.text, other.text)
}

// compareIntegers tells apart integers that are equal as floats.
func (c cursor) compareIntegers(other cursor) int {
	if c.rest != 0 || other.rest != 0 {
		return 0
	}
	return cmp.Compare(c.whole, other.whole)
}

// clone returns a cursor that does not keep a response in memory.
func (c cursor) clone() cursor {
	c.text = strings.Clone(c.text)
	return c
}
