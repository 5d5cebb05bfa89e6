package values

import (
	"encoding/binary"
	"math"
	"slices"

	"github.com/penstockio/penstock/connect-api/columns"
)

// VectorDecoder appends a value that is not null to a vector, and reports whether it is a usual one. It gets the binary format if its
// codec has one.
type VectorDecoder func(v *columns.Vector, value []byte) bool

// VectorDecoder returns the decoder for a vector of the column. It is not safe for concurrent use. The common types skip their encoded
// fields. A value for which Append has an error is never usual.
func (c *Codec) VectorDecoder(column Column, v *columns.Vector) VectorDecoder {
	t, _ := column.Type.withoutDomains(column.Modifier)
	name, isBinary := t.knownName(), c.Binary != nil

	switch {
	case c.description.NeedsOriginals:
	case isBinary && v.Form == columns.Integer && slices.Contains([]string{"int2", "int4", "int8"}, name):
		return decodeBinaryInteger
	case isBinary && v.TakesTimes() && name == "date":
		return decodeBinaryDate
	case isBinary && v.TakesTimes():
		return decodeBinaryTimestamp
	case isBinary && v.Form == columns.Float64 && name == "float8":
		return decodeBinaryFloat64
	case isBinary && name == "uuid":
		return decodeBinaryUUID
	case name == "bool" && v.Form == columns.Bool:
		return decodeBool
	case name == "numeric" && v.Form == columns.Decimal:
		return (*columns.Vector).AppendDecimal
	case v.Form == columns.Text && slices.Contains([]string{"text", "varchar", "bpchar", "citext", "uuid", "jsonb"}, name):
		return (*columns.Vector).AppendText
	}

	if isBinary {
		c = c.Binary
	}
	var field []byte
	return func(v *columns.Vector, value []byte) bool {
		if len(value) > columns.MaxValueBytes {
			return false
		}

		var err error
		if v.Form == columns.Encoded { // AppendField would walk through the value to find its end
			field, err = c.encode(field[:0], value)
			return err == nil && v.AppendBytes(field)
		}
		field, err = c.Append(field[:0], value)
		return err == nil && v.AppendField(field)
	}
}

func decodeBinaryInteger(v *columns.Vector, raw []byte) bool {
	switch len(raw) {
	case 2:
		v.AppendNumber(int64(int16(binary.BigEndian.Uint16(raw))))
	case 4:
		v.AppendNumber(int64(int32(binary.BigEndian.Uint32(raw))))
	case 8:
		v.AppendNumber(int64(binary.BigEndian.Uint64(raw)))
	default:
		return false
	}
	return true
}

// PostgreSQL counts from the year 2000, and vectors from 1970.
const microsBefore2000 = 946_684_800_000_000

func decodeBinaryTimestamp(v *columns.Vector, raw []byte) bool {
	if len(raw) != 8 {
		return false
	}

	micros := int64(binary.BigEndian.Uint64(raw))
	return micros < math.MaxInt64-microsBefore2000 && v.AppendTime(micros+microsBefore2000)
}

func decodeBinaryDate(v *columns.Vector, raw []byte) bool {
	const microsPerDay, maxDays = 86_400_000_000, 10_000 * 366 // more days could overflow as microseconds
	if len(raw) != 4 {
		return false
	}

	days := int64(int32(binary.BigEndian.Uint32(raw)))
	return -maxDays < days && days < maxDays && v.AppendTime(days*microsPerDay+microsBefore2000)
}

func decodeBinaryFloat64(v *columns.Vector, raw []byte) bool {
	if len(raw) != 8 {
		return false
	}

	bits := binary.BigEndian.Uint64(raw)
	if math.IsNaN(math.Float64frombits(bits)) {
		bits = javaNaN
	}
	v.AppendNumber(int64(bits))
	return true
}

func decodeBinaryUUID(v *columns.Vector, raw []byte) bool {
	if len(raw) != uuidBytes {
		return false
	}
	text := printUUID((*[uuidBytes]byte)(raw))
	return v.AppendBytes(text[:])
}

func decodeBool(v *columns.Vector, text []byte) bool {
	var n int64
	if string(text) == "t" {
		n = 1
	}
	v.AppendNumber(n)
	return n == 1 || string(text) == "f"
}
