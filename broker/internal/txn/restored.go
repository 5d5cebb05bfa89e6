package txn

import (
	"context"
	"fmt"
	"slices"
)

// A broker that was restored from a backup has forgotten which producer ids and epochs it gave after the backup, and
// how the transactions ended that were open then. Their producers may still run. So each leader epoch has producer ids
// of its own, and no transactional id keeps one of an earlier leader epoch. Otherwise the batches of one producer
// could be dropped as duplicates of another's, and a producer could commit a transaction of which only a part is left.

// firstProducerID returns the lowest producer id of a leader epoch.
func firstProducerID(leaderEpoch int32) int64 { return int64(leaderEpoch) << 32 }

// SetLeaderEpoch tells the coordinator the leader epoch of the store. Call it before Start.
func (c *Coordinator) SetLeaderEpoch(epoch int32) { c.firstProducerID = firstProducerID(epoch) }

// fenceEarlierHolders gives a new producer id to each transactional id that has one of an earlier leader epoch, and
// aborts its open transaction.
func (c *Coordinator) fenceEarlierHolders(ctx context.Context) {
	const together = 1000 // they share an fsync

	if c.firstProducerID == 0 {
		return
	}
	for transactions := range slices.Chunk(c.allTransactions(), together) {
		var waits []func() error
		for _, t := range transactions {
			waits = append(waits, c.fenceEarlierHolder(ctx, t))
		}

		var failure error
		for _, waitDurable := range waits {
			if err := waitDurable(); err != nil {
				failure = err
			}
		}
		if failure != nil {
			c.log.Error("fencing the producers from before a restore failed; it is tried again", "error", failure)
			return
		}
	}
}

func (c *Coordinator) fenceEarlierHolder(ctx context.Context, t *transaction) (waitDurable func() error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	isBusy := t.isChanging || t.record.State.isPrepared()
	if isBusy || t.record.State == Dead || t.record.ProducerID >= c.firstProducerID {
		return func() error { return nil }
	}

	t.isChanging = true
	t.mu.Unlock() // as in changeHolder
	id, err := c.NewProducerID(ctx)
	t.mu.Lock()
	if err != nil {
		t.isChanging = false
		return func() error { return fmt.Errorf("transactional id %q: %w", t.id, err) }
	}

	next := t.record.withNextEpoch(Producer{ProducerID: -1}, t.record.TimeoutMs)
	next.ProducerID, next.Epoch, next.PreviousProducerID = id, 0, t.record.ProducerID
	return c.transition(t, next, abort)
}
