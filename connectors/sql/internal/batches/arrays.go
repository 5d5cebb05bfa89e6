package batches

import (
	"encoding/binary"
	"slices"

	"github.com/penstockio/penstock/connectors/sql/internal/cells"
)

// These are sizes in the binary formats of PostgreSQL.
const (
	arrayHeaderBytes = 20
	fieldCountBytes  = 2 // before a row of COPY
	lengthBytes      = 4 // before each value, in both
)

// encodeArrays returns the first columns of the rows as arrays for PostgreSQL, with their types and their total size.
// The arrays are valid until the next statement. A batch is larger than the CPU's caches, so all arrays are filled
// together, row by row.
func (b *Batch) encodeArrays(columns []*cells.Column, rows []*Change) (arrays [][]byte, types []uint32, total int) {
	sizes := slices.Repeat([]int{arrayHeaderBytes}, len(columns))
	for _, row := range rows {
		b.addElementSizes(sizes, row)
	}
	for _, size := range sizes {
		total += size
	}

	free := slices.Grow(b.buffer[:0], total)[:total]
	b.keepBuffer(free)

	arrays, types = make([][]byte, len(columns)), make([]uint32, len(columns))
	for i, c := range columns {
		element := cells.ArrayType(c, rows[0].IsBinary)
		arrays[i], types[i], free = free[:0:sizes[i]], element.ArrayOID, free[sizes[i]:]

		const dimensions, mayHaveNulls, firstIndex = 1, 1, 1
		for _, n := range [...]uint32{dimensions, mayHaveNulls, element.OID, uint32(len(rows)), firstIndex} {
			arrays[i] = binary.BigEndian.AppendUint32(arrays[i], n)
		}
	}

	for _, row := range rows {
		b.appendElements(arrays, row)
	}
	return arrays, types, total
}

// addElementSizes adds the number of bytes that appendElements appends to each array.
func (b *Batch) addElementSizes(sizes []int, row *Change) {
	if row.IsBinary {
		fields := b.binaryRow(row)[fieldCountBytes:]
		for i := range sizes {
			size := firstFieldSize(fields)
			sizes[i], fields = sizes[i]+size, fields[size:]
		}
		return
	}

	for i := range sizes {
		value, _ := b.value(row, i)
		sizes[i] += lengthBytes + len(value)
	}
}

// appendElements appends one value of a row to each array.
func (b *Batch) appendElements(arrays [][]byte, row *Change) {
	if row.IsBinary {
		fields := b.binaryRow(row)[fieldCountBytes:]
		for i := range arrays {
			size := firstFieldSize(fields)
			arrays[i] = append(arrays[i], fields[:size]...)
			fields = fields[size:]
		}
		return
	}

	for i := range arrays {
		if value, isNull := b.value(row, i); isNull {
			arrays[i] = binary.BigEndian.AppendUint32(arrays[i], nullLength)
		} else {
			arrays[i] = append(binary.BigEndian.AppendUint32(arrays[i], uint32(len(value))), value...)
		}
	}
}

// firstFieldSize returns the size of a field of a binary COPY, including its length. The length of null is -1.
func firstFieldSize(fields []byte) int {
	return lengthBytes + max(int(int32(binary.BigEndian.Uint32(fields))), 0)
}
