package group

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/penstockio/penstock/broker/commitlog"
	"github.com/penstockio/penstock/broker/internal/store"
	"github.com/penstockio/penstock/broker/topic"
	"github.com/penstockio/penstock/internal/wait"
)

// Offsets that are committed in a transaction are in the log before the transaction ends, but stay pending:
// nobody sees them until a record says that the transaction was committed.

// CommitTransactionalOffsets appends offsets that are committed with a producer's transaction (KIP-98). The
// caller makes sure that the transaction stays open until CommitTransactionalOffsets has returned.
// waitDurable waits until the offsets are durable.
func (c *Coordinator) CommitTransactionalOffsets(
	producerID int64, r CommitRequest,
) (waitDurable func() error, err error) {
	r.Offsets = lastOfEachPartition(r.Offsets)
	g, err := c.lockForCommit(r)
	if err != nil {
		return nil, err
	}
	defer g.removeIfUnusedAndUnlock()

	if err := g.admitTransactionalCommit(r); err != nil {
		return nil, err
	}
	// The committed offsets stay beside the pending ones until the transaction ends.
	if err := checkOffsetMemory(g, r, g.pendingOffsets[producerID]); err != nil {
		return nil, err
	}
	if len(r.Offsets) == 0 {
		return func() error { return nil }, nil
	}

	pending := g.appendOffsets(&offsetRecord{
		groupID:    g.id,
		timeMs:     time.Now().UnixMilli(),
		offsets:    r.Offsets,
		producerID: producerID,
	})
	waitDurable = func() error {
		if err := pending.Wait(); err != nil {
			return fmt.Errorf("committing offsets of group %q in a transaction: %w", g.id, err)
		}
		return nil
	}
	if wait.IsClosed(pending.Done()) { // the store may have refused the append: then nothing is pending
		if err := waitDurable(); err != nil {
			return nil, err
		}
	}
	g.addPendingOffsets(producerID, r.Offsets)
	return waitDurable, nil
}

// admitTransactionalCommit returns an error if the sender is not the member that it says it is (KIP-447).
// Older clients name no member. A commit that is admitted also counts as a heartbeat of its member.
func (g *group) admitTransactionalCommit(r CommitRequest) error {
	if r.Generation < 0 && r.MemberID == "" && r.InstanceID == "" {
		return nil
	}

	m, err := g.findMember(r.MemberID, r.InstanceID)
	if err != nil {
		return err
	}
	if r.Generation != g.generation {
		return kerr.IllegalGeneration
	}
	g.restartSessionUnlessWaiting(m)
	return nil
}

// EndTransaction commits or aborts the offsets of a producer's transaction in some groups. It calls appendEnd with the
// records that do so. appendEnd must append them together with the end of the transaction. The groups are locked
// meanwhile, so that the log has the records in the order of the groups' changes. When the records are durable, the
// caller must call apply, which removes the pending offsets and makes them visible if the transaction was committed.
func (c *Coordinator) EndTransaction(
	producerID int64, commit bool, groupIDs []string, appendEnd func(records []store.Entry) error,
) (apply func(), err error) {
	type groupEnd struct {
		group          *group
		record         offsetRecord
		commitSequence uint64
	}
	var ends []groupEnd
	var records []store.Entry
	outcome := transactionAborted
	if commit {
		outcome = transactionCommitted
	}

	// The groups are always locked in the same order, so that two transactions can't wait for each other.
	for _, id := range slices.Compact(slices.Sorted(slices.Values(groupIDs))) {
		g := c.lockGroup(id)
		if g == nil {
			continue // no offsets were committed to it
		}
		defer g.mu.Unlock()
		if len(g.pendingOffsets[producerID]) == 0 {
			continue
		}

		r := offsetRecord{
			groupID:    id,
			timeMs:     time.Now().UnixMilli(),
			offsets:    sortedOffsets(g.pendingOffsets[producerID]),
			producerID: producerID,
			outcome:    outcome,
		}
		ends = append(ends, groupEnd{g, r, c.nextCommitSequence()})
		records = append(records, store.Entry{Kind: commitlog.KindOffset, Payload: r.encode()})
	}

	if err := appendEnd(records); err != nil {
		return nil, err
	}
	for _, end := range ends {
		end.group.unfinishedCommits[end.commitSequence] = end.record.offsets
	}
	return func() {
		for _, end := range ends {
			end.group.mu.Lock()
			end.record.offsets = end.group.takeUnfinishedCommit(end.commitSequence)
			end.group.endTransaction(&end.record, end.commitSequence)
			end.group.removeIfUnusedAndUnlock()
		}
	}, nil
}

// endTransaction removes the pending offsets of a transaction, and makes them visible if it was committed.
func (g *group) endTransaction(r *offsetRecord, commitSequence uint64) {
	for _, partitions := range g.pendingOffsets[r.producerID] {
		for _, o := range partitions {
			g.addOffsetMemory(-o.memory() - nameCost(g.id))
		}
	}
	delete(g.pendingOffsets, r.producerID)

	if r.outcome == transactionCommitted {
		g.applyCommit(r.offsets, r.timeMs, commitSequence)
	}
}

// HasPendingOffset reports whether a transaction that is still open contains an offset for a partition. If it is
// committed, that offset replaces the one that the group has now (KIP-447).
func (c *Coordinator) HasPendingOffset(groupID string, t topic.ID, partition int32) bool {
	g := c.lockGroup(groupID)
	if g == nil {
		return false
	}
	defer g.mu.Unlock()
	return g.hasPendingOffset(t, partition)
}

func (g *group) hasPendingOffset(t topic.ID, partition int32) bool {
	for _, offsets := range g.pendingOffsets {
		if _, exists := offsets.get(t, partition); exists {
			return true
		}
	}
	return false
}

// addPendingOffsets adds offsets to the pending ones of a producer's transaction. It removes those that are marked as
// deleted.
func (g *group) addPendingOffsets(producerID int64, offsets []PartitionOffset) {
	pending := g.pendingOffsets[producerID]
	if pending == nil {
		pending = partitionMap[OffsetAndMetadata]{}
		g.pendingOffsets[producerID] = pending
	}

	for _, o := range offsets {
		if old, exists := pending.get(o.Topic, o.Partition); exists {
			g.addOffsetMemory(-old.memory() - nameCost(g.id))
		}
		if o.isDeleted {
			pending.remove(o.Topic, o.Partition)
			continue
		}
		g.addOffsetMemory(o.memory() + nameCost(g.id))
		pending.set(o.Topic, o.Partition, o.OffsetAndMetadata)
	}

	if len(pending) == 0 {
		delete(g.pendingOffsets, producerID)
	}
}

// deletePendingTopicOffsets deletes the pending offsets of topics that were deleted. Like deleteOffsets, it
// does not wait for the log.
func (g *group) deletePendingTopicOffsets(topics []topic.ID) {
	for _, producerID := range slices.Sorted(maps.Keys(g.pendingOffsets)) {
		var deleted []PartitionOffset
		for _, o := range sortedOffsets(g.pendingOffsets[producerID]) {
			if slices.Contains(topics, o.Topic) {
				deleted = append(deleted, deletedOffset(o.Topic, o.Partition))
			}
		}
		if len(deleted) == 0 {
			continue
		}

		g.appendOffsets(&offsetRecord{
			groupID:    g.id,
			timeMs:     time.Now().UnixMilli(),
			offsets:    deleted,
			producerID: producerID,
		})
		g.addPendingOffsets(producerID, deleted)
	}
}

// sortedOffsets returns offsets as a list, sorted by topic and partition.
func sortedOffsets(offsets partitionMap[OffsetAndMetadata]) []PartitionOffset {
	var sorted []PartitionOffset
	for t, partitions := range offsets {
		for partition, o := range partitions {
			sorted = append(sorted, PartitionOffset{Topic: t, Partition: partition, OffsetAndMetadata: o})
		}
	}
	slices.SortFunc(sorted, func(a, b PartitionOffset) int {
		return cmp.Or(slices.Compare(a.Topic[:], b.Topic[:]), cmp.Compare(a.Partition, b.Partition))
	})
	return sorted
}
