package amqp

import (
	"crypto/rand"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/penstockio/penstock/broker/batch"
	"github.com/penstockio/penstock/broker/commitlog"
	"github.com/penstockio/penstock/broker/internal/amqp/wire"
	storage "github.com/penstockio/penstock/broker/internal/queue"
	"github.com/penstockio/penstock/broker/internal/store"
	"github.com/penstockio/penstock/broker/sharegroup"
	"github.com/penstockio/penstock/broker/topic"
)

// queue is an open queue.
type queue struct {
	*definition
	server    *Server
	group     *sharegroup.Queue
	topicName string
	storage   storage.ID
	owner     *conn // nil unless the queue is exclusive

	// firstNew is the first offset after the broker's start. Deliveries are not stored, so all earlier messages count
	// as redelivered.
	firstNew int64

	usedAt    atomic.Int64 // in Unix ms
	mayExpire atomic.Bool  // some message may have a time to live
	wakes     atomic.Int64 // that the dispatcher has not handled; it runs while there are any

	mu           sync.Mutex
	consumers    []*consumer
	hadConsumers bool
	turn         int   // the index of the consumer that is offered the next message
	freshFrom    int64 // messages from this offset on have not had a chance to be delivered
	headExpiry   int64 // of the first ready message, in Unix ms; 0: not known
	timer        *time.Timer
}

func newQueue(s *Server, d *definition, declarer *conn) (*queue, error) {
	t := s.Topics.GetByID(d.topicID)
	if t == nil {
		return nil, d.notFound()
	}

	q := &queue{definition: d, server: s, topicName: t.Name}
	q.storage, _ = t.QueueEvenIfClosed(0)
	bounds, err := s.Store.Bounds(q.storage)
	if err != nil {
		return nil, err
	}

	if d.isExclusive {
		q.owner = declarer
	}
	q.firstNew, q.freshFrom = bounds.HighWatermark, bounds.HighWatermark
	q.mayExpire.Store(bounds.HighWatermark > bounds.LogStart || d.arguments[argMessageTTL].Exists())
	q.noteUse()
	q.group, err = s.ShareGroups.OpenQueue(t, d.user)
	return q, err
}

// topic returns the queue's topic, or nil if that was deleted.
func (q *queue) topic() *topic.Topic { return q.server.Topics.GetByID(q.topicID) }

func (q *queue) noteUse() { q.usedAt.Store(time.Now().UnixMilli()) }

func (q *queue) ready() int64 {
	durable, _ := q.group.Ready()
	return durable
}

func (q *queue) consumerCount() int {
	q.mu.Lock()
	defer q.mu.Unlock()
	return len(q.consumers)
}

// isAbandoned reports whether the queue has lost its topic or its owner, or is to be deleted for lack of consumers.
func (q *queue) isAbandoned() bool {
	if q.topic() == nil || q.owner != nil && q.owner.ctx.Err() != nil {
		return true
	}

	idle, expires := q.arguments[argExpires].Int()
	hasExpired := expires && time.Now().UnixMilli() >= q.usedAt.Load()+idle
	if !hasExpired && !q.isAutoDelete {
		return false
	}

	q.mu.Lock()
	defer q.mu.Unlock()
	return len(q.consumers) == 0 && (hasExpired || q.hadConsumers)
}

// isFull reports whether the queue must reject another message because of x-max-length. collected is the number of
// messages that the publisher has buffered for the queue.
func (q *queue) isFull(collected int) bool {
	limit, isLimited := q.arguments[argMaxLength].Int()
	if !isLimited || q.arguments[argOverflow].Text() != rejectPublish {
		return false
	}
	durable, pending := q.group.Ready()
	return durable+pending+int64(collected) >= limit
}

// append appends records, which have at most size bytes together, as one batch.
func (q *queue) append(size int, records ...batch.Record) *store.PendingAppend {
	s := q.server
	b := batch.Encode(make([]byte, 0, batch.HeaderSize+size), time.Now().UnixMilli(), records...)
	pending := s.Store.Append(store.Durable, store.Entry{Kind: commitlog.KindData, Queue: q.storage, Batch: b})
	if pending.Err() == nil {
		s.Meter.CountProduced(q.topicName, len(records), len(b))
		s.Transit.NoteAppended(len(b))
	}
	return pending
}

// addConsumer adds a consumer, and calls onAdded before the consumer can get a message.
func (q *queue) addConsumer(c *consumer, onAdded func()) error {
	q.mu.Lock()
	defer q.mu.Unlock()
	if len(q.consumers) > 0 && (c.isExclusive || q.consumers[0].isExclusive) {
		return wire.AccessRefused.Errorf("%s in exclusive use", q.address)
	}

	client := c.channel.conn
	c.member = rand.Text()
	member := sharegroup.Member{ID: c.member, Lane: c.lane}
	member.ClientID, member.ClientHost = client.name, client.user.Address.String()
	if err := q.group.Join(member); err != nil {
		return err
	}

	q.consumers, q.hadConsumers = append(q.consumers, c), true
	onAdded()
	q.wake()
	return nil
}

func (q *queue) removeConsumer(c *consumer) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.consumers = slices.DeleteFunc(q.consumers, func(other *consumer) bool { return other == c })
	q.group.Leave(c.member)
	q.noteUse()
	q.wake()
}

// cancelConsumers tells the consumers that the queue was deleted.
func (q *queue) cancelConsumers() {
	q.mu.Lock()
	defer q.mu.Unlock()
	for _, c := range q.consumers {
		q.group.Leave(c.member)
		c.notifyCancel()
	}
	q.consumers = nil
	q.wakeAt(never)
}

// release makes held messages ready again.
func (q *queue) release(offsets []int64) error {
	q.mu.Lock()
	defer q.mu.Unlock()
	defer q.wake()
	q.headExpiry = 0
	return q.group.Release(offsets)
}

func (q *queue) purge() (int64, error) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.headExpiry = 0
	return q.group.Purge()
}
