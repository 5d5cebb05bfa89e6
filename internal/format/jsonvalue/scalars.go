package jsonvalue

import (
	"encoding/base64"
	"errors"
	"fmt"
	"math"
	"strconv"
	"unicode/utf8"

	connectapi "github.com/penstockio/penstock/connect-api"
)

// largestInt has the largest integer of each type.
var largestInt = [...]int64{
	connectapi.TypeInt8:  math.MaxInt8,
	connectapi.TypeInt16: math.MaxInt16,
	connectapi.TypeInt32: math.MaxInt32,
	connectapi.TypeInt64: math.MaxInt64,
}

// integer reads an integer that fits the type of the schema.
func (p *Parser) integer(s *connectapi.Schema) (int64, error) {
	start := p.pos
	n, ok := p.plainInteger()
	if !ok {
		n, ok = wholeNumber(p.number())
	}
	if limit := largestInt[s.Type()]; !ok || n > limit || n < -limit-1 {
		p.pos = start
		return 0, p.mismatch(s)
	}
	return n, nil
}

// plainInteger reads an integer in its usual form. It reads nothing and returns false if anything else is next.
func (p *Parser) plainInteger() (int64, bool) {
	const maxDigits = 19 // so many can't overflow a uint64
	src, first := p.src, p.pos
	isNegative := p.peek() == '-'
	if isNegative {
		first++
	}

	n, end := uint64(0), first
	for ; end < len(src) && isDigit(src[end]); end++ {
		n = n*10 + uint64(src[end]-'0')
	}
	hasLeadingZero := end > first+1 && src[first] == '0'
	goesOn := end < len(src) && (src[end] == '.' || src[end] == 'e' || src[end] == 'E')
	if end == first || end-first > maxDigits || n > math.MaxInt64 || hasLeadingZero || goesOn {
		return 0, false
	}

	p.pos = end
	if isNegative {
		return -int64(n), true
	}
	return int64(n), true
}

// wholeNumber returns the value of a JSON number in any form, such as 1.0 or 1e3, if that is an int64.
func wholeNumber(number []byte) (int64, bool) {
	d, ok := exactNumber(number)
	if !ok {
		return 0, false
	}
	d, isExact := d.Rescale(0)
	return d.Unscaled.Int64(), isExact && d.Unscaled.IsInt64()
}

func isDigit(c byte) bool { return c >= '0' && c <= '9' }

// float reads a number, or one of the strings that stand for NaN and the infinities.
func (p *Parser) float(s *connectapi.Schema, bits int) (float64, error) {
	switch {
	case p.literal(`"NaN"`):
		return math.NaN(), nil
	case p.literal(`"Infinity"`):
		return math.Inf(1), nil
	case p.literal(`"-Infinity"`):
		return math.Inf(-1), nil
	}

	start := p.pos
	number := p.number()
	n, err := strconv.ParseFloat(string(number), bits)
	if err != nil {
		p.pos = start
		return 0, p.mismatch(s)
	}
	return n, nil
}

// number reads a JSON number. It returns nil if there is none.
func (p *Parser) number() []byte {
	start := p.pos
	if p.peek() == '-' {
		p.pos++
	}
	if p.peek() == '0' {
		p.pos++
	} else if !p.digits() {
		return nil
	}
	if p.peek() == '.' {
		p.pos++
		if !p.digits() {
			return nil
		}
	}
	if c := p.peek(); c == 'e' || c == 'E' {
		p.pos++
		if sign := p.peek(); sign == '+' || sign == '-' {
			p.pos++
		}
		if !p.digits() {
			return nil
		}
	}
	return p.src[start:p.pos]
}

// digits skips digits. It returns false if there are none.
func (p *Parser) digits() bool {
	src, start, end := p.src, p.pos, p.pos
	for end < len(src) && isDigit(src[end]) {
		end++
	}
	p.pos = end
	return end > start
}

// peek returns the next byte, or 0 at the end.
func (p *Parser) peek() byte {
	if p.pos < len(p.src) {
		return p.src[p.pos]
	}
	return 0
}

// stringOrBytes reads a string, or bytes in base64. A decimal may also be a number. The result is valid until the next
// call.
func (p *Parser) stringOrBytes(s *connectapi.Schema) ([]byte, error) {
	if p.Format.IsJSONSchema && IsAny(s) {
		return p.anyValue()
	}
	if p.peek() != '"' {
		if s.Name() == connectapi.DecimalName {
			return p.decimal(s)
		}
		return nil, p.mismatch(s)
	}

	text, err := p.string()
	if err != nil || s.Type() == connectapi.TypeString {
		return text, err
	}
	p.binary, err = base64.StdEncoding.AppendDecode(p.binary[:0], text)
	if err != nil {
		return nil, fmt.Errorf("bytes must be base64: %w", err)
	}
	if len(p.binary) == 0 && s.Name() == connectapi.DecimalName {
		return nil, errors.New("an empty string is no decimal; write null for a missing one")
	}
	return p.binary, nil
}

// string reads a string. The result is valid until the next call, and empty, not nil, for an empty string.
func (p *Parser) string() ([]byte, error) {
	if p.peek() != '"' {
		return nil, p.syntaxError()
	}
	start := p.pos + 1
	end := start
	for end < len(p.src) && isPlain(p.src[end]) {
		end++
	}
	if end < len(p.src) && p.src[end] == '"' { // most have only plain characters
		p.pos = end + 1
		return p.src[start:end:end], nil
	}

	hasEscape := false
	for ; end < len(p.src) && p.src[end] != '"'; end++ {
		if p.src[end] == '\\' {
			hasEscape = true
			end++
		}
	}
	if end >= len(p.src) {
		return nil, p.syntaxError()
	}
	text := p.src[start:end:end]
	p.pos = end + 1

	if !hasEscape && utf8.Valid(text) && !hasControlCharacter(text) {
		return text, nil
	}
	var ok bool
	if p.scratch, ok = appendUnescaped(p.scratch[:0], text); !ok {
		return nil, p.syntaxError()
	}
	return p.scratch, nil
}

func hasControlCharacter(text []byte) bool {
	for _, c := range text {
		if c < 0x20 {
			return true
		}
	}
	return false
}
