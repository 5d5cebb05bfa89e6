package columns

import (
	"errors"

	connectapi "github.com/penstockio/penstock/connect-api"
)

// Batch is rows as a vector for each column. To add a row, append a value to each vector, and then call EndRow or DropRow.
type Batch struct {
	Rows    int
	Vectors []Vector
}

// EndRow completes a row.
func (b *Batch) EndRow() { b.Rows++ }

// DropRow removes the values of a row that is not complete.
func (b *Batch) DropRow() {
	for i := range b.Vectors {
		b.Vectors[i].truncate(b.Rows)
	}
}

// Reset removes all rows, and keeps their memory.
func (b *Batch) Reset() {
	b.Rows = 0
	b.DropRow()
}

// Size returns about how many bytes the values take.
func (b *Batch) Size() (size int) {
	for i := range b.Vectors {
		v := &b.Vectors[i]
		size += 8*len(v.Numbers) + 4*len(v.Offsets) + len(v.Data)
	}
	return size
}

// AddRow adds the encoded struct at the start of data, and returns what follows it. It reports false, and adds nothing, if the
// struct is malformed or has a value that is not usual (I1).
func (b *Batch) AddRow(data []byte) (rest []byte, isUsual bool) {
	in := connectapi.NewReader(data)
	for i := range b.Vectors {
		v := &b.Vectors[i]
		if value := in.Value(v.typ.Schema); in.Err() != nil || !v.appendValue(value) {
			b.DropRow()
			return data, false
		}
	}

	b.EndRow()
	return in.Rest(), true
}

// AppendRows appends each row as an encoded struct whose fields have some schemas.
func (b *Batch) AppendRows(dst []byte, fields []*connectapi.Schema) (_ []byte, err error) {
	if len(fields) != len(b.Vectors) {
		return nil, errors.New("the vectors of a load are not those of its table")
	}

	for row := range b.Rows {
		for i, schema := range fields {
			if dst, err = b.Vectors[i].AppendFieldAt(dst, row, schema); err != nil {
				return nil, err
			}
		}
	}
	return dst, nil
}
