package parked

import (
	"maps"
	"sync"

	"github.com/penstockio/penstock/broker/topic"
	"github.com/penstockio/penstock/internal/wait"
)

// tally is all that memory has of the entries: how many there are, and where their schedules begin.
type tally struct {
	hasEarlierDelay, hasEarlierCheck wait.Signal // an entry was added before the start of that schedule

	mu        sync.Mutex
	total     amount // of messages
	decisions int64
	byTopic   map[topicState]int64 // of messages

	// starts has a place for each schedule before which it has no entry. Scans begin there, since the index would pass
	// over all deleted keys one by one.
	starts map[schedule]place
}

type amount struct{ messages, bytes int64 }

type topicState struct {
	topic topic.ID
	state State
}

func (t *tally) init() {
	t.hasEarlierDelay, t.hasEarlierCheck = wait.NewSignal(), wait.NewSignal()
	t.byTopic, t.starts = map[topicState]int64{}, map[schedule]place{}
}

// note takes account of a record that is in the index.
func (t *tally) note(r *record) {
	t.add(+1, r.added...)
	t.add(-1, r.removed...)
	t.noteScheduled(r.added)
}

// add counts entries, or with the sign -1 takes them out of the counts.
func (t *tally) add(sign int64, entries ...entry) {
	t.mu.Lock()
	defer t.mu.Unlock()

	for i := range entries {
		e := &entries[i]
		if e.state.isDecision() {
			t.decisions += sign
			continue
		}

		t.total.messages += sign
		t.total.bytes += sign * e.size
		key := topicState{e.topic, e.state}
		if t.byTopic[key] += sign; t.byTopic[key] == 0 {
			delete(t.byTopic, key)
			delete(t.starts, schedule{e.state, e.topic})
		}
	}
}

// noteScheduled must be called when entries are in the index.
func (t *tally) noteScheduled(entries []entry) {
	for i := range entries {
		e := &entries[i]
		if !t.lowerStart(e.schedule(), place{time: e.time}) { // one with the same time may not be noted yet
			continue
		}
		switch e.state {
		case Delayed:
			t.hasEarlierDelay.Set()
		case Undecided:
			t.hasEarlierCheck.Set()
		}
	}
}

// takeStart returns where a scan of a schedule begins. Afterwards the caller gives lowerStart the place that it has reached.
// Entries that are added in between lower the start, too, so none is missed.
func (t *tally) takeStart(s schedule) place {
	t.mu.Lock()
	defer t.mu.Unlock()

	start := t.starts[s]
	t.starts[s] = place{time: never}
	return start
}

// lowerStart reports whether the schedule began later before.
func (t *tally) lowerStart(s schedule, p place) bool {
	t.mu.Lock()
	defer t.mu.Unlock()

	isEarlier := p.isBefore(t.starts[s])
	if isEarlier {
		t.starts[s] = p
	}
	return isEarlier
}

func (t *tally) totals() (messages amount, decisions int64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.total, t.decisions
}

func (t *tally) has(id topic.ID, s State) bool { return t.count(id, s) > 0 }

// count returns how many messages of a topic are in a state.
func (t *tally) count(id topic.ID, s State) int64 {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.byTopic[topicState{id, s}]
}

// topicsWith returns the topics that have messages in a state.
func (t *tally) topicsWith(s State) (ids []topic.ID) {
	t.mu.Lock()
	defer t.mu.Unlock()

	for key := range t.byTopic {
		if key.state == s {
			ids = append(ids, key.topic)
		}
	}
	return ids
}

func (t *tally) counts() map[topicState]int64 {
	t.mu.Lock()
	defer t.mu.Unlock()
	return maps.Clone(t.byTopic)
}
