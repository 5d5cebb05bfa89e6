package records

import (
	"context"
	"errors"
	"slices"

	"github.com/penstockio/penstock/broker/batch"
	"github.com/penstockio/penstock/broker/internal/queue"
	"github.com/penstockio/penstock/broker/internal/store"
)

// MaxDecompressed is the size above which the records of a compressed batch are neither indexed nor shown.
const MaxDecompressed = 64 << 20

// WithBatch calls f with the batch that has an offset, or with the next one if compaction has removed that. It does not call
// f if the batch is deleted or hidden. The batch is valid only during the call.
func WithBatch(ctx context.Context, s store.API, q queue.ID, offset int64, f func(batch.Batch) error) error {
	_, err := Next(ctx, s, q, offset, f)
	return err
}

// Next is like WithBatch, and returns the offset at which to go on, or -1 at the end of the queue.
func Next(ctx context.Context, s store.API, q queue.ID, offset int64, f func(batch.Batch) error) (next int64, err error) {
	bounds, err := s.Bounds(q)
	switch {
	case err != nil || offset >= bounds.HighWatermark:
		return -1, nil //nolint:nilerr // a queue that does not exist has no records
	case offset < bounds.LogStart:
		return bounds.LogStart, nil
	}

	// The first batch of a read is returned whatever its size, and so it is the only one.
	isStable := offset < bounds.LastStable
	result, err := s.Read(ctx, 1, store.Cursor{Queue: q, Offset: offset, MaxBytes: 1, ReadCommitted: isStable})
	if err != nil {
		return -1, err
	}
	defer result.Release()

	part := &result.Parts[0]
	b := batch.Batch(part.Batches)
	switch {
	case errors.As(part.Err, new(*store.OffsetError)): // deleted meanwhile
		return part.LogStart, nil
	case errors.Is(part.Err, store.ErrNoQueue):
		return -1, nil
	case part.Err != nil || ctx.Err() != nil:
		return -1, errors.Join(part.Err, ctx.Err())
	case len(b) == 0 && isStable: // compaction has left nothing below the last stable offset
		return bounds.LastStable, nil
	case len(b) == 0:
		return -1, nil
	}

	isAborted := slices.ContainsFunc(part.Aborted, func(t store.AbortedTransaction) bool {
		return t.ProducerID == b.ProducerID() && t.FirstOffset <= b.BaseOffset()
	})
	if isHidden := b.Control() || b.Transactional() && (isAborted || !isStable); !isHidden {
		err = f(b)
	}
	return b.LastOffset() + 1, err
}
