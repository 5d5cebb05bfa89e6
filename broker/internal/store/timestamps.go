package store

import (
	"context"
	"errors"

	"github.com/penstockio/penstock/broker/batch"
	"github.com/penstockio/penstock/broker/commitlog"
	"github.com/penstockio/penstock/broker/internal/index"
	"github.com/penstockio/penstock/broker/internal/queue"
)

// OffsetForTime finds the first record with a timestamp at or after ms, see [API].
func (s *Store) OffsetForTime(ctx context.Context, q queue.ID, ms int64) (offset, timestamp int64, err error) {
	return s.retryRelocated(func() (int64, int64, error) { return s.findTime(ctx, q, ms) })
}

// MaxTimestamp finds the record with the highest timestamp, see [API].
func (s *Store) MaxTimestamp(ctx context.Context, q queue.ID) (offset, timestamp int64, err error) {
	return s.retryRelocated(func() (int64, int64, error) { return s.findMaxTimestamp(ctx, q) })
}

// retryRelocated calls find again when batches were relocated while it read them.
func (s *Store) retryRelocated(find func() (offset, timestamp int64, err error)) (offset, timestamp int64, err error) {
	for range maxLookups {
		if offset, timestamp, err = find(); !errors.Is(err, commitlog.ErrGone) {
			return offset, timestamp, err
		}
	}
	return -1, -1, &commitlog.CorruptError{
		File:   s.dir.Path,
		Reason: "a batch that is looked for is in no segment: " + err.Error(),
	}
}

func (s *Store) findTime(ctx context.Context, q queue.ID, ms int64) (offset, timestamp int64, err error) {
	state, _, ok := s.queues.Get(q)
	if !ok {
		return -1, -1, ErrNoQueue
	}
	it := s.batches.Iterator()
	defer it.CloseQuietly()

	// An entry's MaxTime is the highest timestamp of its batch and of all batches before it. It never falls, so a binary
	// search finds the first batch that can hold the answer.
	low, high := state.LogStart, state.HighWatermark
	for low < high {
		middle := low + (high-low)/2
		ok, err := it.Seek(q, middle)
		if err != nil {
			return -1, -1, err
		}
		switch {
		case !ok || it.Entry.Base >= state.HighWatermark:
			high = middle
		case it.Entry.MaxTime >= ms:
			high = min(middle, max(it.Entry.Base, low))
		default:
			low = it.Entry.Last + 1
		}
	}
	if low >= state.HighWatermark {
		return -1, -1, nil
	}

	// The record for which this batch was found may be deleted. Then the answer is in a later one.
	var buffer []byte
	for ok, err = it.Seek(q, low); ok && err == nil && it.Entry.Base < state.HighWatermark; ok, err = it.Next() {
		if err := ctx.Err(); err != nil {
			return -1, -1, err
		}
		if it.Entry.MaxTime < ms {
			continue // no record of this batch is late enough, so it need not be read
		}
		if buffer, err = s.batches.Read(buffer[:0], q, &it.Entry); err != nil {
			return -1, -1, err
		}
		offset, timestamp, err := findTimeInBatch(buffer, &it.Entry, state.LogStart, ms)
		if err != nil || offset >= 0 {
			return offset, timestamp, err
		}
	}
	return -1, -1, errors.Join(err, it.Close())
}

// findTimeInBatch returns the first record of a batch that is not deleted and has a timestamp at or after ms,
// -1 and -1 if there is none.
func findTimeInBatch(b batch.Batch, e *index.Entry, logStart, ms int64) (offset, timestamp int64, err error) {
	offset, timestamp = -1, -1
	if b.MaxTime() < ms {
		return offset, timestamp, nil
	}
	err = b.Walk(func(m batch.Meta) error {
		if o := e.Base + int64(m.OffsetDelta); m.Time >= ms && o >= logStart {
			offset, timestamp = o, m.Time
			return batch.ErrStop
		}
		return nil
	})
	return offset, timestamp, err
}

func (s *Store) findMaxTimestamp(ctx context.Context, q queue.ID) (offset, timestamp int64, err error) {
	state, _, ok := s.queues.Get(q)
	if !ok {
		return -1, -1, ErrNoQueue
	}
	if state.LogStart >= state.HighWatermark {
		return -1, -1, nil
	}

	if state.MaxTimeOffset >= state.LogStart {
		offset, timestamp, err = s.maxTimestampIn(ctx, q, state.LogStart, state.MaxTimeOffset, state.MaxTimeOffset)
		if err != nil || timestamp == state.MaxTime {
			return offset, timestamp, err
		}
	}
	// The record with the highest timestamp is deleted or compacted away: another one takes its place.
	return s.maxTimestampIn(ctx, q, state.LogStart, state.LogStart, state.HighWatermark-1)
}

// maxTimestampIn returns the record with the highest timestamp in the batches that hold offsets from first to last. It
// ignores records below the log start.
func (s *Store) maxTimestampIn(
	ctx context.Context, q queue.ID, logStart, first, last int64,
) (offset, timestamp int64, err error) {
	it := s.batches.Iterator()
	defer it.CloseQuietly()

	offset, timestamp = -1, -1
	var buffer []byte
	ok, err := it.Seek(q, first)
	for ; ok && err == nil && it.Entry.Base <= last; ok, err = it.Next() {
		if err := ctx.Err(); err != nil {
			return -1, -1, err
		}
		if buffer, err = s.batches.Read(buffer[:0], q, &it.Entry); err != nil {
			return -1, -1, err
		}
		b := batch.Batch(buffer)
		if b.MaxTime() <= timestamp {
			continue
		}
		err := b.Walk(func(m batch.Meta) error {
			if o := it.Entry.Base + int64(m.OffsetDelta); m.Time > timestamp && o >= logStart {
				offset, timestamp = o, m.Time
			}
			return nil
		})
		if err != nil {
			return -1, -1, err
		}
	}
	return offset, timestamp, errors.Join(err, it.Close())
}
