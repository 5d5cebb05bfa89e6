package table

import (
	"bytes"
	"math"
	"slices"
	"strconv"

	connectapi "github.com/penstockio/penstock/connect-api"
)

// replacementOfJSONNumbers is replacement for JSON, or for a number within a value that becomes JSON, in a column that rounds numbers.
func (l Limits) replacementOfJSONNumbers(t *Type, v connectapi.Value) (*excess, []byte) {
	text, isRounded := v.Encoded(), false
	if t.Kind != JSON {
		text, _ = t.AppendText(nil, v) // a malformed value has no text, and fails when it is written
	}

	for i := 0; i < len(text); i++ {
		switch c := text[i]; {
		case c == '"':
			i = endOfString(text, i) - 1
		case c == '-' || '0' <= c && c <= '9':
			number := leadingNumber(text[i:])
			isKept, isFinite := l.survivesInJSON(number)
			if !isFinite {
				return hugeNumber, nil
			}
			isRounded, i = isRounded || !isKept, i+len(number)-1
		}
	}

	if isRounded {
		return roundedNumber, v.Encoded()
	}
	return nil, nil
}

// leadingNumber returns the number with which some JSON begins. bytes.TrimLeft would build a set of characters for each number.
func leadingNumber(text []byte) []byte {
	for i, c := range text {
		if (c < '0' || c > '9') && c != '.' && c != '-' && c != '+' && c != 'e' && c != 'E' {
			return text[:i]
		}
	}
	return text
}

// survivesInJSON reports whether MySQL gives a number in JSON back with the same value, and whether it takes the number at all.
func (l Limits) survivesInJSON(number []byte) (isKept, isFinite bool) {
	const safeLength = 15 // a double keeps so many digits
	if len(number) <= safeLength && !slices.Contains(number, 'e') && !slices.Contains(number, 'E') {
		return true, true
	}
	_, signedErr := strconv.ParseInt(string(number), 10, 64)
	_, unsignedErr := strconv.ParseUint(string(number), 10, 64)
	if signedErr == nil || unsignedErr == nil {
		return true, true
	}
	double, _ := strconv.ParseFloat(string(number), 64)
	if !IsFinite(double) {
		return false, false
	}
	if l.MisreadsJSONNumbers {
		double = parseLikeMySQL(number)
	}

	digits, exponent := significantDigits(number)
	stored, storedExponent := significantDigits(strconv.AppendFloat(nil, double, 'e', -1, 64))
	return bytes.Equal(digits, stored) && (exponent == storedExponent || len(digits) == 0), true
}

// splitNumber returns the digits of a number before and after its point, and its exponent.
func splitNumber(number []byte) (whole, fraction []byte, exponent int) {
	if i := bytes.IndexAny(number, "eE"); i >= 0 {
		exponent, _ = strconv.Atoi(string(number[i+1:]))
		number = number[:i]
	}
	whole, fraction, _ = bytes.Cut(bytes.TrimPrefix(number, []byte("-")), []byte("."))
	return whole, fraction, exponent
}

// significantDigits returns the digits of a number without the zeros at both ends, and the power of ten of the last one.
func significantDigits(number []byte) (digits []byte, exponent int) {
	whole, fraction, exponent := splitNumber(number)
	all := bytes.TrimLeft(append(bytes.Clone(whole), fraction...), "0")
	digits = bytes.TrimRight(all, "0")
	return digits, exponent - len(fraction) + len(all) - len(digits)
}

// parseLikeMySQL returns the size of the double that MySQL 8 makes of a number in JSON. It gathers the digits in an integer, then
// in a double, and scales that by a power of ten. Each step may round, so the result is not always the nearest double.
func parseLikeMySQL(number []byte) float64 {
	const maxExactInteger, maxDigits, minExponent = 1<<53 - 1, 17, -308
	whole, fraction, exponent := splitNumber(number)

	n, largest := uint64(0), uint64(math.MaxUint64)
	if number[0] == '-' {
		largest = -math.MinInt64
	}
	count := -1 // of the significant digits after the first
	for ; len(whole) > 0 && n <= (largest-uint64(whole[0]-'0'))/10; whole = whole[1:] {
		n, count = n*10+uint64(whole[0]-'0'), count+1
	}
	for ; len(whole) == 0 && len(fraction) > 0 && n <= maxExactInteger; fraction = fraction[1:] {
		if n, exponent = n*10+uint64(fraction[0]-'0'), exponent-1; n != 0 {
			count++
		}
	}

	// The conversions keep the compiler from fusing two operations, which would round only once.
	f := float64(n)
	for _, digit := range whole {
		f = float64(f*10) + float64(digit-'0')
	}
	for ; len(fraction) > 0 && count < maxDigits; fraction = fraction[1:] {
		f, exponent, count = float64(f*10)+float64(fraction[0]-'0'), exponent-1, count+1
	}

	if exponent < minExponent {
		f, exponent = f/powerOfTen(-minExponent), exponent-minExponent
	}
	if exponent < 0 {
		return f / powerOfTen(-exponent)
	}
	return f * powerOfTen(exponent)
}

// powerOfTen returns the nearest double, which math.Pow10 does not for all exponents.
func powerOfTen(exponent int) float64 {
	f, _ := strconv.ParseFloat("1e"+strconv.Itoa(exponent), 64)
	return f
}
