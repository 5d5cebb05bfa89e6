package txn

import (
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/penstockio/penstock/broker/internal/group"
	"github.com/penstockio/penstock/broker/internal/queue"
	"github.com/penstockio/penstock/broker/internal/store"
)

// noWait is what methods return in place of a function that waits, if nothing was appended.
func noWait() error { return nil }

// AddPartitions adds partitions to a producer's transaction, and begins one if none is open. waitWritten waits until
// that is written to the log, but not until it is synced. The transaction counts for user, which is empty for a super user.
func (c *Coordinator) AddPartitions(
	producer Producer, user string, partitions []Partition,
) (waitWritten func() error, err error) {
	t, err := c.lockForProducer(producer)
	if err != nil {
		return nil, err
	}
	defer t.mu.Unlock()

	var added []Partition
	isAdded := make(map[queue.ID]bool, len(partitions))
	for _, p := range partitions {
		isInTransaction := t.record.State == Ongoing && c.appendCheck.hasPartition(producer.ProducerID, p.Queue)
		if !isInTransaction && !isAdded[p.Queue] {
			isAdded[p.Queue] = true
			added = append(added, p)
		}
	}
	if len(added) == 0 {
		return noWait, nil
	}

	if user != "" {
		c.userPartitionsLock.Lock()
		defer c.userPartitionsLock.Unlock()
		if err := c.checkPartitionsOfUser(user, len(added)); err != nil {
			return nil, err
		}
	}
	waitWritten, err = c.extend(t, added, nil)
	if err != nil {
		return nil, fmt.Errorf("adding partitions to the transaction of %q: %w", producer.TransactionalID, err)
	}
	c.appendCheck.addPartitions(producer.ProducerID, user, added)
	return waitWritten, nil
}

// AddGroup adds a consumer group to a producer's transaction, and begins one if none is open. The producer
// can then commit offsets of the group. waitWritten waits until that is written to the log, but not until it is synced.
func (c *Coordinator) AddGroup(producer Producer, groupID string) (waitWritten func() error, err error) {
	if err := checkName("group's name", groupID); err != nil {
		return nil, err
	}
	t, err := c.lockForProducer(producer)
	if err != nil {
		return nil, err
	}
	defer t.mu.Unlock()

	if t.record.State == Ongoing && slices.Contains(t.record.Groups, groupID) {
		return noWait, nil
	}
	waitWritten, err = c.extend(t, nil, []string{groupID})
	if err != nil {
		return nil, fmt.Errorf("adding group %q to the transaction of %q: %w", groupID, producer.TransactionalID, err)
	}
	return waitWritten, nil
}

// extend adds partitions and groups to a transaction, and begins one if none is open. The transaction is locked.
func (c *Coordinator) extend(
	t *transaction, partitions []Partition, groups []string,
) (waitWritten func() error, err error) {
	if t.record.State.isPrepared() {
		return nil, fmt.Errorf("its end is under way: %w", kerr.ConcurrentTransactions)
	}
	if err := c.checkTransactionLimits(t, len(partitions), len(groups)); err != nil {
		return nil, err
	}

	now := time.Now()
	next := t.record
	isNew := next.State != Ongoing
	if isNew {
		next = t.record.withoutTransaction(Ongoing)
		next.StartTimeMs = now.UnixMilli()
	}
	next.UpdateTimeMs = now.UnixMilli()
	next.Partitions = append(next.Partitions, partitions...) // copies of the record never look beyond their lengths
	next.Groups = append(next.Groups, groups...)

	pending, err := c.tryAppend(store.Written, recordEntry(t.record.changeTo(next)))
	if err != nil {
		return nil, clientError(err)
	}
	t.record = next
	if isNew {
		t.startedAt = now
	}
	return func() error {
		<-pending.Done()
		return clientError(pending.Err())
	}, nil
}

// CommitOffsets adds offsets of a consumer group to a producer's transaction, which must contain the group. They are
// committed together with the transaction. The caller must call waitDurable, which waits until the offsets are durable,
// before it answers: the producer may then commit the transaction.
func (c *Coordinator) CommitOffsets(producer Producer, r group.CommitRequest) (waitDurable func() error, err error) {
	t, err := c.lockForProducer(producer)
	if err != nil {
		return nil, err
	}
	defer t.mu.Unlock()

	if t.record.State != Ongoing || !slices.Contains(t.record.Groups, r.Group) {
		return nil, fmt.Errorf("group %q is not in the transaction of %q, which is %s: %w",
			r.Group, producer.TransactionalID, t.record.State, kerr.InvalidTxnState)
	}
	wait, err := c.groups.CommitTransactionalOffsets(producer.ProducerID, r)
	if err != nil {
		return nil, clientError(err)
	}
	return func() error { return clientError(wait()) }, nil
}
