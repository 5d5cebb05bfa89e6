package amqp

import (
	"cmp"
	"errors"
	"time"

	"github.com/penstockio/penstock/broker/batch"
	"github.com/penstockio/penstock/broker/internal/store"
	"github.com/penstockio/penstock/broker/sharegroup"
)

const (
	// A dispatcher takes at most this much from the group at once.
	maxTakenMessages = 256
	maxTakenBytes    = 128 << 10

	// retryDelay is how long a dispatcher waits before it retries messages that it could not deliver. Nothing wakes it
	// when throttling ends, memory becomes free, or a lane stops lingering.
	retryDelay = 500 * time.Millisecond
)

// held is a message that was taken from the group.
type held struct {
	*message
	offset        int64
	isRedelivered bool
}

func offsetsOf(messages []held) []int64 {
	offsets := make([]int64, len(messages))
	for i, m := range messages {
		offsets[i] = m.offset
	}
	return offsets
}

// wake makes the dispatcher look at the queue. It does not block.
func (q *queue) wake() {
	if q.wakes.Add(1) == 1 {
		q.server.spawn(q.dispatch)
	}
}

// wakeAt replaces the queue's timer. The time is in Unix ms.
func (q *queue) wakeAt(at int64) {
	if q.timer != nil {
		q.timer.Stop()
	}
	if at != never {
		q.timer = time.AfterFunc(time.Until(time.UnixMilli(at)), q.wake)
	}
}

func (q *queue) dispatch() {
	s := q.server
	for s.draining.Err() == nil {
		wakes := q.wakes.Load()
		hasMore, err := q.dispatchOnce()
		s.logFailure("delivering messages", err)
		if (err != nil || !hasMore) && q.wakes.Add(-wakes) == 0 {
			return
		}
	}
}

// dispatchOnce delivers some messages. If no consumer can take more, it drops expired and surplus messages.
func (q *queue) dispatchOnce() (hasMore bool, err error) {
	defer q.lockForReading()()
	bounds, err := q.server.Store.Bounds(q.storage)
	if err != nil {
		return false, err
	}

	for lane, credit := range q.creditOfLanes() {
		laneHasMore, laneErr := q.deliver(lane, credit)
		hasMore, err = hasMore || laneHasMore, cmp.Or(err, laneErr)
	}
	if !hasMore && err == nil {
		q.freshFrom = bounds.HighWatermark
		hasMore, err = q.trim()
	}

	next := cmp.Or(q.headExpiry, never)
	if err != nil || len(q.consumers) > 0 && q.ready() > 0 {
		next = min(next, time.Now().Add(retryDelay).UnixMilli())
	}
	q.wakeAt(next)
	return hasMore, err
}

// lockForReading locks the queue, and waits for a turn at reading messages into memory.
func (q *queue) lockForReading() (unlock func()) {
	q.mu.Lock()
	q.server.readers <- struct{}{}
	return func() {
		<-q.server.readers
		q.mu.Unlock()
	}
}

func (q *queue) activeConsumers() []*consumer {
	if q.arguments[argSingleConsumer].IsTrue() {
		return q.consumers[:min(1, len(q.consumers))]
	}
	return q.consumers
}

// creditOfLanes returns how many messages the consumers of each lane can take now.
func (q *queue) creditOfLanes() map[string]int {
	credits := map[string]int{}
	for _, c := range q.activeConsumers() {
		if credits[c.lane] >= maxTakenMessages {
			continue
		}
		if credit := c.credit(); credit > 0 {
			credits[c.lane] += credit
		}
	}
	return credits
}

// take acquires the next messages of a lane, and dead-letters those among them that have expired. A fresh message never
// counts as expired, so that a time to live of 0 means "deliver at once or drop".
func (q *queue) take(lane string, count int) (alive []held, hasMore bool, err error) {
	t := q.topic()
	if t == nil {
		return nil, false, store.ErrNoQueue
	}

	q.headExpiry = 0
	taken, hasMore, err := q.group.Take(sharegroup.Take{
		Messages:   min(count, maxTakenMessages),
		Bytes:      maxTakenBytes,
		LaneHeader: t.Config.LaneHeader,
		Lane:       lane,
	})
	if err != nil {
		return nil, false, err
	}

	var expired []held
	now := time.Now().UnixMilli()
	for _, m := range taken {
		h := held{q.messageOf(&m.Record), m.Offset, m.Deliveries > 1 || m.Offset < q.firstNew}
		isFresh := m.Offset >= q.freshFrom && !h.isRedelivered
		if !isFresh && q.expiryOf(h.message, m.Record.Time) <= now {
			expired = append(expired, h)
		} else {
			alive = append(alive, h)
		}
	}

	if err := q.deadLetter(expired, reasonExpired); err != nil {
		return nil, false, errors.Join(err, q.group.HandBack(offsetsOf(alive)))
	}
	return alive, hasMore, nil
}

// deliver offers up to count messages to the consumers of a lane.
func (q *queue) deliver(lane string, count int) (hasMore bool, err error) {
	messages, hasMore, err := q.take(lane, count)
	var done []int64
	for i, m := range messages {
		c := q.offer(lane, m)
		if c == nil {
			hasMore, err = false, q.group.HandBack(offsetsOf(messages[i:]))
			break
		}
		if c.isAutoAck {
			done = append(done, m.offset)
		}
	}
	return hasMore, errors.Join(err, q.group.Accept(done))
}

// offer delivers a message to the next consumer of a lane that can take it, and returns that consumer or nil.
func (q *queue) offer(lane string, m held) *consumer {
	consumers := q.activeConsumers()
	for range consumers {
		q.turn %= len(consumers)
		c := consumers[q.turn]
		q.turn++
		if c.lane == lane && c.offer(m) {
			return c
		}
	}
	return nil
}

// trim dead-letters the first messages while the queue is too long, or while they have expired. As in RabbitMQ, an
// expired message waits until it is the first.
func (q *queue) trim() (hasMore bool, err error) {
	if limit, isLimited := q.arguments[argMaxLength].Int(); isLimited && q.arguments[argOverflow].Text() != rejectPublish {
		if surplus := q.ready() - limit; surplus > 0 {
			return q.dropWhile(surplus, reasonMaxLength, func(*batch.Raw) bool { return true })
		}
	}

	now := time.Now().UnixMilli()
	if !q.mayExpire.Load() || now < q.headExpiry {
		return false, nil
	}
	return q.dropWhile(maxTakenMessages, reasonExpired, func(r *batch.Raw) bool {
		expiry := q.expiryOf(q.messageOf(r), r.Time)
		if expiry > now {
			q.headExpiry = expiry
		}
		return expiry <= now
	})
}

func (q *queue) dropWhile(most int64, reason string, isDead func(*batch.Raw) bool) (hasMore bool, err error) {
	q.headExpiry = 0
	taken, hasMore, err := q.group.Take(sharegroup.Take{
		Messages: int(min(most, maxTakenMessages)),
		Bytes:    maxTakenBytes,
		While:    func(offset int64, r *batch.Raw) bool { return offset < q.freshFrom && isDead(r) },
	})

	dead := make([]held, len(taken))
	for i, m := range taken {
		dead[i] = held{message: q.messageOf(&m.Record), offset: m.Offset}
	}
	return hasMore, errors.Join(err, q.deadLetter(dead, reason))
}

// get acquires the first message for basic.get. It returns no message if the queue is empty.
func (q *queue) get() (messages []held, err error) {
	q.noteUse()
	for hasMore := true; hasMore && err == nil; { // consumers and the length limit come first
		hasMore, err = q.dispatchOnce()
		hasMore = hasMore && q.consumerCount() == 0
	}

	defer q.wake() // another message is the first now, and may expire sooner
	for hasMore := true; hasMore && err == nil && len(messages) == 0; {
		unlock := q.lockForReading()
		messages, hasMore, err = q.take("", 1)
		unlock()
	}
	return messages, err
}
