package amqp

import (
	"cmp"
	"errors"

	"github.com/penstockio/penstock/broker/internal/amqp/wire"
	"github.com/penstockio/penstock/broker/internal/store"
)

// delivery is a message that a client has yet to acknowledge or reject.
type delivery struct {
	queue    *queue
	consumer *consumer // nil for basic.get
	offset   int64
}

// holdLocked records an unsettled delivery under the last delivery tag.
func (ch *channel) holdLocked(d delivery) {
	if len(ch.deliveries) == 0 {
		ch.settledThrough = ch.lastTag - 1
	}
	ch.deliveries[ch.lastTag] = d
	ch.countLocked(d, 1)
}

func (ch *channel) countLocked(d delivery, sign int) {
	ch.conn.unsettled.Add(int64(sign))
	if d.consumer != nil {
		d.consumer.prefetched += sign
		ch.prefetched += sign
	}
}

// takeDeliveries removes and returns the delivery with a tag. With isMultiple it does so for all deliveries up to the
// tag, and the tag 0 means all of them.
func (ch *channel) takeDeliveries(tag uint64, isMultiple bool) (taken []delivery, err error) {
	ch.mu.Lock()
	defer ch.mu.Unlock()
	if _, exists := ch.deliveries[tag]; !exists && (tag != 0 || !isMultiple) {
		return nil, wire.PreconditionFailed.Errorf("unknown delivery tag %d", tag)
	}

	first, last := tag, cmp.Or(tag, ch.lastTag)
	if isMultiple {
		first, ch.settledThrough = ch.settledThrough+1, last
	}
	for tag := first; tag <= last && len(ch.deliveries) > 0; tag++ {
		if d, exists := ch.deliveries[tag]; exists {
			taken = append(taken, d)
			delete(ch.deliveries, tag)
		}
	}
	return taken, nil
}

// restoreCredit releases the prefetch credit of settled deliveries.
func (ch *channel) restoreCredit(settled []delivery) {
	ch.mu.Lock()
	defer ch.mu.Unlock()
	for _, d := range settled {
		ch.countLocked(d, -1)
	}
	if ch.sharedPrefetch > 0 {
		ch.wakeQueuesLocked()
	}
}

// settle handles basic.ack, basic.nack and basic.reject.
func (ch *channel) settle(in *wire.Decoder) error {
	var isMultiple, requeues bool
	c, tag := ch.conn, in.LongLong()
	if c.method == wire.BasicReject {
		in.Bits(&requeues)
	} else {
		in.Bits(&isMultiple, &requeues)
	}
	if err := in.End(); err != nil {
		return err
	}

	switch taken, err := ch.takeDeliveries(tag, isMultiple); {
	case err != nil:
		return err
	case c.method == wire.BasicAck:
		addOffsets(c.acknowledged, taken)
		ch.restoreCredit(taken)
		return nil
	case requeues:
		return ch.giveBack(taken, (*queue).release)
	default:
		return ch.giveBack(taken, (*queue).reject)
	}
}

func addOffsets(byQueue map[*queue][]int64, deliveries []delivery) {
	for _, d := range deliveries {
		byQueue[d.queue] = append(byQueue[d.queue], d.offset)
	}
}

// giveBack requeues or rejects deliveries. The credit comes back last, so that no later message overtakes them.
func (ch *channel) giveBack(deliveries []delivery, settle func(*queue, []int64) error) error {
	byQueue := map[*queue][]int64{}
	addOffsets(byQueue, deliveries)
	err := settleAll(byQueue, settle)

	ch.restoreCredit(deliveries)
	for q := range byQueue {
		q.wake()
	}
	return err
}

// settleAll settles messages of several queues. Those for which that fails are requeued, since no channel has them.
func settleAll(byQueue map[*queue][]int64, settle func(*queue, []int64) error) (failure error) {
	for q, offsets := range byQueue {
		if err := settle(q, offsets); err != nil && !errors.Is(err, store.ErrNoQueue) {
			failure = refusalOf(errors.Join(err, q.release(offsets)))
		}
	}
	return failure
}

// flushAcknowledgements removes the acknowledged messages, with one record for each queue. It first appends what the
// client has published, so that a crash can't keep an acknowledgement and lose a message that came before it.
func (c *conn) flushAcknowledgements() error {
	c.appender.flush()
	defer clear(c.acknowledged)
	return settleAll(c.acknowledged, func(q *queue, offsets []int64) error {
		defer q.wake()
		return q.group.Accept(offsets)
	})
}

func (ch *channel) requeueAll() {
	const isMultiple = true
	taken, _ := ch.takeDeliveries(0, isMultiple) // this tag is always valid
	ch.conn.server.logFailure("requeuing messages", ch.giveBack(taken, (*queue).release))
}

func (ch *channel) recover(in *wire.Decoder) error {
	if requeues := in.Bit(); !requeues {
		return wire.NotImplemented.Errorf("requeue=false")
	}
	ch.requeueAll()
	ch.send(ch.ok())
	return in.End()
}
