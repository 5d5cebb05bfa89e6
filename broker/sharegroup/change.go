package sharegroup

import (
	"cmp"
	"log/slog"
	"slices"

	"github.com/penstockio/penstock/broker/internal/lograte"
	"github.com/penstockio/penstock/broker/internal/store"
)

// maxAtOnce limits how many messages one step reads from a batch or from the index, and so the size of its record.
const maxAtOnce = 10_000

// change is what is about to happen to a partition. It goes through the partition's runs once, in order: it takes them
// from rest, and adds those that stay to the runs of its progress.
type change struct {
	partition *partition
	progress
	rest     runs
	firstDue reference

	record        record
	copies        []store.Entry // of dead letters
	mustBeWritten bool          // false: a restart may undo the change
	outcomes      [outcomeCount]int64
	events        []Event
}

func (p *partition) beginChange() *change {
	c := &change{partition: p, progress: p.progress, rest: slices.Clone(p.runs), firstDue: p.firstDue}
	c.runs = nil
	return c
}

// takeRest returns the runs that the change has not passed yet. The caller adds those that stay.
func (c *change) takeRest() runs {
	rest := c.rest
	c.rest = nil
	return rest
}

// keepBelow passes over the messages below an offset, and leaves them as they are.
func (c *change) keepBelow(offset int64) {
	for c.rest.beginsBelow(offset) {
		c.runs.add(c.rest.takeFirst(offset - 1))
	}
}

// release makes acquired messages available again, or delays them, or gives them up.
func (c *change) release(r run, reason Reason) {
	g := c.partition.group
	c.mustBeWritten = true
	if reason == Released {
		c.note(EventReleased, r)
	} else {
		c.note(EventAbandoned, r)
	}
	if r.deliveries >= g.settings.deliveryLimit && !g.hasConsumers { // see Message.IsExhausted
		c.giveUp(r, reason)
		return
	}

	delay := g.settings.retryDelay(r.deliveries)
	if reason != Released || delay == 0 || !c.hasRoomForDelays(r.count()) {
		c.runs.add(run{first: r.first, last: r.last, deliveries: r.deliveries})
		return
	}
	due := g.coordinator.now() + delay.Milliseconds()
	for offset := r.first; offset <= r.last; offset++ {
		c.delay(reference{offset: offset, time: due, deliveries: r.deliveries})
	}
}

// hasRoomForDelays reports whether the group may have so many more delayed messages. If not, it logs that.
func (c *change) hasRoomForDelays(count int64) bool {
	p := c.partition
	g, coordinator := p.group, p.group.coordinator
	if c.delayed-p.delayed+count <= g.room(&coordinator.delayed, g.delayed, coordinator.cfg.MaxDelayed) {
		return true
	}

	coordinator.limitsLog.Log(coordinator.log, slog.LevelWarn,
		"a share group or its user has all delayed messages that group.share.max.delayed.records allows. Until some are "+
			"due, it retries without a delay, and reads no partition beyond the next message that has one", "group", g.id)
	return false
}

func (c *change) delay(m reference) {
	if c.delayed == 0 || m.time < c.firstDue.time || m.time == c.firstDue.time && m.offset < c.firstDue.offset {
		c.firstDue = m
	}
	c.record.addedDelays = append(c.record.addedDelays, m)
	c.delayed++
	c.mustBeWritten = true
	if m.isSetAside() {
		c.latestTime = max(c.latestTime, c.partition.group.coordinator.now())
		return
	}
	c.latestTime = max(c.latestTime, m.time)
	c.outcomes[outcomeDelayed]++
}

func (c *change) removeDelays(references ...reference) {
	c.record.removedDelays = append(c.record.removedDelays, references...)
	c.delayed -= int64(len(references))
	c.mustBeWritten = c.mustBeWritten || len(references) > 0
}

// makeAvailable makes delayed messages available. The change must not have passed any run yet.
func (c *change) makeAvailable(references []reference) {
	c.removeDelays(references...)
	for _, m := range references {
		c.rest = append(c.rest, run{first: m.offset, last: m.offset, deliveries: m.deliveries})
	}
	slices.SortFunc(c.rest, func(a, b run) int { return cmp.Compare(a.first, b.first) })
	for _, r := range c.takeRest() {
		c.rest.add(r)
	}
}

// giveUp makes dead letters of messages, as far as the group keeps any.
func (c *change) giveUp(r run, reason Reason) {
	p := c.partition
	g, now := p.group, p.group.coordinator.now()
	c.mustBeWritten = true
	c.note(EventGivenUp, r)

	var room int64
	if g.settings.deadLetterAge > 0 {
		room = g.room(&g.coordinator.deadLetters, g.deadLetters, g.coordinator.cfg.MaxDeadLetters) - (c.deadLetters - p.deadLetters)
	}
	kept := max(min(r.count(), room), 0)
	for offset := r.first; offset < r.first+kept; offset++ {
		c.record.addedLetters = append(c.record.addedLetters, reference{offset, now, r.deliveries, reason})
		c.latestTime = max(c.latestTime, now)
	}
	c.deadLetters += kept
	c.outcomes[outcomeDeadLetter] += kept
	c.outcomes[outcomeDropped] += r.count() - kept
}

// commit makes the change take effect. After an error, nothing has changed.
func (c *change) commit() error {
	p, g := c.partition, c.partition.group
	for _, r := range c.takeRest() {
		c.runs.add(r)
	}

	if c.mustBeWritten {
		r := &c.record
		c.checksum += checksumOf(r.addedDelays, r.addedLetters) - checksumOf(r.removedDelays, r.removedLetters)
		c.record.queue, c.record.progress = p.queue, &c.progress
		pending, err := g.append(&c.record, c.copies...)
		if err != nil {
			return err
		}
		p.lastWrite, p.storedNext = pending, c.next
		if c.record.changesReferences() {
			p.referenceWrite = pending
			p.noteAside(r)
		}
		g.ready.add(p)
	}

	g.count(&p.progress, -1)
	p.progress, p.firstDue = c.progress, c.firstDue
	g.count(&p.progress, 1)
	if slices.ContainsFunc(p.runs, run.isAcquired) {
		put(&g.locked, p, struct{}{})
	} else {
		remove(&g.locked, p)
	}
	p.tidyCaches()
	p.setTimer()
	c.report()
	return nil
}

// report counts what has happened to messages, and logs what somebody should look at.
func (c *change) report() {
	p, coordinator := c.partition, c.partition.group.coordinator
	coordinator.metrics.count(&c.outcomes)
	for _, event := range c.events {
		coordinator.observer.notify(event)
	}

	p.warn(&coordinator.deadLetterLog, c.outcomes[outcomeDeadLetter],
		"a share group gave up messages: see penstock dlq list --group")
	p.warn(&coordinator.lossLog, c.outcomes[outcomeDeleted], "messages were deleted before a share group was done with them")
	if p.group.settings.deadLetterAge > 0 {
		p.warn(&coordinator.lossLog, c.outcomes[outcomeDropped],
			"a share group gave up messages and keeps no dead letters of them, since group.share.max.dead.letters is reached")
	}
}

// warn logs that something has happened to a number of messages, unless that is 0.
func (p *partition) warn(limiter *lograte.Limiter, count int64, message string) {
	if c := p.group.coordinator; count > 0 {
		limiter.Log(c.log, slog.LevelWarn, message,
			"group", p.group.id, "topic", c.topicName(p.id.Topic), "partition", p.id.Partition, "messages", count)
	}
}
