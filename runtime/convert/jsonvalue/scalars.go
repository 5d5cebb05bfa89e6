package jsonvalue

import (
	"encoding/base64"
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
	number := p.number()
	n, err := strconv.ParseInt(string(number), 10, 64)
	if limit := largestInt[s.Type()]; err != nil || n > limit || n < -limit-1 {
		p.pos = start
		return 0, p.mismatch(s)
	}
	return n, nil
}

// float reads a number, or one of the strings that stand for NaN and the infinities.
func (p *Parser) float(s *connectapi.Schema) (float64, error) {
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
	n, err := strconv.ParseFloat(string(number), 64)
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
	start := p.pos
	for p.pos < len(p.src) && p.src[p.pos] >= '0' && p.src[p.pos] <= '9' {
		p.pos++
	}
	return p.pos > start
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
	decoded, err := base64.StdEncoding.AppendDecode(nil, text)
	if err != nil {
		return nil, fmt.Errorf("bytes must be base64: %w", err)
	}
	return decoded, nil
}

// decimal reads a number as a decimal with the scale of the schema.
func (p *Parser) decimal(s *connectapi.Schema) ([]byte, error) {
	scale, err := s.Scale()
	if err != nil {
		return nil, err
	}

	start := p.pos
	number := p.number()
	d, err := connectapi.ParseDecimal(string(number))
	if err != nil {
		p.pos = start
		return nil, p.mismatch(s)
	}
	rescaled, isExact := d.Rescale(scale)
	if !isExact {
		return nil, fmt.Errorf("%s has more than the schema's %d digits after the point", number, scale)
	}
	return connectapi.AppendUnscaled(nil, rescaled.Unscaled), nil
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
