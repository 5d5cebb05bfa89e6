package rows

import (
	"bytes"
	"encoding/binary"
	"math"

	"github.com/apache/iceberg-go"
	"github.com/apache/iceberg-go/table"
)

// SortedGroupBytes is the size of the row groups in a sorted file. Readers skip whole row groups, so smaller ones let them skip more.
// But a full scan sends a request to the store for each.
const SortedGroupBytes = 12 << 20

// Order makes keys whose bytes sort like the rows of a layout.
type Order struct {
	fields []orderField
}

type orderField struct {
	partitionSource
	isDescending, hasNullsLast bool
}

// NewOrder returns the order of some sort fields. It returns nil if there are none, or if one can't be computed from the columns.
func NewOrder(l *Layout, fields []table.SortField) *Order {
	o := &Order{}
	for _, f := range fields {
		path, typ := pathOf(l.columns, f.FirstSourceID())
		_, isUnknown := f.Transform.(iceberg.UnknownTransform)
		if _, isNested := typ.(iceberg.NestedType); path == nil || isUnknown || isNested || !f.Transform.CanTransform(typ) {
			return nil
		}

		source := partitionSource{iceberg.PartitionField{Transform: f.Transform}, path, typ}
		o.fields = append(o.fields, orderField{source, f.Direction == table.SortDESC, f.NullOrder == table.NullsLast})
	}
	if o.fields == nil {
		return nil
	}
	return o
}

// AppendKey appends the key of a row. No key is the beginning of another.
func (o *Order) AppendKey(dst []byte, row Row) []byte {
	const nullFirst, notNull, nullLast = 0, 1, 2
	for _, f := range o.fields {
		start := len(dst)
		var isNull bool
		switch dst, isNull = f.appendValue(append(dst, notNull), row); {
		case isNull && f.hasNullsLast:
			dst[start] = nullLast
		case isNull:
			dst[start] = nullFirst
		case f.isDescending:
			for i := start + 1; i < len(dst); i++ {
				dst[i] = ^dst[i]
			}
		}
	}
	return dst
}

func (f orderField) appendValue(dst []byte, row Row) (_ []byte, isNull bool) {
	if _, isIdentity := f.field.Transform.(iceberg.IdentityTransform); !isIdentity {
		value := f.valueOf(row)
		if !value.Valid {
			return dst, true
		}
		return appendOrderedLiteral(dst, value.Val), false
	}

	for _, index := range f.path {
		if row = row.Field(index); row == nil {
			return dst, true
		}
	}
	switch f.typ.(type) {
	case iceberg.StringType, iceberg.BinaryType:
		return appendTerminated(dst, row), false
	case iceberg.BooleanType, iceberg.UUIDType, iceberg.FixedType:
		return append(dst, row...), false
	case iceberg.Float32Type, iceberg.Float64Type:
		return appendOrderedFloat(dst, floatOf(row)), false
	}
	return appendSigned(dst, row), false
}

// appendOrderedLiteral appends the result of a transform.
func appendOrderedLiteral(dst []byte, l iceberg.Literal) []byte {
	var number [16]byte
	switch l := l.(type) {
	case iceberg.Int32Literal:
		return appendSigned(dst, appendInt(number[:0], int64(l)))
	case iceberg.Int64Literal:
		return appendSigned(dst, appendInt(number[:0], int64(l)))
	case iceberg.DateLiteral:
		return appendSigned(dst, appendInt(number[:0], int64(l)))
	case iceberg.DecimalLiteral:
		return appendSigned(dst, appendDecimal(number[:0], l.Val))
	}
	text, _ := l.MarshalBinary() // only fails for literals that no column has
	return appendTerminated(dst, text)
}

// appendSigned appends a number in two's complement, with its highest byte first.
func appendSigned(dst, number []byte) []byte {
	return append(append(dst, number[0]^0x80), number[1:]...)
}

// appendOrderedFloat puts NaN behind all other values, as Iceberg does.
func appendOrderedFloat(dst []byte, f float64) []byte {
	bits := math.Float64bits(f)
	switch {
	case math.IsNaN(f):
		bits = math.MaxUint64
	case math.Signbit(f):
		bits = ^bits
	default:
		bits |= 1 << 63
	}
	return binary.BigEndian.AppendUint64(dst, bits)
}

// appendTerminated appends bytes in which each 0 is followed by 255, and then two zeros.
func appendTerminated(dst, value []byte) []byte {
	for {
		before, after, hasZero := bytes.Cut(value, []byte{0})
		if dst = append(dst, before...); !hasZero {
			return append(dst, 0, 0)
		}
		dst, value = append(dst, 0, 0xff), after
	}
}
