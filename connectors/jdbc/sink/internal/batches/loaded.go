package batches

import (
	"bytes"
	"context"
	"encoding/binary"
	"fmt"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/jdbc/sink/internal/statements"
)

// The rows of a load are only inserted, in any order, and fail together. So they need no Change, which would have their
// cells and the text of their keys. They are encoded straight into the data of one COPY.

// AddLoaded adds a row for [Batch.CopyLoaded], and reports whether it could. Otherwise the row needs [Batch.Encode]. All
// such rows of a batch must have the same layout.
func (b *Batch) AddLoaded(l *Layout, values []connectapi.Value) bool {
	if l.binaryEncoders == nil || !l.Shape.Table.AllowsCopy {
		return false
	}

	data := binary.BigEndian.AppendUint16(b.loaded, uint16(len(l.indexes)))
	for i, index := range l.indexes {
		data = binary.BigEndian.AppendUint32(data, nullLength)
		v := values[index]
		if v.IsNull() && i >= l.Shape.KeyCount {
			continue
		}
		if v.IsNull() || b.Reader.IsPlaceholder(v) {
			return false
		}

		from := len(data)
		var fits bool
		if data, fits = l.binaryEncoders[i](data, v); !fits {
			return false
		}
		binary.BigEndian.PutUint32(data[from-4:], uint32(len(data)-from))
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

	s := statements.Statement{Verb: statements.Insert, Shape: b.loadedAs}
	if err := tx.copyRows(ctx, s, bytes.NewReader(b.loaded)); err != nil {
		return fmt.Errorf("writing table %s: %w", s.Table.Name, b.blameRows(err))
	}
	return nil
}
