package group

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/penstockio/penstock/broker/topic"
)

// A consumer finds a new partition later than producers do. If it starts at "latest" where its group has no offset, it
// skips what was written in between (KAFKA-12478). So groups get offsets in new partitions before anybody sees those.

// maxSeedsPerRecord bounds the size of a record with seeded offsets.
const maxSeedsPerRecord = 10_000

// Readers returns the ids of the groups that have offsets in a topic or a member that is subscribed to it, sorted.
func (c *Coordinator) Readers(t *topic.Topic) []string {
	var ids []string
	for _, g := range c.allGroups() {
		if !g.lockUnlessDead() {
			continue
		}
		if g.reads(t) {
			ids = append(ids, g.id)
		}
		g.mu.Unlock()
	}
	return ids
}

func (g *group) reads(t *topic.Topic) bool {
	if len(g.offsets[t.ID]) > 0 || len(g.unfinishedPartitions(t.ID)) > 0 {
		return true
	}
	for _, pending := range g.pendingOffsets {
		if len(pending[t.ID]) > 0 {
			return true
		}
	}
	return g.protocolType == consumerProtocolType && g.hasSubscriber(t.Name)
}

// hasSubscriber reports whether a member is subscribed to a topic. Members whose metadata can't be read do not count.
func (g *group) hasSubscriber(name string) bool {
	for _, m := range g.members {
		if topics, _ := m.subscription(); slices.Contains(topics, name) {
			return true
		}
	}
	return false
}

// unfinishedPartitions returns the partitions of a topic for which a commit was appended, but is not visible yet.
func (g *group) unfinishedPartitions(t topic.ID) map[int32]bool {
	partitions := map[int32]bool{}
	for _, offsets := range g.unfinishedCommits {
		for i := range offsets {
			if offsets[i].Topic == t && !offsets[i].isDeleted {
				partitions[offsets[i].Partition] = true
			}
		}
	}
	return partitions
}

// CommittedOffsets returns the offsets that a group has committed in a topic, by partition.
func (c *Coordinator) CommittedOffsets(groupID string, t topic.ID) map[int32]int64 {
	g := c.lockGroup(groupID)
	if g == nil {
		return nil
	}
	defer g.mu.Unlock()

	offsets := make(map[int32]int64, len(g.offsets[t]))
	for partition, o := range g.offsets[t] {
		if o.Offset >= 0 { // clients commit -1 for "none"
			offsets[partition] = o.Offset
		}
	}
	return offsets
}

// SeedOffsets commits offsets for all readers of a topic: starts has one for each partition from first on. Offsets that a
// group has stay as they are. If the offsets would be above a limit, none is committed and the error wraps ErrLimit.
func (c *Coordinator) SeedOffsets(t *topic.Topic, first int32, starts []int64, mode topic.Mode) error {
	readers := c.Readers(t)
	var addedBytes int64
	bytesByOwner := map[string]int64{}
	for _, id := range readers {
		g := c.lockGroup(id)
		if g == nil {
			continue
		}
		count := len(g.missingOffsets(t.ID, first, starts))
		bytes := int64(count) * (offsetCost + nameCost(id))
		addedBytes += bytes
		bytesByOwner[g.owner] += bytes
		err := g.checkSeeds(count, bytesByOwner[g.owner], addedBytes)
		g.mu.Unlock()
		if err != nil {
			return err
		}
	}
	if mode == topic.ValidateOnly {
		return nil
	}

	var waits []func() error
	var failure error
	awaitAll := func() { // also after an error, since they make the offsets visible
		for _, wait := range waits {
			failure = cmp.Or(failure, wait())
		}
		waits = nil
	}

	const maxUnfinished = 50_000 // offsets; an append takes several times the memory that they keep
	unfinished := 0
	for _, id := range readers {
		g := c.lockGroup(id)
		if g == nil {
			continue
		}
		for offsets := range slices.Chunk(g.missingOffsets(t.ID, first, starts), maxSeedsPerRecord) {
			waits = append(waits, g.appendCommit(offsets))
			unfinished += len(offsets)
		}
		g.mu.Unlock()

		if unfinished > maxUnfinished {
			awaitAll()
			unfinished = 0
		}
	}
	awaitAll()
	return failure
}

// checkSeeds returns an error if the group has no room for more offsets. The bytes include the offsets for the groups that
// were checked before: for those of the same owner, and for all.
func (g *group) checkSeeds(count int, bytesOfOwner, bytesOfAll int64) error {
	if count == 0 {
		return nil
	}

	c := g.coordinator
	if used := c.usedMemory.Load(); c.cfg.MaxMemory > 0 && used+bytesOfAll > c.memoryOfUsers() {
		return fmt.Errorf("%w: all groups take %d bytes and would take at least %d more, "+
			"above seven eighths of group.memory.max.bytes=%d", ErrLimit, used, bytesOfAll, c.cfg.MaxMemory)
	}
	return errors.Join(g.checkOffsetCount(g.offsets.count()+count), g.checkMemory(bytesOfOwner, kerr.InvalidCommitOffsetSize))
}

// missingOffsets returns those of the offsets for which the group has none yet.
func (g *group) missingOffsets(t topic.ID, first int32, starts []int64) []PartitionOffset {
	var missing []PartitionOffset
	unfinished := g.unfinishedPartitions(t)
	for i, start := range starts {
		partition := first + int32(i)
		if _, exists := g.offsets.get(t, partition); exists || unfinished[partition] {
			continue
		}
		missing = append(missing, PartitionOffset{
			Topic:             t,
			Partition:         partition,
			OffsetAndMetadata: OffsetAndMetadata{Offset: start, LeaderEpoch: -1},
		})
	}
	return missing
}
