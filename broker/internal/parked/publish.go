package parked

import (
	"github.com/penstockio/penstock/broker/batch"
	"github.com/penstockio/penstock/broker/internal/queue"
	"github.com/penstockio/penstock/broker/topic"
)

// maxCopyBytes is up to which size the messages for a partition share a batch. A consumer's request reads whole batches.
const maxCopyBytes = 64 << 10

// publishDue publishes a page of the messages whose time has come, and one for each topic that was closed and is open again.
func (c *Coordinator) publishDue(now int64) (next int64, err error) {
	publish := func(entries []entry) error { return c.publish(entries, now) }

	next = now + tick
	for _, id := range c.tally.topicsWith(Blocked) {
		if t := c.topics.GetByID(id); t == nil || t.WritablePartitions == 0 {
			continue
		}
		again, err := c.workOff(schedule{Blocked, id}, never, now, publish)
		if err != nil {
			return now, err
		}
		next = min(next, max(again, now+1)) // the store may know before the topic that it is closed
	}

	again, err := c.workOff(schedule{state: Delayed}, now, now, publish)
	return min(next, again), err
}

// publish publishes delayed or blocked messages in one append.
func (c *Coordinator) publish(entries []entry, now int64) error {
	messages, release, err := c.read(entries)
	if err != nil {
		return err
	}
	defer release()

	copies := copier{now: c.now()}
	others := new(change)
	for i := range messages {
		m := &messages[i]
		t := c.topics.GetByID(m.topic)
		switch {
		case t == nil:
			c.metrics.count(outcomeTopicDeleted, 1)
			others.removed = append(others.removed, m.entry)
		case m.err != nil:
			c.setAside(&others.record, m, Delayed, now)
		case t.WritablePartitions == 0 || m.state == Delayed && c.tally.has(m.topic, Blocked):
			others.replace(m.entry, m.with(Blocked, m.time))
		default:
			copies.add(t, m)
		}
	}

	changes, err := copies.finish()
	if err == nil {
		err = c.write(append(changes, others)...)
	}
	if err != nil {
		return err
	}
	return c.write(c.concludePublishing(changes))
}

// concludePublishing counts what was published. It returns the change that blocks the messages which were refused, because
// their partition was closed or deleted at the last moment.
func (c *Coordinator) concludePublishing(changes []*change) *change {
	blocking := new(change)
	now := c.now()
	for _, change := range changes {
		for _, e := range change.removed {
			if !change.isRefused {
				c.metrics.notePublished(now - e.time)
			} else if e.state == Delayed {
				blocking.replace(e, e.with(Blocked, e.time))
			}
		}
	}
	return blocking
}

// copier puts the copies of messages into batches for their partitions.
type copier struct {
	now     int64 // the timestamp of the copies
	batches []*copyBatch
	filling map[queue.ID]*copyBatch
}

type copyBatch struct {
	change
	builder batch.Builder
	size    int64 // at most
}

// add adds a message for a topic that has a writable partition. If the message's own is closed, another one takes it.
func (c *copier) add(t *topic.Topic, m *stored) {
	q, _ := t.Queue(m.partition % t.WritablePartitions)

	b := c.filling[q]
	if b == nil || b.size+m.size > min(maxCopyBytes, int64(t.Config.MaxMessageBytes)) {
		if c.filling == nil {
			c.filling = map[queue.ID]*copyBatch{}
		}
		b = &copyBatch{change: change{queue: q}}
		c.batches, c.filling[q] = append(c.batches, b), b
	}

	record := m.record
	record.Time = c.now
	b.builder.AddRaw(record)
	b.size += m.size
	b.removed = append(b.removed, m.entry)
}

// finish returns a change for each batch.
func (c *copier) finish() (changes []*change, err error) {
	for _, b := range c.batches {
		if b.copies, err = b.builder.Build(); err != nil {
			return nil, err
		}
		b.copies.SetAppendTime(c.now)
		changes = append(changes, &b.change)
	}
	return changes, nil
}
