package apache

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"math/big"
	"strconv"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/runtime/internal/javatext"
	"github.com/penstockio/penstock/runtime/transform/internal/smt"
)

// castTo returns the conversion to a primitive type. It follows Java's casts: an integer that is too large loses its
// high bits, a float is limited to the range of int32 or int64, and a text must fit.
func castTo(to connectapi.Type) smt.Conversion {
	return func(dst []byte, v connectapi.Value) ([]byte, error) {
		s, r := v.Schema(), v.Reader()
		switch from := s.Type(); {
		case to == connectapi.TypeString && from.Primitive():
			return javatext.Append(dst, v)
		case from == connectapi.TypeString:
			return castText(dst, string(v.Encoded()), to)
		case isDecimal(s):
			return castDecimal(dst, v, to)
		case from <= connectapi.TypeInt64:
			dst = castInteger(dst, r.Int(), to)
		case from == connectapi.TypeBoolean:
			dst = castInteger(dst, integerOfBool(r.Bool()), to)
		case from == connectapi.TypeFloat32:
			dst = castFloat(dst, float64(r.Float32()), to)
		case from == connectapi.TypeFloat64:
			dst = castFloat(dst, r.Float64(), to)
		default:
			return nil, fmt.Errorf("the type %s can't be cast to %s", from, to)
		}
		return dst, r.Err()
	}
}

// bitSizes has the sizes of the types of numbers.
var bitSizes = [...]int{
	connectapi.TypeInt8:    8,
	connectapi.TypeInt16:   16,
	connectapi.TypeInt32:   32,
	connectapi.TypeInt64:   64,
	connectapi.TypeFloat32: 32,
	connectapi.TypeFloat64: 64,
}

func isDecimal(s *connectapi.Schema) bool {
	return s.Type() == connectapi.TypeBytes && s.Name() == connectapi.DecimalName
}

func isFloat(t connectapi.Type) bool {
	return t == connectapi.TypeFloat32 || t == connectapi.TypeFloat64
}

func integerOfBool(b bool) int64 {
	if b {
		return 1
	}
	return 0
}

func castInteger(dst []byte, n int64, to connectapi.Type) []byte {
	switch to {
	case connectapi.TypeFloat32:
		return connectapi.AppendFloat32(dst, float32(n))
	case connectapi.TypeFloat64:
		return connectapi.AppendFloat64(dst, float64(n))
	case connectapi.TypeBoolean:
		return connectapi.AppendBool(dst, n != 0)
	}

	highBits := 64 - bitSizes[to]
	return connectapi.AppendInt(dst, n<<highBits>>highBits)
}

func castFloat(dst []byte, f float64, to connectapi.Type) []byte {
	switch {
	case to == connectapi.TypeFloat32:
		return connectapi.AppendFloat32(dst, float32(f))
	case to == connectapi.TypeFloat64:
		return connectapi.AppendFloat64(dst, f)
	case math.IsNaN(f):
		return castInteger(dst, 0, to)
	case to != connectapi.TypeInt64:
		return castInteger(dst, int64(min(max(f, math.MinInt32), math.MaxInt32)), to)
	case f >= math.MaxInt64:
		return castInteger(dst, math.MaxInt64, to)
	}
	return castInteger(dst, int64(max(f, math.MinInt64)), to)
}

func castDecimal(dst []byte, v connectapi.Value, to connectapi.Type) ([]byte, error) {
	scale, err := v.Schema().Scale()
	if err := cmp.Or(err, connectapi.CheckUnscaled(v.Encoded())); err != nil {
		return nil, err
	}
	decimal := connectapi.Decimal{Unscaled: connectapi.ParseUnscaled(v.Encoded()), Scale: scale}

	// If a float64 holds both numbers exactly, their quotient is rounded correctly.
	const exactBits, exactPowers = 53, 22
	if to == connectapi.TypeFloat64 && decimal.Unscaled.BitLen() <= exactBits && scale >= 0 && scale <= exactPowers {
		return connectapi.AppendFloat64(dst, float64(decimal.Unscaled.Int64())/math.Pow10(scale)), nil
	}
	if isFloat(to) {
		return castText(dst, decimal.String(), to)
	}

	whole, _ := decimal.Rescale(0)
	lowBits := new(big.Int).And(whole.Unscaled, new(big.Int).SetUint64(math.MaxUint64))
	return castInteger(dst, int64(lowBits.Uint64()), to), nil
}

func castText(dst []byte, text string, to connectapi.Type) ([]byte, error) {
	switch {
	case to == connectapi.TypeBoolean:
		return connectapi.AppendBool(dst, strings.EqualFold(text, "true")), nil
	case isFloat(to):
		if f, ok := parseFloat(text, bitSizes[to]); ok {
			return castFloat(dst, f, to), nil
		}
	default:
		if n, err := strconv.ParseInt(text, 10, bitSizes[to]); err == nil {
			return connectapi.AppendInt(dst, n), nil
		}
	}
	return nil, fmt.Errorf("its text is no number of the type %s", to)
}

// parseFloat reads a number as Java's Double.parseDouble does.
func parseFloat(text string, bitSize int) (float64, bool) {
	text = strings.TrimSpace(text)
	unsigned := strings.TrimLeft(text, "+-")
	isOnlyValidInGo := strings.ContainsAny(text, "nN_") && unsigned != "NaN" && unsigned != "Infinity"
	if text == "" || isOnlyValidInGo {
		return 0, false
	}

	if last := len(text) - 1; strings.Contains("fFdD", text[last:]) {
		text = text[:last]
	}
	f, err := strconv.ParseFloat(text, bitSize)
	return f, err == nil || errors.Is(err, strconv.ErrRange)
}
