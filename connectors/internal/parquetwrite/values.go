package parquetwrite

import (
	"encoding/binary"
	"slices"

	"github.com/parquet-go/parquet-go/format"

	"github.com/penstockio/penstock/connect-api/columns"
)

// Values are what one leaf has of some whole rows.
//
// Two levels of each value say where it belongs. The definition level counts the optional fields and the lists around it that are not
// null or empty. The repetition level says in which of those lists it begins a new element. A value whose definition level is not
// the highest has only its levels.
type Values struct {
	Definitions []byte // empty: all have the highest level
	Repetitions []byte // empty unless the leaf is within a list or a map

	// Numbers are booleans as 0 or 1, integers, or the bits of floats.
	Numbers []int64

	// Byte arrays follow each other in Data, from its start on.
	Ends []int32
	Data []byte
}

// AppendBytes appends a byte array.
func (v *Values) AppendBytes(value []byte) {
	v.Data = append(v.Data, value...)
	v.Ends = append(v.Ends, int32(len(v.Data)))
}

// Reset removes all values, and keeps their memory.
func (v *Values) Reset() {
	*v = Values{v.Definitions[:0], v.Repetitions[:0], v.Numbers[:0], v.Ends[:0], v.Data[:0]}
}

func (v *Values) count() int { return len(v.Numbers) + len(v.Ends) }

// bytesAt returns the byte array with an index.
func (v *Values) bytesAt(i int) []byte {
	if i == 0 {
		return v.Data[:v.Ends[0]]
	}
	return v.Data[v.Ends[i-1]:v.Ends[i]]
}

// ofVector returns the values of a vector. If that has nulls, they are in the memory of v.
func (v *Values) ofVector(vector *columns.Vector) Values {
	all := Values{Numbers: vector.Numbers, Data: vector.Data}
	if !vector.Form.HasNumbers() {
		all.Ends = vector.Offsets[1:]
	}
	if !vector.HasNulls() {
		return all
	}

	v.Reset()
	for row := range all.count() {
		switch {
		case vector.IsNull(row):
			v.Definitions = append(v.Definitions, 0)
		case all.Ends == nil:
			v.Definitions, v.Numbers = append(v.Definitions, 1), append(v.Numbers, all.Numbers[row])
		default:
			v.Definitions, v.Ends = append(v.Definitions, 1), append(v.Ends, all.Ends[row])
		}
	}
	return Values{Definitions: v.Definitions, Numbers: v.Numbers, Ends: v.Ends, Data: all.Data}
}

// appendPlain appends the values in the plain encoding. A boolean still takes a whole byte.
func (l *Leaf) appendPlain(dst []byte, v *Values) []byte {
	switch l.Type {
	case format.Boolean:
		for _, n := range v.Numbers {
			dst = append(dst, byte(n&1))
		}
	case format.Int32, format.Float:
		dst = slices.Grow(dst, 4*len(v.Numbers))
		for _, n := range v.Numbers {
			dst = binary.LittleEndian.AppendUint32(dst, uint32(n))
		}
	case format.Int64, format.Double:
		dst = slices.Grow(dst, 8*len(v.Numbers))
		for _, n := range v.Numbers {
			dst = binary.LittleEndian.AppendUint64(dst, uint64(n))
		}
	case format.FixedLenByteArray:
		dst = append(dst, v.Data...)
	default:
		dst = slices.Grow(dst, 4*len(v.Ends)+len(v.Data))
		for i := range v.Ends {
			value := v.bytesAt(i)
			dst = append(binary.LittleEndian.AppendUint32(dst, uint32(len(value))), value...)
		}
	}
	return dst
}

// appendBits appends bytes that are 0 or 1 as bits.
func appendBits(dst, booleans []byte) []byte {
	for eight := range slices.Chunk(booleans, 8) {
		var bits byte
		for i, b := range eight {
			bits |= b << i
		}
		dst = append(dst, bits)
	}
	return dst
}
