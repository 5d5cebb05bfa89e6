package parked

import (
	"log/slog"
	"slices"
	"time"

	"github.com/penstockio/penstock/broker/topic"
)

const (
	// maxCheckInterval is up to where the time between two checks doubles.
	maxCheckInterval = 10 * time.Minute

	abandonedRetention = 3 * 24 * time.Hour

	// Producers take few questions at once. So many orphans of a topic are read for them, every so many ms.
	orphansAtOnce = 128
	orphanPause   = 20
)

// Producers are the clients that can be asked for the outcome of a transaction. One goroutine calls its methods.
type Producers interface {
	// CanAsk reports whether a producer of a topic is connected and has room for a question.
	CanAsk(t *topic.Topic) bool

	// Ask sends a message to a producer, preferably to its sender, and reports whether there was one. It must not wait for
	// the client, and must copy what it keeps.
	Ask(m *Message) bool
}

// AddProducers adds the producers of a protocol to those that are asked. Call it before Start.
func (c *Coordinator) AddProducers(p Producers) { c.producers = append(c.producers, p) }

func (c *Coordinator) canAsk(t *topic.Topic) bool {
	return t != nil && slices.ContainsFunc(c.producers, func(p Producers) bool { return p.CanAsk(t) })
}

// ask reports whether a producer has got the question about a message.
func (c *Coordinator) ask(m *Message) bool {
	return slices.ContainsFunc(c.producers, func(p Producers) bool { return p.CanAsk(m.Topic) && p.Ask(m) })
}

// checkDue checks a page of the transactions whose time has come, and one for each topic that has a producer again. It also
// drops abandoned messages whose time is over.
func (c *Coordinator) checkDue(now int64) (next int64, err error) {
	next = now + tick
	for _, id := range c.tally.topicsWith(Orphaned) {
		if !c.canAsk(c.topics.GetByID(id)) {
			continue
		}
		questions := c.questions
		again, err := c.workOff(schedule{Orphaned, id}, never, now, func(entries []entry) error {
			return c.check(entries[:min(len(entries), orphansAtOnce)], now)
		})
		if err != nil {
			return now, err
		}
		if c.questions > questions { // otherwise the producers of these messages are still away
			next = min(next, max(again, now+orphanPause))
		}
	}

	nextCheck, err := c.workOff(schedule{state: Undecided}, now, now, func(entries []entry) error {
		return c.check(entries, now)
	})
	if err != nil {
		return now, err
	}
	nextExpiry, err := c.workOff(schedule{state: Abandoned}, now, now, c.expire)
	return min(next, nextCheck, nextExpiry), err
}

// check asks producers about messages, and notes when to ask again. Only a question that was sent counts. The messages are
// claimed meanwhile, so nobody is asked about one that is decided.
func (c *Coordinator) check(entries []entry, now int64) error {
	messages, release, err := c.read(entries)
	if err != nil {
		return err
	}
	defer release()

	var checked change
	for i := range messages {
		m := &messages[i]
		t := c.topics.GetByID(m.topic)
		switch {
		case m.err != nil:
			c.setAside(&checked.record, m, Undecided, now)
		case m.checks >= c.cfg.MaxChecks:
			c.noteAbandoned(m.entry)
			checked.replace(m.entry, m.with(Abandoned, now+abandonedRetention.Milliseconds()))
		case t != nil && c.ask(m.message(t)):
			c.questions++
			c.metrics.checks.Inc()
			asked := m.with(Undecided, now+c.pauseAfterCheck(m.checks).Milliseconds())
			asked.checks++
			checked.replace(m.entry, asked)
		case m.state == Undecided:
			checked.replace(m.entry, m.with(Orphaned, m.time))
		case c.tally.count(m.topic, Orphaned) > int64(len(entries)) && c.canAsk(t):
			// It goes to the end, so that it does not hold up the messages of the connected producers.
			checked.replace(m.entry, m.with(Orphaned, max(now, m.time+1)))
		}
	}
	return c.write(&checked)
}

// pauseAfterCheck returns how long a producer has to answer a check that follows so many others.
func (c *Coordinator) pauseAfterCheck(earlier int) time.Duration {
	pause := c.cfg.CheckInterval
	for ; earlier > 0 && pause < maxCheckInterval; earlier-- {
		pause = min(2*pause, maxCheckInterval)
	}
	return pause
}

func (c *Coordinator) noteAbandoned(e entry) {
	c.metrics.count(outcomeAbandoned, 1)
	c.abandonLog.Log(c.log, slog.LevelWarn, "no producer has decided a transactional message; it is dropped in three days, "+
		"unless `penstock message commit` publishes it", "topic", c.topicName(e.topic), "checks", e.checks)
}

// expire drops abandoned messages.
func (c *Coordinator) expire(entries []entry) error {
	if err := c.drop(&record{removed: entries}); err != nil {
		return err
	}
	for _, e := range entries {
		c.metrics.count(outcomeExpired, 1)
		c.abandonLog.Log(c.log, slog.LevelWarn, "an abandoned transactional message was dropped", "topic", c.topicName(e.topic))
	}
	return nil
}
