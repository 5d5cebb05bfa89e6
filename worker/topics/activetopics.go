package topics

import (
	"context"
	"encoding/json"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/penstockio/penstock/runtime/kafka/table"
)

// The active topics of a connector are those that its tasks have read from or written to (KIP-558). There is
// a record for each of them in the status topic. Its key is "status-topic-<topic>:connector-<connector>". That is
// unambiguous, since the name of a topic has no colon in it.
const (
	activeTopicPrefix    = "status-topic-"
	activeTopicSeparator = ":connector-"
)

type activeTopicValue struct {
	Topic activeTopic `json:"topic"`
}

type activeTopic struct {
	Name              string `json:"name"`
	Connector         string `json:"connector"`
	Task              int    `json:"task"`              // the first task that used it
	DiscoverTimestamp int64  `json:"discoverTimestamp"` // Unix ms
	ID                string `json:"id,omitempty"`      // of the topic that a sink has read; Java's workers ignore it
}

func activeTopicKey(connector, topic string) []byte {
	return []byte(activeTopicPrefix + topic + activeTopicSeparator + connector)
}

// ActiveTopics returns the names of a connector's active topics, sorted.
func (s *Statuses) ActiveTopics(connector string) []string {
	s.mu.Lock()
	defer s.mu.Unlock()

	topics := slices.AppendSeq([]string{}, maps.Keys(s.activeTopics[connector]))
	slices.Sort(topics)
	return topics
}

// PutActiveTopic notes that a task uses a topic, unless that is known already. id may be empty.
//
// If the connector has read another topic of that name before, it also stores a lasting warning. Nothing else could tell, since
// the offsets of a group are deleted with their topic.
func (s *Statuses) PutActiveTopic(ctx context.Context, connector string, task int, topic, id string) (err error) {
	s.mu.Lock()
	knownID, isKnown := s.activeTopics[connector][topic]
	s.mu.Unlock()
	if isKnown && (id == "" || id == knownID) {
		return nil
	}

	defer func() {
		if err != nil {
			s.topicResets.Add(1) // so that the task reports the topic again
		}
	}()
	if knownID != "" {
		warning := "topic " + topic + " was deleted and created again. What the sink had not read of it by then is missing in its target"
		if err := s.PutWarning(ctx, connector, task, warning); err != nil {
			return err
		}
	}

	value := encodeJSON(activeTopicValue{activeTopic{
		Name:              topic,
		Connector:         connector,
		Task:              task,
		DiscoverTimestamp: time.Now().UnixMilli(),
		ID:                id,
	}})
	return s.table.WriteApplied(ctx, table.Record{Key: activeTopicKey(connector, topic), Value: value})
}

// ResetActiveTopics forgets the active topics of a connector.
func (s *Statuses) ResetActiveTopics(ctx context.Context, connector string) error {
	records := s.activeTopicTombstones(connector)
	if len(records) == 0 {
		return nil
	}
	return s.table.WriteApplied(ctx, records...)
}

func (s *Statuses) activeTopicTombstones(connector string) []table.Record {
	var records []table.Record
	for _, topic := range s.ActiveTopics(connector) {
		records = append(records, table.Record{Key: activeTopicKey(connector, topic)})
	}
	return records
}

// TopicResets returns a number that changes whenever active topics may have been forgotten. Whoever has
// reported a topic as used reports it again then.
func (s *Statuses) TopicResets() uint64 { return s.topicResets.Load() }

// applyActiveTopic takes the record of an active topic into the view. key is the record's key without the prefix.
func (s *Statuses) applyActiveTopic(key string, value []byte) {
	topic, connector, ok := strings.Cut(key, activeTopicSeparator)
	if !ok {
		return // newer workers may write other keys
	}

	s.mu.Lock()
	defer s.mu.Unlock()

	if value == nil {
		delete(s.activeTopics[connector], topic)
		if len(s.activeTopics[connector]) == 0 {
			delete(s.activeTopics, connector)
		}
		s.topicResets.Add(1)
		return
	}

	var v activeTopicValue
	if err := json.Unmarshal(value, &v); err != nil {
		s.log.Warn("ignoring the record of an active topic that cannot be read",
			"key", activeTopicPrefix+key, "error", err)
		return
	}
	if s.activeTopics[connector] == nil {
		s.activeTopics[connector] = map[string]string{}
	}
	s.activeTopics[connector][topic] = v.Topic.ID
}
