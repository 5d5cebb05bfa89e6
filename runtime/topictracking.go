package runtime

import (
	"sync"

	"github.com/penstockio/penstock/runtime/kafka"
)

// TopicTracker learns which topics connectors use (KIP-558).
type TopicTracker interface {
	// TopicUsed is called when a task has read a record from a topic, or written one to it, for the first time since the
	// task started or the tracker forgot topics. It must not block. Only a sink tells the id of the topic; otherwise it is "".
	TopicUsed(connector string, task int, topic, topicID string)

	// ActiveTopics returns the topics that a connector has used.
	ActiveTopics(connector string) []string

	// TopicResets returns a number that changes when the tracker has forgotten topics. Tasks report theirs again then.
	TopicResets() uint64
}

// usedTopics reports each topic of a task once, until the tracker forgets topics.
type usedTopics struct {
	tracker   TopicTracker
	connector string
	task      int

	mu       sync.Mutex
	resets   uint64
	reported map[string]struct{}
	last     string // the topic of the last call, which is mostly that of the next one, too
}

// trackTopics returns a function that a source task calls with the topic of each record, and a sink task with that of
// each partition it has fetched. The id may be zero.
func (r *Runtime) trackTopics(connector string, task int) func(topic string, id [16]byte) {
	if r.cfg.TopicTracker == nil {
		return func(string, [16]byte) {}
	}

	u := &usedTopics{tracker: r.cfg.TopicTracker, connector: connector, task: task, reported: map[string]struct{}{}}
	return u.add
}

func (u *usedTopics) add(topic string, id [16]byte) {
	if u.isNew(topic) {
		u.tracker.TopicUsed(u.connector, u.task, topic, kafka.TopicID(id))
	}
}

// isNew reports whether a topic was not reported before, and notes that it is now.
func (u *usedTopics) isNew(topic string) bool {
	resets := u.tracker.TopicResets()
	u.mu.Lock()
	defer u.mu.Unlock()

	if u.resets != resets {
		u.resets, u.last = resets, ""
		clear(u.reported)
	}
	if u.last == topic {
		return false
	}

	_, wasReported := u.reported[topic]
	u.reported[topic], u.last = struct{}{}, topic
	return !wasReported
}
