package maintenance

import (
	"context"
	"errors"
	"fmt"
	"maps"

	"github.com/penstockio/penstock/broker/internal/queue"
)

// compactor decides which queues are to be compacted, and does it.
//
// It leaves alone what is at or above the last stable offset, and what is younger than min.compaction.lag.ms. The last
// batch before that also stays as it is: so a reader that asks for an offset whose record was compacted away always
// finds a later record.
type compactor struct {
	*common
	relocator *relocator
	reclaimer *reclaimer

	looks map[queue.ID]queueLook // what was found when a queue was last looked at
}

// queueLook is what was found when a queue was last looked at. As long as it is not outdated, the queue need not be
// looked at again.
type queueLook struct {
	end     int64 // the queue's high watermark then
	policy  queue.Policy
	backlog backlog

	nextLook         int64 // when to look again although nothing was appended, in Unix ms; 0: no need
	tombstonesExpire int64 // when the first tombstone or marker may go, in Unix ms; 0: none waits
}

// lookAgain is a queueLook.end that no queue has, so that the look is outdated at once.
const lookAgain = -1

// isOutdated reports whether a queue that ends at an offset, with this policy, has to be looked at again.
func (l *queueLook) isOutdated(end int64, p queue.Policy, now int64) bool {
	isDue := l.nextLook != 0 && now >= l.nextLook
	return l.end != end || l.policy != p || isDue || l.hasExpiredTombstones(now)
}

func (l *queueLook) hasExpiredTombstones(now int64) bool {
	return l.tombstonesExpire != 0 && now >= l.tombstonesExpire
}

// run compacts the queues whose policy asks for it and that have enough to gain.
func (c *compactor) run(ctx context.Context) error {
	maps.DeleteFunc(c.looks, func(q queue.ID, _ queueLook) bool {
		_, p, exists := c.Queues.Get(q)
		return !exists || !p.Compact
	})

	now := c.clock.now()
	mayBeDue := func(q queue.ID, s *queue.State, p *queue.Policy) bool {
		if !p.Compact || s.Bytes == 0 {
			return false
		}
		_, isKnown := c.looks[q] // its tombstones may have expired
		return isKnown || s.Bytes >= c.options.MinCompactionBytes || hasMaxLag(*p, now)
	}

	var errs []error
	for _, q := range c.Queues.Select(mayBeDue) {
		if err := ctx.Err(); err != nil {
			return err
		}

		if err := c.compactIfDue(ctx, q, now); err != nil {
			errs = append(errs, fmt.Errorf("compacting queue %d: %w", q, err))
		}
	}
	return errors.Join(errs...)
}

func (c *compactor) compactIfDue(ctx context.Context, q queue.ID, now int64) error {
	state, p, ok := c.Queues.Get(q)
	if !ok || !p.Compact || state.IsDropping() {
		delete(c.looks, q)
		return nil
	}
	last := c.looks[q]
	if !last.isOutdated(state.HighWatermark, p, now) {
		return nil
	}

	if last.policy.MinCompactionLagMs != p.MinCompactionLagMs {
		last.backlog = backlog{} // it may hold records that are too young now
	}
	backlog, err := c.measureBacklog(last.backlog, q, p, now)
	if err != nil {
		return err
	}
	look := queueLook{
		end:              state.HighWatermark,
		policy:           p,
		backlog:          backlog,
		nextLook:         backlog.nextLook(p),
		tombstonesExpire: last.tombstonesExpire,
	}

	isWorthIt := backlog.isOverdue(p, now) || backlog.isLarge(p, c.options.MinCompactionBytes)
	if isWorthIt || last.hasExpiredTombstones(now) {
		x := &compaction{compactor: c, queue: q, policy: p, end: backlog.end, now: now}
		if look.tombstonesExpire, err = x.run(ctx); err != nil {
			return err
		}
		// The space is given back after each queue, since it may take long until all are compacted.
		if err := c.reclaimer.run(ctx); err != nil {
			return err
		}
		if backlog.bytes > 0 {
			look.end = lookAgain
		}
	}
	c.looks[q] = look
	return nil
}

// backlog is the part of a queue that waits for compaction.
type backlog struct {
	start int64 // the offset at which it begins
	end   int64 // the offset up to which the queue may be compacted now
	bytes int64 // of the batches between the two

	otherBytes  int64 // of the queue's other batches, without the one at end
	oldest      int64 // time of the first record that waits, in Unix ms; 0 without one
	growsAt     int64 // when more may be compacted although nothing is appended, in Unix ms; 0: not known
	lastBytes   int64 // of the batch at end; it can be compacted when a later batch can
	measureFrom int64 // the offset at which the next measurement goes on
}

// isOverdue reports whether a record has waited for max.compaction.lag.ms.
func (b *backlog) isOverdue(p queue.Policy, now int64) bool {
	return hasMaxLag(p, now) && b.bytes > 0 && b.oldest < now-p.MaxCompactionLagMs
}

// hasMaxLag reports whether max.compaction.lag.ms is so low that a record can reach it.
func hasMaxLag(p queue.Policy, now int64) bool {
	return p.MaxCompactionLagMs > 0 && now > p.MaxCompactionLagMs
}

// isLarge reports whether so much of the queue waits as min.cleanable.dirty.ratio demands, and at least minBytes.
func (b *backlog) isLarge(p queue.Policy, minBytes int64) bool {
	total := b.bytes + b.otherBytes
	return b.bytes > 0 && b.bytes >= minBytes && b.bytes*1000 >= int64(p.MinDirtyPermille)*total
}

// nextLook returns when the queue has to be looked at again although nothing is appended, 0 if there is no need.
func (b *backlog) nextLook(p queue.Policy) int64 {
	overdueAt := b.oldest + p.MaxCompactionLagMs + 1
	isKnown := p.MaxCompactionLagMs > 0 && b.bytes > 0 && overdueAt > b.oldest // it may overflow
	if isKnown && (b.growsAt == 0 || overdueAt < b.growsAt) {
		return overdueAt
	}
	return b.growsAt
}

// measureBacklog adds up what may be compacted. It goes on where the last measurement ended.
func (c *compactor) measureBacklog(last backlog, q queue.ID, p queue.Policy, now int64) (backlog, error) {
	b := last
	state, lastStable, ok := c.Queues.GetWithLastStable(q)
	if !ok {
		return b, nil // dropped meanwhile
	}
	if start := max(state.CompactedTo, state.LogStart); b.start != start || b.measureFrom == 0 {
		b = backlog{start: start, end: start, measureFrom: start}
	}
	b.growsAt = 0

	it := c.Batches.Iterator()
	defer it.CloseQuietly()
	ok, err := it.Seek(q, b.measureFrom)
	for ; ok && err == nil && it.Entry.Last < lastStable; ok, err = it.Next() {
		at, err := c.batchTime(q, &it.Entry, now)
		if err != nil {
			return b, err
		}

		// There is a batch after the previous one now, so that one may be compacted.
		b.end = it.Entry.Base
		b.bytes += b.lastBytes
		b.lastBytes = 0

		if p.MinCompactionLagMs > 0 && at > now-p.MinCompactionLagMs {
			b.growsAt = at + p.MinCompactionLagMs + 1
			break
		}
		if b.oldest == 0 {
			b.oldest = max(at, 1)
		}
		b.lastBytes = int64(it.Entry.Size)
		b.measureFrom = it.Entry.Last + 1
	}
	b.otherBytes = max(state.Bytes-b.bytes-b.lastBytes, 0)
	return b, errors.Join(err, it.Close())
}
