package rowbuffer

import (
	"crypto/sha256"
	"encoding/binary"
	"slices"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/columns"
	"github.com/penstockio/penstock/connect-api/tablestream"
)

// hashBytes is how much of its SHA-256 identifies a row without a key. docs/internals/formats/replica-state.md describes the input.
const hashBytes = 16

// hash returns the row's value for the column with RoleHash. It stays when a column is renamed, moved, or added with null.
func (enc *Encoder) hash() []byte {
	all := slices.Clip(enc.originals)
	for _, v := range enc.lost {
		all = all.Append(tablestream.Original{Column: v.column, Data: v.text})
	}
	return enc.hashWith(all)
}

// hashWith returns the hash of the row, in which some originals take the places of their fields.
func (enc *Encoder) hashWith(originals tablestream.Originals) []byte {
	input := enc.hashed[:0]
	for _, i := range enc.byID {
		id := int64(enc.Shape.Columns[i].ID)
		if o, exists := originals.Of(i); exists {
			input = connectapi.AppendBytes(connectapi.AppendInt(input, -id), o.Data)
		} else if v := enc.values[i]; !v.IsNull() {
			input = connectapi.AppendBytes(connectapi.AppendInt(input, id), v.Encoded())
		}
	}

	enc.hashed = input
	return appendHash(nil, input)
}

// AppendHashes appends the hash of each row in a batch of exact vectors. It is the hash that a change of the row will have.
//
// It makes the inputs of several rows together, one column after another. That saves a choice of the form for each value. And a
// processor stalls if it has to hash bytes that it has only just written one by one.
func (enc *Encoder) AppendHashes(hashes *columns.Vector, b *columns.Batch) {
	const bytesAtOnce, maxRowsAtOnce = 8 << 10, 64
	rowsAtOnce := min(1+bytesAtOnce*b.Rows/max(b.Size(), 1), maxRowsAtOnce)
	all := make([][]byte, rowsAtOnce)

	for first := 0; first < b.Rows; first += rowsAtOnce {
		inputs := all[:min(rowsAtOnce, b.Rows-first)]
		for _, i := range enc.byID {
			addToInputs(inputs, int64(enc.Shape.Columns[i].ID), &b.Vectors[i], first)
		}

		for i, input := range inputs {
			hashes.Data = appendHash(hashes.Data, input)
			hashes.Offsets, inputs[i] = append(hashes.Offsets, int32(len(hashes.Data))), input[:0]
		}
	}
}

// addToInputs appends a column's id and value to the inputs of the rows from first on.
func addToInputs(inputs [][]byte, id int64, v *columns.Vector, first int) {
	var scratch []byte
	hasBytes := !v.Form.HasNumbers()

	for i, input := range inputs {
		row := first + i
		if v.IsNull(row) {
			continue
		}

		switch input = connectapi.AppendInt(input, id); {
		case hasBytes:
			inputs[i] = connectapi.AppendBytes(input, v.BytesAt(row))
		case v.Form == columns.Integer: // its length takes one byte, and is doubled like each encoded integer
			value := connectapi.AppendInt(append(input, 0), v.Numbers[row])
			value[len(input)] = byte(2 * (len(value) - len(input) - 1))
			inputs[i] = value
		default:
			inputs[i] = connectapi.AppendBytes(input, v.ValueAt(row, nil, &scratch).Encoded())
		}
	}
}

// appendHash appends the hash of an input in hexadecimal.
func appendHash(dst, input []byte) []byte {
	sum := sha256.Sum256(input)

	dst = slices.Grow(dst, 2*hashBytes)
	for i := 0; i < hashBytes; i += 4 {
		dst = binary.BigEndian.AppendUint64(dst, hexDigits(binary.BigEndian.Uint32(sum[i:])))
	}
	return dst
}

// hexDigits returns the eight hexadecimal digits of a number as the bytes of a word. Package hex looks each one up by itself.
func hexDigits(n uint32) uint64 {
	const ones = 0x0101010101010101

	digits := uint64(n)
	digits = (digits<<16 | digits) & 0x0000ffff0000ffff
	digits = (digits<<8 | digits) & 0x00ff00ff00ff00ff
	digits = (digits<<4 | digits) & (0x0f * ones)

	letters := (digits + 6*ones) >> 4 & ones // 1 in each byte from 10 on
	return digits + '0'*ones + letters*('a'-'0'-10)
}
