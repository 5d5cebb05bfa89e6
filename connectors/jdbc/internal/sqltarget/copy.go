package sqltarget

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"sync"

	"github.com/penstockio/penstock/connect-api/columns"
	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/connectors/jdbc/internal/catalog"
	"github.com/penstockio/penstock/connectors/jdbc/internal/cells"
)

// copyRanges writes ranges into PostgreSQL, and also accepts the tuples of another server's binary COPY. It passes the
// tuples on unchanged, unless the table has columns that the source lacks.
type copyRanges struct {
	*serverRanges

	// These are set by NativeFormat.
	shape       *catalog.Shape // the columns of a tuple, followed by the table's own
	ownEncoders []cells.BinaryEncoder
	ownColumns  []replica.Column

	tuples *bytes.Buffer // that wait for the next COPY, or nil
}

// The server sets up a thousand tuple slots for each COPY, so several pieces are collected for one. Streaming them
// into an open COPY would let a frozen worker keep its locks, since idle_in_transaction_session_timeout does not end a COPY.
const bytesPerCopy = 3 << 20

var tupleBuffers = sync.Pool{New: func() any { return new(bytes.Buffer) }}

// noCopyError is the reason why a table can't be loaded from the tuples of a binary COPY.
type noCopyError string

func (e noCopyError) Error() string { return string(e) }
func (noCopyError) Unwrap() error   { return errors.ErrUnsupported }

// NativeFormat implements [replica.NativeWriter].
func (w *copyRanges) NativeFormat(ctx context.Context, count int) (none tablestream.NativeFormat, _ error) {
	t := w.load.Table
	if t.IsPrepared {
		return none, noCopyError("a user has prepared it, so each value has to be checked")
	}

	if err := w.openSpool(ctx); err != nil {
		return none, w.target.Explain(err)
	}
	target := w.spool.table

	f := tablestream.NativeFormat{Name: tablestream.PostgreSQLCopy, Types: make([]string, count)}
	var copied []*cells.Column
	for i, c := range t.Columns {
		column := target.Columns[c.Name]
		if column == nil {
			return none, noCopyError("a target lacks its column " + c.Name)
		}
		if column.IsGenerated && t.IsFull {
			continue
		}

		e := cells.NewEncoder(w.target.DB, cells.NewField(c.Name, c.Type.Schema), column)
		copied = append(copied, column)

		var canCopy bool
		if i < count {
			f.Types[i], canCopy = e.CopyType(), e.CopyType() != ""
		} else {
			w.ownEncoders, canCopy = append(w.ownEncoders, e.BinaryEncoder()), e.BinaryEncoder() != nil
		}
		if !canCopy {
			reason := fmt.Sprintf("column %s has the type %s in a target, which needs rows", c.Name, column.Declaration)
			return none, noCopyError(reason)
		}
	}

	w.shape, w.ownColumns = target.ShapeOf(copied, 0).BinaryShape(), t.Columns[count:]
	return f, nil
}

// AddNative implements [replica.NativeWriter].
func (w *copyRanges) AddNative(ctx context.Context, number int64, tuples []byte, own *columns.Batch) (err error) {
	if len(own.Vectors) > 0 {
		if tuples, err = w.withOwnValues(tuples, own); err != nil {
			return err
		}
	}

	if w.isSkipped {
		return nil
	}
	if len(tuples) >= bytesPerCopy { // a very large row would enlarge a pooled buffer for good
		return w.unlessStored(ctx, number, w.insertTuples(ctx, number, tuples))
	}

	if w.tuples == nil {
		w.tuples = tupleBuffers.Get().(*bytes.Buffer)
		w.tuples.Reset()
	}
	if w.tuples.Write(tuples); w.tuples.Len() < bytesPerCopy {
		return nil
	}
	return w.flush(ctx, number)
}

// flush inserts the tuples that wait.
func (w *copyRanges) flush(ctx context.Context, number int64) error {
	tuples := w.tuples
	if w.tuples = nil; tuples == nil {
		return nil
	}

	err := w.insertTuples(ctx, number, tuples.Bytes())
	if err == nil { // after an error, the driver may still be reading them
		tupleBuffers.Put(tuples)
	}
	return w.unlessStored(ctx, number, err)
}

func (w *copyRanges) insertTuples(ctx context.Context, number int64, tuples []byte) error {
	if err := w.begin(ctx, number); err != nil || w.isSkipped {
		return err
	}
	return w.spool.copyTuples(ctx, w.shape, tuples)
}

// EndRange implements [replica.RangeWriter].
func (w *copyRanges) EndRange(ctx context.Context, number int64) (wantsMore bool, _ error) {
	if err := w.flush(ctx, number); err != nil {
		return false, err
	}
	return w.serverRanges.EndRange(ctx, number)
}

var errMalformedTuples = errors.New("the tuples of a load are malformed")

// withOwnValues returns the tuples with the values of a batch appended to each. A tuple consists of the number of its
// fields, followed by the length and the bytes of each field. The length of null is -1.
func (w *copyRanges) withOwnValues(tuples []byte, own *columns.Batch) ([]byte, error) {
	const countBytes, lengthBytes, usualValueBytes = 2, 4, 8
	extended := make([]byte, 0, len(tuples)+own.Rows*len(own.Vectors)*(lengthBytes+usualValueBytes))

	var scratch []byte
	for row := range own.Rows {
		end := countBytes
		for range len(w.shape.Columns) - len(own.Vectors) {
			if end+lengthBytes > len(tuples) {
				return nil, errMalformedTuples
			}
			end += lengthBytes + max(int(int32(binary.BigEndian.Uint32(tuples[end:]))), 0)
		}
		if end > len(tuples) {
			return nil, errMalformedTuples
		}

		extended = append(binary.BigEndian.AppendUint16(extended, uint16(len(w.shape.Columns))), tuples[countBytes:end]...)
		for i, encode := range w.ownEncoders {
			var fits bool
			value := own.Vectors[i].ValueAt(row, w.ownColumns[i].Type.Schema, &scratch)
			if extended, fits = encode.AppendField(extended, value); !fits {
				return nil, errMalformedTuples
			}
		}
		tuples = tuples[end:]
	}

	if len(tuples) > 0 {
		return nil, errMalformedTuples
	}
	return extended, nil
}

// copyTuples inserts tuples with the columns of a shape. Its errors are not explained.
func (s *spool) copyTuples(ctx context.Context, shape *catalog.Shape, tuples []byte) error {
	defer context.AfterFunc(ctx, s.cancel)()
	if err := s.inserting.Wait(); err != nil {
		return err
	}

	s.inUse.Lock()
	defer s.inUse.Unlock()
	return s.tx.CopyTuples(s.ctx, shape, tuples)
}
