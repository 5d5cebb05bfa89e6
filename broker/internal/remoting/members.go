package remoting

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/penstockio/penstock/broker/internal/group"
	"github.com/penstockio/penstock/broker/internal/queue"
	"github.com/penstockio/penstock/broker/internal/remoting/wire"
	"github.com/penstockio/penstock/broker/internal/selector"
)

// member is a consumer as its last heartbeat has described it. It is never modified.
type member struct {
	conn          *connection
	clientID      string
	language      string
	version       int
	data          consumerData
	subscriptions map[string]*subscription // by the name that the topic has in the broker
	expiresAt     time.Time

	owner string // for whom its memory counts
	bytes int
}

// subscription is what a member wants from a topic.
type subscription struct {
	subscriptionData
	version int64
	filter  func() (selector.Filter, error) // compiles it at the first call
}

func newSubscription(data subscriptionData) *subscription {
	version, _ := data.Version.Int64() // a client without versions has 0
	compile := func() (selector.Filter, error) { return compileFilter(data.Language, data.Expression) }
	return &subscription{subscriptionData: data, version: version, filter: sync.OnceValues(compile)}
}

// consumerGroups has the groups that have members.
type consumerGroups struct {
	mu  sync.Mutex
	all map[string]*consumerGroup
}

// get returns a group, or nil if it has no members.
func (gs *consumerGroups) get(name string) *consumerGroup {
	gs.mu.Lock()
	defer gs.mu.Unlock()
	return gs.all[name]
}

// consumerGroup has the members of a group. It implements [group.Occupants], and is safe for concurrent use. The
// methods that only read take nil for a group without members.
type consumerGroup struct {
	mu      sync.Mutex
	members map[*connection]*member
	pullers map[queue.ID]*puller

	// resets has the offsets to which mqadmin has moved the group, until a pull of each queue has learned of them.
	resets     map[queue.ID]int64
	untilReset context.Context // ends at the next reset, which wakes the waiting pulls
	noteReset  context.CancelFunc
}

// puller is the member that has last pulled from a queue.
type puller struct {
	conn        *connection
	topic       string
	partition   int32
	committedAt time.Time // of the last commit that came with a pull
	owner       string    // for whom its memory counts
}

// pullerCost is the memory of a puller.
const pullerCost = 128

func newConsumerGroup() *consumerGroup {
	g := &consumerGroup{
		members: map[*connection]*member{},
		pullers: map[queue.ID]*puller{},
		resets:  map[queue.ID]int64{},
	}
	g.untilReset, g.noteReset = context.WithCancel(context.Background())
	return g
}

func (s *Server) refuseState() error {
	s.metrics.Refuse(refusedMembers)
	return refuse(wire.SystemBusy,
		"there are too many producers, consumers (rocketmq.max.sessions), subscriptions or locks")
}

// join adds a member to a group, or replaces the one of the same connection.
func (s *Server) join(name string, m *member) error {
	s.groups.mu.Lock()
	defer s.groups.mu.Unlock()

	g := s.groups.all[name]
	old := g.memberOf(m.conn)
	if old != nil {
		s.uncount(old)
	}
	if !s.count(m) {
		if old != nil {
			s.removeLocked(name, g, old)
		}
		return s.refuseState()
	}

	if g == nil {
		g = newConsumerGroup()
		if err := s.Groups.Occupy(name, m.owner, g); err != nil {
			s.uncount(m)
			return err
		}
		s.groups.all[name] = g
	}

	g.mu.Lock()
	defer g.mu.Unlock()
	g.members[m.conn] = m
	isAny := func(_, _ *subscription) bool { return true }
	if old == nil || old.clientID != m.clientID || !maps.EqualFunc(old.subscriptions, m.subscriptions, isAny) {
		g.askForRebalance()
	}
	return nil
}

// count reports whether the limits have room for a member, and counts it if so.
func (s *Server) count(m *member) bool {
	if !s.members.take(m.owner, 1) {
		return false
	}
	if !s.stateBytes.take(m.owner, m.bytes) {
		s.members.giveBack(m.owner, 1)
		return false
	}
	return true
}

func (s *Server) uncount(m *member) {
	s.members.giveBack(m.owner, 1)
	s.stateBytes.giveBack(m.owner, m.bytes)
}

// askForRebalance notifies all members that the group has changed, so that they assign the queues again. A lost
// notification does little harm, since clients also rebalance every 20 seconds. The caller holds g.mu.
func (g *consumerGroup) askForRebalance() {
	for c, m := range g.members {
		c.outbox.notify(wire.ConsumersChanged, wire.Fields{"consumerGroup": m.data.Group}, nil)
	}
}

// leave removes the member that a connection has in a group, if there is one.
func (s *Server) leave(name string, c *connection) {
	s.groups.mu.Lock()
	defer s.groups.mu.Unlock()
	s.leaveLocked(name, c)
}

// leaveGroups removes the members of a connection that has ended.
func (s *Server) leaveGroups(c *connection) {
	if c.clientID == "" {
		return
	}
	s.groups.mu.Lock()
	defer s.groups.mu.Unlock()

	for name := range s.groups.all {
		s.leaveLocked(name, c)
	}
}

// expireMembers removes the members whose heartbeats have stopped.
func (s *Server) expireMembers(now time.Time) {
	s.groups.mu.Lock()
	defer s.groups.mu.Unlock()

	for name, g := range s.groups.all {
		for _, m := range g.listMembers() {
			if now.After(m.expiresAt) {
				s.leaveLocked(name, m.conn)
			}
		}
	}
}

func (s *Server) leaveLocked(name string, c *connection) {
	g := s.groups.all[name]
	if m := g.memberOf(c); m != nil {
		s.uncount(m)
		s.removeLocked(name, g, m)
	}
}

// removeLocked removes a member that is no longer counted. The caller holds s.groups.mu.
func (s *Server) removeLocked(name string, g *consumerGroup, m *member) {
	g.mu.Lock()
	delete(g.members, m.conn)
	for q, p := range g.pullers {
		if p.conn == m.conn {
			s.stateBytes.giveBack(p.owner, pullerCost)
			delete(g.pullers, q)
		}
	}
	if s.draining.Err() == nil { // otherwise all members are about to go
		g.askForRebalance()
	}
	isEmpty := len(g.members) == 0
	g.mu.Unlock()

	if isEmpty {
		delete(s.groups.all, name)
		s.Groups.Vacate(name)
	}
}

// memberOf returns the member of a connection, or nil.
func (g *consumerGroup) memberOf(c *connection) *member {
	if g == nil {
		return nil
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.members[c]
}

// listMembers returns the members in the order of their ids.
func (g *consumerGroup) listMembers() []*member {
	if g == nil {
		return nil
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	return slices.SortedFunc(maps.Values(g.members),
		func(a, b *member) int { return cmp.Compare(a.clientID, b.clientID) })
}

// clientIDs returns each id once. A client that has reconnected is a member twice until its old connection has ended.
func (g *consumerGroup) clientIDs() (ids []string) {
	for _, m := range g.listMembers() {
		ids = append(ids, m.clientID)
	}
	return slices.Compact(ids)
}

// notePull notes that a member reads a queue, and reports whether the offset that came with its pull should be
// committed. Each pull has one, and a commit a second is enough: consumers also commit every five seconds, and when
// they leave a queue.
func (g *consumerGroup) notePull(c *connection, from partition) (shouldCommit bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.members[c] == nil {
		return false
	}

	p := g.pullers[from.queue]
	if p == nil {
		p = &puller{topic: from.topic.Name, partition: from.index, owner: g.members[c].owner}
		if !c.server.stateBytes.take(p.owner, pullerCost) { // the pull is served all the same
			return false
		}
		g.pullers[from.queue] = p
	}
	p.conn = c
	if shouldCommit = time.Since(p.committedAt) >= time.Second; shouldCommit {
		p.committedAt = time.Now()
	}
	return shouldCommit
}

// Count implements [group.Occupants].
func (g *consumerGroup) Count() int {
	g.mu.Lock()
	defer g.mu.Unlock()
	return len(g.members)
}

// Describe implements [group.Occupants]. The assignment of a member is the queues from which it has pulled last.
func (g *consumerGroup) Describe() (described []group.MemberDescription) {
	assigned := map[*connection]map[string][]int32{}
	g.mu.Lock()
	for _, p := range g.pullers {
		if assigned[p.conn] == nil {
			assigned[p.conn] = map[string][]int32{}
		}
		assigned[p.conn][p.topic] = append(assigned[p.conn][p.topic], p.partition)
	}
	g.mu.Unlock()

	for _, m := range g.listMembers() {
		metadata := kmsg.ConsumerMemberMetadata{Topics: slices.Sorted(maps.Keys(m.subscriptions))}
		var assignment kmsg.ConsumerMemberAssignment
		for _, name := range metadata.Topics {
			if partitions := assigned[m.conn][name]; len(partitions) > 0 && !m.data.isBroadcasting() {
				slices.Sort(partitions)
				ofTopic := kmsg.ConsumerMemberAssignmentTopic{Topic: name, Partitions: partitions}
				assignment.Topics = append(assignment.Topics, ofTopic)
			}
		}

		described = append(described, group.MemberDescription{
			ID:         m.clientID + "-" + m.conn.remote,
			ClientID:   m.clientID,
			Host:       "/" + m.conn.origin.Address.String(),
			Metadata:   metadata.AppendTo(nil),
			Assignment: assignment.AppendTo(nil),
		})
	}
	return described
}
