package amqp

import (
	"cmp"
	"errors"
	"sync"
	"time"

	"github.com/penstockio/penstock/broker/batch"
	"github.com/penstockio/penstock/broker/internal/amqp/wire"
	"github.com/penstockio/penstock/broker/internal/store"
	"github.com/penstockio/penstock/internal/brokerinfo/producers"
)

const (
	// An appender collects at most this much before it appends.
	maxCollectedBytes    = 64 << 10
	maxCollectedMessages = 512

	// maxFlushes is how many flushes of a connection may wait for the disk.
	maxFlushes = 128
)

var errQueueFull = errors.New("the queue has reached x-max-length")

// appender collects the messages of a connection into one record batch for each queue, and confirms them in their
// order. Only the goroutine that reads the connection calls its methods.
type appender struct {
	conn        *conn
	open        *flush // nil: nothing is collected
	flushes     chan *flush
	unconfirmed sync.WaitGroup
}

// flush is a group of messages that are appended together.
type flush struct {
	began    time.Time
	size     int
	parts    map[*queue]*part
	confirms []confirm
}

// part holds the records of a flush that go to one queue.
type part struct {
	records     []batch.Record
	count, size int
	pending     *store.PendingAppend
	err         error
}

// confirm is a pending publisher confirm for one message.
type confirm struct {
	channel    uint16
	tag        uint64 // 0: the channel is not in confirm mode
	parts      []*part
	isRejected bool // by a full queue
}

func (a *appender) start(c *conn) {
	a.conn, a.flushes = c, make(chan *flush, maxFlushes)
	go func() {
		for f := range a.flushes {
			c.sendConfirms(f)
			a.unconfirmed.Done()
		}
	}()
}

func (a *appender) stop() {
	a.sync()
	close(a.flushes)
}

// sync returns when all messages so far are confirmed.
func (a *appender) sync() {
	a.flush()
	a.unconfirmed.Wait()
}

func (a *appender) add(m *message, queues []*queue, outcome confirm) error {
	record, size := m.record()
	for _, q := range queues {
		if t := q.topic(); t != nil && batch.HeaderSize+size > t.Config.MaxMessageBytes {
			err := wire.PreconditionFailed.Errorf("message size %d is larger than max.message.bytes of topic %s", size, t.Name)
			a.conn.noteWrite(producers.Write{Topic: t.Name, Err: err})
			return err
		}
	}

	if size >= maxCollectedBytes {
		a.flush()
	}
	if a.open == nil {
		a.open = &flush{began: time.Now(), parts: map[*queue]*part{}}
	}

	f := a.open
	for _, q := range queues {
		p := f.parts[q]
		if p == nil {
			p = new(part)
		}
		if q.isFull(p.count) {
			outcome.isRejected = true
			a.conn.noteWrite(producers.Write{Topic: q.topicName, Err: errQueueFull})
			continue
		}

		if m.decoded.Has(wire.Expiration) {
			q.mayExpire.Store(true)
		}
		p.records, p.count, p.size = append(p.records, record), p.count+1, p.size+size
		f.parts[q], f.size = p, f.size+size
		outcome.parts = append(outcome.parts, p)
	}

	f.confirms = append(f.confirms, outcome)
	if f.size >= maxCollectedBytes || len(f.confirms) >= maxCollectedMessages {
		a.flush()
	}
	return nil
}

// flush appends what is collected. It waits while the disk is behind, which slows the publisher down.
func (a *appender) flush() {
	f := a.open
	if f == nil {
		return
	}

	began := time.Now()
	for q, p := range f.parts {
		p.pending, p.records = q.append(p.size, p.records...), nil
	}

	a.open = nil
	a.unconfirmed.Add(1)
	a.flushes <- f
	a.conn.extendDeadlines(time.Since(began))
}

// errorOfAppend returns the error of an append, as far as it is known yet. It ignores that the queue was deleted meanwhile.
func errorOfAppend(pending *store.PendingAppend) error {
	if err := pending.Err(); err != nil {
		return err
	}
	if err := pending.Results()[0].Err; !errors.Is(err, store.ErrNoQueue) {
		return err
	}
	return nil
}

// sendConfirms waits until a flush is durable, and tells the publisher. A publisher without confirms can learn of a
// failure only by losing its connection.
func (c *conn) sendConfirms(f *flush) {
	for q, p := range f.parts {
		<-p.pending.Done()
		p.err = errorOfAppend(p.pending)
		c.server.logFailure("storing messages", p.err)
		c.noteWrite(producers.Write{Topic: q.topicName, Records: p.count, Bytes: p.size, Began: f.began, Err: p.err})
	}

	for _, outcome := range f.confirms {
		var err error
		for _, p := range outcome.parts {
			err = cmp.Or(err, p.err)
		}

		method := wire.BasicAck
		if err != nil || outcome.isRejected {
			method = wire.BasicNack
		}

		if outcome.tag != 0 {
			c.out.send(outcome.channel, wire.Begin(method).LongLong(outcome.tag).Bits())
		} else if err != nil {
			c.end(wire.ResourceError.Errorf("a message could not be stored: %v", err))
		}
	}
}

func (c *conn) noteWrite(w producers.Write) {
	c.server.Producers.Note(producers.Client{ID: c.name, User: c.user.User, Protocol: "amqp"}, w)
}
