package group

import (
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/penstockio/penstock/broker/topic"
)

// OffsetAndMetadata is what a consumer commits for a partition.
type OffsetAndMetadata struct {
	Offset      int64
	LeaderEpoch int32 // -1 if the consumer did not name it
	Metadata    string
}

// PartitionOffset is the offset of one partition in a commit.
type PartitionOffset struct {
	Topic     topic.ID
	Partition int32
	OffsetAndMetadata

	isDeleted bool // the commit deletes the partition's offset
}

// committedOffset is the offset that a group has committed for a partition.
type committedOffset struct {
	OffsetAndMetadata
	commitTimeMs   int64
	commitSequence uint64
}

// CommitRequest is an OffsetCommit or a TxnOffsetCommit request. Generation is -1 if it does not come from a member of
// the group, or does not say so.
type CommitRequest struct {
	User       string // empty for a super user; see shares.go
	Group      string
	Generation int32
	MemberID   string
	InstanceID string
	Offsets    []PartitionOffset

	IsSelfAssigned bool // the sender may commit to a group that is occupied; see selfassigned.go
}

// lockForCommit returns the group of a commit and locks it. It creates the group if it does not exist and the client
// does not claim to be a member. The caller unlocks the group with removeIfUnusedAndUnlock.
func (c *Coordinator) lockForCommit(r CommitRequest) (*group, error) {
	if err := checkGroupName(r.Group); err != nil {
		return nil, err
	}
	if r.Generation < 0 {
		return c.lockOrCreateGroup(r.Group), nil
	}
	if g := c.lockGroup(r.Group); g != nil {
		return g, nil
	}
	return nil, kerr.IllegalGeneration
}

// CommitOffsets appends a commit. The caller must call wait, which waits until the offsets are durable and then makes
// them visible.
func (c *Coordinator) CommitOffsets(r CommitRequest) (wait func() error, err error) {
	r.Offsets = lastOfEachPartition(r.Offsets)
	g, err := c.lockForCommit(r)
	if err != nil {
		return nil, err
	}
	defer g.removeIfUnusedAndUnlock()

	if err := g.admitCommit(r); err != nil {
		return nil, err
	}
	if err := checkOffsetMemory(g, r, g.offsets); err != nil {
		return nil, err
	}
	if r.IsSelfAssigned {
		r.Offsets = g.withoutRepeated(r.Offsets)
	}
	if len(r.Offsets) == 0 {
		return func() error { return nil }, nil
	}
	return g.appendCommit(r.Offsets), nil
}

// lastOfEachPartition returns offsets without those that a later one replaces. A request may name a partition any
// number of times, and the index would write the group's name for each.
func lastOfEachPartition(offsets []PartitionOffset) []PartitionOffset {
	if len(offsets) < 2 {
		return offsets
	}

	var kept []PartitionOffset
	places := partitionMap[int]{} // in kept
	for _, o := range offsets {
		if i, isRepeated := places.get(o.Topic, o.Partition); isRepeated {
			kept[i] = o
			continue
		}
		places.set(o.Topic, o.Partition, len(kept))
		kept = append(kept, o)
	}
	return kept
}

// admitCommit returns an error if the sender may not commit offsets now. A commit that is admitted also counts as a
// heartbeat of its member.
func (g *group) admitCommit(r CommitRequest) error {
	if g.occupants != nil && !r.IsSelfAssigned {
		return kerr.UnknownMemberID
	}
	if r.Generation < 0 && g.state == Empty {
		return nil // the client chooses its partitions itself, and uses the group only to store offsets
	}
	if r.Generation < 0 && r.MemberID == "" && r.InstanceID == "" {
		return kerr.UnknownMemberID
	}

	m, err := g.findMember(r.MemberID, r.InstanceID)
	if err != nil {
		return err
	}
	if r.Generation != g.generation {
		return kerr.IllegalGeneration
	}
	if g.state == CompletingRebalance {
		return kerr.RebalanceInProgress
	}
	g.restartSessionUnlessWaiting(m)
	return nil
}

// appendCommit appends offsets as one record. The function that it returns waits until they are durable, and
// makes them visible. The caller holds the group's lock.
func (g *group) appendCommit(offsets []PartitionOffset) (wait func() error) {
	r := offsetRecord{groupID: g.id, timeMs: time.Now().UnixMilli(), offsets: offsets, producerID: noProducer}
	sequence := g.coordinator.nextCommitSequence()
	pending := g.appendOffsets(&r)
	g.unfinishedCommits[sequence] = offsets

	return func() error {
		<-pending.Done()

		g.mu.Lock()
		defer g.removeIfUnusedAndUnlock()
		offsets := g.takeUnfinishedCommit(sequence)
		if err := pending.Err(); err != nil {
			return fmt.Errorf("committing offsets of group %q: %w", g.id, err)
		}
		g.applyCommit(offsets, r.timeMs, sequence)
		return nil
	}
}

// takeUnfinishedCommit removes a commit from the unfinished ones, and returns its offsets. Offsets that were deleted
// since the commit was appended are no longer among them.
func (g *group) takeUnfinishedCommit(sequence uint64) []PartitionOffset {
	offsets := g.unfinishedCommits[sequence]
	delete(g.unfinishedCommits, sequence)
	return offsets
}

// removeFromUnfinishedCommits removes deleted offsets from commits that were appended before the deletion, which has
// the given commit sequence. Otherwise they would come back when these commits become visible.
func (g *group) removeFromUnfinishedCommits(offsets []PartitionOffset, sequence uint64) {
	deleted := partitionMap[bool]{}
	for _, o := range offsets {
		if o.isDeleted {
			deleted.set(o.Topic, o.Partition, true)
		}
	}

	for earlier, unfinished := range g.unfinishedCommits {
		if earlier < sequence {
			// The slice belongs to the caller of CommitOffsets, so it must not be changed.
			g.unfinishedCommits[earlier] = slices.DeleteFunc(slices.Clone(unfinished), func(o PartitionOffset) bool {
				return deleted[o.Topic][o.Partition]
			})
		}
	}
}

// applyCommit makes committed offsets visible, except those that a later commit has replaced already.
func (g *group) applyCommit(offsets []PartitionOffset, timeMs int64, sequence uint64) {
	g.wasUsed = true
	hasDeletions := slices.ContainsFunc(offsets, func(o PartitionOffset) bool { return o.isDeleted })
	if hasDeletions && len(g.unfinishedCommits) > 0 {
		g.removeFromUnfinishedCommits(offsets, sequence)
	}

	for _, o := range offsets {
		old, exists := g.offsets.get(o.Topic, o.Partition)
		if old.commitSequence > sequence {
			continue
		}
		if exists {
			g.addOffsetMemory(-old.memory() - nameCost(g.id))
		}

		if o.isDeleted {
			g.offsets.remove(o.Topic, o.Partition)
			continue
		}
		g.addOffsetMemory(o.memory() + nameCost(g.id))
		g.offsets.set(o.Topic, o.Partition, committedOffset{
			OffsetAndMetadata: o.OffsetAndMetadata,
			commitTimeMs:      timeMs,
			commitSequence:    sequence,
		})
	}
}

// FetchOffset returns the offset that a group has committed for a partition, and false if there is none.
func (c *Coordinator) FetchOffset(groupID string, t topic.ID, partition int32) (OffsetAndMetadata, bool) {
	g := c.lockGroup(groupID)
	if g == nil {
		return OffsetAndMetadata{}, false
	}
	defer g.mu.Unlock()

	o, exists := g.offsets.get(t, partition)
	return o.OffsetAndMetadata, exists
}

// FetchAllOffsets returns all offsets that a group has committed, by topic and partition.
func (c *Coordinator) FetchAllOffsets(groupID string) map[topic.ID]map[int32]OffsetAndMetadata {
	g := c.lockGroup(groupID)
	if g == nil {
		return nil
	}
	defer g.mu.Unlock()

	all := make(map[topic.ID]map[int32]OffsetAndMetadata, len(g.offsets))
	for t, partitions := range g.offsets {
		offsets := make(map[int32]OffsetAndMetadata, len(partitions))
		for partition, o := range partitions {
			offsets[partition] = o.OffsetAndMetadata
		}
		all[t] = offsets
	}
	return all
}

// DeleteOffsets deletes committed offsets of partitions (KIP-496). It returns an error for each partition, nil if the
// partition has no offset any more, or one error for the whole request.
//
// Offsets of topics to which a member of the group has subscribed can't be deleted. Only consumers tell their topics,
// so in other groups no offset can be deleted while they have members.
func (c *Coordinator) DeleteOffsets(groupID string, partitions []PartitionOffset) ([]error, error) {
	g := c.lockGroup(groupID)
	if g == nil {
		return nil, kerr.GroupIDNotFound
	}
	if g.occupants != nil || len(g.members) > 0 && g.protocolType != consumerProtocolType {
		g.mu.Unlock()
		return nil, kerr.NonEmptyGroup
	}

	errs := make([]error, len(partitions))
	var deleted []PartitionOffset
	subscribed, isKnown := g.subscriptions()
	for i, p := range partitions {
		name, _ := c.topicName(p.Topic)
		if !isKnown || subscribed[name] {
			errs[i] = kerr.GroupSubscribedToTopic
			continue
		}
		if _, exists := g.offsets.get(p.Topic, p.Partition); exists {
			deleted = append(deleted, deletedOffset(p.Topic, p.Partition))
		}
	}
	if len(deleted) == 0 {
		g.mu.Unlock()
		return errs, nil
	}

	wait := g.appendCommit(lastOfEachPartition(deleted))
	g.mu.Unlock()
	return errs, wait()
}

func deletedOffset(t topic.ID, partition int32) PartitionOffset {
	return PartitionOffset{Topic: t, Partition: partition, isDeleted: true}
}

// DeleteTopicOffsets deletes the offsets of a topic that was deleted, in all groups.
func (c *Coordinator) DeleteTopicOffsets(id topic.ID) {
	for _, g := range c.allGroups() {
		if g.lockUnlessDead() {
			g.deleteTopicOffsets([]topic.ID{id})
			g.mu.Unlock()
		}
	}
}

// deleteTopicOffsets deletes the offsets of topics that were deleted, also those of open transactions.
func (g *group) deleteTopicOffsets(topics []topic.ID) {
	g.deletePendingTopicOffsets(topics)

	var deleted []PartitionOffset
	for _, t := range topics {
		for partition := range g.offsets[t] {
			deleted = append(deleted, deletedOffset(t, partition))
		}
	}
	for _, unfinished := range g.unfinishedCommits {
		for _, o := range unfinished {
			if slices.Contains(topics, o.Topic) {
				deleted = append(deleted, deletedOffset(o.Topic, o.Partition))
			}
		}
	}
	g.deleteOffsets(deleted)
}

// deleteOffsets deletes offsets without waiting for the log. If a crash loses the record, the offsets come back with
// the restart. Then Start or the next run of expireOffsets deletes them again.
func (g *group) deleteOffsets(deleted []PartitionOffset) {
	if len(deleted) == 0 {
		return
	}
	r := offsetRecord{groupID: g.id, timeMs: time.Now().UnixMilli(), offsets: deleted, producerID: noProducer}
	sequence := g.coordinator.nextCommitSequence()
	g.appendOffsets(&r)
	g.applyCommit(deleted, r.timeMs, sequence)
}

// consumerProtocolType is the protocol type of consumers. The metadata of their protocols names the topics
// that they read.
const consumerProtocolType = "consumer"

// subscriptions returns the names of the topics that the members of a group of consumers read. isKnown is
// false if the metadata of a member can't be read.
func (g *group) subscriptions() (topics map[string]bool, isKnown bool) {
	topics = map[string]bool{}
	for _, m := range g.members {
		names, isKnown := m.subscription()
		if !isKnown {
			return nil, false
		}
		for _, name := range names {
			topics[name] = true
		}
	}
	return topics, true
}

// subscription returns the names of the topics that a consumer reads. isKnown is false if its metadata can't be read.
func (m *member) subscription() (topics []string, isKnown bool) {
	if len(m.protocols) == 0 {
		return nil, false
	}

	// All protocols of a member name the same topics.
	var metadata kmsg.ConsumerMemberMetadata
	if err := metadata.ReadFrom(m.protocols[0].Metadata); err != nil {
		return nil, false
	}
	return metadata.Topics, true
}
