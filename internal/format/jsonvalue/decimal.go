package jsonvalue

import (
	"bytes"
	"fmt"
	"math/bits"
	"strconv"

	connectapi "github.com/penstockio/penstock/connect-api"
)

// Most decimals fit into an int64. Those are converted without big numbers, which would take ten times as long.

// maxInt64Digits is how many digits always fit into an int64.
const maxInt64Digits = 18

// appendDecimal appends a decimal as a number.
func appendDecimal(dst, unscaled []byte, scale int) []byte {
	isSmall := len(unscaled) > 0 && len(unscaled) < 8 && scale >= 0
	if !isSmall {
		decimal := connectapi.Decimal{Unscaled: connectapi.ParseUnscaled(unscaled), Scale: scale}
		return append(dst, decimal.String()...)
	}

	n := int64(int8(unscaled[0]))
	for _, b := range unscaled[1:] {
		n = n<<8 | int64(b)
	}
	if n < 0 {
		dst, n = append(dst, '-'), -n
	}

	var buffer [maxInt64Digits]byte
	digits := strconv.AppendInt(buffer[:0], n, 10)
	point := len(digits) - scale
	switch {
	case scale == 0:
		return append(dst, digits...)
	case point > 0:
		dst = append(append(dst, digits[:point]...), '.')
		return append(dst, digits[point:]...)
	}

	dst = append(dst, "0."...)
	for range -point {
		dst = append(dst, '0')
	}
	return append(dst, digits...)
}

// decimal reads a number as a decimal with the scale of the schema. The result is valid until the next call.
func (p *Parser) decimal(s *connectapi.Schema) ([]byte, error) {
	scale, err := s.Scale()
	if err != nil {
		return nil, err
	}

	start := p.pos
	number := p.number()
	if n, ok := smallUnscaled(number, scale); ok {
		p.binary = appendTwosComplement(p.binary[:0], n)
		return p.binary, nil
	}

	d, ok := exactNumber(number)
	if !ok {
		p.pos = start
		return nil, p.mismatch(s)
	}
	rescaled, isExact := d.Rescale(scale)
	if !isExact {
		return nil, fmt.Errorf("%.60s has more than the schema's %d digits after the point", number, scale)
	}
	return connectapi.AppendUnscaled(nil, rescaled.Unscaled), nil
}

// smallUnscaled returns a JSON number without its point, if it is short and has exactly scale digits after the point.
func smallUnscaled(number []byte, scale int) (n int64, ok bool) {
	if len(number) == 0 || len(number) > maxInt64Digits {
		return 0, false
	}

	digits, isNegative := bytes.CutPrefix(number, []byte("-"))
	afterPoint := 0
	for i, c := range digits {
		switch {
		case isDigit(c):
			n = n*10 + int64(c-'0')
		case c == '.':
			afterPoint = len(digits) - i - 1
		default:
			return 0, false
		}
	}
	if isNegative {
		n = -n
	}
	return n, afterPoint == scale
}

// appendTwosComplement is connectapi.AppendUnscaled for an int64.
func appendTwosComplement(dst []byte, n int64) []byte {
	significantBits := bits.Len64(uint64(max(n, ^n)))
	for shift := significantBits / 8 * 8; shift >= 0; shift -= 8 {
		dst = append(dst, byte(n>>shift))
	}
	return dst
}

// exactNumber returns the value of a JSON number, which may have an exponent: Java writes small decimals as 1E-8. It
// returns false for numbers that would take long to compute.
func exactNumber(number []byte) (d connectapi.Decimal, ok bool) {
	const maxDigits, maxExponent = 20_000, 1000
	if len(number) > maxDigits {
		return d, false
	}

	exponent := 0
	if i := bytes.IndexAny(number, "eE"); i >= 0 {
		var err error
		exponent, err = strconv.Atoi(string(number[i+1:]))
		if err != nil || exponent < -maxExponent || exponent > maxExponent {
			return d, false
		}
		number = number[:i]
	}

	d, err := connectapi.ParseDecimal(string(number))
	d.Scale -= exponent
	return d, err == nil
}
