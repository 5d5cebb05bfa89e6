package group

import (
	"time"

	"github.com/penstockio/penstock/broker/topic"
)

// offsetExpiryInterval is the time between two runs of Coordinator.expireOffsets.
const offsetExpiryInterval = 10 * time.Minute

// expireOffsets deletes offsets whose retention time is over, and then groups that have neither members nor offsets.
func (c *Coordinator) expireOffsets() {
	if c.isClosed() {
		return
	}

	now := time.Now()
	for _, g := range c.allGroups() {
		g.mu.Lock()
		g.expireOffsets(now)
		g.removeIfUnusedAndUnlock()
	}

	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.closed {
		c.expiryTimer.Reset(offsetExpiryInterval)
	}
}

func (g *group) expireOffsets(now time.Time) {
	if g.state == Dead || len(g.pendingMembers) > 0 || g.occupants != nil {
		return
	}

	if expired := g.expiredOffsets(now); len(expired) > 0 {
		g.coordinator.log.Info("committed offsets are past their retention", "group", g.id, "offsets", len(expired))
		g.deleteOffsets(expired)
	}

	isUnused := g.state == Empty && !g.hasOffsets() && len(g.unfinishedCommits) == 0
	if isUnused {
		if g.isRecorded {
			g.appendDeletion()
		}
		g.coordinator.removeGroup(g)
	}
}

// expiredOffsets returns the offsets whose retention time is over.
//
// The retention time of an offset begins with its commit. If the last member of the group left after that, it begins at
// that moment. Offsets don't expire while the group has members. In a group of consumers, this holds only for topics to
// which a member has subscribed.
func (g *group) expiredOffsets(now time.Time) []PartitionOffset {
	var emptySinceMs int64
	var isRead func(topic.ID) bool
	switch {
	case g.state == Empty:
		hadMembers := g.protocolType != ""
		if hadMembers {
			emptySinceMs = g.emptySinceMs
		}
		isRead = func(topic.ID) bool { return false }

	case g.state == Stable && g.protocolType == consumerProtocolType:
		subscribed, isKnown := g.subscriptions()
		if !isKnown {
			return nil
		}
		isRead = func(t topic.ID) bool {
			name, exists := g.coordinator.topicName(t)
			return !exists || subscribed[name]
		}

	default:
		return nil
	}

	var expired []PartitionOffset
	expiredBeforeMs := now.Add(-g.coordinator.cfg.OffsetsRetention).UnixMilli()
	for t, partitions := range g.offsets {
		if isRead(t) {
			continue
		}
		for partition, o := range partitions {
			isExpired := max(o.commitTimeMs, emptySinceMs) < expiredBeforeMs
			if !isExpired || g.hasPendingOffset(t, partition) || g.hasUnfinishedCommit(t, partition) {
				continue
			}
			expired = append(expired, deletedOffset(t, partition))
		}
	}
	return expired
}

// hasUnfinishedCommit reports whether a commit for a partition was appended, but is not visible yet.
func (g *group) hasUnfinishedCommit(t topic.ID, partition int32) bool {
	for _, offsets := range g.unfinishedCommits {
		for i := range offsets {
			if offsets[i].Topic == t && offsets[i].Partition == partition {
				return true
			}
		}
	}
	return false
}
