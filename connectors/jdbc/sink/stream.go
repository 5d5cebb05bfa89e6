package sink

import (
	"context"
	"errors"
	"fmt"
	"io"
)

// rowsPerPiece is how many rows a stream gets at a time.
const rowsPerPiece = 100

var errStreamAbandoned = errors.New("the batch is written in another way")

// stream copies the inserts at the beginning of a batch to PostgreSQL while the task still encodes the rest, so that
// both work at the same time. It is a shortcut for the first attempt to write the batch.
//
// A stream has the only connection. If the task needs that, or if a record fails, it abandons the stream. The
// transaction is then rolled back, and the batch is written as a whole.
type stream struct {
	rows *io.PipeWriter // leads to COPY
	sent int            // the number of the batch's changes that were written there
	rest chan []*change // gets the other changes when the batch is complete; closed if the stream is abandoned
	done chan struct{}  // closed when the transaction has ended
	err  error          // how it has ended
}

// streamChanges is called after each record of a batch that is not complete yet.
func (t *task) streamChanges(ctx context.Context) {
	switch b := &t.batch; {
	case t.stream == nil && b.copyable == rowsPerPiece && b.copyable == len(b.changes) && !b.hasAbandonedStream:
		t.startStream(ctx, b.changes[0].statement)
		t.sendPiece()
	case t.stream != nil && b.copyable-t.stream.sent >= rowsPerPiece:
		t.sendPiece()
	}
}

// mayStream reports whether a change can be in one COPY with those before it. With exactly_once, a transaction must
// begin with its offsets.
func (t *task) mayStream(c *change) bool {
	isCopied := c.verb == insert && c.isBinary && c.table.allowsCopy && !t.settings.isExactlyOnce
	return isCopied && c.place == t.batch.copyable && c.statement == t.batch.changes[0].statement
}

func (t *task) startStream(ctx context.Context, copied statement) {
	rows, writer := io.Pipe()
	s := &stream{rows: writer, rest: make(chan []*change, 1), done: make(chan struct{})}
	t.stream = s

	go func() {
		defer close(s.done)
		defer func() { _ = rows.Close() }()

		s.err = t.transact(ctx, func(tx *transaction) error {
			if err := tx.copyRows(ctx, copied, rows); err != nil {
				return fmt.Errorf("writing table %s: %w", copied.table.name, t.blameRows(err))
			}

			rest, isComplete := <-s.rest
			if !isComplete {
				return errStreamAbandoned
			}
			return t.applyAndCheck(ctx, tx, rest)
		})
	}()
}

// sendPiece gives the stream the rows that it can copy and does not have yet.
func (t *task) sendPiece() {
	b, s := &t.batch, t.stream
	buffer := t.buffer[:0]
	for ; s.sent < b.copyable; s.sent++ {
		buffer = append(buffer, b.binaryRow(&b.changes[s.sent])...)
	}
	t.keepBuffer(buffer)
	_, _ = s.rows.Write(buffer) // it only fails if the stream has, and finishStream returns that error
}

// finishStream writes the rest of the batch, and commits.
func (t *task) finishStream() error {
	t.sendPiece()
	s := t.stream
	t.stream = nil

	s.rest <- t.batch.writableFrom(s.sent)
	_ = s.rows.Close()
	<-s.done
	return s.err
}

// abandonStream rolls back what was streamed of the batch, if anything. Afterwards the task may use the connection.
func (t *task) abandonStream() {
	s := t.stream
	if s == nil {
		return
	}
	t.stream, t.batch.hasAbandonedStream = nil, true

	close(s.rest)
	_ = s.rows.Close()
	<-s.done
}
