package sqltarget

import (
	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/columns"
	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/tablestream"
)

// rowSource gives the values of one row after another, from the encoded rows of a batch or from vectors.
type rowSource struct {
	*replica.Batch
	vectors *columns.Batch // if it is not nil, it stands for the batch's rows

	next, count int
	values      []connectapi.Value
	scratch     [][]byte // for each vector
}

func rowsOf(b *replica.Batch) *rowSource { return &rowSource{Batch: b, count: len(b.Rows)} }

// rowsIn returns the rows in the vectors of a load.
func rowsIn(l *replica.Load, vectors *columns.Batch) *rowSource {
	b := &replica.Batch{Op: replica.Append, Columns: l.Table.Columns}
	if l.MayOverlap {
		b.Op = replica.Upsert
	}
	return &rowSource{Batch: b, vectors: vectors, count: vectors.Rows, scratch: make([][]byte, len(b.Columns))}
}

func (s *rowSource) hasMore() bool { return s.next < s.count }

// read returns the next row, which is valid until the next call.
func (s *rowSource) read() ([]connectapi.Value, tablestream.Originals, error) {
	row := s.next
	s.next, s.values = row+1, s.values[:0]

	if s.vectors != nil {
		for i := range s.Columns {
			s.values = append(s.values, s.vectors.Vectors[i].ValueAt(row, s.Columns[i].Type.Schema, &s.scratch[i]))
		}
		return s.values, nil, nil
	}

	in := connectapi.NewReader(s.Rows[row])
	for _, f := range s.Schema.Fields() {
		s.values = append(s.values, in.Value(f.Schema))
	}
	return s.values, in.Rest(), in.Err()
}
