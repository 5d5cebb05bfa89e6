package parked

import (
	"errors"
	"fmt"

	"github.com/penstockio/penstock/broker/commitlog"
	"github.com/penstockio/penstock/broker/internal/queue"
	"github.com/penstockio/penstock/broker/internal/store"
	"github.com/penstockio/penstock/broker/topic"
)

const (
	// spareBytes is how much the hidden queue may hold beyond twice the bytes of its messages.
	spareBytes = 32 << 20

	// freeInterval is the time in ms between two looks for space. Each may move the log start, which the index does not
	// want often.
	freeInterval = 10_000

	// movePause is the time in ms between two pages that are moved, which leaves the disk to clients.
	movePause = 50
)

// freeSpace removes what is no longer needed from the index and from the hidden queue.
func (c *Coordinator) freeSpace(now int64) (next int64, err error) {
	if err := c.dropDeletedTopics(); err != nil {
		return now, err
	}
	for again := now; again == now && c.ctx.Err() == nil; {
		if again, err = c.forgetDecisions(now); err != nil {
			return now, err
		}
	}

	start, err := c.trim()
	if err != nil {
		return now, err
	}
	size, err := c.store.Size(queue.Parked)
	if needed, _ := c.tally.totals(); err != nil || size <= 2*needed.bytes+c.spareBytes {
		return now + freeInterval, err
	}
	return now + movePause, c.moveOldest(start)
}

// dropDeletedTopics drops the messages whose topics are gone.
func (c *Coordinator) dropDeletedTopics() error {
	isDeleted := map[topic.ID]bool{}
	for key := range c.tally.counts() {
		if c.topics.GetByID(key.topic) == nil {
			isDeleted[key.topic] = true
		}
	}

	from := int64(0)
	for hasMore := len(isDeleted) > 0; hasMore && c.ctx.Err() == nil; {
		p, err := c.claimPage(numberKey(keyByOffset, from), numberKey(keyByOffset, never), func(e entry) verdict {
			if from = e.offset; !isDeleted[e.topic] {
				return skip
			}
			return take
		})
		if err != nil {
			return err
		}

		err = c.drop(&record{removed: p.entries})
		c.release(p)
		if err != nil {
			return err
		}
		c.metrics.count(outcomeTopicDeleted, len(p.entries))
		hasMore = p.isCut && len(p.ids) > 0
	}
	return nil
}

// trim moves the log start of the hidden queue to its first message, and returns it.
func (c *Coordinator) trim() (start int64, err error) {
	// The bounds are read first. The index has the entries of all that is below their high watermark.
	bounds, err := c.store.Bounds(queue.Parked)
	if err != nil {
		return 0, err
	}

	start = bounds.HighWatermark
	err = c.scanMessages(bounds.LogStart, func(e entry) bool {
		start = min(start, e.offset)
		return false
	})
	if err != nil {
		return 0, err
	}
	return c.store.DeleteRecords(queue.Parked, start)
}

// moveOldest copies a page of the messages from an offset on to the end of the hidden queue.
func (c *Coordinator) moveOldest(from int64) error {
	p, err := c.claimPage(numberKey(keyByOffset, from), numberKey(keyByOffset, never), func(entry) verdict { return take })
	if err != nil {
		return err
	}
	defer c.release(p)

	messages, release, err := c.read(p.entries)
	if err != nil {
		return err
	}
	defer release()

	for i := range messages {
		if err := messages[i].err; err != nil && !errors.Is(err, errLost) {
			return fmt.Errorf("reading a message of topic %s: %w", c.topicName(messages[i].topic), err)
		}
	}

	r, pending, err := c.appendMoved(messages)
	if err == nil && pending != nil {
		if err = pending.Wait(); err == nil {
			c.tally.note(r)
			c.metrics.count(outcomeMoved, len(r.added))
		}
	}
	return err
}

// appendMoved appends the copies of messages, and the record that says where they are. It appends nothing for no messages.
func (c *Coordinator) appendMoved(messages []stored) (*record, *store.PendingAppend, error) {
	c.appendMu.Lock()
	defer c.appendMu.Unlock()

	bounds, err := c.store.Bounds(queue.Parked)
	if err != nil || len(messages) == 0 {
		return nil, nil, err
	}

	r := new(record)
	var appended []store.Entry
	for i := range messages {
		m := &messages[i]
		if m.err != nil {
			c.noteLost(m.entry)
			r.removed = append(r.removed, m.entry)
			continue
		}

		moved := m.entry
		moved.offset = bounds.End + int64(len(appended))
		r.replace(m.entry, moved)
		appended = append(appended, hiddenEntry(m.batch))
	}
	appended = append(appended, store.Entry{Kind: commitlog.KindParked, Payload: r.encode()})
	return r, c.store.Append(store.Durable, appended...), nil
}
