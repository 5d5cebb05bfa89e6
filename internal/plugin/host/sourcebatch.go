package host

import (
	"cmp"
	"fmt"

	"github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/plugin/connectpb"
	"github.com/penstockio/penstock/internal/plugin/wire"
)

// SourceBatch is a batch of rows from a source. It is not safe for concurrent use.
type SourceBatch struct {
	ID    uint64            // counts from 1
	Count int               // of rows
	Marks []connectapi.Mark // in the order of the rows

	source     *Source
	frame      connectpb.Frame
	size       int // bytes of the rows
	memory     int // bytes that the batch takes
	isReleased bool
	failure    error // Recv returns it in place of this batch
}

// Size returns the size of the rows in bytes.
func (b *SourceBatch) Size() int {
	return b.size
}

// Rows returns the rows of the batch. Their keys, values and headers are valid until Release.
func (b *SourceBatch) Rows() Rows {
	rows := connectapi.NewRows(b.frame.Rows, b.frame.BaseTimestamp, b.source.directory)
	rows.Expect(b.Count)
	return Rows{rows: rows, batch: b}
}

// Release frees the memory of the batch, and lets the plugin send as much again. Until batches are released, the plugin
// can only send as much as its credit allows.
func (b *SourceBatch) Release() {
	if b.isReleased {
		return
	}
	b.isReleased = true
	b.frame.Release()
	if credit := b.source.credit.release(b.memory, b.size, b.source.opts.Credit); credit > 0 {
		_ = b.source.grantCredit(credit)
	}
}

// Rows iterates over the rows of a SourceBatch.
type Rows struct {
	rows  connectapi.Rows
	batch *SourceBatch
	err   error
}

// Next reads the next row into row. It returns false at the end, and after an error.
func (r *Rows) Next(row *connectapi.RawRow) bool {
	if r.err != nil || !r.rows.Next(row) {
		return false
	}
	if n := row.Headers.Len(); n > maxHeaders {
		r.err = fmt.Errorf("a record for topic %s has %d headers, where at most %d are allowed", row.Route.Topic, n, maxHeaders)
		return false
	}
	return true
}

// Err returns what is wrong with the rows. It is called when Next has returned false.
func (r *Rows) Err() error {
	err := cmp.Or(r.err, r.rows.Err())
	if err == nil {
		return nil
	}
	return r.batch.source.protocolError(fmt.Errorf("batch %d: %w", r.batch.ID, err))
}

// decode decodes a batch that was queued. An error also ends the stream.
func (s *Source) decode(b *SourceBatch) error {
	f := &b.frame
	err := f.Decode()
	if err == nil && f.ID != s.lastBatchID+1 {
		err = fmt.Errorf("batch %d came after %d", f.ID, s.lastBatchID)
	}
	if err == nil {
		if b.Marks, err = s.decodeMarks(f); err != nil {
			err = fmt.Errorf("batch %d: %w", f.ID, err)
		}
	}
	if err != nil {
		f.Release()
		err = s.protocolError(err)
		s.cancel(err)
		return err
	}

	s.lastBatchID = f.ID
	b.ID, b.Count, b.size = f.ID, int(f.Count), len(f.Rows)
	return nil
}

// decodeMarks returns the marks of a batch. It also checks the number of rows, because callers
// allocate memory for so many.
func (s *Source) decodeMarks(f *connectpb.Frame) ([]connectapi.Mark, error) {
	if maxCount := len(f.Rows) / connectapi.MinRowSize; int64(f.Count) > int64(maxCount) {
		return nil, fmt.Errorf("it says it has %d rows, but its %d bytes hold at most %d", f.Count, len(f.Rows), maxCount)
	}
	if err := checkPositionSizes(f.Positions); err != nil {
		return nil, err
	}
	marks, err := wire.DecodeMarks(f.Positions, f.Count)
	if err != nil {
		return nil, err
	}
	return marks, s.partitions.update(marks)
}
