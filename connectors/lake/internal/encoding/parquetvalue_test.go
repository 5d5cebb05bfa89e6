package encoding

import (
	"math"
	"testing"

	"github.com/parquet-go/parquet-go"
)

func TestValuesEqualThoseOfTheLibrary(t *testing.T) {
	const leaf, rep, def = 1, 2, 3
	r, text, negative := &parquetRows{columns: make([][]parquet.Value, 2)}, []byte("text"), int32(-7)

	r.putNumber(leaf, parquet.Int32, uint64(negative), rep, def)
	r.putNumber(leaf, parquet.Int64, math.MaxInt64, rep, def)
	r.putNumber(leaf, parquet.Double, math.Float64bits(-1.5), rep, def)
	r.putBytes(leaf, parquet.ByteArray, text, rep, def)
	r.putBytes(leaf, parquet.ByteArray, nil, rep, def)
	r.putBytes(leaf, parquet.FixedLenByteArray, text, rep, def)
	r.putNumber(leaf, nullKind, 0, rep, def)

	for i, want := range []parquet.Value{
		parquet.Int32Value(negative), parquet.Int64Value(math.MaxInt64), parquet.DoubleValue(-1.5),
		parquet.ByteArrayValue(text), parquet.ByteArrayValue(nil), parquet.FixedLenByteArrayValue(text), parquet.NullValue(),
	} {
		if got, want := r.columns[leaf][i], want.Level(rep, def, leaf); got != want {
			t.Errorf("value %d is %+v, want %+v", i, got, want)
		}
	}
}
