package txn

import (
	"context"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/penstockio/penstock/broker/internal/store"
)

// MaxEpoch is the highest epoch that a producer gets. After it, the transactional id gets a new producer id. The next
// epoch, math.MaxInt16, is only used to fence the producer that has MaxEpoch.
const MaxEpoch = math.MaxInt16 - 1

// InitProducerID makes the caller the holder of a transactional id, and returns its producer id and epoch. Earlier
// holders are fenced, and a transaction that is open is aborted. producer has the producer id and the epoch that the
// caller already has, or -1 for both if it has just started.
func (c *Coordinator) InitProducerID(ctx context.Context, producer Producer, timeoutMs int32) (Producer, error) {
	id := producer.TransactionalID
	if id == "" {
		return Producer{}, fmt.Errorf("the transactional id is empty: %w", kerr.InvalidRequest)
	}
	if err := checkName("transactional id", id); err != nil {
		return Producer{}, err
	}
	if timeoutMs <= 0 || timeoutMs > c.cfg.MaxTimeoutMs {
		return Producer{}, fmt.Errorf("transactional id %q: timeout %d ms, want 1 to %d (transaction.max.timeout.ms): %w",
			id, timeoutMs, c.cfg.MaxTimeoutMs, kerr.InvalidTransactionTimeout)
	}

	for {
		if t := c.lockTransaction(id); t != nil {
			return c.changeHolder(ctx, t, producer, timeoutMs)
		}
		created, exists, err := c.createTransactionalID(ctx, producer, timeoutMs)
		if !exists {
			return created, err
		}
	}
}

// createTransactionalID gives a new transactional id to a producer. exists is true if somebody else has
// created it meanwhile.
func (c *Coordinator) createTransactionalID(
	ctx context.Context, producer Producer, timeoutMs int32,
) (created Producer, exists bool, err error) {
	id := producer.TransactionalID
	if producer.ProducerID >= 0 {
		// The transactional id has probably expired. Kafka gives such a producer a new producer id. Here it is fenced.
		return Producer{}, false, fmt.Errorf("transactional id %q is not held by producer %d: %w",
			id, producer.ProducerID, kerr.ProducerFenced)
	}

	exists, err = c.beginCreation(id)
	if exists || err != nil {
		return Producer{}, exists, err
	}
	defer func() {
		c.mu.Lock()
		delete(c.creating, id)
		c.mu.Unlock()
	}()

	producerID, err := c.NewProducerID(ctx)
	if err != nil {
		return Producer{}, false, clientError(err)
	}
	record := Record{
		Producer:           Producer{TransactionalID: id, ProducerID: producerID},
		PreviousProducerID: -1,
		PreviousEpoch:      -1,
		TimeoutMs:          timeoutMs,
		UpdateTimeMs:       time.Now().UnixMilli(),
	}
	pending := c.store.Append(store.Durable, recordEntry(&record))
	if err := pending.Wait(); err != nil {
		return Producer{}, false, clientError(fmt.Errorf("making transactional id %q: %w", id, err))
	}

	c.appendCheck.update(&record)
	c.mu.Lock()
	c.transactions[id] = newTransaction(record)
	c.mu.Unlock()
	return record.Producer, false, nil
}

// beginCreation notes that a transactional id is being created, unless it exists.
func (c *Coordinator) beginCreation(id string) (exists bool, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()

	if c.transactions[id] != nil {
		return true, nil
	}
	if c.creating[id] {
		return false, concurrentChangeError(id)
	}
	if err := c.checkTransactionalIDLimit(); err != nil {
		return false, fmt.Errorf("making transactional id %q: %w", id, err)
	}
	c.creating[id] = true
	return false, nil
}

// changeHolder gives an existing transactional id to a producer. The transaction is locked; changeHolder unlocks it.
func (c *Coordinator) changeHolder(
	ctx context.Context, t *transaction, producer Producer, timeoutMs int32,
) (Producer, error) {
	if err := t.checkChangeOfHolder(producer); err != nil {
		t.mu.Unlock()
		return Producer{}, err
	}
	isEpochUsable := t.record.Epoch <= MaxEpoch // after a timeout it may be higher: see afterTimeout
	if t.record.hasAnswered(producer) && isEpochUsable {
		defer t.mu.Unlock()
		return t.record.Producer, nil
	}

	next := t.record.withNextEpoch(producer, timeoutMs)
	t.isChanging = true
	if next.ProducerID < 0 {
		t.mu.Unlock() // getting an id can take an fsync; isChanging keeps others from changing the record
		id, err := c.NewProducerID(ctx)
		t.mu.Lock()
		if err != nil {
			t.isChanging = false
			t.mu.Unlock()
			return Producer{}, clientError(err)
		}
		next.ProducerID = id
	}

	waitDurable := c.transition(t, next, abort)
	t.mu.Unlock()
	if err := waitDurable(); err != nil {
		return Producer{}, err
	}
	return next.Producer, nil
}

// checkChangeOfHolder returns an error if a producer can't become the holder now. A producer that names no producer id
// has just started and may take over from any other. One that names a producer id must be the holder, or repeat the
// request that has made it the holder.
func (t *transaction) checkChangeOfHolder(p Producer) error {
	holder := t.record.Producer
	if p.ProducerID >= 0 && p != holder && !t.record.hasAnswered(p) {
		return fmt.Errorf("transactional id %q is held by producer %d at epoch %d, not by %d at %d: %w",
			holder.TransactionalID, holder.ProducerID, holder.Epoch, p.ProducerID, p.Epoch, kerr.ProducerFenced)
	}
	if t.isChanging || t.record.State.isPrepared() {
		return concurrentChangeError(t.id)
	}
	return nil
}

// hasAnswered reports whether the same request of the producer has made it the current holder already. Then the answer
// was lost, and the producer gets it again. A producer whose transaction timed out gets its new epoch in the same way:
// see afterTimeout.
func (r *Record) hasAnswered(p Producer) bool {
	if p.ProducerID < 0 || r.State == Ongoing || r.PreviousEpoch < 0 || p.Epoch != r.PreviousEpoch {
		return false
	}
	if r.Epoch == 0 { // the first epoch of a new producer id
		return p.ProducerID == r.PreviousProducerID
	}
	return p.ProducerID == r.ProducerID
}

// withNextEpoch returns the record for the next holder, without a transaction. If the epochs of the producer
// id are used up, the holder needs a new one, and ProducerID is -1.
func (r *Record) withNextEpoch(p Producer, timeoutMs int32) Record {
	next := Record{
		Producer:           r.Producer,
		PreviousProducerID: r.PreviousProducerID,
		PreviousEpoch:      -1,
		TimeoutMs:          timeoutMs,
		UpdateTimeMs:       time.Now().UnixMilli(),
		unknownFields:      slices.Clone(r.unknownFields),
	}
	if p.ProducerID >= 0 {
		next.PreviousEpoch = p.Epoch
	}

	if r.Epoch >= MaxEpoch {
		next.ProducerID, next.Epoch, next.PreviousProducerID = -1, 0, r.ProducerID
	} else {
		next.Epoch = r.Epoch + 1
	}
	return next
}
