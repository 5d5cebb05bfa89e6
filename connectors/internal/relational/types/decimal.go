package types

import (
	"encoding/binary"
	"fmt"
	"math"
	"math/bits"
	"strconv"

	connectapi "github.com/penstockio/penstock/connect-api"
)

// DecimalMode is a value of decimal.handling.mode.
type DecimalMode int

// These are the modes for decimal columns.
const (
	DecimalPrecise DecimalMode = iota
	DecimalDouble
	DecimalString
)

// ParseDecimalMode returns the mode that Debezium calls word. An empty word means precise.
func ParseDecimalMode(word string) (DecimalMode, error) {
	return parseMode[DecimalMode]("decimal.handling.mode", word, "precise", "double", "string")
}

// Schema begins the schema of a decimal column.
func (m DecimalMode) Schema(precision, scale int) *connectapi.Builder {
	switch m {
	case DecimalDouble:
		return connectapi.NewSchema(connectapi.TypeFloat64)
	case DecimalString:
		return connectapi.NewSchema(connectapi.TypeString)
	default:
		return connectapi.NewDecimal(scale).Parameter("connect.decimal.precision", strconv.Itoa(precision))
	}
}

// Append appends a number such as -12.50. The text must have as many digits after the point as the schema's scale.
func (m DecimalMode) Append(dst, text []byte) ([]byte, error) {
	unscaled, isSmall := parseSmallDecimal(text)
	if !isSmall {
		large, err := connectapi.ParseDecimal(string(text))
		if err != nil {
			return nil, fmt.Errorf("reading a decimal: %w", err)
		}
		if m == DecimalPrecise {
			dst, start := BeginBytes(dst)
			return EndBytes(connectapi.AppendUnscaled(dst, large.Unscaled), start), nil
		}
	}

	switch m {
	case DecimalDouble:
		number, err := strconv.ParseFloat(string(text), 64)
		return connectapi.AppendFloat64(dst, number), err
	case DecimalString:
		return connectapi.AppendBytes(dst, text), nil
	default:
		return AppendSmallDecimal(dst, unscaled), nil
	}
}

// parseSmallDecimal returns the digits of a number as an integer. It fails if they are too many.
func parseSmallDecimal(text []byte) (unscaled int64, ok bool) {
	sign := int64(1)
	if len(text) > 0 && text[0] == '-' {
		sign, text = -1, text[1:]
	}

	hasPoint := false
	for _, char := range text {
		switch digit := char - '0'; {
		case digit <= 9 && unscaled < math.MaxInt64/10:
			unscaled = unscaled*10 + int64(digit)
		case char == '.' && !hasPoint:
			hasPoint = true
		default:
			return 0, false
		}
	}
	return sign * unscaled, len(text) > 0
}

// AppendSmallDecimal appends a precise decimal whose unscaled value is n.
func AppendSmallDecimal(dst []byte, n int64) []byte {
	size := bits.Len64(uint64(n^n>>63))/8 + 1
	dst = connectapi.AppendInt(dst, int64(size))
	return binary.BigEndian.AppendUint64(dst, uint64(n)<<(64-8*size))[:len(dst)+size]
}

// AppendUnsignedDecimal appends n as a precise decimal with the scale 0.
func AppendUnsignedDecimal(dst []byte, n uint64) []byte {
	var buffer [9]byte
	binary.BigEndian.PutUint64(buffer[1:], n)
	return connectapi.AppendBytes(dst, buffer[8-bits.Len64(n)/8:])
}
