package batches

import (
	"bytes"
	"context"
	"encoding/binary"
	"fmt"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/jdbc/internal/catalog"
	"github.com/penstockio/penstock/connectors/jdbc/internal/statements"
)

// The rows of a load are only inserted, in any order, and fail together. So they need no Change, which would have their
// cells and the text of their keys. They are encoded straight into the data of one COPY.

// AddLoaded adds a row for [Batch.CopyLoaded], and reports whether it could. Otherwise the row needs [Batch.Encode]. All
// such rows of a batch must have the same layout.
func (b *Batch) AddLoaded(l *Layout, values []connectapi.Value) bool {
	if l.copyEncoders == nil || !l.Shape.Table.AllowsCopy {
		return false
	}

	data := binary.BigEndian.AppendUint16(b.loaded, uint16(len(l.indexes)))
	for i, index := range l.indexes {
		v := values[index]
		if v.IsNull() && i < l.Shape.KeyCount || !v.IsNull() && b.Reader.IsPlaceholder(v) {
			return false
		}

		var fits bool
		if data, fits = l.copyEncoders[i].AppendField(data, v); !fits {
			return false
		}
	}

	if b.loaded = data; b.loadedAs == nil {
		b.loadedAs = l.Shape.BinaryShape()
	}
	return true
}

// CopyLoaded inserts the rows from [Batch.AddLoaded], if there are any.
func (b *Batch) CopyLoaded(ctx context.Context, tx *Transaction) error {
	if len(b.loaded) == 0 {
		return nil
	}

	if err := tx.CopyTuples(ctx, b.loadedAs, b.loaded); err != nil {
		return fmt.Errorf("writing table %s: %w", b.loadedAs.Table.Name, b.blameRows(err))
	}
	return nil
}

// CopyTuples inserts the tuples of a binary COPY, which have the columns of a binary shape.
func (tx *Transaction) CopyTuples(ctx context.Context, shape *catalog.Shape, tuples []byte) error {
	return tx.copyRows(ctx, statements.Statement{Verb: statements.Insert, Shape: shape}, bytes.NewReader(tuples))
}
