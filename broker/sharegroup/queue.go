package sharegroup

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/penstockio/penstock/broker/batch"
	"github.com/penstockio/penstock/broker/internal/store"
	"github.com/penstockio/penstock/broker/topic"
)

const (
	// MaxHeldOfQueue is how many messages of a Queue may be delivered and not settled.
	MaxHeldOfQueue = 100_000

	// queueHolder holds all acquired messages of a Queue, so that their runs merge. The caller knows who has which.
	queueHolder = "queue"

	never time.Duration = math.MaxInt64
)

// Queue is a group that reads partition 0 of the topic with its name, for a listener that pushes messages to its
// clients. Its members and locks never expire and are not stored, and it has no delays and no limit on deliveries.
// While it is open, no other protocol can join, reset or delete the group. It is safe for concurrent use.
type Queue struct {
	group     *group
	partition *partition
}

// OpenQueue returns the queue of a topic, and creates its group if necessary. user is empty for a super user.
func (c *Coordinator) OpenQueue(t *topic.Topic, user string) (*Queue, error) {
	g, err := c.lockOrCreateGroup(t.Name, user)
	if err != nil {
		return nil, err
	}
	defer g.unlock()
	if err := g.checkIsEmpty(); err != nil {
		return nil, err
	}
	if err := cmp.Or(g.serveConsumers(false), g.create()); err != nil {
		return nil, err
	}

	p, err := g.openPartitionOf(Subscription{Topic: t, IsFromStart: true}, 0)
	if err != nil {
		return nil, err
	}
	g.isQueue = true
	g.useSettings(g.settings)
	return &Queue{g, p}, nil
}

// useSettings applies settings to the group. For a Queue it overrides the limits, the isolation level and the retry delays.
func (g *group) useSettings(s *settings) {
	if g.isQueue {
		s = new(*s)
		s.deliveryLimit, s.maxLocks, s.readsCommitted, s.retryDelays = math.MaxInt16, MaxHeldOfQueue, true, nil
	}
	g.settings = s
}

func (g *group) queueError(code *kerr.Error) error {
	return fmt.Errorf("group %q belongs to an AMQP queue: use an AMQP client, or another group: %w", g.id, code)
}

// Delete deletes the group. All members must have left.
func (q *Queue) Delete() error {
	g := q.group
	g.mu.Lock()
	g.isQueue = false
	id := g.id
	g.mu.Unlock()
	return g.coordinator.Delete(id)
}

// locked calls f with the group locked, unless the group or its topic was deleted.
func (q *Queue) locked(f func(*group, *partition) error) error {
	if !q.group.lockUnlessGone() {
		return store.ErrNoQueue
	}
	defer q.group.unlock()
	if q.partition.isGone {
		return store.ErrNoQueue
	}
	return f(q.group, q.partition)
}

// Join adds a member, which keeps its lane alive until it leaves.
func (q *Queue) Join(joining Member) error {
	return q.locked(func(g *group, _ *partition) error {
		joining.Topics = []string{g.id}
		joining.Assignment = g.coordinator.assignmentOf(joining.Topics)
		m, err := g.join(joining)
		if err != nil {
			return err
		}

		m.expiresAt = never
		if err = g.replaceMember(m, joining); err != nil {
			g.removeMember(m)
		}
		return err
	})
}

// Leave removes a member. Its messages stay held until they are settled.
func (q *Queue) Leave(id string) {
	if g := q.group; g.lockUnlessGone() {
		defer g.unlock()
		if m := g.members[id]; m != nil {
			g.removeMember(m)
		}
	}
}

// Take asks for the first messages of a Queue that nobody holds.
type Take struct {
	Messages int
	Bytes    int // no further message is added once they have that many

	LaneHeader string // empty: the messages of all lanes
	Lane       string

	// While ends the search at the first message for which it returns false. It may be nil.
	While func(offset int64, record *batch.Raw) bool
}

// Take acquires messages. hasMore reports whether another call may find further messages at once.
func (q *Queue) Take(take Take) (messages []Message, hasMore bool, err error) {
	err = q.locked(func(g *group, p *partition) error {
		t := &taker{member: queueHolder, receive: &Receive{Bytes: take.Bytes}, while: take.While}
		if take.LaneHeader != "" {
			t.scheme.laneHeader, t.lane = take.LaneHeader, laneIDOf(take.Lane)
		}
		allowed := &allowance{Limits: Limits{Messages: int64(take.Messages), IsStrict: true, Bytes: take.Bytes}}
		a, err := p.acquire(t, allowed)
		if err == nil {
			messages, hasMore = a.messages, allowed.isSpent() && !a.isBlocked
		}
		return err
	})
	return messages, hasMore, err
}

// Accept removes held messages. Like Release and HandBack, it sorts the offsets, and does not wait for the log.
func (q *Queue) Accept(offsets []int64) error {
	return q.settle(offsets, func(c *change, r run) { c.settle(r, AckAccept) })
}

// Release makes held messages available again, in their old places.
func (q *Queue) Release(offsets []int64) error {
	return q.settle(offsets, func(c *change, r run) {
		c.note(EventReleased, r)
		c.outcomes[outcomeReleased]++
		c.runs.add(run{first: r.first, last: r.last, deliveries: 1}) // further deliveries are not counted
	})
}

// HandBack is like Release for messages that have reached no client.
func (q *Queue) HandBack(offsets []int64) error {
	return q.settle(offsets, func(c *change, r run) {
		c.runs.add(run{first: r.first, last: r.last, deliveries: r.deliveries - 1})
	})
}

func (q *Queue) settle(offsets []int64, apply func(*change, run)) error {
	if len(offsets) == 0 {
		return nil
	}
	slices.Sort(offsets)
	return q.locked(func(_ *group, p *partition) error {
		c := p.beginChange()
		for _, offset := range offsets {
			if c.keepBelow(offset); c.rest.beginsBelow(offset+1) && c.rest[0].isAcquired() {
				apply(c, c.rest.takeFirst(offset))
			}
		}
		return c.commit()
	})
}

// Ready returns how many durable messages wait for a delivery, and how many more are not durable yet.
func (q *Queue) Ready() (durable, pending int64) {
	_ = q.locked(func(g *group, p *partition) error { // a deleted queue has none
		bounds, err := g.coordinator.store.Bounds(p.queue)
		if err == nil {
			held, _ := p.runs.count()
			durable, pending = p.lag(bounds)-held, bounds.End-bounds.HighWatermark
		}
		return err
	})
	return durable, pending
}

// Purge removes all messages that nobody holds, and returns their number when that is durable.
func (q *Queue) Purge() (purged int64, err error) {
	var written *store.PendingAppend
	err = q.locked(func(g *group, p *partition) error {
		bounds, err := g.coordinator.store.Bounds(p.queue)
		if err != nil {
			return err
		}
		held, _ := p.runs.count()
		purged = p.lag(bounds) - held
		if _, err := p.dropAsideBelow(bounds.HighWatermark); err != nil {
			return err
		}

		c := p.beginChange()
		c.dropAvailableBelow(bounds.HighWatermark)
		c.next, c.mustBeWritten = bounds.HighWatermark, true
		err = c.commit()
		written = p.lastWrite
		return err
	})
	if err != nil {
		return 0, err
	}
	return purged, written.Wait()
}
