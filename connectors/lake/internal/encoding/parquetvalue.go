package encoding

import (
	"math"

	"github.com/parquet-go/parquet-go"
)

// put stages a value of a leaf.
func (r *parquetRows) put(leaf int, v parquet.Value, rep, def int) {
	r.columns[leaf] = append(r.columns[leaf], v.Level(rep, def, leaf))
}

// nullKind is the kind of null.
const nullKind parquet.Kind = -1

// putNumber is like put for the bits of a number.
func (r *parquetRows) putNumber(leaf int, kind parquet.Kind, bits uint64, rep, def int) {
	var v parquet.Value
	switch kind {
	case parquet.Int32:
		v = parquet.Int32Value(int32(bits))
	case parquet.Int64:
		v = parquet.Int64Value(int64(bits))
	case parquet.Double:
		v = parquet.DoubleValue(math.Float64frombits(bits))
	}
	r.put(leaf, v, rep, def)
}

// putBytes is the same for a byte array.
func (r *parquetRows) putBytes(leaf int, kind parquet.Kind, b []byte, rep, def int) {
	if kind == parquet.FixedLenByteArray {
		r.put(leaf, parquet.FixedLenByteArrayValue(b), rep, def)
	} else {
		r.put(leaf, parquet.ByteArrayValue(b), rep, def)
	}
}
