package columns

import (
	"encoding/binary"
	"math"
	"math/bits"
	"slices"
	"time"
	"unicode/utf8"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/table"
)

// Form says how a vector has its values. The numbers of the forms are part of the plugin protocol.
type Form uint8

// The forms up to Instant use [Vector.Numbers], and the others [Vector.Offsets] and [Vector.Data].
const (
	Bool    Form = iota + 1 // 0 or 1
	Integer                 // also a date or a time, in the Unit of its type
	Float32                 // the result of math.Float32bits
	Float64                 // the result of math.Float64bits
	Decimal                 // the unscaled value of a decimal with up to 18 digits
	Instant                 // microseconds since 1970, for an instant that rows have as a text
	Text                    // UTF-8
	Bytes                   // also the unscaled value of a wider decimal
	Encoded                 // an encoded struct, array or map
)

// HasNumbers reports whether a vector of the form uses [Vector.Numbers].
func (f Form) HasNumbers() bool { return f <= Instant }

const maxDecimalDigits = 18

// FormOf returns the form for the values of a type.
func FormOf(t *table.Type) Form {
	switch t.Schema.Type() {
	case connectapi.TypeBoolean:
		return Bool
	case connectapi.TypeInt8, connectapi.TypeInt16, connectapi.TypeInt32, connectapi.TypeInt64:
		return Integer
	case connectapi.TypeFloat32:
		return Float32
	case connectapi.TypeFloat64:
		return Float64
	case connectapi.TypeString:
		if t.Kind == table.Instant {
			return Instant
		}
		return Text
	case connectapi.TypeBytes:
		if t.HasScale && 0 < t.Precision && t.Precision <= maxDecimalDigits {
			return Decimal
		}
		return Bytes
	}
	return Encoded
}

// MaxValueBytes is the size of the largest value in a vector.
const MaxValueBytes = 1 << 20

// A vector has only the times of the years 1 to 9999. These are microseconds since 1970.
const firstTime, endOfTimes = -62_135_596_800_000_000, 253_402_300_800_000_000

// Vector has the values of one column.
type Vector struct {
	Form Form

	// Validity has a bit for each row, from the lowest bit of its first byte on, which is 0 for null. Rows beyond its end are not
	// null, so it is empty if no row is.
	Validity []byte

	Numbers []int64 // one for each row; 0 for null

	Offsets []int32 // one for each row and one more: row i has Data[Offsets[i]:Offsets[i+1]], which is empty for null
	Data    []byte

	// These are only set in a vector that is being filled.
	typ        *table.Type
	isRequired bool
	tick       int64 // the microseconds in one unit of a date or a timestamp; 0 for other types
}

// NewVector returns an empty vector for the values of a type. If it is required, it refuses null.
func NewVector(t *table.Type, isRequired bool) Vector {
	v := Vector{Form: FormOf(t), typ: t, isRequired: isRequired}
	switch {
	case v.Form == Instant:
		v.tick = 1
	case v.Form == Integer && t.Kind.HasDate():
		v.tick = t.Unit.Microseconds()
	case !v.Form.HasNumbers():
		v.Offsets = []int32{0}
	}
	return v
}

// NewExactVector is like NewVector, but [Vector.ValueAt] returns the very bytes that an encoded row has. So an instant stays a text.
func NewExactVector(t *table.Type, isRequired bool) Vector {
	if FormOf(t) == Instant {
		return Vector{Form: Text, Offsets: []int32{0}, typ: t, isRequired: isRequired}
	}
	return NewVector(t, isRequired)
}

// Len returns the number of rows.
func (v *Vector) Len() int {
	if v.Form.HasNumbers() {
		return len(v.Numbers)
	}
	return len(v.Offsets) - 1
}

// IsNull reports whether a row has null.
func (v *Vector) IsNull(row int) bool {
	at := uint(row) / 8
	return at < uint(len(v.Validity)) && v.Validity[at]>>(uint(row)%8)&1 == 0
}

// HasNulls reports whether any row has null.
func (v *Vector) HasNulls() bool {
	return slices.ContainsFunc(v.Validity, func(bits byte) bool { return bits != 0xff })
}

// BytesAt returns the value of a row in a vector without numbers.
func (v *Vector) BytesAt(row int) []byte {
	return v.Data[v.Offsets[row]:v.Offsets[row+1]:v.Offsets[row+1]]
}

// Bounds returns the lowest and the highest of the Numbers and 0.
func (v *Vector) Bounds() (lowest, highest int64) {
	for _, n := range v.Numbers {
		lowest, highest = min(lowest, n), max(highest, n)
	}
	return lowest, highest
}

// Times returns a vector whose Numbers are multiplied by a factor. Unless that is 1, they are in the memory of scratch, which it
// may replace.
func (v *Vector) Times(factor int64, scratch *[]int64) Vector {
	product := *v
	if factor != 1 {
		*scratch = append((*scratch)[:0], v.Numbers...)
		for i := range *scratch {
			(*scratch)[i] *= factor
		}
		product.Numbers = *scratch
	}
	return product
}

// AppendNumber appends a value to a vector with numbers. For a date or a timestamp, use [Vector.AppendTime].
func (v *Vector) AppendNumber(n int64) { v.Numbers = append(v.Numbers, n) }

// AppendNull appends null. Like the methods below, it reports whether the vector has taken the value (I1).
func (v *Vector) AppendNull() bool {
	if v.isRequired {
		return false
	}

	row := v.Len()
	for len(v.Validity) <= row/8 {
		v.Validity = append(v.Validity, 0xff)
	}
	v.Validity[row/8] &^= 1 << (row % 8)

	if v.Form.HasNumbers() {
		v.AppendNumber(0)
		return true
	}
	return v.AppendBytes(nil)
}

// AppendBytes appends a value to a vector of the form Bytes or Encoded.
func (v *Vector) AppendBytes(value []byte) bool {
	if len(value) > MaxValueBytes {
		return false
	}

	v.Data = append(v.Data, value...)
	v.Offsets = append(v.Offsets, int32(len(v.Data)))
	return true
}

// AppendText appends a value to a vector of the form Text.
func (v *Vector) AppendText(text []byte) bool {
	const maxShortBytes = 128
	isPlain := len(text) <= maxShortBytes && isASCII(text)
	return (isPlain || utf8.Valid(text)) && v.AppendBytes(text)
}

// isASCII is faster than utf8.Valid for short texts, since it has no branch that depends on their bytes.
func isASCII(text []byte) bool {
	var bits uint64
	if len(text) < 8 {
		for _, b := range text {
			bits |= uint64(b)
		}
		return bits < utf8.RuneSelf
	}

	for bits = binary.LittleEndian.Uint64(text[len(text)-8:]); len(text) > 8; text = text[8:] {
		bits |= binary.LittleEndian.Uint64(text)
	}
	return bits&0x8080808080808080 == 0
}

// TakesTimes reports whether the vector is one for [Vector.AppendTime].
func (v *Vector) TakesTimes() bool { return v.tick != 0 }

// AppendTime appends a date, a timestamp or an instant, which is given in microseconds since 1970.
func (v *Vector) AppendTime(micros int64) bool {
	const microsPerDay, microsPerMilli = 86_400_000_000, 1000
	n := micros
	switch v.tick { // a division by a constant takes a fraction of the time
	case microsPerDay:
		n /= microsPerDay
	case microsPerMilli:
		n /= microsPerMilli
	}

	if micros < firstTime || micros >= endOfTimes || n*v.tick != micros {
		return false
	}

	v.AppendNumber(n)
	return true
}

// AppendDecimal appends a text such as -12.50 to a vector of the form Decimal. It must have the scale of the column.
func (v *Vector) AppendDecimal(text []byte) bool {
	sign := int64(1)
	if len(text) > 0 && text[0] == '-' {
		sign, text = -1, text[1:]
	}

	point := len(text) - v.typ.Scale - 1
	if v.typ.Scale == 0 {
		point = len(text)
	} else if point < 0 || point >= len(text) || text[point] != '.' {
		return false
	}

	var n int64
	for i, char := range text {
		if digit := char - '0'; digit <= 9 && n < 1e17 {
			n = n*10 + int64(digit)
		} else if i != point {
			return false
		}
	}
	if len(text) == 0 {
		return false
	}

	v.AppendNumber(sign * n)
	return true
}

// AppendField appends an encoded field of a struct to a vector of any form. The other methods are faster.
func (v *Vector) AppendField(field []byte) bool {
	in := connectapi.NewReader(field)
	value := in.Value(v.typ.Schema)
	return in.Err() == nil && v.appendValue(value)
}

func (v *Vector) appendValue(value connectapi.Value) bool {
	if value.IsNull() {
		return v.AppendNull()
	}

	var n int64
	switch in := connectapi.NewReader(value.Encoded()); v.Form {
	case Text:
		return v.AppendText(value.Encoded())
	case Bytes, Encoded:
		return v.AppendBytes(value.Encoded())
	case Instant:
		micros, isUsual := table.ParseUTCMicros(value.Encoded())
		return isUsual && v.AppendTime(micros)
	case Decimal:
		var isSmall bool
		if n, isSmall = table.SmallUnscaled(value.Encoded()); !isSmall || in.Len() == 0 {
			return false
		}
	case Float32:
		n = int64(math.Float32bits(in.Float32()))
	case Float64:
		n = int64(math.Float64bits(in.Float64()))
	case Bool:
		if in.Bool() {
			n = 1
		}
	default:
		n = in.Int()
		if isDistant := v.tick != 0 && (n < firstTime/v.tick || n >= endOfTimes/v.tick); isDistant || v.typ.IsInfinite(n) {
			return false
		}
	}

	v.AppendNumber(n)
	return true
}

// truncate removes the values from a row on.
func (v *Vector) truncate(rows int) {
	if v.Form.HasNumbers() {
		v.Numbers = v.Numbers[:rows]
	} else {
		v.Offsets, v.Data = v.Offsets[:rows+1], v.Data[:v.Offsets[rows]]
	}

	if v.Validity = v.Validity[:min(len(v.Validity), (rows+7)/8)]; len(v.Validity) > rows/8 {
		v.Validity[rows/8] |= 0xff << (rows % 8)
	}
}

// ValueAt returns the value of a row for a schema of the column. It may use the memory of scratch, or replace that.
func (v *Vector) ValueAt(row int, schema *connectapi.Schema, scratch *[]byte) connectapi.Value {
	switch {
	case v.IsNull(row):
		return connectapi.NewValue(schema, nil)
	case v.Form.HasNumbers():
		*scratch = v.Form.appendValue((*scratch)[:0], v.Numbers[row])
		return connectapi.NewValue(schema, *scratch)
	case v.Offsets[row] == v.Offsets[row+1]:
		return connectapi.NewValue(schema, []byte{}) // nil would be null
	}
	return connectapi.NewValue(schema, v.BytesAt(row))
}

// AppendFieldAt appends the value of a row as an encoded field of a struct.
func (v *Vector) AppendFieldAt(dst []byte, row int, schema *connectapi.Schema) ([]byte, error) {
	if v.IsNull(row) {
		return connectapi.AppendNested(dst, connectapi.NewValue(schema, nil))
	}
	if schema.Optional() {
		dst = connectapi.AppendNotNull(dst)
	}

	switch v.Form {
	case Integer:
		return connectapi.AppendInt(dst, v.Numbers[row]), nil
	case Text, Bytes:
		return connectapi.AppendBytes(dst, v.BytesAt(row)), nil
	case Encoded:
		return append(dst, v.BytesAt(row)...), nil
	case Decimal, Instant: // their length takes one byte, and is doubled like each encoded integer
		field := v.Form.appendValue(append(dst, 0), v.Numbers[row])
		field[len(dst)] = byte(2 * (len(field) - len(dst) - 1))
		return field, nil
	}
	return v.Form.appendValue(dst, v.Numbers[row]), nil
}

// appendValue appends the encoded value for a number of a vector.
func (f Form) appendValue(dst []byte, n int64) []byte {
	switch f {
	case Bool:
		return connectapi.AppendBool(dst, n != 0)
	case Float32:
		return connectapi.AppendFloat32(dst, math.Float32frombits(uint32(n)))
	case Float64:
		return connectapi.AppendFloat64(dst, math.Float64frombits(uint64(n)))
	case Instant:
		return append(table.AppendTimestamp(dst, time.UnixMicro(n).UTC()), 'Z')
	case Decimal:
		size := bits.Len64(uint64(n^n>>63))/8 + 1 // with room for the sign
		return binary.BigEndian.AppendUint64(dst, uint64(n)<<uint(64-8*size))[:len(dst)+size]
	}
	return connectapi.AppendInt(dst, n)
}

// Fits reports whether a fitter would leave all values as they are, and report none.
func (v *Vector) Fits(f *table.Fitter) bool {
	if !f.Schema.Optional() && v.HasNulls() {
		return false
	}
	if !f.IsLimited() {
		return true
	}

	if kind := table.TypeOf(f.Schema).Kind; v.Form == Text && (kind == table.String || kind == table.UUID) {
		return f.Holds(connectapi.NewValue(f.Schema, v.Data)) // only their characters are limited
	}

	checked := v
	if isOrdered := v.Form == Integer || v.Form == Decimal || v.Form == Instant; isOrdered && f.HoldsAnInterval() {
		lowest, highest := v.Bounds()
		checked = &Vector{Form: v.Form, Numbers: []int64{lowest, highest}}
	}

	var scratch []byte
	for row := range checked.Len() {
		if !f.Holds(checked.ValueAt(row, f.Schema, &scratch)) {
			return false
		}
	}
	return true
}
