package values

import (
	"bytes"
	"encoding/binary"
	"errors"
	"math/big"
	"math/bits"
	"slices"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/internal/relational/types"
)

// These are the errors for numbers that only another decimal.handling.mode can hold.
var (
	ErrNotFinite = errors.New("a precise decimal can't be NaN or infinite; use decimal.handling.mode=string or double")
	ErrNoDouble  = errors.New("the number is too large for a double; use decimal.handling.mode=string or precise")
)

// specialNumbers has the values of numeric that are not finite, and Debezium's strings for them.
var specialNumbers = map[string]string{"NaN": "NAN", "Infinity": "POSITIVE_INFINITY", "-Infinity": "NEGATIVE_INFINITY"}

// maxNumericSize is the length of the longest numeric: the digits before and after the point, the point, and a sign.
const maxNumericSize = 131072 + 16383 + 2

// anyScale is the scale of a numeric without a modifier, whose values have their own scales.
const anyScale = -1

// decimal is a finite number. Its digits refer to the text that it was read from.
type decimal struct {
	isNegative      bool
	whole, fraction []byte
}

func parseDecimal(text []byte) (d decimal, ok bool) {
	rest, isNegative := cutMinus(text)
	d.isNegative = isNegative
	d.whole, rest = cutDigits(rest)
	if len(rest) > 1 && rest[0] == '.' {
		d.fraction, rest = cutDigits(rest[1:])
	}
	return d, len(d.whole) > 0 && len(rest) == 0 && len(text) <= maxNumericSize
}

func (o *Options) numericMapping(modifier int32) mapping {
	precision, scale := 0, anyScale
	if modifier >= modifierOffset {
		precision, scale = numericSize(modifier)
	}

	m := mapping{encode: func(dst, text []byte) ([]byte, error) { return o.appendNumeric(dst, text, scale) }}
	if scale == anyScale && o.decimal == types.DecimalPrecise {
		m.schema = types.Semantic(connectapi.TypeStruct, "data.VariableScaleDecimal").Doc("Variable scaled decimal").
			Field("scale", connectapi.Int32Schema).
			Field("value", connectapi.BytesSchema)
	} else {
		m.schema = o.decimal.Schema(precision, scale)
	}
	return m.withZero("0")
}

func (o *Options) appendNumeric(dst, text []byte, scale int) ([]byte, error) {
	d, isFinite := parseDecimal(text)
	if !isFinite {
		return o.appendSpecialNumber(dst, text)
	}
	if scale != anyScale && len(d.fraction) != scale {
		text = rescale(text, scale)
		d, _ = parseDecimal(text)
	}

	switch {
	case o.decimal == types.DecimalString:
		return connectapi.AppendBytes(dst, text), nil
	case o.decimal == types.DecimalDouble:
		dst, err := appendFloat64(dst, text)
		if err != nil {
			return nil, ErrNoDouble
		}
		return dst, nil
	case scale == anyScale:
		if !o.hasExactText {
			d.fraction = bytes.TrimRight(d.fraction, "0")
		}
		return d.appendUnscaled(connectapi.AppendInt(dst, int64(len(d.fraction)))), nil
	default:
		return d.appendUnscaled(dst), nil
	}
}

func (o *Options) appendSpecialNumber(dst, text []byte) ([]byte, error) {
	name, ok := specialNumbers[string(text)]
	switch {
	case !ok:
		return nil, errMalformed
	case o.decimal == types.DecimalString:
		return connectapi.AppendString(dst, name), nil
	case o.decimal == types.DecimalDouble:
		return appendFloat64(dst, text)
	default:
		return nil, ErrNotFinite
	}
}

// rescale rounds or pads a finite number as PostgreSQL does when it stores it. Defaults and money need that.
func rescale(text []byte, scale int) []byte {
	number, ok := new(big.Rat).SetString(string(text))
	if !ok {
		return text
	}

	rounded := number.FloatString(scale)
	if strings.Trim(rounded, "-0.") == "" {
		rounded = strings.TrimPrefix(rounded, "-")
	}
	return []byte(rounded)
}

// appendUnscaled appends all digits as one integer, in the form of a precise decimal.
func (d decimal) appendUnscaled(dst []byte) []byte {
	if len(d.whole)+len(d.fraction) >= maxUint64Digits {
		return d.appendLargeUnscaled(dst)
	}

	n := int64(addDigits(addDigits(0, d.whole), d.fraction))
	if d.isNegative {
		n = -n
	}
	return types.AppendSmallDecimal(dst, n)
}

// addDigits returns n with digits written after it.
func addDigits(n uint64, digits []byte) uint64 {
	for _, char := range digits {
		n = n*10 + uint64(char-'0')
	}
	return n
}

// appendLargeUnscaled does without package big, which would allocate for common columns such as numeric(38,18).
func (d decimal) appendLargeUnscaled(dst []byte) []byte {
	words := make([]uint64, 0, 8)
	words = addDigitsToWords(addDigitsToWords(words, d.whole), d.fraction)
	words = append(words, 0) // for the sign

	if d.isNegative {
		var borrow uint64
		for i, word := range words {
			words[i], borrow = bits.Sub64(0, word, borrow)
		}
	}

	dst, start := types.BeginBytes(dst)
	for _, word := range slices.Backward(words) {
		dst = binary.BigEndian.AppendUint64(dst, word)
	}

	// A leading byte is not needed if it only repeats the sign of the next one.
	first := start
	for first < len(dst)-1 && int8(dst[first]) == int8(dst[first+1])>>7 {
		first++
	}
	return types.EndBytes(append(dst[:start], dst[first:]...), start)
}

// addDigitsToWords is addDigits for a number of any size. Its lowest word comes first.
func addDigitsToWords(words []uint64, digits []byte) []uint64 {
	for len(digits) > 0 {
		count := min(len(digits), maxUint64Digits)
		carry, factor := addDigits(0, digits[:count]), uint64(1)
		for range count {
			factor *= 10
		}

		for i, word := range words {
			high, low := bits.Mul64(word, factor)
			words[i], carry = bits.Add64(low, carry, 0)
			carry += high
		}
		if carry != 0 {
			words = append(words, carry)
		}
		digits = digits[count:]
	}
	return words
}

func (o *Options) moneyMapping(currencyDigits int) mapping {
	m := mapping{
		schema: connectapi.NewDecimal(o.moneyDigits),
		encode: func(dst, text []byte) ([]byte, error) { return o.appendMoney(dst, text, currencyDigits) },
	}
	if o.decimal != types.DecimalPrecise {
		m.schema = o.decimal.Schema(0, o.moneyDigits)
	}
	return m.withZero("0")
}

// appendMoney appends a text such as -$1,234.56 or (1.234,56 €). Symbols and separators depend on the locale, so only
// the sign and the digits count. The last currencyDigits of them follow the point.
func (o *Options) appendMoney(dst, text []byte, currencyDigits int) ([]byte, error) {
	const maxSize = 32
	digits, number := make([]byte, 0, maxSize), make([]byte, 0, maxSize)
	for _, char := range text {
		if char-'0' <= 9 && len(digits) < maxSize {
			digits = append(digits, char)
		}
	}
	if len(digits) == 0 || len(digits) > maxUint64Digits {
		return nil, errMalformed
	}

	if bytes.ContainsAny(text, "-(") {
		number = append(number, '-')
	}
	for range currencyDigits + 1 - len(digits) {
		number = append(number, '0')
	}
	number = append(number, digits...)
	if currencyDigits > 0 {
		number = slices.Insert(number, len(number)-currencyDigits, '.')
	}
	return o.appendNumeric(dst, number, o.moneyDigits)
}
