package table

import (
	"cmp"
	"fmt"
	"math"
	"strconv"

	connectapi "github.com/penstockio/penstock/connect-api"
)

// MaxScale is the most digits that a decimal may have after its point. No database has more.
const MaxScale = 16383

// Unscaled returns a Decimal as its digits in a big-endian two's complement, and how many of them follow the point. The value
// must not be null. See [SmallUnscaled] and connectapi.ParseUnscaled.
func (t *Type) Unscaled(v connectapi.Value) (unscaled []byte, scale int, err error) {
	switch {
	case t.HasScale:
		unscaled, scale = v.Encoded(), t.Scale
	case t.IsText():
		return parseUnscaled(v.Encoded())
	case t.Schema.Type() == connectapi.TypeBytes:
		_, err := t.Schema.Scale()
		return nil, 0, err
	default:
		var n int64
		if unscaled, n, err = bytesAndNumber(v, "value", "scale"); err != nil {
			return nil, 0, err
		}
		scale = int(n)
	}

	if scale < -MaxScale || scale > MaxScale {
		return nil, 0, fmt.Errorf("its scale is %d, and the limit is %d", scale, MaxScale)
	}
	return unscaled, scale, connectapi.CheckUnscaled(unscaled)
}

func parseUnscaled(text []byte) (unscaled []byte, scale int, err error) {
	if len(text) > connectapi.MaxUnscaledBytes {
		return nil, 0, fmt.Errorf("a number has %d digits, and the limit is %d", len(text), connectapi.MaxUnscaledBytes)
	}

	d, err := connectapi.ParseDecimal(string(text))
	if err != nil {
		return nil, 0, err
	}
	return connectapi.AppendUnscaled(nil, d.Unscaled), d.Scale, nil
}

// bytesAndNumber returns two fields of a struct. The number is 0 if it is null or missing.
func bytesAndNumber(v connectapi.Value, bytesName, numberName string) (b []byte, n int64, err error) {
	first, err := v.FieldAt(v.Schema().FieldIndex(bytesName))
	if err != nil {
		return nil, 0, err
	}
	b, err = first.Bytes()

	n, numberErr := optionalInt(v, numberName)
	return b, n, cmp.Or(err, numberErr)
}

// optionalInt returns a field of a struct, or 0 if it is null or missing.
func optionalInt(v connectapi.Value, name string) (int64, error) {
	index := v.Schema().FieldIndex(name)
	if index < 0 {
		return 0, nil
	}

	field, err := v.FieldAt(index)
	if err != nil || field.IsNull() {
		return 0, err
	}
	return field.Int64()
}

// SmallUnscaled returns the digits of a decimal if they fit into 64 bits. Most do, and then need no big.Int.
func SmallUnscaled(unscaled []byte) (n int64, isSmall bool) {
	if len(unscaled) > 8 {
		return 0, false
	}

	if len(unscaled) > 0 && unscaled[0] >= 0x80 {
		n = -1
	}
	for _, b := range unscaled {
		n = n<<8 | int64(b)
	}
	return n, true
}

// AppendDecimal appends a decimal with all its digits and without an exponent, such as -12.50.
func AppendDecimal(dst, unscaled []byte, scale int) []byte {
	n, isSmall := SmallUnscaled(unscaled)
	if !isSmall || scale < 0 || scale > 20 {
		return append(dst, connectapi.Decimal{Unscaled: connectapi.ParseUnscaled(unscaled), Scale: scale}.String()...)
	}

	size := uint64(n)
	if n < 0 {
		dst, size = append(dst, '-'), -size
	}
	if scale == 0 {
		return strconv.AppendUint(dst, size, 10)
	}

	var buffer [22]byte // it is filled from its end
	at := len(buffer)
	for digits := 0; size > 0 || digits <= scale; digits++ {
		if digits == scale {
			at--
			buffer[at] = '.'
		}
		at--
		buffer[at], size = byte('0'+size%10), size/10
	}
	return append(dst, buffer[at:]...)
}

// appendPadded appends a number with zeros before it, so that it has at least so many digits.
func appendPadded(dst []byte, n uint64, digits int) []byte {
	if digits == 2 && n < 100 { // the parts of dates and times
		return append(dst, byte('0'+n/10), byte('0'+n%10))
	}

	var buffer [20]byte
	text := strconv.AppendUint(buffer[:0], n, 10)
	for range digits - len(text) {
		dst = append(dst, '0')
	}
	return append(dst, text...)
}

// AppendFloat appends the shortest text of a float with 32 or 64 bits. It has an exponent only if it is very large or very small.
func AppendFloat(dst []byte, f float64, bits int) []byte {
	if size := math.Abs(f); size >= 1e21 || size < 1e-6 && size > 0 {
		return strconv.AppendFloat(dst, f, 'g', -1, bits)
	}
	return strconv.AppendFloat(dst, f, 'f', -1, bits)
}

// IsFinite reports whether a float is neither NaN nor infinite.
func IsFinite(f float64) bool {
	return f-f == 0 //nolint:staticcheck // the difference is NaN for those
}
