package replicas

import (
	"context"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/columns"
	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/connectors/jdbc/internal/batches"
	"github.com/penstockio/penstock/connectors/jdbc/internal/lockstep"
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

// encodeLoad is like encodeMore for the rows of a load. It leaves only the unusual rows to that function.
func encodeLoad(ctx context.Context, into *batches.Batch, l *batches.Layout, rows *rowSource) error {
	add := rows.loaderFor(into, l)
	if add == nil || lockstep.IsMember(ctx) {
		return encodeMore(ctx, into, l, rows)
	}

	for row := rows.next; row < rows.count && !into.IsFull(); row++ {
		if !add(row) {
			single := *rows
			single.next, single.count = row, row+1
			if err := encodeMore(ctx, into, l, &single); err != nil {
				return err
			}
		}
		rows.next = row + 1
	}
	return nil
}

// loaderFor returns a function that adds the next row to the loaded rows of a batch, and reports whether it could. It returns
// nil if no row can be added in that way.
func (s *rowSource) loaderFor(into *batches.Batch, l *batches.Layout) func(next int) bool {
	if s.Op != replica.Append && !l.Shape.Table.AllowsBulk || !l.TakesLoaded() {
		return nil
	}

	if s.vectors != nil {
		planned := l.PlanVectors(s.vectors)
		return func(next int) bool { return into.AddLoadedAt(planned, next) }
	}
	return func(int) bool {
		values, originals, err := s.read()
		return err == nil && len(originals) == 0 && into.AddLoaded(l, values)
	}
}
