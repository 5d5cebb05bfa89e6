package maintenance

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"slices"

	"github.com/penstockio/penstock/broker/batch"
	"github.com/penstockio/penstock/broker/commitlog"
	"github.com/penstockio/penstock/broker/internal/compact"
	"github.com/penstockio/penstock/broker/internal/index"
	"github.com/penstockio/penstock/broker/internal/queue"
	"github.com/penstockio/penstock/broker/internal/store/relocation"
)

// compaction compacts one queue up to an offset. Each pass reads batches and learns the last offset of their keys,
// until the keys fill the memory for them. Then it removes the older records of these keys from all batches up to
// there. The next pass goes on where this one stopped learning.
type compaction struct {
	*compactor
	queue  queue.ID
	policy queue.Policy
	end    int64
	now    int64 // Unix ms

	keys    *compact.Keys
	aborted abortedTransactions
	buffer  []byte // holds the batch that is looked at
}

// run returns when the first tombstone or marker that is left may go, in Unix ms, 0 if there is none.
func (c *compaction) run(ctx context.Context) (tombstonesExpire int64, err error) {
	c.keys = compact.NewKeys(c.options.CompactionMemory)

	for {
		state, _, ok := c.Queues.Get(c.queue)
		if !ok || state.IsDropping() {
			return 0, nil
		}
		if err := c.loadAbortedTransactions(state.LogStart); err != nil {
			return 0, err
		}

		c.keys.Reset()
		learnedTo, err := c.learnKeys(ctx, max(state.CompactedTo, state.LogStart))
		if err != nil {
			return 0, err
		}
		pass := &compact.Pass{
			Keys:              c.keys,
			Now:               c.now,
			DeleteRetentionMs: c.policy.DeleteRetentionMs,
			CompactedTo:       state.CompactedTo,
		}
		if err := c.removeOldRecords(ctx, pass, state.LogStart, learnedTo); err != nil {
			return 0, err
		}

		if pass.LeftAlone != nil {
			c.logger.Warn("compaction leaves a batch as it is, since it has more than 128 MiB of records or would grow "+
				"too much. The tombstones behind it stay, so that no key comes back. Let the producer write smaller batches",
				"queue", c.queue, "offset", *pass.LeftAlone)
		}

		c.metrics.compactions.Inc()
		if learnedTo >= c.end {
			return pass.Horizon, nil
		}
	}
}

// learnKeys notes the last offset of each key from an offset on. It returns up to which offset it came: c.end, or less
// if the keys do not all fit into memory.
func (c *compaction) learnKeys(ctx context.Context, start int64) (learnedTo int64, err error) {
	learnedTo = start
	for b, err := range c.batches(ctx, start, c.end) {
		if err != nil {
			return learnedTo, err
		}

		fits := c.aborted.contain(b.content) || c.keys.Learn(b.content)
		if !fits && learnedTo == start {
			return learnedTo, fmt.Errorf(
				"the keys of the batch at offset %d do not fit into log.cleaner.dedupe.buffer.size=%d",
				b.entry.Base, c.options.CompactionMemory)
		}
		if !fits {
			return learnedTo, nil
		}
		learnedTo = b.entry.Last + 1
	}
	return c.end, nil
}

// removeOldRecords replaces the batches between two offsets by what is left of them.
func (c *compaction) removeOldRecords(ctx context.Context, pass *compact.Pass, start, end int64) error {
	changes := c.relocator.begin(commitlog.ForData)
	for b, err := range c.batches(ctx, start, end) {
		if err != nil {
			return err
		}

		outcome, replacement, err := pass.Clean(b.content, c.aborted.contain(b.content))
		if err != nil {
			return err
		}
		if outcome == compact.Same {
			continue
		}
		if outcome == compact.Empty && b.content.Control() {
			changes.dropMarker(c.queue, b.entry.Base)
		}

		// The expiration time of a tombstone can make a batch longer.
		c.metrics.compactedBytes.Add(float64(max(b.entry.Size-len(replacement), 0)))
		if err := changes.replace(ctx, c.queue, b.entry, replacement); err != nil {
			return err
		}
	}

	changes.compactedTo(c.queue, end)
	return changes.flush(ctx)
}

// indexedBatch is a batch with its entry in the index. Both are valid until the next one is read.
type indexedBatch struct {
	entry   *index.Entry
	content batch.Batch
}

// batches reads the batches of the queue between two offsets. Damaged ones are left out, and so left alone.
func (c *compaction) batches(ctx context.Context, start, end int64) iter.Seq2[indexedBatch, error] {
	return func(yield func(indexedBatch, error) bool) {
		for e, err := range c.Batches.Entries(c.queue, start, end-1) {
			if err == nil && e.Last >= end {
				return
			}
			var b batch.Batch
			if err == nil {
				b, err = c.readBatch(ctx, c.buffer[:0], c.queue, e)
			}
			if err != nil {
				yield(indexedBatch{}, err)
				return
			}
			if len(b) == 0 {
				continue
			}

			c.buffer = b
			if !yield(indexedBatch{e, b}, nil) {
				return
			}
		}
	}
}

// abortedTransactions are the aborted transactions of a queue, by producer.
type abortedTransactions map[int64][]relocation.OffsetRange

// loadAbortedTransactions reads those whose marker is at or above an offset.
func (c *compaction) loadAbortedTransactions(from int64) error {
	_, end := index.QueueRange(index.PrefixAborted, uint32(c.queue))
	it, err := c.Batches.Index.Iter(index.AbortedKey(uint32(c.queue), from), end)
	if err != nil {
		return err
	}

	c.aborted = abortedTransactions{}
	for ok := it.First(); ok; ok = it.Next() {
		t, err := index.DecodeAborted(it.Value())
		if err != nil {
			return errors.Join(err, it.Close())
		}
		offsets := relocation.OffsetRange{Queue: c.queue, First: t.First, Last: t.Last}
		c.aborted[t.Producer] = append(c.aborted[t.Producer], offsets)
	}
	return errors.Join(it.Error(), it.Close())
}

// contain reports whether a batch belongs to one of the transactions.
func (a abortedTransactions) contain(b batch.Batch) bool {
	if !b.Transactional() || b.Control() {
		return false
	}
	return slices.ContainsFunc(a[b.ProducerID()], func(x relocation.OffsetRange) bool {
		return x.First <= b.BaseOffset() && b.BaseOffset() <= x.Last
	})
}
