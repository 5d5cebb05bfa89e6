package amqp

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"github.com/penstockio/penstock/broker/batch"
	"github.com/penstockio/penstock/broker/internal/amqp/wire"
	"github.com/penstockio/penstock/broker/internal/records"
)

// These are the reasons for a dead letter, as RabbitMQ writes them into x-death.
const (
	reasonRejected  = "rejected"
	reasonExpired   = "expired"
	reasonMaxLength = "maxlen"
)

// reject dead-letters messages that a client has rejected. Channels keep only offsets, so it reads the records again.
func (q *queue) reject(offsets []int64) error {
	if !q.arguments[argDeadLetterExchange].Exists() {
		return q.group.Accept(offsets)
	}

	slices.Sort(offsets)
	for len(offsets) > 0 {
		count, err := q.rejectInFirstBatch(offsets)
		if err != nil {
			return err
		}
		offsets = offsets[count:]
	}
	return nil
}

// rejectInFirstBatch rejects the messages that share a batch with the first offset, and returns their number.
func (q *queue) rejectInFirstBatch(offsets []int64) (count int, err error) {
	defer q.lockForReading()()

	var dead []held
	err = records.WithBatch(context.Background(), q.server.Store, q.storage, offsets[0], func(b batch.Batch) error {
		return b.EachRaw(records.MaxDecompressed, func(r batch.Raw) error {
			if offset := b.BaseOffset() + int64(r.Delta); len(dead) < len(offsets) && offsets[len(dead)] == offset {
				dead = append(dead, held{message: q.messageOf(new(r.Clone())), offset: offset})
			}
			return nil
		})
	})

	switch {
	case err != nil:
		return 0, err
	case len(dead) == 0: // an administrator has deleted the record
		return 1, q.group.Accept(offsets[:1])
	}
	return len(dead), q.republish(dead, reasonRejected)
}

// deadLetter calls republish for messages that no client holds. After an error it requeues them.
func (q *queue) deadLetter(messages []held, reason string) error {
	if err := q.republish(messages, reason); err != nil {
		return errors.Join(err, q.group.HandBack(offsetsOf(messages)))
	}
	return nil
}

// republish publishes held messages to the queue's dead letter exchange, if it has one, and then removes them. It need
// not wait for the copies, since the log becomes durable in order.
func (q *queue) republish(messages []held, reason string) error {
	if len(messages) == 0 {
		return nil
	}

	if q.arguments[argDeadLetterExchange].Exists() {
		for _, m := range messages {
			if err := q.publishDeadLetter(m.message, reason); err != nil {
				return err
			}
		}
	}

	q.server.metrics.messages.WithLabelValues(reason).Add(float64(len(messages)))
	return q.group.Accept(offsetsOf(messages))
}

func (q *queue) publishDeadLetter(m *message, reason string) error {
	deaths := m.noteDeath(q.name, reason)
	m.exchange = q.arguments[argDeadLetterExchange].Text()
	if key := q.arguments[argDeadLetterKey]; key.Exists() {
		m.routingKey = key.Text()
		delete(m.decoded.Headers, "CC")
	}
	m.encodeProperties()

	record, size := m.record()
	targets := q.server.topology.route(q.sibling(kindExchange, m.exchange), m.routingKeys(), m.decoded.Headers)
	if len(targets) == 0 {
		q.noteDroppedLetter("the dead letter exchange is missing, or has no route for it")
	}
	for _, target := range targets {
		switch {
		case isCycle(deaths, target.name):
			q.noteDroppedLetter("it would circle for ever through the queue " + target.name)
		case target.isFull(0):
			q.noteDroppedLetter("the queue " + target.name + " is full")
		default:
			if err := errorOfAppend(target.append(size, record)); err != nil {
				return fmt.Errorf("writing a dead letter to %s: %w", target.address, err)
			}
		}
	}
	return nil
}

func (q *queue) noteDroppedLetter(cause string) {
	s := q.server
	s.metrics.messages.WithLabelValues("dropped").Inc()
	s.dropLog.Log(s.log, slog.LevelWarn, "dropping a dead letter", "queue", q.address.String(), "cause", cause)
}

// noteDeath adds the headers with which RabbitMQ describes a dead letter. It returns the deaths since the message was
// published, the latest first. A client that retries a message may publish the earlier ones again, and those make no cycle.
func (m *message) noteDeath(queueName, reason string) []wire.Value {
	if m.decoded.Headers == nil {
		m.decoded.Headers = wire.Table{}
	}

	headers := m.decoded.Headers
	death := wire.Table{"queue": wire.String(queueName), "reason": wire.String(reason), "exchange": wire.String(m.exchange)}
	for name, value := range death {
		headers["x-first-death-"+name] = cmp.Or(headers["x-first-death-"+name], value)
		headers["x-last-death-"+name] = value
	}

	death["time"] = wire.Time(time.Now())
	death["routing-keys"] = wire.Array(slices.Insert(headers["CC"].Array(), 0, wire.String(m.routingKey))...)
	if m.decoded.Has(wire.Expiration) {
		death["original-expiration"] = wire.String(m.decoded.Get(wire.Expiration))
		m.decoded.Delete(wire.Expiration)
	}

	deaths, own := make([]wire.Value, 1), 1
	for i, v := range headers["x-death"].Array() {
		if earlier := v.Table(); earlier["queue"] == death["queue"] && earlier["reason"] == death["reason"] {
			death = earlier
			continue
		}
		deaths = append(deaths, v)
		if i < m.ownDeaths {
			own++
		}
	}

	count, _ := death["count"].Int()
	death["count"] = wire.Int(count + 1)
	deaths[0] = death.Value()
	headers["x-death"] = wire.Array(deaths...)
	m.ownDeaths = own
	return deaths[:own]
}

// isCycle reports whether a dead letter would return to a queue although no client has rejected it on the way. Such a
// message would circle for ever.
func isCycle(deaths []wire.Value, queueName string) bool {
	for _, v := range deaths {
		switch death := v.Table(); {
		case death["reason"].Text() == reasonRejected:
			return false
		case death["queue"].Text() == queueName:
			return true
		}
	}
	return false
}
