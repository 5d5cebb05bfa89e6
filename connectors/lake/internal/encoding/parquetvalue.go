package encoding

import (
	"slices"
	"unsafe"

	"github.com/parquet-go/parquet-go"
)

// put stages a value of a leaf.
func (r *parquetRows) put(leaf int, v parquet.Value, rep, def int) {
	r.columns[leaf] = append(r.columns[leaf], v.Level(rep, def, leaf))
}

// nullKind is the kind of null.
const nullKind parquet.Kind = -1

// putNumber is like put for the bits of a number, but several times as fast.
func (r *parquetRows) putNumber(leaf int, kind parquet.Kind, bits uint64, rep, def int) {
	r.addValue(leaf, kind, rep, def).bits = bits
}

// putBytes is the same for a byte array.
func (r *parquetRows) putBytes(leaf int, kind parquet.Kind, b []byte, rep, def int) {
	v := r.addValue(leaf, kind, rep, def)
	v.data, v.bits = unsafe.SliceData(b), uint64(len(b))
}

// valueFields are those of a parquet.Value. Its constructors and its method Level copy it several times, which would take a quarter
// of the time of a file. TestValuesEqualThoseOfTheLibrary fails if a new version of the library has other fields.
type valueFields struct {
	data     *byte
	bits     uint64
	kind     int8 // inverted
	def, rep uint8
	column   uint16 // inverted
}

// addValue appends a value that has no data yet.
func (r *parquetRows) addValue(leaf int, kind parquet.Kind, rep, def int) *valueFields {
	values := &r.columns[leaf]
	count := len(*values)
	if count == cap(*values) {
		*values = slices.Grow(*values, 1)
	}
	*values = (*values)[:count+1] // which is zero, since values are cleared before they are cut off

	v := (*valueFields)(unsafe.Pointer(&(*values)[count]))
	v.kind, v.def, v.rep, v.column = ^int8(kind), uint8(def), uint8(rep), ^uint16(leaf)
	return v
}
