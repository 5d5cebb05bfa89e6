package parked

import (
	"cmp"
	"errors"
	"fmt"
	"hash/crc32"
	"math/rand/v2"
	"time"

	"github.com/penstockio/penstock/broker/batch"
	"github.com/penstockio/penstock/broker/commitlog"
	"github.com/penstockio/penstock/broker/internal/queue"
	"github.com/penstockio/penstock/broker/internal/store"
	"github.com/penstockio/penstock/broker/topic"
)

// The reasons for which Park refuses messages, beside the errors of the store.
var (
	ErrLimit      = errors.New("too many delayed and transactional messages are waiting")
	ErrTooDistant = errors.New("the delivery time is too far ahead")
)

// Sender stands for the client that has sent a message. Two clients may have the same.
type Sender uint32

// SenderOf returns the Sender of a client.
func SenderOf(clientID string) Sender { return Sender(crc32.ChecksumIEEE([]byte(clientID))) }

// Request is a message to be parked.
type Request struct {
	Batch     batch.Batch // with one record, not compressed
	Partition int32

	// DeliverAt is the time at which a delayed message is published, in Unix ms. It is 0 for a transactional message.
	DeliverAt int64

	// Of a transactional message.
	FirstCheck time.Duration // 0: Config.CheckInterval
	Sender     Sender
}

// Park stores messages for a topic, all of them or none. It returns when they are durable.
func (c *Coordinator) Park(t *topic.Topic, requests ...Request) ([]Handle, error) {
	entries, err := c.newEntries(t, requests)
	if err != nil {
		return nil, err
	}
	if err := c.openQueue(); err != nil {
		return nil, err
	}

	pending, err := c.appendNew(entries, requests)
	if err != nil {
		return nil, err
	}
	if err := pending.Wait(); err != nil {
		c.tally.add(-1, entries...)
		return nil, err
	}
	c.tally.noteScheduled(entries)
	c.metrics.count(outcomeParked, len(entries))

	handles := make([]Handle, len(entries))
	for i := range entries {
		handles[i] = entries[i].Handle
	}
	return handles, nil
}

// newEntries returns the entries of requests, without their ids and offsets.
func (c *Coordinator) newEntries(t *topic.Topic, requests []Request) ([]entry, error) {
	now := c.now()
	entries := make([]entry, len(requests))
	for i, r := range requests {
		e := entry{
			Handle:    Handle{nonce: rand.Uint64()},
			topic:     t.ID,
			partition: r.Partition,
			size:      int64(len(r.Batch)),
			sender:    r.Sender,
		}

		switch {
		case e.size+entryOverhead > c.cfg.MaxAppendBytes: // it could be parked, but not published
			return nil, fmt.Errorf("parking a message of %d bytes: %w", e.size, store.ErrTooLarge)
		case r.DeliverAt > now+c.cfg.MaxDelay.Milliseconds():
			return nil, fmt.Errorf("%w: the limit is rocketmq.timer.max.delay.ms=%d", ErrTooDistant, c.cfg.MaxDelay.Milliseconds())
		case r.DeliverAt > 0:
			entries[i] = e.with(Delayed, r.DeliverAt)
		default:
			entries[i] = e.with(Undecided, now+cmp.Or(r.FirstCheck, c.cfg.CheckInterval).Milliseconds())
		}
	}
	return entries, nil
}

// openQueue creates the hidden queue, unless it exists, and starts the jobs. Creating it twice does no harm.
func (c *Coordinator) openQueue() error {
	if !c.hasQueue() {
		keepAll := store.Policy{RetentionMs: -1, RetentionBytes: -1}
		if err := c.store.Append(store.Durable, store.AppendOpenEntries(nil, keepAll, queue.Parked)...).Wait(); err != nil {
			return err
		}
	}
	c.runJobs()
	return nil
}

// appendNew gives entries their ids and appends them. They count for the limits from then on.
func (c *Coordinator) appendNew(entries []entry, requests []Request) (*store.PendingAppend, error) {
	c.appendMu.Lock()
	defer c.appendMu.Unlock()

	bounds, err := c.store.Bounds(queue.Parked)
	if err != nil {
		return nil, err
	}
	total, _ := c.tally.totals()
	appended := make([]store.Entry, 0, len(entries)+1)
	for i := range entries {
		e := &entries[i]
		e.id, e.offset = bounds.End+int64(i), bounds.End+int64(i)
		total = amount{total.messages + 1, total.bytes + e.size}
		appended = append(appended, hiddenEntry(requests[i].Batch))
	}
	if err := c.checkLimits(total); err != nil {
		c.metrics.count(outcomeRefused, len(entries))
		return nil, err
	}

	c.tally.add(+1, entries...)
	r := record{added: entries}
	return c.store.Append(store.Durable, append(appended, store.Entry{Kind: commitlog.KindParked, Payload: r.encode()})...), nil
}

// hiddenEntry returns what appends a message to the hidden queue. That queue is never closed or dropped, so it refuses none.
func hiddenEntry(b batch.Batch) store.Entry {
	return store.Entry{Kind: commitlog.KindData, Queue: queue.Parked, Batch: b}
}

func (c *Coordinator) checkLimits(total amount) error {
	switch {
	case total.messages > c.cfg.MaxMessages:
		return fmt.Errorf("%w: the limit is rocketmq.parked.max.messages=%d", ErrLimit, c.cfg.MaxMessages)
	case total.bytes > c.cfg.MaxBytes:
		return fmt.Errorf("%w: the limit is rocketmq.parked.max.bytes=%d", ErrLimit, c.cfg.MaxBytes)
	}
	return nil
}
