package topics

import (
	"context"
	"encoding/json"
	"maps"
	"slices"
	"strings"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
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

	// Java's workers ignore these:
	ID         string `json:"id,omitempty"`
	Partitions int    `json:"partitions,omitempty"`
	HasGrown   bool   `json:"hasGrown,omitempty"` // it had fewer partitions when the connector first read it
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

// ActiveTopic is a topic that a task uses. Its id and its number of partitions are zero unless a sink depends on them.
type ActiveTopic struct {
	Name       string
	ID         string
	Partitions int

	hasGrown bool
}

// HasGrown reports whether a topic, which has so many partitions now, had fewer when a sink first read it. It is false for a
// sink that does not depend on that.
func (s *Statuses) HasGrown(connector, topic string, partitions int) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return ActiveTopic{Partitions: partitions}.hasGrownSince(s.activeTopics[connector][topic])
}

func (t ActiveTopic) hasGrownSince(before ActiveTopic) bool {
	return !t.replaces(before) && (before.hasGrown || before.Partitions > 0 && t.Partitions > before.Partitions)
}

// replaces reports whether a topic was created in the place of another one.
func (t ActiveTopic) replaces(before ActiveTopic) bool {
	return before.ID != "" && t.ID != "" && t.ID != before.ID
}

// lossAfter returns what the target of a sink may lack if it has read a topic as it was before. Nothing else could tell: the
// offsets of a group are deleted with their topic, and no task sees the records of all partitions.
func (t ActiveTopic) lossAfter(before ActiveTopic) (_ connectapi.Condition, mayLack bool) {
	c := connectapi.Condition{
		Subject:  connectapi.Subject{Topic: t.Name},
		Severity: connectapi.SeverityDataLoss,
		Remedy:   connectapi.Remedy{Action: connectapi.ActionRebuildFromSnapshot},
	}

	switch {
	case t.replaces(before):
		c.Code = "topic-recreated"
		c.Message = "topic " + t.Name + " was deleted and created again. What the sink had not read of it by then is missing in its target"
	case before.Partitions > 0 && t.Partitions > before.Partitions:
		c.Code = "partitions-added"
		c.Message = "topic " + t.Name + " has got more partitions, which moves keys. An older change of a key can now win over a newer " +
			"one, so the target may have old values and deleted rows. Restart the topic's source, so that it uses the new " +
			"partitions, and rebuild the target with penstock connector reload --from-snapshot, or by emptying it " +
			"before a new snapshot"
	}
	return c, c.Code != ""
}

// PutActiveTopic notes that a task uses a topic, unless that is known already. If the topic has changed in a way that harms
// a sink, it also stores a condition.
func (s *Statuses) PutActiveTopic(ctx context.Context, connector string, task int, topic ActiveTopic) error {
	return s.PutActiveTopics(ctx, TopicUse{Connector: connector, Task: task, Topic: topic})
}

// TopicUse says that a task uses a topic.
type TopicUse struct {
	Connector string
	Task      int
	Topic     ActiveTopic
}

// PutActiveTopics is like [Statuses.PutActiveTopic] with one write for all uses, of which no two may have the same
// connector and topic.
func (s *Statuses) PutActiveTopics(ctx context.Context, uses ...TopicUse) (err error) {
	defer func() {
		if err != nil {
			s.topicResets.Add(1) // so that the tasks report their topics again
		}
	}()

	var records []table.Record
	for _, use := range uses {
		topic := use.Topic
		s.mu.Lock()
		before, isKnown := s.activeTopics[use.Connector][topic.Name]
		s.mu.Unlock()
		if isKnown && (topic.ID == "" || topic.ID == before.ID) && topic.Partitions <= before.Partitions {
			continue
		}

		if loss, mayLack := topic.lossAfter(before); mayLack {
			if err := s.PutCondition(ctx, use.Connector, use.Task, loss); err != nil {
				return err
			}
		}

		value := encodeJSON(activeTopicValue{activeTopic{
			Name:              topic.Name,
			Connector:         use.Connector,
			Task:              use.Task,
			DiscoverTimestamp: time.Now().UnixMilli(),
			ID:                topic.ID,
			Partitions:        topic.Partitions,
			HasGrown:          topic.hasGrownSince(before),
		}})
		records = append(records, table.Record{Key: activeTopicKey(use.Connector, topic.Name), Value: value})
	}

	if len(records) == 0 {
		return nil
	}
	return s.table.WriteApplied(ctx, records...)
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
		s.activeTopics[connector] = map[string]ActiveTopic{}
	}
	s.activeTopics[connector][topic] = ActiveTopic{
		Name:       topic,
		ID:         v.Topic.ID,
		Partitions: v.Topic.Partitions,
		hasGrown:   v.Topic.HasGrown,
	}
}
