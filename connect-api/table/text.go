package table

import (
	"encoding/hex"
	"fmt"
	"math/big"
	"slices"
	"strconv"

	connectapi "github.com/penstockio/penstock/connect-api"
)

// AppendText appends a value that is not null in the one form that its kind has as text, whatever its encoding is:
//
//	numbers                   all digits: -12.50, 1.5e+30, NaN, +Inf
//	Date, Timestamp, Instant  2024-02-29, 2024-02-29T09:30:00.25, 2024-02-29T09:30:00Z, infinity, -infinity
//	Time, Duration            09:30:00.25, -838:59:59
//	Bytes                     hexadecimal digits
//	Bits                      binary digits
//	Geometry                  well-known binary in hexadecimal, after SRID=4326; if it has a reference system
//	Array, Map, Struct        JSON; it is faster to keep a [JSONEncoder] for these
func (t *Type) AppendText(dst []byte, v connectapi.Value) ([]byte, error) {
	switch k := t.Kind; {
	case k.HasDate():
		return t.appendTimeText(dst, v)
	case k == Time, k == Duration:
		n, unit, err := t.Ticks(v)
		if err != nil {
			return dst, err
		}
		return AppendClock(dst, n, unit), nil
	case t.IsText():
		return append(dst, v.Encoded()...), nil
	case k.IsNumber():
		return t.appendNumberText(dst, v)
	case k == Bool:
		isTrue, err := v.Bool()
		return strconv.AppendBool(dst, isTrue), err
	case k == Bytes:
		return hex.AppendEncode(dst, v.Encoded()), nil
	case k == Bits:
		const maxLength = 1 << 16 // a type without a length has 2^31 - 1, and its values need no zeros in front
		if t.Length > maxLength {
			return BitsOf(v).Append(dst, 2), nil
		}
		return fmt.Appendf(dst, "%0*b", max(t.Length, 0), BitsOf(v)), nil
	case k == Geometry:
		wkb, srid, err := t.Geometry(v)
		if srid != 0 {
			dst = fmt.Appendf(dst, "SRID=%d;", srid)
		}
		return hex.AppendEncode(dst, wkb), err
	}
	return NewJSONEncoder(t, JSONOptions{EmbedsJSON: true}).Append(dst, v)
}

func (t *Type) appendNumberText(dst []byte, v connectapi.Value) ([]byte, error) {
	switch t.Kind {
	case Decimal:
		unscaled, scale, err := t.Unscaled(v)
		if err != nil {
			return dst, err
		}
		return AppendDecimal(dst, unscaled, scale), nil
	case Float32:
		f, err := v.Float64()
		return AppendFloat(dst, f, 32), err
	case Float64:
		f, err := v.Float64()
		return AppendFloat(dst, f, 64), err
	}

	n, err := v.Int64()
	if t.IsUnsigned {
		return strconv.AppendUint(dst, uint64(n), 10), err
	}
	return strconv.AppendInt(dst, n, 10), err
}

func (t *Type) appendTimeText(dst []byte, v connectapi.Value) ([]byte, error) {
	switch at, err := t.Time(v); {
	case err != nil:
		return dst, err
	case at.Equal(Infinity):
		return append(dst, "infinity"...), nil
	case at.Equal(NegativeInfinity):
		return append(dst, "-infinity"...), nil
	case t.Kind == Date:
		return AppendDate(dst, at), nil
	case t.Kind == Timestamp:
		return AppendTimestamp(dst, at), nil
	default:
		return append(AppendTimestamp(dst, at), 'Z'), nil
	}
}

// BitsOf returns a value of the kind Bits as a number.
func BitsOf(v connectapi.Value) *big.Int {
	bits := slices.Clone(v.Encoded())
	slices.Reverse(bits)
	return new(big.Int).SetBytes(bits)
}

// Geometry returns a shape as well-known binary, and its spatial reference system or 0. The value must not be null.
func (t *Type) Geometry(v connectapi.Value) (wkb []byte, srid int64, err error) {
	return bytesAndNumber(v, "wkb", "srid")
}
