package sharegroup

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/penstockio/penstock/broker/internal/store"
	"github.com/penstockio/penstock/broker/topic"
)

// Readers returns the ids of the groups that have begun to read a topic, or have a member that is subscribed to it.
func (c *Coordinator) Readers(t *topic.Topic) (ids []string) {
	c.eachGroup(func(g *group) {
		if g.hasBegun(t.ID) || g.hasSubscriber(t.Name) {
			ids = append(ids, g.id)
		}
	})
	return ids
}

func (g *group) hasSubscriber(name string) bool {
	g.expireMembers()
	for _, m := range g.members {
		if slices.Contains(m.Topics, name) {
			return true
		}
	}
	return false
}

// FirstNeeded returns the first offset that a group still needs in each partition of a topic that it has read. What is
// below can be deleted.
func (c *Coordinator) FirstNeeded(id string, t *topic.Topic) (map[int32]int64, error) {
	g := c.lockGroup(id)
	if g == nil {
		return nil, nil
	}
	defer g.unlock()

	offsets := map[int32]int64{}
	for _, p := range g.partitionsOf(t) {
		number := p.id.Partition
		offset, err := p.firstNeeded()
		if err != nil {
			return nil, fmt.Errorf("looking at what a share group needs of partition %d: %w", number, err)
		}
		// A restart goes back to storedNext. If transaction markers after it were deleted, it would report them as lost.
		offsets[number] = min(offset, p.storedNext)
	}
	return offsets, nil
}

// partitionsOf returns the partitions that the group has of a topic. It walks those of the group or those of the topic,
// whichever are fewer, since either can be a million.
func (g *group) partitionsOf(t *topic.Topic) (found []*partition) {
	if len(g.partitions) < int(t.AllPartitions()) {
		for id, p := range g.partitions {
			if id.Topic == t.ID {
				found = append(found, p)
			}
		}
		return found
	}

	for number := range t.AllPartitions() {
		if p := g.partitions[PartitionID{t.ID, number}]; p != nil {
			found = append(found, p)
		}
	}
	return found
}

// Seed makes sure that groups read the partitions of a topic from first on, which are about to appear, from their
// beginning. A group that has begun to read the topic does so anyway (see firstOffset). So those that have only
// subscribed to it begin now, in partition 0, unless their settings let them begin in the past anyway.
func (c *Coordinator) Seed(ctx context.Context, t *topic.Topic, first int32, mode topic.Mode) (err error) {
	var last *store.PendingAppend
	c.eachGroup(func(g *group) {
		beginsInThePast := g.settings.startsAtEarliest || g.settings.startsAgo > 0
		if err = cmp.Or(err, ctx.Err()); err != nil || beginsInThePast || g.hasBegun(t.ID) || !g.hasSubscriber(t.Name) {
			return
		}
		var pending *store.PendingAppend
		pending, err = g.seed(t, first, mode)
		last = cmp.Or(pending, last)
	})
	if err != nil || last == nil {
		return err
	}
	return last.Wait()
}

func (g *group) seed(t *topic.Topic, first int32, mode topic.Mode) (*store.PendingAppend, error) {
	p, err := g.newPartition(t, 0)
	if err != nil || mode == topic.ValidateOnly {
		return nil, err
	}

	p.knownPartitions = first
	if p.next, err = g.firstOffset(Subscription{Topic: t}, p); err != nil {
		return nil, err
	}
	if err := g.beginPartition(p); err != nil {
		return nil, err
	}
	return p.lastWrite, nil
}

// isHidden reports whether the partition is closed for reading. The group keeps all that it has of it, and goes on when
// it is opened again.
func (p *partition) isHidden() bool {
	t := p.group.coordinator.topics.GetByID(p.id.Topic)
	return t != nil && p.id.Partition >= t.Partitions()
}
