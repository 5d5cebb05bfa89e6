package txn

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/penstockio/penstock/broker/batch"
	"github.com/penstockio/penstock/broker/commitlog"
	"github.com/penstockio/penstock/broker/internal/store"
)

// outcome is how a transaction ends.
type outcome bool

const (
	commit outcome = true
	abort  outcome = false
)

// states returns the states that a transaction with this outcome goes through. Only a transaction whose end is too
// large for one append is ever in the state prepared.
func (o outcome) states() (prepared, completed State) {
	if o == commit {
		return PrepareCommit, CompleteCommit
	}
	return PrepareAbort, CompleteAbort
}

// EndTransaction commits a producer's transaction, or aborts it. The caller must call waitDurable, which waits until
// the end is durable and completes it. If the request is repeated afterwards, it gets the same answer.
func (c *Coordinator) EndTransaction(producer Producer, isCommit bool) (waitDurable func() error, err error) {
	t, err := c.lockForProducer(producer)
	if err != nil {
		return nil, err
	}
	defer t.mu.Unlock()

	requested := outcome(isCommit)
	prepared, completed := requested.states()
	state := t.record.State
	// The producer may believe that a transaction is open although there is none: a power cut may have lost the record
	// that began it.
	hasNothingToAbort := state == Empty && requested == abort
	switch {
	case state == Ongoing:
		t.isChanging = true
		return c.transition(t, t.record.withoutTransaction(completed), requested), nil
	case state == completed || hasNothingToAbort:
		return noWait, nil
	case state == prepared:
		return nil, fmt.Errorf("the end of the transaction of %q is under way: %w",
			producer.TransactionalID, kerr.ConcurrentTransactions)
	default:
		return nil, fmt.Errorf("transactional id %q is %s, its transaction can't end with commit=%t: %w",
			producer.TransactionalID, state, isCommit, kerr.InvalidTxnState)
	}
}

// withoutTransaction returns the record with another state and an empty transaction.
func (r *Record) withoutTransaction(s State) Record {
	next := *r
	next.State = s
	next.Partitions, next.Groups = nil, nil
	next.StartTimeMs = 0
	next.UpdateTimeMs = time.Now().UnixMilli()
	return next
}

// transition replaces the record of a transactional id. If a transaction is open, it ends with the outcome. The caller
// holds the transaction's lock and has set isChanging. After it has released the lock, it must call waitDurable, which
// waits until the change is durable and completes it.
func (c *Coordinator) transition(t *transaction, next Record, o outcome) (waitDurable func() error) {
	old := t.record
	endsTransaction := old.State.isOpen()
	markerEpoch := epochOfMarkers(&old, &next)
	c.appendCheck.fence(old.Producer, markerEpoch)

	applyOffsets := func() {}
	var pending *store.PendingAppend
	var err error
	if endsTransaction {
		end := transactionEnd{next: next, markerEpoch: markerEpoch, outcome: o}
		applyOffsets, pending, err = c.appendEnd(t, &end)
	} else {
		pending, err = c.tryAppend(store.Durable, recordEntry(&next))
	}
	if err != nil {
		// Nothing was appended, or only the decision and some markers. In the second case appendPrepared has changed
		// t.record, and finishPrepared tries again later.
		t.isChanging = false
		c.appendCheck.update(&t.record)
		return func() error {
			return clientError(fmt.Errorf("ending the transaction of %q: %w", old.TransactionalID, err))
		}
	}

	return func() error {
		<-pending.Done()
		err := pending.Err()
		if err == nil {
			applyOffsets()
		}

		t.mu.Lock()
		defer t.mu.Unlock()
		t.isChanging = false
		if err != nil {
			// The log has failed and accepts nothing until the broker is restarted. Then it shows whether the change
			// was made.
			return clientError(fmt.Errorf("ending the transaction of %q: %w", old.TransactionalID, err))
		}
		t.record = next
		c.appendCheck.update(&next)
		if endsTransaction {
			c.metrics.countEnd(o)
		}
		return nil
	}
}

// epochOfMarkers returns the producer epoch of the markers with which a transaction ends. If the producer is fenced by
// this, the epoch is higher than the producer's: then the queues refuse the producer's records, too.
func epochOfMarkers(old, next *Record) int16 {
	if next.ProducerID == old.ProducerID {
		return next.Epoch
	}
	if old.Epoch <= MaxEpoch {
		return old.Epoch + 1
	}
	return old.Epoch
}

// transactionEnd says how a transaction ends.
type transactionEnd struct {
	next        Record // the record of the transactional id after the end
	markerEpoch int16
	outcome     outcome
}

// coordinatorEpoch is in every marker. It would grow if another broker took over the transactions.
const coordinatorEpoch = 0

// Estimates of what the entries of a transaction's end take in the log, in bytes.
const (
	entryOverhead = 48  // of an entry, besides its payload
	markerSize    = 128 // of a marker in total
)

// appendEnd appends what ends a transaction: its next record, the markers, and the records of its groups. If that is
// too much for one append, it first appends a record with the decision, and then the rest in several appends. pending
// is the last append. When it is durable, all of them are, and the caller must call applyOffsets, which makes committed
// offsets visible.
func (c *Coordinator) appendEnd(
	t *transaction, end *transactionEnd,
) (applyOffsets func(), pending *store.PendingAppend, err error) {
	old := t.record
	isCommit := end.outcome == commit
	applyOffsets, err = c.groups.EndTransaction(old.ProducerID, isCommit, old.Groups, func(offsets []store.Entry) error {
		records := append([]store.Entry{recordEntry(&end.next)}, offsets...)
		size := len(old.Partitions) * markerSize
		for _, r := range records {
			size += entryOverhead + len(r.Payload)
		}
		if size <= c.cfg.MaxAppendBytes {
			pending, err = c.tryAppend(store.Durable, append(records, end.markers(&old, old.Partitions)...)...)
			return err
		}

		if err := c.appendPrepared(t, end); err != nil {
			return err
		}
		markersPerAppend := max(1, c.cfg.MaxAppendBytes/markerSize)
		for partitions := range slices.Chunk(old.Partitions, markersPerAppend) {
			if _, err := c.tryAppend(store.Durable, end.markers(&old, partitions)...); err != nil {
				return err
			}
		}
		pending, err = c.tryAppend(store.Durable, records...)
		return err
	})
	return applyOffsets, pending, err
}

// appendPrepared appends the decision on a transaction whose end does not fit into one append. From then on,
// only this outcome is possible.
func (c *Coordinator) appendPrepared(t *transaction, end *transactionEnd) error {
	if t.record.State.isPrepared() {
		return nil
	}

	prepared := t.record
	prepared.State, _ = end.outcome.states()
	prepared.UpdateTimeMs = time.Now().UnixMilli()
	prepared.Epoch = end.markerEpoch // so that markers which finishPrepared appends later have it, too
	if end.next.ProducerID == prepared.ProducerID {
		prepared.PreviousEpoch = end.next.PreviousEpoch
	}
	if _, err := c.tryAppend(store.Durable, recordEntry(t.record.changeTo(prepared))); err != nil {
		return err
	}
	t.record = prepared
	return nil
}

// markers returns the markers for some partitions of a transaction. If a topic was deleted since its partitions were
// added, the store refuses the markers for its queues, and appends the others.
func (end *transactionEnd) markers(old *Record, partitions []Partition) []store.Entry {
	now := time.Now().UnixMilli()
	markers := make([]store.Entry, len(partitions))
	for i, p := range partitions {
		markers[i] = store.Entry{
			Kind:  commitlog.KindData,
			Queue: p.Queue,
			Batch: batch.NewMarker(old.ProducerID, end.markerEpoch, end.outcome == commit, coordinatorEpoch, now),
		}
	}
	return markers
}

func recordEntry(r *Record) store.Entry {
	return store.Entry{Kind: commitlog.KindTxn, Payload: r.encode()}
}

// finishPrepared ends the transactions whose outcome is decided, but whose end was interrupted by a crash or
// a full disk.
func (c *Coordinator) finishPrepared() {
	var waits []func() error
	for _, t := range c.allTransactions() {
		t.mu.Lock()
		if t.record.State.isPrepared() && !t.isChanging {
			t.isChanging = true
			decided := outcome(t.record.State == PrepareCommit)
			_, completed := decided.states()
			waits = append(waits, c.transition(t, t.record.withoutTransaction(completed), decided))
		}
		t.mu.Unlock()
	}

	for _, waitDurable := range waits {
		if err := waitDurable(); err != nil && !errors.Is(err, store.ErrClosed) {
			c.log.Error("a decided transaction could not be finished; it is tried again", "error", err)
		}
	}
}
