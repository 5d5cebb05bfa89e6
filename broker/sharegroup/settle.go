package sharegroup

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/penstockio/penstock/broker/batch"
	"github.com/penstockio/penstock/broker/internal/store"
	"github.com/penstockio/penstock/broker/topic"
)

// Verb says what a consumer does with a message. If several meet for one message, the first in this list takes effect.
type Verb int

// The verbs.
const (
	Accept   Verb = iota
	GiveUp        // it becomes a dead letter
	Hide          // nobody gets it for a time. Its receipt stays valid
	HandBack      // it has not reached the consumer, so its delivery does not count
)

// Settlement is what a consumer does with the message of one receipt.
type Settlement struct {
	Receipt  string
	Verb     Verb
	Duration time.Duration // of Hide
	Reason   Reason        // of GiveUp
	Copy     *store.Entry  // of GiveUp: if it takes effect, this is appended together with it

	// Err is set by Settle. It is nil for a message that is done already.
	Err error

	receipt  receipt
	topic    topic.ID
	consumer string
}

// Settle applies settlements to messages of one topic, each by itself, and returns when they are durable. A receipt is good
// until its message is delivered again, even if its lock has expired.
func (c *Coordinator) Settle(consumer Consumer, t *topic.Topic, settlements []Settlement) {
	g := c.groupForReceipts(consumer, t)
	var valid []*Settlement
	for i := range settlements {
		s := &settlements[i]
		if s.Err = ErrForeignReceipt; g != nil {
			s.receipt, s.Err = parseReceipt(s.Receipt, g.number, t.ID)
		}
		if s.Err == nil {
			s.topic, s.consumer = t.ID, consumer.ID
			valid = append(valid, s)
		}
	}
	if len(valid) > 0 {
		g.rounds.join(valid, g.settleRound)
	}
}

// groupForReceipts returns the group that reads a topic for a consumer, or nil. It does not lock it.
func (c *Coordinator) groupForReceipts(consumer Consumer, t *topic.Topic) *group {
	id, _ := GroupIn(t, consumer.Group)
	c.mu.RLock()
	defer c.mu.RUnlock()
	return c.groups[id]
}

// Lookup returns the message of a receipt. It reports false if its record is gone.
func (c *Coordinator) Lookup(ctx context.Context, consumer Consumer, t *topic.Topic, text string) (Message, bool, error) {
	g := c.groupForReceipts(consumer, t)
	if g == nil {
		return Message{}, false, ErrForeignReceipt
	}
	r, err := parseReceipt(text, g.number, t.ID)
	if err != nil {
		return Message{}, false, err
	}

	q, _ := t.QueueEvenIfClosed(r.partition)
	result, err := c.store.Read(ctx, 1, store.Cursor{Queue: q, Offset: r.offset, MaxBytes: 1})
	if err != nil {
		return Message{}, false, err
	}
	defer result.Release()
	part := &result.Parts[0]
	if r.offset < part.LogStart {
		return Message{}, false, nil
	}
	if len(part.Batches) == 0 {
		return Message{}, false, cmp.Or(part.Err, ctx.Err()) // a cancelled read is empty too
	}

	record := decodeBatch(part.Batches[:batch.Batch(part.Batches).Size()]).find(r.offset)
	if record == nil {
		return Message{}, false, nil
	}
	return Message{Partition: r.partition, Offset: r.offset, Deliveries: r.deliveries, Record: record.Clone(), Receipt: text}, true, nil
}

// rounds collects the settlements that arrive while the log syncs earlier ones. Consumers send them one by one, and each
// record of a partition has all its runs, so one for each settlement would be most of what the log writes.
type rounds struct {
	mu       sync.Mutex
	open     *round        // nil: none collects now
	lastDone chan struct{} // of the round before the open one; nil: there was none
}

type round struct {
	settlements []*Settlement
	done        chan struct{}
}

// join adds settlements to the open round, and waits until that is done. Whoever opens a round applies it.
func (rs *rounds) join(settlements []*Settlement, apply func([]*Settlement)) {
	rs.mu.Lock()
	if r := rs.open; r != nil {
		r.settlements = append(r.settlements, settlements...)
		rs.mu.Unlock()
		<-r.done
		return
	}
	r, before := &round{settlements, make(chan struct{})}, rs.lastDone
	rs.open, rs.lastDone = r, r.done
	rs.mu.Unlock()
	defer close(r.done)

	if before != nil {
		<-before
	}
	rs.mu.Lock()
	rs.open = nil
	rs.mu.Unlock()
	apply(r.settlements)
}

// settleRound applies settlements with one change for each partition, and waits until these are durable.
func (g *group) settleRound(settlements []*Settlement) {
	if !g.lockUnlessGone() {
		failAll(settlements, ErrForeignReceipt)
		return
	}
	byPartition := map[*partition][]*Settlement{}
	for _, s := range settlements {
		if p := g.partitions[PartitionID{s.topic, s.receipt.partition}]; p != nil {
			byPartition[p] = append(byPartition[p], s)
		} else {
			s.Err = ErrStaleReceipt
		}
	}

	var writes []*store.PendingAppend
	for p, own := range byPartition {
		if err := p.settle(own); err != nil {
			failAll(own, err)
		} else if p.lastWrite != nil {
			writes = append(writes, p.lastWrite)
		}
	}
	g.unlock()

	for _, write := range writes {
		if err := write.Wait(); err != nil {
			failAll(settlements, err)
			return
		}
		for _, result := range write.Results() {
			g.logFailure("copying a dead letter to its topic", result.Err)
		}
	}
}

func failAll(settlements []*Settlement, err error) {
	for _, s := range settlements {
		s.Err = cmp.Or(s.Err, err)
	}
}

func (p *partition) settle(settlements []*Settlement) error {
	slices.SortFunc(settlements, func(a, b *Settlement) int {
		return cmp.Or(cmp.Compare(a.receipt.offset, b.receipt.offset), cmp.Compare(a.Verb, b.Verb))
	})

	c, settled := p.beginChange(), int64(-1)
	for _, s := range settlements {
		if s.receipt.offset == settled {
			continue
		}
		r, isOpen, err := c.claim(s.receipt)
		if s.Err = err; isOpen {
			c.apply(s, r)
			settled = r.first
		}
	}
	return c.commit()
}

// claim takes the message of a receipt out of the change, wherever it waits. It reports false if the message is done.
func (c *change) claim(proof receipt) (r run, isOpen bool, err error) {
	offset := proof.offset
	if offset >= c.next {
		return r, false, ErrStaleReceipt
	}

	if c.keepBelow(offset); c.rest.beginsBelow(offset + 1) {
		r = c.rest[0]
		isOwn := r.lock != nil && r.lock.id == proof.lockID
		if r.deliveries != proof.deliveries || r.isAcquired() && !isOwn {
			return r, false, ErrStaleReceipt
		}
		if isOwn && r.deadline != r.lock.deadline {
			c.runs.confirm(r.lock)
			c.rest.confirm(r.lock)
		}
		return c.rest.takeFirst(offset), true, nil
	}
	if c.partition.delayed == 0 {
		return r, false, nil
	}

	delayed := reference{offset: -1}
	err = c.partition.scanReferences(keyKindDelayed, func(m reference) bool {
		delayed = m
		return false
	}, offset)
	switch {
	case err != nil:
		return r, false, fmt.Errorf("looking for the message at offset %d: %w", offset, err)
	case delayed.offset != offset:
		return r, false, nil
	case delayed.deliveries != proof.deliveries:
		return r, false, ErrStaleReceipt
	}
	c.removeDelays(delayed)
	return run{first: offset, last: offset, deliveries: delayed.deliveries}, true, nil
}

// apply applies a settlement to the message that it has claimed.
func (c *change) apply(s *Settlement, r run) {
	r.holder, c.mustBeWritten = s.consumer, true
	switch s.Verb {
	case Accept:
		c.settle(r, AckAccept)
	case GiveUp:
		r.deliveries = min(r.deliveries, c.partition.group.settings.deliveryLimit)
		c.giveUp(r, s.Reason)
		c.outcomes[outcomeRejected]++
		if s.Copy != nil {
			c.copies = append(c.copies, *s.Copy)
		}
	case Hide:
		c.hide(s, r)
	case HandBack:
		c.handBack(r)
	}
}

// hide keeps a message from all consumers for a time. It waits in the index, unless it has to hold up others of its key.
func (c *change) hide(s *Settlement, r run) {
	p, g := c.partition, c.partition.group
	duration := s.Duration
	if r.lock != nil && r.lock.isTied { // such a consumer needs no more time, so it has failed
		c.note(EventReleased, r)
		c.outcomes[outcomeReleased]++
		if r.deliveries >= g.settings.deliveryLimit {
			duration = 0
		}
	} else if duration <= 0 {
		c.note(EventReleased, r)
	}

	hasKey := true
	p.labels.each(r.first, r.last, func(l labelledRange) { hasKey = l.key != noKey })
	removed := c.record.removedDelays
	isFromIndex := len(removed) > 0 && removed[len(removed)-1].offset == r.first
	switch {
	case duration <= 0:
		c.runs.add(run{first: r.first, last: r.last, deliveries: r.deliveries})
	case isFromIndex || !hasKey && c.hasRoomForDelays(1):
		c.delay(reference{offset: r.first, time: g.coordinator.now() + duration.Milliseconds(), deliveries: r.deliveries})
	default:
		c.runs.add(r.lockWith(g.newLock(s.receipt.lockID, s.consumer, duration)))
	}
}

// handBack makes acquired messages available as if they had not been delivered.
func (c *change) handBack(r run) {
	c.runs.add(run{first: r.first, last: r.last, deliveries: r.deliveries - 1})
	c.mustBeWritten = true
}
