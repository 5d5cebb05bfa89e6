package rows

import (
	"encoding/binary"
	"math"
	"slices"

	"github.com/apache/arrow-go/v18/arrow/decimal128"

	connectapi "github.com/penstockio/penstock/connect-api"
)

// Row is an encoded row, see the package's documentation.
type Row []byte

// Next returns the value of the first field, which is nil for null, and the fields after it.
func (r Row) Next() (value []byte, rest Row) {
	length, n := uint64(r[0]), 1
	if length >= 0x80 {
		length, n = binary.Uvarint(r)
	}
	if length == 0 {
		return nil, r[n:]
	}

	end := n + int(length) - 1
	return r[n:end:end], r[end:]
}

// Field returns the value of the field with the index, which is nil for null.
func (r Row) Field(index int) (value []byte) {
	for range index + 1 {
		value, r = r.Next()
	}
	return value
}

// Append returns the row with another field at its end. A nil value is null.
func (r Row) Append(value []byte) Row {
	return connectapi.AppendBlob(r, value)
}

// AppendInt returns the row with another field of an integer type.
func (r Row) AppendInt(n int64) Row {
	return appendInt(append(r, 8+1), n)
}

// Complete returns the row with the values of an older one in the fields that are not given. It has a field for each of isGiven.
func (r Row) Complete(older Row, isGiven []bool) (whole Row) {
	for _, isGiven := range isGiven {
		var value, olderValue []byte
		value, r = r.Next()
		if olderValue, older = older.Next(); !isGiven {
			value = olderValue
		}
		whole = whole.Append(value)
	}
	return whole
}

// beginField makes room for the length of a field whose value is appended next. endField fills it in.
func beginField(dst []byte) (_ []byte, start int) {
	return append(dst, 0), len(dst)
}

func endField(dst []byte, start int) []byte {
	length := len(dst) - start
	if length < 0x80 {
		dst[start] = byte(length)
		return dst
	}

	var buffer [binary.MaxVarintLen64]byte
	return slices.Replace(dst, start, start+1, binary.AppendUvarint(buffer[:0], uint64(length))...)
}

func appendInt(dst []byte, n int64) []byte {
	return binary.BigEndian.AppendUint64(dst, uint64(n))
}

// Int returns the number in a value of an integer type.
func Int(value []byte) int64 {
	return int64(binary.BigEndian.Uint64(value))
}

func appendFloat(dst []byte, f float64) []byte {
	return binary.BigEndian.AppendUint64(dst, math.Float64bits(f))
}

func floatOf(value []byte) float64 {
	return math.Float64frombits(binary.BigEndian.Uint64(value))
}

func appendDecimal(dst []byte, n decimal128.Num) []byte {
	return binary.BigEndian.AppendUint64(appendInt(dst, n.HighBits()), n.LowBits())
}

func decimalOf(value []byte) decimal128.Num {
	return decimal128.New(Int(value), binary.BigEndian.Uint64(value[8:]))
}
