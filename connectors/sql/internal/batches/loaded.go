package batches

import (
	"bytes"
	"context"
	"encoding/binary"
	"fmt"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/columns"
	"github.com/penstockio/penstock/connectors/sql/internal/catalog"
	"github.com/penstockio/penstock/connectors/sql/internal/cells"
	"github.com/penstockio/penstock/connectors/sql/internal/sqldb"
	"github.com/penstockio/penstock/connectors/sql/internal/statements"
)

// The rows of a load come in any order, and fail together. So they need no Change, which would have their cells and the
// text of their keys. They are encoded straight into tuples: the data of one COPY in PostgreSQL, and [sqldb.BulkRows]
// in SQLite.

// TakesLoaded reports whether [Batch.AddLoaded] takes the usual rows of the layout.
func (l *Layout) TakesLoaded() bool {
	return l.copyEncoders != nil && (l.Shape.Table.AllowsCopy || l.Shape.Table.AllowsBulk)
}

// AddLoaded adds a row for [Batch.CopyLoaded], and reports whether it could. Otherwise the row needs [Batch.Encode]. All
// such rows of a batch must have the same layout. It does not look for placeholders, since replicas have none.
func (b *Batch) AddLoaded(l *Layout, values []connectapi.Value) bool {
	if !l.TakesLoaded() {
		return false
	}

	data := binary.BigEndian.AppendUint16(b.loaded, uint16(len(l.indexes)))
	for i, index := range l.indexes {
		v := values[index]
		if v.IsNull() && i < l.Shape.KeyCount {
			return false
		}

		var fits bool
		if data, fits = l.copyEncoders[i].AppendField(data, v); !fits {
			return false
		}
	}

	b.loaded, b.loadedAs = data, l.Shape
	return true
}

// Vectors are the vectors of some rows, with their encoders for a layout.
type Vectors struct {
	shape    *catalog.Shape
	vectors  []*columns.Vector
	encoders []cells.VectorEncoder
}

// PlanVectors returns the argument for [Batch.AddLoadedAt]. The layout must take loaded rows.
func (l *Layout) PlanVectors(rows *columns.Batch) *Vectors {
	planned := &Vectors{shape: l.Shape}
	for i, index := range l.indexes {
		v := &rows.Vectors[index]
		planned.vectors = append(planned.vectors, v)
		planned.encoders = append(planned.encoders, l.Encoders[i].VectorEncoder(v, l.copyEncoders[i]))
	}
	return planned
}

// AddLoadedAt is like AddLoaded for a row of some vectors.
func (b *Batch) AddLoadedAt(rows *Vectors, row int) (fits bool) {
	data := binary.BigEndian.AppendUint16(b.loaded, uint16(len(rows.vectors)))
	for i, v := range rows.vectors {
		if data = binary.BigEndian.AppendUint32(data, nullLength); v.IsNull(row) {
			if i < rows.shape.KeyCount {
				return false
			}
			continue
		}

		from := len(data)
		if data, fits = rows.encoders[i](data, row); !fits {
			return false
		}
		binary.BigEndian.PutUint32(data[from-4:], uint32(len(data)-from))
	}

	b.loaded, b.loadedAs = data, rows.shape
	return true
}

// WantsMoreLoaded reports whether the batch has only loaded rows, and room for more.
func (b *Batch) WantsMoreLoaded() bool { return len(b.Changes) == 0 && !b.IsFull() }

// CopyLoaded writes the rows from [Batch.AddLoaded], if there are any. PostgreSQL inserts them, and SQLite upserts them.
func (b *Batch) CopyLoaded(ctx context.Context, tx *Transaction) (err error) {
	switch {
	case len(b.loaded) == 0:
	case b.db.Dialect == sqldb.SQLite:
		err = b.upsertLoaded(ctx, tx)
	default:
		err = tx.CopyTuples(ctx, b.loadedAs.BinaryShape(), b.loaded)
	}

	if err != nil {
		return fmt.Errorf("writing table %s: %w", b.loadedAs.Table.Name, b.blameRows(err))
	}
	return nil
}

// CopyTuples inserts the tuples of a binary COPY, which have the columns of a binary shape.
func (tx *Transaction) CopyTuples(ctx context.Context, shape *catalog.Shape, tuples []byte) error {
	return tx.copyRows(ctx, statements.Statement{Verb: statements.Insert, Shape: shape}, bytes.NewReader(tuples))
}
