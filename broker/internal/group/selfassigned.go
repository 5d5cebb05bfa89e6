package group

import (
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/penstockio/penstock/broker/topic"
)

// RocketMQ's classic consumers divide partitions among themselves, and use a group only for its offsets. The
// coordinator does not rebalance or store them. While they occupy a group, it looks Stable, and is protected like any
// group with members: nobody else can join it, commit to it or delete it, and its offsets do not expire.

// selfAssignedProtocol is the protocol that an occupied group shows.
const selfAssignedProtocol = "rocketmq"

// Occupants are the self-assigned consumers of a group. Their methods are called with the group's lock, so they must
// not call the coordinator.
type Occupants interface {
	Count() int
	Describe() []MemberDescription
}

// Occupy reserves a group for consumers that assign partitions themselves, until Vacate is called. It fails if the group has
// members that use Kafka's protocol. user is empty for a super user.
func (c *Coordinator) Occupy(id, user string, occupants Occupants) error {
	if err := checkGroupName(id); err != nil {
		return err
	}
	g := c.lockOrCreateGroup(id)
	defer g.removeIfUnusedAndUnlock()

	if g.state != Empty {
		return fmt.Errorf("group %q has members that use Kafka's protocol: %w", id, kerr.InconsistentGroupProtocol)
	}
	g.claim(user)
	if err := g.checkMemory(0, kerr.GroupMaxSizeReached); err != nil && !g.hasOffsets() {
		return err
	}
	g.occupants = occupants
	return nil
}

// Vacate ends the occupation of a group.
func (c *Coordinator) Vacate(id string) {
	if g := c.lockGroup(id); g != nil {
		g.occupants = nil
		g.removeIfUnusedAndUnlock()
	}
}

// LatestOffset is like FetchOffset, but also sees commits that are not durable yet. Self-assigned consumers do not wait
// for their last commit before they hand a partition over.
func (c *Coordinator) LatestOffset(groupID string, t topic.ID, partition int32) (offset int64, exists bool) {
	g := c.lockGroup(groupID)
	if g == nil {
		return 0, false
	}
	defer g.mu.Unlock()

	committed, exists := g.offsets.get(t, partition)
	offset, latest := committed.Offset, committed.commitSequence
	for sequence, offsets := range g.unfinishedCommits {
		for _, o := range offsets {
			if sequence > latest && o.Topic == t && o.Partition == partition {
				offset, latest, exists = o.Offset, sequence, !o.isDeleted
			}
		}
	}
	return offset, exists && offset >= 0
}

// withoutRepeated returns the offsets of a commit that are worth a write. Self-assigned consumers repeat their offsets
// every few seconds. A repetition is only written now and then, so that the offset's retention time starts again.
func (g *group) withoutRepeated(offsets []PartitionOffset) []PartitionOffset {
	recentMs := time.Now().Add(-g.coordinator.cfg.OffsetsRetention / 100).UnixMilli()
	return slices.DeleteFunc(slices.Clone(offsets), func(o PartitionOffset) bool {
		old, exists := g.offsets.get(o.Topic, o.Partition)
		isRepeated := exists && old.Offset == o.Offset && old.commitTimeMs > recentMs
		return isRepeated && !g.hasUnfinishedCommit(o.Topic, o.Partition)
	})
}
