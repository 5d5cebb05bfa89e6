package runtime

import (
	"sync"

	"github.com/penstockio/penstock/runtime/kafka"
)

// TopicTracker learns which topics connectors use (KIP-558).
type TopicTracker interface {
	// TopicUsed is called when a task has read a record from a topic, or written one to it, for the first time since the
	// task started or the tracker forgot topics. It is called again if the topic has got more partitions. It must not block.
	TopicUsed(connector string, task int, topic UsedTopic)

	// ActiveTopics returns the topics that a connector has used.
	ActiveTopics(connector string) []string

	// TopicResets returns a number that changes when the tracker has forgotten topics. Tasks report theirs again then.
	TopicResets() uint64
}

// UsedTopic is a topic that a task uses.
type UsedTopic struct {
	Name string
	ID   string // only a sink tells it

	// Partitions is only told by a sink whose target goes wrong if keys move to other partitions. Otherwise it is 0.
	Partitions int
}

// usedTopics reports each topic of a task once, until the tracker forgets topics.
type usedTopics struct {
	tracker   TopicTracker
	connector string
	task      int

	mu       sync.Mutex
	resets   uint64
	reported map[string]int // the number of partitions
	last     UsedTopic      // of the last call, which is mostly that of the next one, too; without its id
}

// trackTopics returns a function that a source task calls with the topic of each record, and a sink task with that of
// each partition it has fetched. The id and the number of partitions may be zero.
func (s *supervisor) trackTopics(connector string, task int) func(topic string, id [16]byte, partitions int) {
	if s.cfg.TopicTracker == nil {
		return func(string, [16]byte, int) {}
	}

	u := &usedTopics{tracker: s.cfg.TopicTracker, connector: connector, task: task, reported: map[string]int{}}
	return u.add
}

func (u *usedTopics) add(name string, id [16]byte, partitions int) {
	if topic := (UsedTopic{Name: name, Partitions: partitions}); u.isNew(topic) {
		topic.ID = kafka.TopicID(id)
		u.tracker.TopicUsed(u.connector, u.task, topic)
	}
}

// isNew reports whether a topic was not reported before, and notes that it is now.
func (u *usedTopics) isNew(topic UsedTopic) bool {
	resets := u.tracker.TopicResets()
	u.mu.Lock()
	defer u.mu.Unlock()

	if u.resets != resets {
		u.resets, u.last = resets, UsedTopic{}
		clear(u.reported)
	}
	if u.last == topic {
		return false
	}

	partitions, wasReported := u.reported[topic.Name]
	u.reported[topic.Name], u.last = topic.Partitions, topic
	return !wasReported || partitions != topic.Partitions
}
