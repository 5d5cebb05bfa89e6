package sharegroup

import (
	"context"
	"fmt"
	"time"

	"github.com/penstockio/penstock/broker/batch"
	"github.com/penstockio/penstock/broker/internal/aborted"
	"github.com/penstockio/penstock/broker/internal/store"
)

// Range is a range of offsets that a member has acquired.
type Range struct {
	First, Last int64
	Deliveries  int16 // including this one
}

// Limits say how much a fetch may acquire.
type Limits struct {
	Messages int64
	IsStrict bool // false: it may go beyond Messages, to the end of a batch

	Bytes         int
	MaxFirstBatch int // see store.Cursor
}

// maxWalkTime is how long a fetch may walk through batches before it lets go of the group's lock. A small batch can take
// long to decompress.
const maxWalkTime = 50 * time.Millisecond

// allowance is what is left of the limits of a fetch, which goes through several partitions.
type allowance struct {
	Limits
	walkTime    time.Duration
	copiedBytes int // of the records of a receive
	hasRead     bool
	hasAcquired bool
	isHeldBack  bool // the first batch is larger than MaxFirstBatch
}

func (a *allowance) isSpent() bool { return a.Messages <= 0 || a.hasRead && a.Bytes <= 0 }

// acquisition acquires messages of one partition for a member.
type acquisition struct {
	*change
	*taker
	allowance *allowance
	selection *selection // nil: the member can have every message that is available
	deadline  time.Duration
	freeLocks int64

	isBlocked        bool // the group can't read on until something else changes
	hasLeftForOthers bool // there are messages for other lanes

	// What a member of Kafka's protocol gets, and what a consumer does.
	batches  []byte
	acquired []Range
	messages []Message
}

// acquire acquires messages of the partition for a member. If there may be more to deliver, the partition is ready
// afterwards.
func (p *partition) acquire(t *taker, allowed *allowance) (*acquisition, error) {
	if p.isDamaged {
		return nil, errDamaged
	}
	g := p.group
	bounds, err := g.coordinator.store.Bounds(p.queue)
	if err != nil {
		return nil, err
	}

	locks, available := p.runs.count()
	a := &acquisition{
		change:    p.beginChange(),
		taker:     t,
		allowance: allowed,
		deadline:  g.coordinator.uptime() + g.settings.lockDuration,
		freeLocks: g.settings.maxLocks - locks,
	}
	if g.isQueue {
		a.deadline = never
	}
	if a.beginSelection(); a.selection != nil {
		available = max(available-lookAhead, 0) // so many may be for others
	}
	if err := a.takeDue(a.freeLocks - available); err != nil {
		return nil, err
	}
	if err := a.takeAside(); err != nil {
		return nil, err
	}
	a.dropDeleted(bounds.LogStart)

	readErr := a.readAll(g.readableEnd(bounds))
	if err := a.commit(); err != nil {
		return nil, err
	}
	if allowed.isSpent() && !a.isBlocked || a.hasLeftForOthers || len(p.aside) > 0 || readErr != nil {
		g.ready.putBack(p)
	}
	if len(a.acquired) > 0 {
		readErr = nil // the next fetch meets it again
	}
	return a, readErr
}

// takeDue makes up to so many delayed messages available whose time has come.
func (c *change) takeDue(most int64) error {
	p, g := c.partition, c.partition.group
	now := g.coordinator.now()
	if c.delayed == 0 || c.firstDue.time > now || most <= 0 {
		return nil
	}

	var due []reference
	err := p.scanReferences(keyKindDue, func(m reference) bool {
		c.firstDue = m
		if m.time > now || int64(len(due)) == most {
			return false
		}
		due = append(due, m)
		return true
	}, c.firstDue.time, c.firstDue.offset)

	c.makeAvailable(due)
	return err
}

// dropDeleted forgets the available and the unread messages below the log start.
func (c *change) dropDeleted(logStart int64) {
	deleted := c.dropAvailableBelow(logStart)
	if c.next < logStart {
		deleted += logStart - c.next
		c.next = logStart
	}
	if deleted > 0 {
		c.outcomes[outcomeDeleted] = deleted
		c.mustBeWritten = true
	}
}

// dropAvailableBelow passes over the messages below an offset, and returns how many available ones it has dropped.
func (c *change) dropAvailableBelow(offset int64) (dropped int64) {
	for c.rest.beginsBelow(offset) {
		if r := c.rest.takeFirst(offset - 1); r.isAcquired() {
			c.runs.add(r)
		} else {
			dropped += r.count()
		}
	}
	return dropped
}

// wanted returns how many more messages may be acquired.
func (a *acquisition) wanted() int64 {
	if a.isBlocked {
		return 0
	}
	return min(a.allowance.Messages, a.freeLocks)
}

func (a *acquisition) isOutOfTime() bool {
	return a.allowance.walkTime >= maxWalkTime && !a.partition.group.coordinator.cfg.isUnhurried
}

// readAll acquires messages below an offset, the lowest first, until there are enough.
func (a *acquisition) readAll(end int64) error {
	for a.wanted() > 0 && !a.allowance.isSpent() {
		if a.passOver(); a.isBlocked {
			return nil
		}
		from, count := a.next, a.wanted()
		if len(a.rest) > 0 {
			from, count = a.rest[0].first, min(count, a.rest[0].count())
		}
		if from >= end {
			return nil
		}
		if kept := a.partition.decoded; a.receive != nil && len(a.rest) > 0 && kept.covers(from) {
			a.selection.decoded = kept
			a.takeAvailable(kept.last)
			continue
		}
		if err := a.read(from, from+count); err != nil {
			return err
		}
	}
	return nil
}

// read acquires messages from the batches that hold a range of offsets.
func (a *acquisition) read(from, before int64) error {
	g, allowed := a.partition.group, a.allowance
	cursor := store.Cursor{
		Queue:         a.partition.queue,
		Offset:        from,
		Before:        before,
		MaxBytes:      allowed.Bytes,
		MaxFirstBatch: allowed.MaxFirstBatch,
		ReadCommitted: g.settings.readsCommitted,

		SkipsDownloads: true, // the group's lock is held
	}
	if allowed.hasRead {
		cursor.MaxFirstBatch = allowed.Bytes
	}
	result, err := g.coordinator.store.Read(context.Background(), allowed.Bytes, cursor)
	if err != nil {
		return err
	}
	defer result.Release()
	if s := a.selection; s != nil {
		defer func() { s.batch, s.decoded = nil, nil }() // they point into the result
	}

	part := &result.Parts[0]
	switch {
	case from < part.LogStart: // deleted just now
		a.dropDeleted(part.LogStart)
		return nil
	case part.IsHeldBack:
		allowed.isHeldBack, allowed.Messages = !allowed.hasRead, 0
		return nil
	case len(part.Batches) == 0:
		a.isBlocked = true
		if part.Downloaded != nil {
			a.partition.readyAfter(part.Downloaded)
		}
		return part.Err
	}

	allowed.hasRead = true
	allowed.Bytes -= len(part.Batches)
	hidden := aborted.NewFilter(part.Aborted)
	for rest := part.Batches; len(rest) > 0 && a.wanted() > 0; {
		b := batch.Batch(rest[:batch.Batch(rest).Size()])
		rest = rest[len(b):]
		if err := a.takeBatch(b, hidden.Hides(b)); err != nil {
			return err
		}
	}
	return nil
}

// takeBatch acquires the available messages of a batch, and then those that the group has not read.
func (a *acquisition) takeBatch(b batch.Batch, isHidden bool) (err error) {
	a.dropAvailableBelow(b.BaseOffset()) // they were compacted away
	if isHidden {
		a.dropAvailableBelow(b.LastOffset() + 1)
		a.next = max(a.next, b.LastOffset()+1)
		return nil
	}

	if a.selection != nil {
		a.selection.batch = b
	}
	before := a.outcomes[outcomeDelivered]
	a.takeAvailable(b.LastOffset())
	for err == nil && a.wanted() > 0 && a.next <= b.LastOffset() {
		err = a.admit(b)
		a.takeAvailable(b.LastOffset())
		if len(a.record.addedDelays)+len(a.record.addedLetters) >= maxAtOnce || a.isOutOfTime() {
			a.allowance.Messages = 0 // the record is large enough, or the time is up
		}
	}

	if a.outcomes[outcomeDelivered] > before && a.receive == nil {
		a.batches = append(a.batches, b...)
	}
	return err
}

// admit reads on in a batch. Its messages become available, or delayed if they ask for it.
func (a *acquisition) admit(b batch.Batch) error {
	g := a.partition.group
	a.next = max(a.next, b.BaseOffset())
	last := min(b.LastOffset(), a.next+maxAtOnce-1)
	makeAvailable := func(end int64) {
		if a.next < end {
			a.rest.add(run{first: a.next, last: end - 1})
			a.next = end
		}
	}
	if err := g.checkMemory(int64(len(a.runs)+len(a.rest)-len(a.partition.runs)+1) * runCost); err != nil {
		return err
	}

	if !g.isQueue && b.MayHaveDeliverAt() {
		now, start := g.coordinator.now(), time.Now()
		err := b.Walk(func(m batch.Meta) error {
			offset := b.BaseOffset() + int64(m.OffsetDelta)
			switch {
			case offset > last:
				return batch.ErrStop
			case offset < a.next || m.DeliverAt <= now:
				return nil
			case !a.hasRoomForDelays(1):
				last = offset - 1
				a.blockAt(offset)
				return batch.ErrStop
			}

			makeAvailable(offset)
			a.delay(reference{offset: offset, time: m.DeliverAt})
			a.next = offset + 1
			return nil
		})
		a.allowance.walkTime += time.Since(start)
		if err != nil {
			return fmt.Errorf("reading the batch at offset %d: %w", b.BaseOffset(), err)
		}
	}
	makeAvailable(last + 1)
	return nil
}

// blockAt stops before a message for whose delay there is no room. Nothing tells when another partition makes room, so
// this one tries again after a while.
func (a *acquisition) blockAt(offset int64) {
	if offset == a.next {
		a.isBlocked = true
		a.partition.setTimerAt(a.partition.group.coordinator.uptime() + time.Second)
	}
}

// takeAvailable acquires the available messages up to the end of a batch, as far as the limits allow.
func (a *acquisition) takeAvailable(batchEnd int64) {
	limit, allowed := a.partition.group.settings.deliveryLimit, a.allowance
	for a.passOver(); a.rest.beginsBelow(batchEnd+1) && !a.isBlocked; a.passOver() {
		r, last := a.rest[0], batchEnd
		if a.selection != nil {
			l, _ := a.labelAt(r.first)
			last = min(last, l.last)
		}

		// A message gets its last try alone, since another one may have made the consumer fail for all.
		isExhausted := a.receive != nil && r.deliveries >= limit
		if r.deliveries > 0 && r.deliveries >= limit-1 && !isExhausted {
			if !allowed.hasAcquired {
				a.takeNext(r.first)
			}
			allowed.Messages = 0
			return
		}

		if allowed.IsStrict {
			if a.wanted() <= 0 {
				return
			}
			last = min(last, r.first+a.wanted()-1)
		}
		a.takeNext(last)
	}
}

// takeNext acquires the next available messages, up to an offset. For a receive it looks at only one.
func (a *acquisition) takeNext(last int64) {
	if a.receive != nil {
		a.takeRecord()
	} else {
		a.take(last)
	}
}

// take acquires the next run, up to an offset, and returns how often it has been delivered with that.
func (a *acquisition) take(last int64) (deliveries int16) {
	r, limit := a.rest.takeFirst(last), a.partition.group.settings.deliveryLimit
	r.holder, r.deadline = a.member, a.deadline
	r.deliveries++
	if a.lock != nil {
		r = r.lockWith(a.lock)
		r.deliveries = min(r.deliveries, limit+1)
	}
	a.runs.add(r)
	if a.lock == nil || r.deliveries <= limit { // see Message.IsExhausted
		a.note(EventDelivered, r)
		a.outcomes[outcomeDelivered] += r.count()
	}

	a.allowance.hasAcquired = true
	a.allowance.Messages -= r.count()
	a.freeLocks -= r.count()

	if n := len(a.acquired) - 1; n >= 0 && a.acquired[n].Last+1 == r.first && a.acquired[n].Deliveries == r.deliveries {
		a.acquired[n].Last = r.last
	} else {
		a.acquired = append(a.acquired, Range{r.first, r.last, r.deliveries})
	}
	return r.deliveries
}
