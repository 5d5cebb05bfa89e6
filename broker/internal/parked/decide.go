package parked

import (
	"errors"
	"fmt"
	"time"

	"github.com/penstockio/penstock/broker/topic"
)

// A decision is remembered for a day, but only the newest ones are.
const (
	decisionRetention = 24 * time.Hour
	maxDecisions      = 1_000_000
)

// The reasons for which Decide refuses, beside the errors of the store.
var (
	// ErrUnknown means that the topic has no such message: it was published or dropped, or never existed.
	ErrUnknown = errors.New("no such message is waiting")

	// ErrConflict means that the message was decided otherwise, or is not of the kind to which the decision applies.
	ErrConflict = errors.New("the decision is not possible")
)

// Decide commits or rolls back a transactional message, or recalls a delayed one. decision is Committed, RolledBack or
// Recalled. It returns when that is durable, and reports false if the same decision had been made before.
func (c *Coordinator) Decide(t *topic.Topic, h Handle, decision State) (isNew bool, err error) {
	c.claims.take(h.id)
	defer c.claims.release(h.id)

	e, err := c.find(t.ID, h)
	switch {
	case err != nil:
		return false, err
	case e.state == decision:
		return false, nil
	case e.isCommitted(): // it has outlasted its decision, and must not be recalled like a delayed message
		return false, ErrUnknown
	case e.state.isDecision() || e.state.isOpenTransaction() == (decision == Recalled):
		return false, fmt.Errorf("%w: the message is %s", ErrConflict, e.state)
	}

	decided := e.decided(decision, c.now()+decisionRetention.Milliseconds())
	if decision == Committed {
		err = c.commit(t, e, decided)
	} else {
		err = c.drop(&record{removed: []entry{e}, added: []entry{decided}})
	}
	if err != nil {
		return false, err
	}
	c.metrics.count(decisionOutcomes[decision], 1)
	return true, nil
}

// find returns the entry of a handle. A message that was committed while its topic was closed has two. Then it returns the
// decision.
func (c *Coordinator) find(id topic.ID, h Handle) (entry, error) {
	for _, kind := range []byte{keyOfDecision, keyByOffset, keyOfMoved} {
		e, exists, err := c.get(numberKey(kind, h.id))
		if err != nil || exists && e.Handle == h && e.topic == id {
			return e, err
		}
	}
	return entry{}, ErrUnknown
}

// commit publishes a transactional message. If its topic is closed, the message waits there like a delayed one.
func (c *Coordinator) commit(t *topic.Topic, e, decided entry) error {
	if t.WritablePartitions > 0 {
		if isPublished, err := c.publishCommitted(t, e, decided); isPublished || err != nil {
			return err
		}
	}

	blocked := e.with(Blocked, c.now())
	blocked.sender = max(blocked.sender, 1) // see isCommitted
	return c.write(&change{record: record{removed: []entry{e}, added: []entry{blocked, decided}}})
}

func (c *Coordinator) publishCommitted(t *topic.Topic, e, decided entry) (isPublished bool, err error) {
	messages, release, err := c.read([]entry{e})
	if err != nil {
		return false, err
	}
	defer release()
	if err := messages[0].err; err != nil {
		return false, fmt.Errorf("reading a transactional message: %w", err)
	}

	copies := copier{now: c.now()}
	copies.add(t, &messages[0])
	changes, err := copies.finish()
	if err != nil {
		return false, err
	}

	changes[0].added = []entry{decided}
	err = c.write(changes[0])
	return err == nil && !changes[0].isRefused, err
}

// forgetDecisions removes a page of the decisions that are too old or too many.
func (c *Coordinator) forgetDecisions(now int64) (next int64, err error) {
	until := now
	_, decisions := c.tally.totals()
	if decisions > c.maxDecisions {
		until = never
	}

	return c.workOff(schedule{state: Committed}, until, now, func(entries []entry) error {
		if until == never {
			entries = entries[:min(int64(len(entries)), decisions-c.maxDecisions)]
		}
		return c.drop(&record{removed: entries})
	})
}
