package sharegroup

import (
	"cmp"
	"fmt"
	"math"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/penstockio/penstock/broker/internal/queue"
	"github.com/penstockio/penstock/broker/internal/store"
	"github.com/penstockio/penstock/broker/topic"
)

// PartitionID identifies a partition of a topic.
type PartitionID struct {
	Topic     topic.ID
	Partition int32
}

// partition is a partition as one group sees it. The group's lock guards it.
type partition struct {
	group *group
	queue queue.ID

	isGone    bool // the group no longer has it
	isDamaged bool // see errDamaged
	isReady   bool // guarded by the lock of the ready list

	awaitsDownload bool // see readyAfter

	progress
	storedNext int64 // what next is after a restart

	// No delayed message comes before this one in the order of time and offset. A search begins here, and so need not
	// pass the keys that were deleted.
	firstDue reference

	labels      labels
	decoded     *decodedBatch // a large batch of which consumers have not got all messages yet; nil: none
	cacheMemory int64         // what is counted for these two

	aside      map[laneID]asideList
	knowsAside bool

	lastWrite      *store.PendingAppend // nil: all is durable
	referenceWrite *store.PendingAppend // the last one that changed references; nil: the index has them all

	timer   *time.Timer   // nil: none is running
	timerAt time.Duration // when it fires; see Coordinator.uptime
}

// unfinished returns an append if it is not durable yet. Otherwise it forgets it, and returns nil.
func unfinished(pending **store.PendingAppend) *store.PendingAppend {
	if *pending == nil {
		return nil
	}
	select {
	case <-(*pending).Done():
		if (*pending).Err() == nil {
			*pending = nil
		}
	default:
	}
	return *pending
}

// scanReferences calls f for the references of a kind, from a key on, until it returns false. It first waits until the
// index has all of them.
func (p *partition) scanReferences(kind byte, f func(reference) bool, from ...int64) error {
	if pending := unfinished(&p.referenceWrite); pending != nil {
		if err := pending.Wait(); err != nil {
			return err
		}
	}

	g := p.group
	first, end := queueKey(kind, g.number, p.queue, from...), endOf(queueKey(kind, g.number, p.queue))
	return scan(g.coordinator.index, first, end, func(value []byte) (bool, error) {
		r, _, err := readReference(value)
		return err == nil && f(r), err
	})
}

// referenceList describes some references of a partition.
type referenceList struct {
	first    []reference // up to maxAtOnce
	count    int64
	checksum uint64
}

// listReferences returns the references of a kind from an offset on, or with keyKindDue from a time on.
func (p *partition) listReferences(kind byte, from int64) (list referenceList, err error) {
	err = p.scanReferences(kind, func(r reference) bool {
		if list.count++; list.count <= maxAtOnce {
			list.first = append(list.first, r)
		}
		list.checksum += r.checksum()
		return true
	}, from)
	return list, err
}

// removeReferences removes the delayed messages and the dead letters from an offset on. Only many go as ranges of keys,
// since each range slows all readers of the index until its next flush.
func (c *change) removeReferences(from int64) error {
	p := c.partition
	if c.delayed+c.deadLetters == 0 {
		return nil
	}
	delays, delayErr := p.listReferences(keyKindDelayed, from)
	letters, letterErr := p.listReferences(keyKindDeadLetter, from)
	if err := cmp.Or(delayErr, letterErr); err != nil {
		return err
	}
	c.delayed -= delays.count
	c.deadLetters -= letters.count

	if delays.count+letters.count <= maxAtOnce {
		c.record.removedDelays, c.record.removedLetters = delays.first, letters.first
		return nil
	}
	if c.delayed == 0 {
		c.record.isCleared, c.record.keptBelow = true, from
		c.checksum -= delays.checksum + letters.checksum
		return nil
	}

	// Delayed messages are also stored by their time, so no range has just some of them.
	first, err := p.firstOffsetOf(keyKindDelayed, c.delayed)
	return cmp.Or(err, fmt.Errorf("%d delayed messages are below offset %d, and more than %d delayed messages or dead letters "+
		"are not: choose offset %d, or a later time: %w", c.delayed, from, maxAtOnce, first, kerr.InvalidRequest))
}

// firstOffsetOf returns the lowest offset of the references of a kind, or math.MaxInt64 if there are none.
func (p *partition) firstOffsetOf(kind byte, count int64) (offset int64, err error) {
	offset = math.MaxInt64
	if count > 0 {
		err = p.scanReferences(kind, func(r reference) bool {
			offset = r.offset
			return false
		})
	}
	return offset, err
}

// startOffset returns the offset of the first message that is still to be delivered or acknowledged.
func (p *partition) startOffset() (int64, error) {
	start, err := p.firstOffsetOf(keyKindDelayed, p.delayed)
	if len(p.runs) > 0 {
		start = min(start, p.runs[0].first)
	}
	return min(start, p.next), err
}

// maxTimerWait is after how long a partition with delayed messages looks at the wall clock again, which may have been set.
const maxTimerWait = 10 * time.Second

// setTimer makes sure that onTimer is called when the first lock expires, and when the first delayed message is due.
func (p *partition) setTimer() {
	c := p.group.coordinator
	at := time.Duration(math.MaxInt64)
	for _, r := range p.runs {
		if r.isAcquired() {
			at = min(at, r.deadline)
		}
	}
	if left := p.firstDue.time - c.now(); p.delayed > 0 && left > 0 {
		at = min(at, c.uptime()+time.Duration(min(left, maxTimerWait.Milliseconds()))*time.Millisecond)
	}

	if at != math.MaxInt64 {
		p.setTimerAt(at)
	}
}

// setTimerAt makes sure that onTimer is called at a time or before it.
func (p *partition) setTimerAt(at time.Duration) {
	if p.timer == nil || at < p.timerAt {
		p.stopTimer()
		p.timer, p.timerAt = time.AfterFunc(at-p.group.coordinator.uptime(), p.onTimer), at
	}
}

func (p *partition) stopTimer() {
	if p.timer != nil {
		p.timer.Stop()
		p.timer = nil
	}
}

func (p *partition) onTimer() {
	g, c := p.group, p.group.coordinator
	if !g.lockUnlessGone() {
		return
	}
	defer g.unlock()
	if p.isGone || !c.isRunning.Load() {
		return
	}

	p.stopTimer()
	now := c.uptime()
	if err := p.takeBack(LockExpired, func(r run) bool { return r.deadline <= now }); err != nil {
		g.logFailure("releasing expired locks", err)
		p.setTimerAt(now + time.Second)
		return
	}
	p.setTimer()
	g.ready.add(p)
}

// takeBack releases the acquired messages that their holders have abandoned.
func (p *partition) takeBack(reason Reason, isAbandoned func(run) bool) error {
	c, count := p.beginChange(), int64(0)
	for _, r := range c.takeRest() {
		if r.isAcquired() && isAbandoned(r) {
			count += r.count()
			c.release(r, reason)
		} else {
			c.runs.add(r)
		}
	}
	if count == 0 {
		return nil
	}

	if reason == LockExpired && !p.group.hasConsumers { // consumers retry in this way
		p.warn(&p.group.coordinator.lockLog, count, "locks of a share group have expired, so work may be done twice: "+
			"fetch fewer messages at once, or raise share.record.lock.duration.ms")
	}
	c.outcomes[outcomeAbandoned] = count
	return c.commit()
}
