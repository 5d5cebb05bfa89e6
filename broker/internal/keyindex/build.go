package keyindex

import (
	"context"
	"errors"
	"fmt"
	"math"

	"github.com/penstockio/penstock/broker/batch"
	"github.com/penstockio/penstock/broker/commitlog"
	"github.com/penstockio/penstock/broker/internal/index"
	"github.com/penstockio/penstock/broker/internal/queue"
	"github.com/penstockio/penstock/broker/internal/records"
	"github.com/penstockio/penstock/broker/internal/store"
	"github.com/penstockio/penstock/broker/topic"
)

const (
	// One step reads up to so many bytes, and stops at the record with which it has so many terms.
	maxStepBytes = 64 << 20
	maxStepTerms = 64 << 10

	readBytes = 1 << 20
)

// CatchUp indexes what a queue has now, until ctx ends. It returns how many offsets are left.
func (x *Index) CatchUp(ctx context.Context, s Source) (behind int64, err error) {
	bounds, err := x.store.Bounds(s.Queue)
	if err != nil {
		return 0, nil //nolint:nilerr // a hidden queue that nobody has needed yet, or a topic that is being deleted
	}

	for {
		left, stepErr := x.step(ctx, s, 1) // left also counts what was appended meanwhile
		if stepErr == nil && left == 0 {
			return 0, nil
		}
		if stepErr != nil && ctx.Err() == nil && !errors.Is(stepErr, store.ErrStorage) {
			return 0, stepErr
		}
		if behind, err = x.countUnindexed(s, bounds); behind == 0 || err != nil || stepErr != nil || ctx.Err() != nil {
			return behind, err
		}
	}
}

// countUnindexed returns how many offsets within some bounds are not indexed.
func (x *Index) countUnindexed(s Source, bounds store.Bounds) (int64, error) {
	p, exists, err := x.readProgress(s.Queue)
	if !exists || p.hasAllRecords != s.hasAllRecords {
		p.next = 0
	}
	return max(bounds.HighWatermark-max(p.next, bounds.LogStart), 0), err
}

func (x *Index) readProgress(q queue.ID) (p progress, exists bool, err error) {
	value, err := x.db.Get(progressKey(q))
	if errors.Is(err, index.ErrNotFound) {
		return p, false, nil
	}
	if err == nil {
		p, err = decodeProgress(value)
	}
	return p, err == nil, err
}

// step makes one block, if a queue has at least so many offsets that are not indexed. It returns how many are left.
func (x *Index) step(ctx context.Context, s Source, least int64) (behind int64, err error) {
	if err := x.writing.Lock(ctx); err != nil {
		return 0, err
	}
	defer x.writing.Unlock()

	bounds, err := x.store.Bounds(s.Queue)
	if err != nil {
		return 0, nil //nolint:nilerr // its topic is being deleted
	}
	p, err := x.progressOf(ctx, s, bounds)
	if err != nil {
		return 0, err
	}
	if p.next = max(p.next, bounds.LogStart); bounds.HighWatermark-p.next < least {
		return bounds.HighWatermark - p.next, nil
	}
	if err := x.checkWritable(); err != nil {
		return bounds.HighWatermark - p.next, err
	}

	b := block{postings: x.postings[:0]}
	readErr := x.readTerms(ctx, s.Queue, &p, bounds.HighWatermark, &b)
	err = x.change(func(changes *index.Batch) error {
		if len(b.postings) > 0 {
			if err := x.mergeEarlier(&b, s.Queue, bounds.LogStart, changes); err != nil {
				return err
			}
			if err := b.write(changes, s.Queue); err != nil {
				return err
			}
		}
		return changes.Set(progressKey(s.Queue), p.encode())
	})
	if x.postings = b.postings; err == nil {
		x.progress[s.Queue] = p
	}
	return max(bounds.HighWatermark-p.next, 0), errors.Join(err, readErr)
}

// checkWritable returns an error while the index can't be flushed. Writes to it would block sooner or later.
func (x *Index) checkWritable() error {
	e, isOfStorage := errors.AsType[*store.StorageError](x.store.Health())
	if isOfStorage && e.Reason != store.Damaged && e.Reason != store.Truncated {
		return e
	}
	return nil
}

// change writes what f adds to a batch, unless f fails.
func (x *Index) change(f func(*index.Batch) error) error {
	changes := x.db.NewBatch()
	if err := f(changes); err != nil || changes.Empty() {
		return errors.Join(err, changes.Close())
	}
	return x.db.Commit(changes)
}

// progressOf returns how far a queue is indexed. It begins anew if the topic now wants other records indexed.
func (x *Index) progressOf(ctx context.Context, s Source, bounds store.Bounds) (p progress, err error) {
	p, exists := x.progress[s.Queue]
	if !exists {
		if p, exists, err = x.readProgress(s.Queue); err != nil {
			return p, err
		}
	}
	if exists && p.hasAllRecords == s.hasAllRecords {
		x.progress[s.Queue] = p
		return p, nil
	}

	p = progress{hasAllRecords: s.hasAllRecords}
	if s.since > 0 {
		if p.next, _, err = x.store.OffsetForTime(ctx, s.Queue, s.since); err != nil {
			return p, err
		}
		if p.next < 0 {
			p.next = bounds.HighWatermark
		}
	}

	err = x.change(func(changes *index.Batch) (err error) {
		if exists {
			err = changes.DeleteRange(index.QueueRange(index.PrefixKeys, uint32(s.Queue)))
		}
		return errors.Join(err, changes.Set(progressKey(s.Queue), p.encode()))
	})
	if err == nil {
		x.progress[s.Queue] = p
	}
	return p, err
}

// errBlockIsFull ends the walk through a batch.
var errBlockIsFull = errors.New("the block is full")

// readTerms adds the terms of the records from p.next on to a block, and moves p past them.
func (x *Index) readTerms(ctx context.Context, q queue.ID, p *progress, end int64, b *block) error {
	for limit := p.bytes + maxStepBytes; p.next < end && p.bytes < limit && len(b.postings) < maxStepTerms; {
		result, err := x.store.Read(ctx, readBytes, store.Cursor{Queue: q, Offset: p.next, MaxBytes: readBytes})
		if err != nil {
			return err
		}

		part := &result.Parts[0]
		for rest := batch.Batch(part.Batches); len(rest) > 0 && len(b.postings) < maxStepTerms; rest = rest[rest.Size():] {
			addTerms(b, rest[:rest.Size()], p)
		}
		isEmpty, err := len(part.Batches) == 0, part.Err
		result.Release()

		switch {
		case ctx.Err() != nil:
			return ctx.Err()
		case errors.As(err, new(*commitlog.CorruptError)): // the store has reported it; the batches behind it may be whole
			p.next++
			p.bytes += readBytes / 64
		case errors.As(err, new(*store.OffsetError)) || errors.Is(err, store.ErrNoQueue): // deleted meanwhile
			return nil
		case err != nil:
			return fmt.Errorf("reading queue %d: %w", q, err)
		case isEmpty: // compaction has removed the rest
			p.next = end
		}
	}
	return nil
}

// addTerms adds the terms of a batch from p.next on, as far as the block takes them.
func addTerms(b *block, stored batch.Batch, p *progress) {
	if !stored.Control() && (p.hasAllRecords || isOfBroker(stored)) {
		base := stored.BaseOffset()
		err := stored.EachRaw(records.MaxDecompressed, func(r batch.Raw) error {
			offset := base + int64(r.Delta)
			if offset < p.next {
				return nil
			}
			if len(b.postings) >= maxStepTerms {
				p.next = offset
				return errBlockIsFull
			}
			eachTerm(&r, func(t Term) { b.add(t.hash(), offset, r.Time) })
			return nil
		})
		if errors.Is(err, errBlockIsFull) { // another error means that the batch is too large
			return
		}
	}
	p.next, p.bytes = stored.LastOffset()+1, p.bytes+int64(len(stored))
}

// sweep removes the blocks whose records are gone, and those of queues that are no longer indexed. It makes one change of
// the index, since each one with a range costs the next reader some time.
func (x *Index) sweep(ctx context.Context, asking []topic.ID) error {
	if err := x.writing.Lock(ctx); err != nil {
		return err
	}
	defer x.writing.Unlock()

	if x.checkWritable() != nil {
		return nil //nolint:nilerr // the store reports it
	}
	if err := x.removeMarksOfDeleted(); err != nil {
		return err
	}

	sources := x.sources(asking)
	it, err := x.db.Iter(index.PrefixRange(index.PrefixKeys))
	if err != nil {
		return err
	}
	clear(x.progress)
	return x.change(func(changes *index.Batch) (err error) {
		for ok := it.First(); ok && err == nil; {
			q := queue.ID(index.KeyQueue(it.Key()))
			s, isIndexed := sources[q]
			if isIndexed {
				err = x.sweepQueue(s, it, changes)
			} else {
				err = changes.DeleteRange(index.QueueRange(index.PrefixKeys, uint32(q)))
			}
			ok = it.SeekGE(chunkKey(q, math.MaxInt64, 0))
		}
		return errors.Join(err, it.Close())
	})
}

// sweepQueue removes the blocks of a queue whose records are gone. The iterator is at the queue's progress.
func (x *Index) sweepQueue(s Source, it *index.Iterator, changes *index.Batch) error {
	p, err := decodeProgress(it.Value())
	if err != nil {
		return err
	}

	// A queue that was dropped a moment ago counts as empty.
	bounds, _ := x.store.Bounds(s.Queue)
	size, _ := x.store.Size(s.Queue)
	if s.isCompacted && p.bytes > 2*size+readBytes {
		return changes.DeleteRange(index.QueueRange(index.PrefixKeys, uint32(s.Queue)))
	}

	from, to := chunkKey(s.Queue, 0, 0), chunkKey(s.Queue, bounds.LogStart+1, 0)
	if hasOld := it.Next() && string(it.Key()) < string(to); hasOld {
		return changes.DeleteRange(from, to)
	}
	return nil
}
