package amqp

import (
	"cmp"
	"crypto/rand"
	"errors"
	"math"
	"time"

	"github.com/penstockio/penstock/broker/internal/amqp/wire"
	"github.com/penstockio/penstock/broker/topic"
	"github.com/penstockio/penstock/internal/access"
)

// consumer is a subscription of a channel to a queue.
type consumer struct {
	channel                *channel
	queue                  *queue // nil for direct reply-to
	tag                    string
	member                 string // its id in the queue's group
	lane                   string
	isAutoAck, isExclusive bool

	// The channel's lock guards these.
	prefetch   int // 0: no limit
	prefetched int
}

func (ch *channel) consume(in *wire.Decoder) (err error) {
	var noLocal, noWait bool // RabbitMQ ignores no-local too
	a, c := ch.queueAt(readName(in)), &consumer{channel: ch}
	c.tag = cmp.Or(in.ShortString(), reservedPrefix+"ctag-"+rand.Text())
	in.Bits(&noLocal, &c.isAutoAck, &c.isExclusive, &noWait)
	c.lane = in.Table()[argLane].Text()
	if err := in.End(); err != nil {
		return err
	}
	if ch.consumerWith(c.tag) != nil {
		return wire.NotAllowed.Errorf("attempt to reuse consumer tag '%s'", c.tag)
	}

	register := func() {
		ch.mu.Lock()
		defer ch.mu.Unlock()
		ch.consumers[c.tag], c.prefetch = c, ch.consumerPrefetch
		ch.reply(noWait, ch.ok().ShortString(c.tag))
	}
	if a.name == replyQueue {
		return ch.consumeReplies(c, register)
	}

	defer ch.lockTopology()() // the queue must not be deleted as unused meanwhile
	if c.queue, err = ch.useQueue(access.Read, a); err != nil {
		return err
	}
	if t := c.queue.topic(); c.lane != "" && (t == nil || t.Config.LaneHeader == "" || len(c.lane) > math.MaxUint8) {
		return wire.PreconditionFailed.Errorf("%s needs a name of up to 255 bytes, and %s on topic %s",
			argLane, topic.LaneHeader, c.queue.topicName)
	}
	return c.queue.addConsumer(c, register)
}

func (ch *channel) consumerWith(tag string) *consumer {
	ch.mu.Lock()
	defer ch.mu.Unlock()
	return ch.consumers[tag]
}

func (ch *channel) cancel(in *wire.Decoder) error {
	tag, noWait := in.ShortString(), in.Bit()
	if err := in.End(); err != nil {
		return err
	}

	ch.mu.Lock()
	c := ch.consumers[tag]
	delete(ch.consumers, tag)
	ch.mu.Unlock()

	if c != nil {
		c.stop()
	}
	ch.reply(noWait, ch.ok().ShortString(tag))
	return nil
}

// stop removes the consumer from its queue. The caller has already removed it from its channel.
func (c *consumer) stop() {
	ch := c.channel
	if c.queue == nil {
		ch.conn.server.replyConsumers.Delete(ch.queueAt(ch.replyAddress))
		ch.replyAddress = ""
		return
	}
	c.queue.removeConsumer(c)
	ch.topology.deleteIfAbandoned(c.queue)
}

// notifyCancel removes the consumer from its channel, and sends basic.cancel if the client supports that. The caller
// removes the consumer from its queue.
func (c *consumer) notifyCancel() {
	ch := c.channel
	ch.mu.Lock()
	defer ch.mu.Unlock()

	if ch.consumers[c.tag] != c {
		return
	}

	delete(ch.consumers, c.tag)
	if ch.conn.wantsCancels {
		ch.send(wire.Begin(wire.BasicCancel).ShortString(c.tag).Bits(true))
	}
}

func (ch *channel) setPrefetch(in *wire.Decoder) error {
	size, count, isShared := in.Long(), int(in.Short()), in.Bit()
	if size != 0 {
		return wire.NotImplemented.Errorf("prefetch_size is not supported: use prefetch_count")
	}

	ch.mu.Lock()
	defer ch.mu.Unlock()
	if isShared {
		ch.sharedPrefetch = count
	} else {
		ch.consumerPrefetch = count
	}
	ch.send(ch.ok())
	ch.wakeQueuesLocked()
	return in.End()
}

func (ch *channel) wakeQueuesLocked() {
	for _, c := range ch.consumers {
		if c.queue != nil {
			c.queue.wake()
		}
	}
}

// credit returns how many messages the consumer can take now.
func (c *consumer) credit() int {
	c.channel.mu.Lock()
	defer c.channel.mu.Unlock()
	return c.creditLocked()
}

func (c *consumer) creditLocked() int {
	ch, client := c.channel, c.channel.conn
	if ch.consumers[c.tag] != c || client.ctx.Err() != nil {
		return 0
	}
	if name := c.queue.topicName; !client.user.IsAllowed(access.Read, access.Topic, name) {
		client.end(client.requireOn(access.Read, name))
		return 0
	}

	if until := client.pausedUntil.Load(); until > 0 && time.Now().UnixMilli() < until || !client.out.hasRoomFor(c.queue) {
		return 0
	}
	if c.isAutoAck {
		return maxTakenMessages
	}

	credit := int(maxUnsettled - client.unsettled.Load())
	if ch.sharedPrefetch > 0 {
		credit = min(credit, ch.sharedPrefetch-ch.prefetched)
	}
	// A higher prefetch count also applies to existing consumers. On servers that do not call themselves RabbitMQ,
	// Celery relies on that to go on while it holds scheduled tasks.
	if c.prefetch > 0 {
		credit = min(credit, max(c.prefetch, ch.consumerPrefetch)-c.prefetched)
	}
	return credit
}

// offer delivers a message if the consumer can take it, and reports whether it did.
func (c *consumer) offer(m held) bool {
	ch := c.channel
	ch.mu.Lock()
	defer ch.mu.Unlock()
	if c.creditLocked() <= 0 || !ch.conn.server.canSend(m.Size()) {
		return false
	}

	c.deliverLocked(m)
	if !c.isAutoAck {
		ch.holdLocked(delivery{c.queue, c, m.offset})
	}
	ch.conn.countDelivery(c.queue, m.Size())
	return true
}

func (c *consumer) deliverLocked(m held) {
	ch := c.channel
	ch.conn.out.deliver(ch.number, ch.appendEnvelopeLocked(wire.Begin(wire.BasicDeliver).ShortString(c.tag), m), m.Content)
}

// appendEnvelopeLocked assigns the next delivery tag, and appends the fields that basic.deliver and basic.get-ok share.
func (ch *channel) appendEnvelopeLocked(method wire.Encoder, m held) wire.Encoder {
	ch.lastTag++
	return method.LongLong(ch.lastTag).Bits(m.isRedelivered).ShortString(m.exchange).ShortString(m.routingKey)
}

func (c *conn) countDelivery(q *queue, size int) {
	c.server.metrics.delivered.Inc()
	c.server.Meter.CountFetched(q.topicName, size)
	if debt := c.charge(access.ConsumerByteRate, float64(size)); debt > 0 {
		c.pausedUntil.Store(time.Now().Add(debt).UnixMilli())
	}
}

func (ch *channel) get(in *wire.Decoder) error {
	c, a, isAutoAck := ch.conn, ch.queueAt(readName(in)), in.Bit()
	c.pay(access.ConsumerByteRate, 0)
	q, err := ch.useQueue(access.Read, a)
	if err := cmp.Or(in.End(), err); err != nil {
		return err
	}

	if c.unsettled.Load() >= maxUnsettled {
		return wire.PreconditionFailed.Errorf("the connection has %d unacknowledged messages", maxUnsettled)
	}

	messages, err := q.get()
	switch {
	case err != nil:
		return err
	case len(messages) == 0:
		ch.send(wire.Begin(wire.BasicGetEmpty).ShortString(""))
		return nil
	case !c.server.canSend(messages[0].Size()):
		return errors.Join(errNoMemory, q.release(offsetsOf(messages)))
	}

	m, left := messages[0], q.ready()
	c.countDelivery(q, m.Size())

	ch.mu.Lock()
	defer ch.mu.Unlock()
	c.out.send(ch.number, ch.appendEnvelopeLocked(ch.ok(), m).Long(uint32(left)), m.Content)
	if isAutoAck {
		c.acknowledged[q] = append(c.acknowledged[q], m.offset)
	} else {
		ch.holdLocked(delivery{queue: q, offset: m.offset})
	}
	return nil
}
