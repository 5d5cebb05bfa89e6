package jsonvalue

import (
	"bytes"
	"math"
	"strconv"

	connectapi "github.com/penstockio/penstock/connect-api"
)

// appendJacksonFloat appends a float as Jackson does. NaN and the infinities are strings.
func appendJacksonFloat(dst []byte, f float64, bits int) []byte {
	if math.IsNaN(f) || math.IsInf(f, 0) {
		return append(connectapi.AppendFloatText(append(dst, '"'), f, bits), '"')
	}
	return connectapi.AppendFloatText(dst, f, bits)
}

// appendJacksonDecimal appends a decimal as BigDecimal.toString does: with an exponent if it is tiny or its scale is
// negative.
func appendJacksonDecimal(dst, unscaled []byte, scale int) []byte {
	const smallestPlainExponent = -6
	if 0 <= scale && scale <= -smallestPlainExponent {
		return appendDecimal(dst, unscaled, scale)
	}

	digits := len(bytes.TrimPrefix(appendDecimal(dst, unscaled, 0)[len(dst):], []byte("-")))
	exponent := digits - 1 - scale
	if scale >= 0 && exponent >= smallestPlainExponent {
		return appendDecimal(dst, unscaled, scale)
	}

	dst = append(appendDecimal(dst, unscaled, digits-1), 'E')
	if exponent >= 0 {
		dst = append(dst, '+')
	}
	return strconv.AppendInt(dst, int64(exponent), 10)
}

// AppendLikeJackson appends a value without a schema as Jackson writes it: without blanks, with its escapes, and with
// doubles for numbers that have a point or an exponent. Members keep their order.
func AppendLikeJackson(dst []byte, v connectapi.Value) []byte {
	var unescaped []byte
	for text := v.Encoded(); len(text) > 0; {
		token := text[:tokenLength(text)]
		text = text[len(token):]

		switch first := token[0]; {
		case first <= ' ':
		case first == '"' && len(token) > 1:
			var ok bool
			if unescaped, ok = appendUnescaped(unescaped[:0], token[1:len(token)-1]); ok {
				dst = appendString(dst, unescaped, jacksonEscapes)
			} else {
				dst = append(dst, token...)
			}
		case first == '-' || isDigit(first):
			dst = appendJacksonNumber(dst, token)
		default:
			dst = append(dst, token...)
		}
	}
	return dst
}

// tokenLength returns the length of the string or the number with which a text begins, and 1 for anything else.
func tokenLength(text []byte) int {
	if text[0] == '-' || isDigit(text[0]) {
		return len(text) - len(bytes.TrimLeft(text, "0123456789+-.eE"))
	}
	if text[0] != '"' {
		return 1
	}

	for i := 1; i < len(text); i++ {
		switch text[i] {
		case '\\':
			i++
		case '"':
			return i + 1
		}
	}
	return len(text)
}

// appendJacksonNumber appends a JSON number. Integers, and numbers that are too large for a double, stay as they are.
func appendJacksonNumber(dst, number []byte) []byte {
	if bytes.ContainsAny(number, ".eE") {
		if f, err := strconv.ParseFloat(string(number), 64); err == nil {
			return connectapi.AppendFloatText(dst, f, 64)
		}
	}
	return append(dst, number...)
}
