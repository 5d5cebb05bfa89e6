package sharegroup

import (
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/penstockio/penstock/broker/topic"
)

// The epochs with which a heartbeat joins or leaves a group.
const (
	JoiningEpoch = 0
	LeavingEpoch = -1
)

// Member is a member of a group. It is assigned all partitions of its topics, so members never wait for each other.
// Members are not stored: after a restart they join again.
type Member struct {
	ID         string
	Epoch      int32
	Rack       *string
	ClientID   string
	ClientHost string
	Topics     []string
	Assignment []AssignedTopic
	Lane       string // empty: the baseline. The coordinator takes it from the name under which the member joins
}

// AssignedTopic is a topic that a member reads, with all its partitions.
type AssignedTopic struct {
	ID         topic.ID
	Name       string
	Partitions int32
}

type member struct {
	Member
	previousEpoch int32
	expiresAt     time.Duration // see Coordinator.uptime
}

// Memory returns about how many bytes the member takes.
func (m *Member) Memory() int64 {
	n := int64(memberCost + len(m.ClientID))
	if m.Rack != nil {
		n += int64(len(*m.Rack))
	}
	for _, name := range m.Topics {
		n += subscriptionCost + int64(len(name))
	}
	return n
}

// HeartbeatResult is the answer to a heartbeat.
type HeartbeatResult struct {
	Epoch      int32
	Interval   time.Duration
	Assignment []AssignedTopic // nil: the member knows it
}

// Heartbeat lets a member join a group, stay in it, or leave it. Rack and Topics are nil if they have not changed. user
// is empty for a super user.
func (c *Coordinator) Heartbeat(groupID, user string, sent Member) (HeartbeatResult, error) {
	if err := checkHeartbeat(groupID, &sent); err != nil {
		return HeartbeatResult{}, err
	}
	g, err := c.lockOrCreateGroup(groupID, user)
	if err != nil {
		return HeartbeatResult{}, err
	}
	defer g.unlock()

	m := g.members[sent.ID]
	switch {
	case sent.Epoch == JoiningEpoch:
		if m == nil {
			if m, err = g.join(sent); err != nil {
				return HeartbeatResult{}, err
			}
		}
	case !g.exists:
		return HeartbeatResult{}, fmt.Errorf("there is no share group %q: %w", groupID, kerr.GroupIDNotFound)
	case m == nil:
		return HeartbeatResult{}, fmt.Errorf("group %q has no member %q: %w", groupID, sent.ID, kerr.UnknownMemberID)
	case sent.Epoch == LeavingEpoch:
		g.removeMember(m)
		return HeartbeatResult{Epoch: LeavingEpoch}, nil
	case sent.Epoch != m.Epoch && sent.Epoch != m.previousEpoch:
		return HeartbeatResult{}, fmt.Errorf("member %q has epoch %d, not %d: %w",
			sent.ID, m.Epoch, sent.Epoch, kerr.FencedMemberEpoch)
	}
	return g.updateMember(m, sent)
}

func checkHeartbeat(groupID string, sent *Member) error {
	switch err := checkIDs(groupID, sent.ID); {
	case err != nil:
		return err
	case sent.Epoch < LeavingEpoch:
		return fmt.Errorf("there is no member epoch %d: %w", sent.Epoch, kerr.InvalidRequest)
	case sent.Epoch == JoiningEpoch && len(sent.Topics) == 0:
		return fmt.Errorf("a member that joins must name its topics: %w", kerr.InvalidRequest)
	case sent.Rack != nil && (*sent.Rack == "" || len(*sent.Rack) > maxNameLength):
		return fmt.Errorf("the name of a rack must have 1 to %d bytes: %w", maxNameLength, kerr.InvalidRequest)
	}
	return nil
}

func (g *group) join(sent Member) (*member, error) {
	if limit := g.coordinator.cfg.MaxSize; len(g.members) >= limit {
		return nil, fmt.Errorf("%w: group %q has group.max.size=%d members: %w", ErrLimit, g.id, limit, kerr.GroupMaxSizeReached)
	}
	if err := g.checkMemory(sent.Memory()); err != nil {
		return nil, err
	}
	if err := g.create(); err != nil {
		return nil, err
	}

	m := &member{Member: sent}
	put(&g.members, m.ID, m)
	g.countMemory(m.Memory())
	return m, nil
}

func (g *group) updateMember(m *member, sent Member) (HeartbeatResult, error) {
	updated := m.Member
	if sent.Rack != nil {
		updated.Rack = sent.Rack
	}
	if sent.Topics != nil {
		updated.Topics = slices.Clone(slices.Compact(slices.Sorted(slices.Values(sent.Topics))))
	}
	if err := g.takeMemory(updated.Memory() - m.Memory()); err != nil {
		return HeartbeatResult{}, err
	}

	updated.Assignment = g.coordinator.assignmentOf(updated.Topics)
	if sent.Epoch == JoiningEpoch || !slices.Equal(updated.Assignment, m.Assignment) {
		g.epoch = g.epoch%math.MaxInt32 + 1
		m.previousEpoch, updated.Epoch = sent.Epoch, g.epoch
	}
	m.Member, m.expiresAt = updated, g.coordinator.uptime()+g.settings.sessionTimeout

	result := HeartbeatResult{Epoch: m.Epoch, Interval: g.settings.heartbeatInterval}
	if sent.Epoch != m.Epoch || sent.Topics != nil {
		result.Assignment = m.Assignment
	}
	return result, nil
}

// assignmentOf returns those of the topics that exist. The result is not nil.
func (c *Coordinator) assignmentOf(names []string) []AssignedTopic {
	assignment := []AssignedTopic{}
	for _, name := range names {
		if t := c.topics.Get(name); t != nil {
			assignment = append(assignment, AssignedTopic{t.ID, t.Name, t.Partitions()})
		}
	}
	return assignment
}

func (g *group) removeMember(m *member) {
	remove(&g.members, m.ID)
	g.countMemory(-m.Memory())
}

func (g *group) expireMembers() {
	now := g.coordinator.uptime()
	for _, m := range g.members {
		if m.expiresAt < now {
			g.removeMember(m)
		}
	}
}
