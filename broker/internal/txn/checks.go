package txn

import (
	"fmt"
	"time"

	"github.com/penstockio/penstock/broker/internal/store"
)

// runChecks does the background work: it finishes transactions whose end was interrupted, aborts those that are open
// for too long, and forgets transactional ids and producers that have not been used for a long time.
func (c *Coordinator) runChecks() {
	c.mu.Lock()
	if c.closed {
		c.mu.Unlock()
		return
	}
	c.checks.Add(1)
	c.mu.Unlock()
	defer c.checks.Done()

	c.finishPrepared()
	c.fenceEarlierHolders(c.checksCtx)
	c.abortTimedOut()
	c.expireTransactionalIDs()
	c.expireProducers()

	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.closed {
		c.checkTimer.Reset(c.cfg.CheckInterval)
	}
}

// abortTimedOut aborts the transactions that are open for longer than their timeout, and fences their producers.
func (c *Coordinator) abortTimedOut() {
	type timedOut struct {
		transactionalID string
		waitAborted     func() error
	}
	var transactions []timedOut
	for _, t := range c.allTransactions() {
		t.mu.Lock()
		if t.isTimedOut() {
			c.log.Warn("aborting a transaction past its timeout",
				"id", t.id, "producer", t.record.ProducerID, "epoch", t.record.Epoch,
				"open", time.Since(t.startedAt).Round(time.Millisecond), "timeout_ms", t.record.TimeoutMs)
			t.isChanging = true
			transactions = append(transactions, timedOut{t.id, c.transition(t, t.record.afterTimeout(), abort)})
		}
		t.mu.Unlock()
	}

	for _, t := range transactions {
		if err := t.waitAborted(); err != nil {
			c.log.Error("aborting a transaction past its timeout failed; it is tried again",
				"id", t.transactionalID, "error", err)
			continue
		}
		c.metrics.timedOut.Inc()
	}
}

func (t *transaction) isTimedOut() bool {
	timeout := time.Duration(t.record.TimeoutMs) * time.Millisecond
	return t.record.State == Ongoing && !t.isChanging && time.Since(t.startedAt) > timeout
}

// afterTimeout returns the record after a transaction has timed out. Its epoch is higher than the producer's, which is
// fenced by that. The producer can go on: when it asks for a new epoch, it gets this one (KIP-588).
func (r *Record) afterTimeout() Record {
	next := r.withoutTransaction(CompleteAbort)
	next.PreviousEpoch = r.Epoch
	next.Epoch = r.Epoch + 1 // if this is above MaxEpoch, the producer gets a new producer id instead
	return next
}

// expireTransactionalIDs forgets transactional ids that have not been used for Config.TransactionalIDExpiration.
func (c *Coordinator) expireTransactionalIDs() {
	if c.cfg.TransactionalIDExpiration <= 0 {
		return
	}

	expiredBeforeMs := time.Now().Add(-c.cfg.TransactionalIDExpiration).UnixMilli()
	for _, t := range c.allTransactions() {
		if err := c.expireTransactionalID(t, expiredBeforeMs); err != nil {
			c.log.Error("forgetting an idle transactional id failed; it is tried again",
				"error", fmt.Errorf("%q: %w", t.id, err))
			return
		}
	}
}

// expireTransactionalID forgets a transactional id if it has not been used since a time in Unix ms.
func (c *Coordinator) expireTransactionalID(t *transaction, expiredBeforeMs int64) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	isInUse := t.record.State.isOpen() || t.isChanging || t.record.UpdateTimeMs >= expiredBeforeMs
	if isInUse {
		return nil
	}

	// Nothing waits until this record is durable. If a crash loses it, the id comes back and expires again.
	deleted := Record{Producer: Producer{TransactionalID: t.id}, isDeleted: true}
	if _, err := c.tryAppend(store.Durable, recordEntry(&deleted)); err != nil {
		return err
	}
	t.record.State = Dead
	c.appendCheck.remove(&t.record)

	c.mu.Lock()
	defer c.mu.Unlock()
	if c.transactions[t.id] == t {
		delete(c.transactions, t.id)
	}
	return nil
}

// maxProducerExpiryInterval is the longest time between two searches for idle producers. It is Kafka's default of
// producer.id.expiration.check.interval.ms.
const maxProducerExpiryInterval = 10 * time.Minute

// expireProducers makes all queues forget the idempotent producers that have not appended anything for
// Config.ProducerExpiration.
func (c *Coordinator) expireProducers() {
	interval := min(maxProducerExpiryInterval, c.cfg.ProducerExpiration)
	if interval <= 0 || time.Since(c.lastProducerExpiry) < interval {
		return
	}

	c.lastProducerExpiry = time.Now()
	expiredBeforeMs := c.lastProducerExpiry.Add(-c.cfg.ProducerExpiration).UnixMilli()
	count, err := c.store.ExpireProducers(c.checksCtx, expiredBeforeMs)
	if err != nil && c.checksCtx.Err() == nil {
		c.log.Error("forgetting idle producers failed; it is tried again", "error", err)
	}
	if count > 0 {
		c.log.Info("queues forgot idle producers", "count", count)
	}
}
