package values

import (
	"math"
	"strconv"

	connectapi "github.com/penstockio/penstock/connect-api"
)

// appendBool appends a boolean. Values have the short form, and defaults have the long one.
func appendBool(dst, text []byte) ([]byte, error) {
	switch string(text) {
	case "t", "true":
		return connectapi.AppendBool(dst, true), nil
	case "f", "false":
		return connectapi.AppendBool(dst, false), nil
	default:
		return nil, errMalformed
	}
}

// integerEncoder returns the encoder of integers from -limit-1 to limit.
func integerEncoder(limit int64) encoder {
	return func(dst, text []byte) ([]byte, error) {
		n, ok := parseInteger(text)
		if !ok || n > limit || n < -limit-1 {
			return nil, errMalformed
		}
		return connectapi.AppendInt(dst, n), nil
	}
}

// maxUint64Digits is the number of digits that always fit into a uint64.
const maxUint64Digits = 19

func parseInteger(text []byte) (_ int64, ok bool) {
	text, isNegative := cutMinus(text)
	if len(text) == 0 || len(text) > maxUint64Digits {
		return 0, false
	}

	var n uint64
	for _, char := range text {
		digit := char - '0'
		if digit > 9 {
			return 0, false
		}
		n = n*10 + uint64(digit)
	}

	if isNegative {
		return -int64(n), n <= -math.MinInt64
	}
	return int64(n), n <= math.MaxInt64
}

func cutMinus(text []byte) (rest []byte, isNegative bool) {
	if len(text) > 0 && text[0] == '-' {
		return text[1:], true
	}
	return text, false
}

// cutDigits returns the digits at the start of a text, and what follows them.
func cutDigits(text []byte) (digits, rest []byte) {
	end := 0
	for end < len(text) && text[end]-'0' <= 9 {
		end++
	}
	return text[:end], text[end:]
}

func appendFloat32(dst, text []byte) ([]byte, error) {
	number, err := parseFloat(text, 32)
	return connectapi.AppendFloat32(dst, float32(number)), err
}

func appendFloat64(dst, text []byte) ([]byte, error) {
	number, err := parseFloat(text, 64)
	return connectapi.AppendFloat64(dst, number), err
}

// javaNaN has the bits of NaN in Java, which differ from those in Go.
const javaNaN = 0x7ff8 << 48

// parseFloat also accepts NaN, Infinity and -Infinity.
func parseFloat(text []byte, bitSize int) (float64, error) {
	number, err := strconv.ParseFloat(string(text), bitSize)
	switch {
	case err != nil:
		return 0, errMalformed
	case math.IsNaN(number):
		return math.Float64frombits(javaNaN), nil
	default:
		return number, nil
	}
}
