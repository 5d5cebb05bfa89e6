package filereader

import (
	"bytes"
	"math/bits"
	"strconv"

	"github.com/penstockio/penstock/connect-api/table"
)

// isRoundedAsFloat reports whether a float64 would change the value of a number.
func (n *number) isRoundedAsFloat() bool {
	isFarExponent := len(n.exponent) > len("e99")
	if n.wholeDigits+len(n.fraction) <= table.DoubleDigits && !isFarExponent {
		return false
	}

	if len(n.exponent) == 0 && isUsualFloat(n.whole, n.fraction) {
		return false
	}

	var buffer [40]byte
	text, _ := n.appendDigits(buffer[:0], 0)
	return !isFloat(append(append(append(text, '.'), n.fraction...), n.exponent...))
}

// isFloat reports whether a number such as -1.5e3 has the same digits when it is parsed as a float64 and printed again. So 0.1 and
// 0.30000000000000004 are floats, but 9007199254740993 and 1e-999 are not.
func isFloat(text []byte) bool {
	if point := bytes.IndexByte(text, '.'); point > 0 && isUsualFloat(text[:point], text[point+1:]) {
		return true
	}

	value, err := strconv.ParseFloat(string(text), 64)
	if err != nil {
		return false
	}

	var printed, before, after [40]byte
	again := strconv.AppendFloat(printed[:0], value, 'e', -1, 64)
	return bytes.Equal(significantDigits(before[:0], text), significantDigits(after[:0], again))
}

// isUsualFloat is a shortcut for isFloat, which would slow a column of computed numbers down by a fifth. If it reports false, the
// number may still be a float.
//
// The number is digits / 10^scale. The nearest float has the mantissa digits * step / ulp, rounded, where ulp is 5^scale and step is
// the power of 2 that gives the mantissa 53 bits. In that unit, floats are ulp apart, and numbers of this scale are step apart. The
// float is printed as this number if no other of this scale is nearer to it, and if no shorter one would be parsed as it.
func isUsualFloat(whole, fraction []byte) bool {
	const maxDigits, mantissaBits = 19, 53
	whole = bytes.TrimLeft(whole, "-")
	if len(whole)+len(fraction) > maxDigits {
		return false
	}

	digits, ulp := uint64(0), uint64(1)
	for _, c := range whole {
		if c-'0' > 9 {
			return false
		}
		digits = 10*digits + uint64(c-'0')
	}
	for _, c := range fraction {
		if c-'0' > 9 {
			return false
		}
		digits, ulp = 10*digits+uint64(c-'0'), 5*ulp
	}

	shift := mantissaBits + bits.Len64(ulp) - bits.Len64(digits)
	if digits<<bits.LeadingZeros64(digits) >= ulp<<bits.LeadingZeros64(ulp) {
		shift--
	}
	if shift < 0 || shift > mantissaBits {
		return false
	}
	high, low := bits.Mul64(digits, 1<<shift)
	mantissa, rest := bits.Div64(high, low, ulp)

	step, gap, last := int64(1)<<shift, int64(ulp), int64(digits%10)
	above := int64(rest) // how far the number is above its float
	if 2*above > gap {
		above -= gap
	}
	isNearest := 2*max(above, -above) < step
	isShortest := 2*(last*step-above) > gap && 2*((10-last)*step+above) > gap
	return isNearest && isShortest && mantissa > 1<<(mantissaBits-1) // the floats below a power of 2 are closer together
}

// significantDigits returns the digits of a number before its exponent, without the zeros at both ends, in the memory of buffer.
func significantDigits(buffer, text []byte) []byte {
	size := 0
	for _, c := range text {
		switch {
		case c|0x20 == 'e':
			return buffer[:size]
		case c == '0' && len(buffer) > 0:
			buffer = append(buffer, c)
		case '1' <= c && c <= '9':
			buffer = append(buffer, c)
			size = len(buffer)
		}
	}
	return buffer[:size]
}
