package sharegroup

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/penstockio/penstock/broker/internal/store"
	"github.com/penstockio/penstock/broker/topic"
)

// reconnectGrace is how long the messages that are tied to a consumer stay so after its connection has ended, its receive
// has timed out, or the broker has restarted. The answer that had them may be lost, and then the consumer would hold them
// without knowing. If it settles one of them meanwhile, it keeps all of that answer.
const reconnectGrace = time.Minute

// Consumer is a member that gets a receipt for each message, as those of RocketMQ's protocol do. It has no session, and its
// locks and receipts outlast a restart of the broker.
type Consumer struct {
	Group string // as the client names it, which may be with a lane
	ID    string
	Host  string
	User  string // empty for a super user; see memory.go
}

// Subscription is a topic that a consumer reads.
type Subscription struct {
	Topic       *topic.Topic
	IsFromStart bool // a group that has not read the topic begins at its start, whatever its settings say
}

// Order says which messages a group of consumers keeps in order.
type Order int

// The values of penstock.share.ordered.
const (
	OrderAuto Order = iota // those that name a message group, and all in a FIFO topic
	OrderAll
	OrderNone
)

// ConsumerSettings are the settings of a group that its consumers have to know.
type ConsumerSettings struct {
	DeliveryLimit int16
	RetryDelays   []time.Duration // must not be modified
	Order         Order
}

func (s *settings) ofConsumers() ConsumerSettings {
	return ConsumerSettings{s.deliveryLimit, s.retryDelays, s.order}
}

// Attend makes a consumer a member of its group, or keeps it one, and adds topics to those that it reads. It stays for the
// group's session timeout, and so does each topic. When Attend returns, it is durable where the group begins in them.
func (c *Coordinator) Attend(consumer Consumer, subscriptions ...Subscription) (settings ConsumerSettings, err error) {
	var last *store.PendingAppend
	settings = c.consumerDefaults.ofConsumers()
	for _, s := range subscriptions {
		g, err := c.lockAttendedGroup(consumer, s)
		if err != nil {
			return settings, err
		}
		settings = g.settings.ofConsumers()
		if pending := unfinished(&g.openingWrite); pending != nil {
			last = pending
		}
		g.unlock()
	}

	if last != nil {
		err = last.Wait()
	}
	return settings, err
}

// KeepAlive keeps a consumer in the groups in which it is a member.
func (c *Coordinator) KeepAlive(consumer Consumer) {
	c.eachMembership(consumer, func(g *group, m *member) { g.extend(m) })
}

// Leave ends the membership of a consumer. Its receives end, and the messages that are tied to it are released.
func (c *Coordinator) Leave(consumer Consumer) {
	c.eachMembership(consumer, (*group).removeMember)
}

// NoteDisconnect says that a connection of a consumer has ended; see reconnectGrace.
func (c *Coordinator) NoteDisconnect(consumer Consumer) {
	c.doubtRuns(consumer, func(*run) bool { return true })
}

// NoteTimeout says that a consumer may have given up the receive with an attempt id before the answer reached it, and will
// not repeat that id; see reconnectGrace.
func (c *Coordinator) NoteTimeout(consumer Consumer, attemptID string) {
	id := lockIDOf(consumer, attemptID)
	c.doubtRuns(consumer, func(r *run) bool { return r.lock != nil && r.lock.id == id })
}

// doubtRuns shortens the locks of those runs of a consumer that may be lost.
func (c *Coordinator) doubtRuns(consumer Consumer, mayBeLost func(*run) bool) {
	c.eachMembership(consumer, func(g *group, m *member) {
		for p := range g.locked {
			for i := range p.runs {
				if p.runs[i].holder == m.ID && mayBeLost(&p.runs[i]) {
					p.runs[i].doubt(c.uptime())
				}
			}
			p.setTimer()
		}
	})
}

// doubt shortens the lock of a run if that is tied to its holder.
func (r *run) doubt(now time.Duration) {
	if r.lock != nil && r.lock.isTied {
		r.deadline = min(r.deadline, now+reconnectGrace)
	}
}

// confirm undoes doubt for the runs with a lock.
func (rs runs) confirm(l *lock) {
	for i := range rs {
		if rs[i].lock == l {
			rs[i].deadline = l.deadline
		}
	}
}

// eachMembership calls f for the groups in which a consumer is a member. They are two if it names a lane, and only some of
// its topics have lanes.
func (c *Coordinator) eachMembership(consumer Consumer, f func(*group, *member)) {
	base, _ := splitLane(consumer.Group)
	for _, id := range slices.Compact([]string{base, consumer.Group}) {
		if g := c.lockGroup(id); g != nil {
			if m := g.members[consumer.ID]; m != nil && g.hasConsumers {
				f(g, m)
			}
			g.unlock()
		}
	}
}

// lockAttendedGroup makes a consumer a member of the group that reads a topic for it, and returns that group locked.
func (c *Coordinator) lockAttendedGroup(consumer Consumer, s Subscription) (*group, error) {
	if consumer.ID == "" || len(consumer.ID) > maxNameLength {
		return nil, fmt.Errorf("a client's id must have 1 to %d bytes: %w", maxNameLength, kerr.InvalidRequest)
	}
	id, lane := GroupIn(s.Topic, consumer.Group)
	g, err := c.lockOrCreateGroup(id, consumer.User)
	if err != nil {
		return nil, err
	}

	if err = g.attend(consumer, lane, s.Topic.Name); err == nil {
		// All is new in a topic that was created, or created again, while the consumer was running.
		first, _ := s.Topic.QueueEvenIfClosed(0)
		s.IsFromStart = s.IsFromStart || first >= g.members[consumer.ID].firstNewQueue
		err = g.openTopic(s)
	}
	if err != nil {
		g.unlock()
		return nil, err
	}
	return g, nil
}

func (g *group) attend(consumer Consumer, lane, topicName string) (err error) {
	if err := g.serveConsumers(true); err != nil {
		return err
	}
	m := g.members[consumer.ID]
	if m == nil {
		if m, err = g.join(Member{ID: consumer.ID, ClientID: consumer.ID}); err != nil {
			return err
		}
	}
	g.extend(m)

	now := g.coordinator.uptime()
	isOld := func(name string) bool { return m.topicsSeenAt[name]+g.settings.sessionTimeout < now }
	_, isKnown := m.topicsSeenAt[topicName]
	put(&m.topicsSeenAt, topicName, now)
	if isKnown && m.Lane == lane && now < m.topicsCheckedAt+g.settings.heartbeatInterval {
		return nil
	}

	m.topicsCheckedAt = now
	maps.DeleteFunc(m.topicsSeenAt, func(name string, _ time.Duration) bool { return isOld(name) })
	updated := m.Member
	updated.Lane, updated.ClientHost, updated.Topics = lane, consumer.Host, slices.Sorted(maps.Keys(m.topicsSeenAt))
	updated.Assignment = g.coordinator.assignmentOf(updated.Topics)
	if err := g.replaceMember(m, updated); err != nil {
		delete(m.topicsSeenAt, topicName)
		return err
	}
	return nil
}

// serveConsumers makes the group one for consumers, or one for members of Kafka's protocol. That changes the defaults of its
// settings, so it is refused while it has members of the other kind.
func (g *group) serveConsumers(hasConsumers bool) error {
	if g.isQueue {
		return g.queueError(kerr.InconsistentGroupProtocol)
	}
	if g.hasConsumers == hasConsumers {
		return nil
	}
	if g.expireMembers(); len(g.members)+len(g.sessions) > 0 {
		protocol := map[bool]string{true: "RocketMQ", false: "Kafka"}[g.hasConsumers]
		return fmt.Errorf("group %q has members that use %s's protocol: stop them, or choose another group: %w",
			g.id, protocol, kerr.InconsistentGroupProtocol)
	}

	stored := g.storedGroup
	stored.hasConsumers = hasConsumers
	if g.exists {
		if _, err := g.append(&record{group: &stored}); err != nil {
			return fmt.Errorf("changing the protocol of group %q: %w", g.id, err)
		}
	}
	g.adopt(stored)
	return nil
}

// openTopic makes the group read all partitions of a topic.
func (g *group) openTopic(s Subscription) error {
	t := s.Topic
	if g.openTopics[t.ID] == t.Partitions() {
		return nil
	}

	for number := range t.Partitions() {
		p, err := g.openPartitionOf(s, number)
		if err != nil {
			return err
		}
		if pending := unfinished(&p.lastWrite); pending != nil {
			g.openingWrite = pending
		}
		p.setTimer() // for the locks that it had before a restart
		g.ready.add(p)
	}
	put(&g.openTopics, t.ID, t.Partitions())
	return nil
}

// restoreLocks gives the stored locks of a partition their deadlines, and makes members of the consumers to which some are tied.
func (g *group) restoreLocks(p *partition) {
	c := g.coordinator
	for i := range p.runs {
		r := &p.runs[i]
		if r.lock == nil {
			continue
		}
		left := min(max(r.lock.expires-c.now(), 0), MaxLockDuration.Milliseconds())
		r.deadline = c.uptime() + time.Duration(left)*time.Millisecond
		r.lock.deadline = r.deadline
		r.doubt(c.uptime())
		put(&g.locked, p, struct{}{})

		if r.lock.isTied && g.members[r.holder] == nil {
			m := &member{Member: Member{ID: r.holder, ClientID: r.holder}, firstNewQueue: c.topics.NextQueue()}
			m.expiresAt = c.uptime() + reconnectGrace
			put(&g.members, m.ID, m)
			g.countMemory(m.Memory())
		}
	}
}
