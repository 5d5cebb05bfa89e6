package sharegroup

import (
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/penstockio/penstock/broker/internal/queue"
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

	// Of a consumer: when it has named each of its topics last, and when the old ones were removed.
	topicsSeenAt    map[string]time.Duration
	topicsCheckedAt time.Duration

	firstNewQueue queue.ID // of the topics that were created after it has joined
}

// Memory returns about how many bytes the member takes.
func (m *Member) Memory() int64 {
	n := int64(memberCost + len(m.ClientID) + len(m.Lane))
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
	name := groupID
	groupID, lane, err := c.GroupOf(name, sent.ID, sent.Topics)
	if err != nil {
		return HeartbeatResult{}, err
	}
	g, err := c.lockOrCreateGroup(groupID, user)
	if err != nil {
		return HeartbeatResult{}, err
	}
	defer g.unlock()

	if err := g.serveConsumers(false); err != nil {
		return HeartbeatResult{}, err
	}
	sent.Lane = lane
	m := g.members[sent.ID]
	if m != nil && sent.Topics == nil && g.isMisplaced(m, name) {
		g.dismiss(m)
		m = nil
	}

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

// isMisplaced reports whether the name under which a member has joined stands for another group now, since one of its topics has
// got a lane header or has lost it.
func (g *group) isMisplaced(m *member, name string) bool {
	return slices.ContainsFunc(m.Topics, func(topicName string) bool {
		t := g.coordinator.topics.Get(topicName)
		if t == nil {
			return false
		}
		id, _ := GroupIn(t, name)
		return id != g.id
	})
}

// dismiss removes a member and its session, so that it joins again.
func (g *group) dismiss(m *member) {
	g.removeMember(m)
	if s := g.sessions[m.ID]; s != nil {
		s.close()
	}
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

	if err := g.checkLanes(sent.Lane, sent.Topics); err != nil {
		return nil, err
	}

	m := &member{Member: sent, firstNewQueue: g.coordinator.topics.NextQueue()}
	m.Lane = "" // it counts for its lane when it is updated
	put(&g.members, m.ID, m)
	g.countMemory(m.Memory())
	return m, nil
}

func (g *group) updateMember(m *member, sent Member) (HeartbeatResult, error) {
	updated := m.Member
	updated.Lane = sent.Lane
	if sent.Rack != nil {
		updated.Rack = sent.Rack
	}
	if sent.Topics != nil {
		updated.Topics = slices.Clone(slices.Compact(slices.Sorted(slices.Values(sent.Topics))))
	}
	updated.Assignment = g.coordinator.assignmentOf(updated.Topics)
	hasNewEpoch := sent.Epoch == JoiningEpoch || !slices.Equal(updated.Assignment, m.Assignment)
	if err := g.replaceMember(m, updated); err != nil {
		return HeartbeatResult{}, err
	}

	if hasNewEpoch {
		g.epoch = g.epoch%math.MaxInt32 + 1
		m.previousEpoch, m.Epoch = sent.Epoch, g.epoch
	}
	g.extend(m)

	result := HeartbeatResult{Epoch: m.Epoch, Interval: g.settings.heartbeatInterval}
	if sent.Epoch != m.Epoch || sent.Topics != nil {
		result.Assignment = m.Assignment
	}
	return result, nil
}

// replaceMember changes what is known of a member, if there is room for that.
func (g *group) replaceMember(m *member, updated Member) error {
	if err := g.checkLanes(updated.Lane, updated.Topics); err != nil {
		return err
	}
	if err := g.takeMemory(updated.Memory() - m.Memory()); err != nil {
		return err
	}

	before := m.Member
	m.Member = updated
	if before.Lane != updated.Lane || updated.Lane != "" && !slices.Equal(before.Topics, updated.Topics) {
		g.countLane(&before, -1)
		g.countLane(&updated, 1)
		g.updateLanes()
	}
	return nil
}

// extend lets a member stay for another session timeout.
func (g *group) extend(m *member) {
	m.expiresAt = g.coordinator.uptime() + g.settings.sessionTimeout
	g.watchMember(m)
}

// watchMember makes sure that a member is removed on time if messages wait for that. Clean removes the others.
func (g *group) watchMember(m *member) {
	if m.Lane != "" || g.hasConsumers {
		g.setTimerAt(m.expiresAt)
	}
}

// setTimerAt makes sure that onTimer is called at a time or before it.
func (g *group) setTimerAt(at time.Duration) {
	if g.timer == nil || at < g.timerAt {
		g.stopTimer()
		g.timer, g.timerAt = time.AfterFunc(at-g.coordinator.uptime(), g.onTimer), at
	}
}

func (g *group) stopTimer() {
	if g.timer != nil {
		g.timer.Stop()
		g.timer = nil
	}
}

func (g *group) onTimer() {
	if !g.lockUnlessGone() {
		return
	}
	defer g.unlock()
	if !g.coordinator.isRunning.Load() {
		return
	}

	g.stopTimer()
	g.expireMembers()
	for _, m := range g.members {
		g.watchMember(m)
	}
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
	if m.Lane != "" {
		g.countLane(&m.Member, -1)
		g.updateLanes()
	}
	if !g.hasConsumers {
		return
	}

	g.ready.wakeReceiversOf(m.ID)
	for p := range g.locked {
		err := p.takeBack(MemberLeft, func(r run) bool { return r.holder == m.ID && r.lock != nil && r.lock.isTied })
		g.logFailure("releasing the locks of a consumer", err)
	}
}

func (g *group) expireMembers() {
	now := g.coordinator.uptime()
	for _, m := range g.members {
		if m.expiresAt < now {
			g.removeMember(m)
		}
	}
	if len(g.lanes) > 0 {
		g.updateLanes()
	}
}
