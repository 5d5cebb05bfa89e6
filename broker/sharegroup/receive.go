package sharegroup

import (
	"cmp"
	"container/list"
	"errors"
	"log/slog"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/cespare/xxhash/v2"

	"github.com/penstockio/penstock/broker/batch"
	"github.com/penstockio/penstock/broker/internal/store"
	"github.com/penstockio/penstock/internal/wait"
)

// MaxLockDuration is how long a consumer may ask to hold a message.
const MaxLockDuration = 12 * time.Hour

// ErrLeft is returned for a receive whose consumer is no longer a member.
var ErrLeft = errors.New("the consumer has left its group")

// Receive asks for messages of one topic, from any of its partitions.
type Receive struct {
	Consumer
	Subscription
	Messages int
	Bytes    int // no further message is added once they have that many

	LockDuration time.Duration
	IsTied       bool // the locks also end when the consumer leaves

	// AttemptID, if it is set, is the same when a consumer repeats a receive whose answer it has not got. The messages of
	// that one are then delivered again, and this does not count.
	AttemptID string

	// Filter reports whether the consumer wants a record. The group is done with those that it does not want. nil: all.
	Filter     func(*batch.Raw) bool
	FilterText string

	OrderHeader string // the header that names the message group of a record
	IsFIFO      bool   // of the topic; see OrderAuto
	IsOnePerKey bool   // the consumer works on its messages in any order, so it gets one of a message group at a time
}

// Message is a message that a consumer holds.
type Message struct {
	Partition  int32
	Offset     int64
	Deliveries int16 // including this one
	Record     batch.Raw
	Receipt    string

	// IsExhausted says that the message has had all its deliveries. The caller settles it with GiveUp and does not deliver it.
	IsExhausted bool
}

// Receiver is a receive that is being served. Its methods must be called by one goroutine, and Close last.
type Receiver struct {
	request *Receive
	group   *group
	lane    string
	lockID  uint64
	changed wait.Signal
	place   *list.Element // among the receivers that wait; guarded by the lock of the ready list
}

// BeginReceive makes the consumer a member like Attend, and begins to serve its receive.
func (c *Coordinator) BeginReceive(request *Receive) (*Receiver, error) {
	g, err := c.lockAttendedGroup(request.Consumer, request.Subscription)
	if err != nil {
		return nil, err
	}
	defer g.unlock()

	r := &Receiver{request: request, group: g, lockID: rand.Uint64() >> 1, changed: wait.NewSignal()}
	_, r.lane = GroupIn(request.Topic, request.Group)
	if request.AttemptID != "" {
		r.lockID = lockIDOf(request.Consumer, request.AttemptID)
	}
	r.compareFilter()
	return r, nil
}

func lockIDOf(consumer Consumer, attemptID string) uint64 {
	return xxhash.Sum64String(consumer.ID+"\x00"+attemptID) >> 1
}

// filterUse says who has read a topic in a lane last, and with which filter.
type filterUse struct{ member, filter uint64 }

// compareFilter warns if another member has read the topic with another filter. Each passes over what the other one wants.
func (r *Receiver) compareFilter() {
	g, request := r.group, r.request
	if r.lane != "" {
		return
	}
	use := filterUse{xxhash.Sum64String(request.ID), xxhash.Sum64String(request.FilterText)}
	last, exists := g.filters[request.Topic.ID]
	isConflict := exists && last.member != use.member && last.filter != use.filter
	if isConflict && len(g.members) > 1 {
		g.coordinator.filterLog.Log(g.coordinator.log, slog.LevelWarn, "the consumers of a group have different filters, so each "+
			"drops messages that another one wants: give them the same filter, or groups of their own",
			"group", g.id, "topic", request.Topic.Name)
	}
	put(&g.filters, request.Topic.ID, use)
}

// Changed returns a channel that has a value when it is worth to call Try again.
func (r *Receiver) Changed() <-chan struct{} { return r.changed }

// Close ends the receive. Its messages stay locked.
func (r *Receiver) Close() { r.group.ready.leave(r) }

// Try acquires the messages that there are now, and returns them when their locks are durable.
func (r *Receiver) Try() ([]Message, error) {
	g := r.group
	if !g.lockUnlessGone() {
		return nil, ErrLeft
	}
	messages, written, err := r.acquire()
	g.unlock()

	if written != nil {
		if err := written.Wait(); err != nil {
			return nil, err
		}
	}
	if len(messages) == 0 {
		return nil, err
	}

	for i := range messages {
		m := &messages[i]
		m.Receipt = receipt{m.Partition, m.Offset, r.lockID, m.Deliveries}.encode(g.number, r.request.Topic.ID)
	}
	return messages, nil // the next receive meets the error again
}

// acquire returns the messages, and the last append. An error is that of a single partition.
func (r *Receiver) acquire() (messages []Message, written *store.PendingAppend, err error) {
	g, request := r.group, r.request
	if g.members[request.ID] == nil {
		return nil, nil, ErrLeft
	}

	t := r.newTaker()
	allowed := &allowance{Limits: Limits{Messages: int64(request.Messages), IsStrict: true, Bytes: request.Bytes}}
	acquireFrom := func(p *partition) {
		before := p.lastWrite
		a, failure := p.acquire(t, allowed)
		if failure != nil {
			g.ready.putBack(p)
			err = cmp.Or(err, failure)
		} else {
			messages = append(messages, a.messages...)
		}
		if p.lastWrite != before && p.lastWrite != nil {
			written = p.lastWrite
		}
	}

	count := g.ready.await(r)
	for p, held := range r.takeBackLostAnswer() {
		allowed.Messages = held
		acquireFrom(p)
	}
	if len(messages) > 0 {
		return messages, written, err
	}

	for ; count > 0 && !allowed.isSpent(); count-- {
		if p := g.ready.take(); p.id.Topic == request.Topic.ID && !p.isHidden() {
			acquireFrom(p)
		} else {
			g.ready.putBack(p)
		}
	}
	if allowed.isSpent() {
		r.changed.Set() // it has looked at as much as it may at once
	}
	return messages, written, err
}

func (r *Receiver) newTaker() *taker {
	g, request := r.group, r.request
	t := &taker{member: request.ID, lane: laneIDOf(r.lane), receive: request}
	t.lock = g.newLock(r.lockID, request.ID, request.LockDuration)
	t.lock.isTied = request.IsTied

	t.scheme.laneHeader = request.Topic.Config.LaneHeader
	if order := g.settings.order; order != OrderNone {
		t.scheme.orderHeader, t.scheme.ordersAll = request.OrderHeader, order == OrderAll || request.IsFIFO
	}
	return t
}

// takeBackLostAnswer makes the messages available that an earlier attempt of this receive still holds. It returns how many
// these are in each partition.
func (r *Receiver) takeBackLostAnswer() (held map[*partition]int64) {
	if r.request.AttemptID == "" {
		return nil
	}

	isLost := func(candidate run) bool { return candidate.lock != nil && candidate.lock.id == r.lockID }
	for p := range r.group.locked {
		if p.id.Topic != r.request.Topic.ID || !slices.ContainsFunc(p.runs, isLost) {
			continue
		}
		c, count := p.beginChange(), int64(0)
		for _, candidate := range c.takeRest() {
			if isLost(candidate) {
				count += candidate.count()
				c.handBack(candidate)
			} else {
				c.runs.add(candidate)
			}
		}
		if err := c.commit(); err == nil {
			put(&held, p, count)
		}
	}
	return held
}
