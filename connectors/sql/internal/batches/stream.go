package batches

import (
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/penstockio/penstock/connectors/sql/internal/statements"
)

// RowsPerPiece is how many rows a stream gets at a time.
const RowsPerPiece = 100

var errStreamAbandoned = errors.New("the batch is written in another way")

// stream copies the inserts at the beginning of a batch to PostgreSQL while the task still encodes the rest, so that
// both work at the same time. It is a shortcut for the first attempt to write the batch.
//
// A stream has the only connection. If the task needs that, or if a record fails, it abandons the stream. The
// transaction is then rolled back, and the batch is written as a whole.
type stream struct {
	rows *io.PipeWriter // leads to COPY
	sent int            // the number of the batch's changes that were written there
	rest chan []*Change // gets the other changes when the batch is complete; closed if the stream is abandoned
	done chan struct{}  // closed when the transaction has ended
	err  error          // how it has ended
}

// StreamChanges is called after each record of a batch that is not complete yet.
func (b *Batch) StreamChanges(ctx context.Context) {
	switch {
	case b.stream == nil && b.copyable == RowsPerPiece && b.copyable == len(b.Changes) && !b.hasAbandonedStream:
		b.startStream(ctx, b.Changes[0].Statement)
		b.sendPiece()
	case b.stream != nil && b.copyable-b.stream.sent >= RowsPerPiece:
		b.sendPiece()
	}
}

// MarkCopyable is called for each change that is complete. It notes whether that can be in one COPY with those before it.
func (b *Batch) MarkCopyable(c *Change) {
	isCopied := b.Streams && c.Verb == statements.Insert && c.IsBinary && c.Table.AllowsCopy
	if isCopied && c.Place == b.copyable && c.Statement == b.Changes[0].Statement {
		b.copyable++
	}
}

// IsStreaming reports whether the batch has to be written with FinishStream.
func (b *Batch) IsStreaming() bool { return b.stream != nil }

func (b *Batch) startStream(ctx context.Context, copied statements.Statement) {
	rows, writer := io.Pipe()
	s := &stream{rows: writer, rest: make(chan []*Change, 1), done: make(chan struct{})}
	b.stream = s

	go func() {
		defer close(s.done)
		defer func() { _ = rows.Close() }()

		s.err = b.Transact(ctx, func(tx *Transaction) error {
			if err := tx.copyRows(ctx, copied, rows); err != nil {
				return fmt.Errorf("writing table %s: %w", copied.Table.Name, b.blameRows(err))
			}

			rest, isComplete := <-s.rest
			if !isComplete {
				return errStreamAbandoned
			}
			return b.ApplyAndCheck(ctx, tx, rest)
		})
	}()
}

// sendPiece gives the stream the rows that it can copy and does not have yet.
func (b *Batch) sendPiece() {
	s := b.stream
	buffer := b.buffer[:0]
	for ; s.sent < b.copyable; s.sent++ {
		buffer = append(buffer, b.binaryRow(&b.Changes[s.sent])...)
	}
	b.keepBuffer(buffer)
	_, _ = s.rows.Write(buffer) // it only fails if the stream has, and FinishStream returns that error
}

// FinishStream writes the rest of the batch, and commits.
func (b *Batch) FinishStream() error {
	b.sendPiece()
	s := b.stream
	b.stream = nil

	s.rest <- b.WritableFrom(s.sent)
	_ = s.rows.Close()
	<-s.done
	return s.err
}

// AbandonStream rolls back what was streamed of the batch, if anything. Afterwards the task may use the connection.
func (b *Batch) AbandonStream() {
	s := b.stream
	if s == nil {
		return
	}
	b.stream, b.hasAbandonedStream = nil, true

	close(s.rest)
	_ = s.rows.Close()
	<-s.done
}
