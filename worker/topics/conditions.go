package topics

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"maps"
	"slices"
	"strings"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/conditionid"
	"github.com/penstockio/penstock/internal/upgrade"
	"github.com/penstockio/penstock/runtime/kafka/table"
)

// A restart does not fix missing or wrong data, so a condition of data loss has a record of its own in the status topic,
// until a user acknowledges it or it is resolved. The key is "status-warning-<id>:connector-<connector>". Java's workers
// ignore it. See docs/internals/formats/conditions.md.
const conditionPrefix = "status-warning-"

// conditionVersion is that of the records that this worker writes. Those of version 1 have only a text.
const conditionVersion = 2

// Limits of the stored conditions of a connector. With so many, further ones would tell nothing new.
const (
	maxStoredOfCode = 50
	maxStored       = 200
)

// Condition is a condition as the status topic has it.
type Condition struct {
	Text     string `json:"text"`
	Code     string `json:"code"`
	Severity string `json:"severity"`
	Count    int64  `json:"count,omitempty"`

	Topic   string `json:"topic,omitempty"`
	Table   string `json:"table,omitempty"`
	Column  string `json:"column,omitempty"`
	Setting string `json:"setting,omitempty"`

	Action    string            `json:"action,omitempty"`
	Settings  map[string]string `json:"settings,omitempty"`
	Statement string            `json:"statement,omitempty"`
}

func encodeCondition(c connectapi.Condition) Condition {
	return Condition{
		Text:      c.Message,
		Code:      c.Code,
		Severity:  c.Severity.String(),
		Count:     c.Count,
		Topic:     c.Subject.Topic,
		Table:     c.Subject.Table,
		Column:    c.Subject.Column,
		Setting:   c.Subject.Setting,
		Action:    string(c.Remedy.Action),
		Settings:  c.Remedy.Settings,
		Statement: c.Remedy.Statement,
	}
}

func (c Condition) decode() connectapi.Condition {
	severity := connectapi.SeverityWarning // for one of a later release
	for s := connectapi.SeverityInfo; s <= connectapi.SeverityError; s++ {
		if s.String() == c.Severity {
			severity = s
		}
	}

	return connectapi.Condition{
		Code:     c.Code,
		Subject:  connectapi.Subject{Topic: c.Topic, Table: c.Table, Column: c.Column, Setting: c.Setting},
		Severity: severity,
		Message:  c.Text,
		Remedy:   connectapi.Remedy{Action: connectapi.Action(c.Action), Settings: c.Settings, Statement: c.Statement},
		Count:    c.Count,
	}
}

// SetConditions sets the conditions of a task.
func (s *Status) SetConditions(conditions []connectapi.Condition) {
	encoded := make([]Condition, len(conditions))
	for i, c := range conditions {
		encoded[i] = encodeCondition(c)
	}
	s.Conditions = &encoded
}

// TaskConditions returns the conditions of a task. In the status of an earlier release, they are the lines of its warning.
func (s Status) TaskConditions() (conditions []connectapi.Condition) {
	if s.Conditions == nil {
		for line := range strings.Lines(s.Warning) {
			conditions = append(conditions, upgrade.ConditionFromText(strings.TrimSuffix(line, "\n"), connectapi.SeverityWarning))
		}
		return conditions
	}

	for _, c := range *s.Conditions {
		conditions = append(conditions, c.decode())
	}
	return conditions
}

// conditionRecord is the value of the record of a stored condition.
type conditionRecord struct {
	Version int   `json:"version"`
	Task    int   `json:"task"`
	At      int64 `json:"at_ms"`
	Condition
}

// StoredCondition is a condition of data loss that outlasts its task.
type StoredCondition struct {
	connectapi.Condition
	Task int   // that has reported it last, or runtime.ConnectorUnit
	At   int64 // when that was, in Unix ms
}

// decodeStored returns the condition in the value of a record, of any version.
func decodeStored(value []byte) (StoredCondition, error) {
	var record conditionRecord
	if err := json.Unmarshal(value, &record); err != nil {
		return StoredCondition{}, err
	}

	stored := StoredCondition{Condition: record.decode(), Task: record.Task, At: record.At}
	if record.Version < conditionVersion {
		stored.Condition = upgrade.ConditionFromText(record.Text, connectapi.SeverityDataLoss)
	}
	return stored, nil
}

func encodeStored(c StoredCondition) []byte {
	return encodeJSON(conditionRecord{Version: conditionVersion, Task: c.Task, At: c.At, Condition: encodeCondition(c.Condition)})
}

// conditionID returns the id in the key of a new record.
func conditionID(id conditionid.ID) string {
	if id.Text != "" {
		return hashOf(id.Text) // as in version 1
	}
	s := id.Subject
	return hashOf(strings.Join([]string{id.Code, s.Topic, s.Table, s.Column, s.Setting}, "\x00"))
}

func hashOf(text string) string {
	sum := sha256.Sum256([]byte(text))
	return hex.EncodeToString(sum[:8])
}

func conditionKey(connector, id string) []byte {
	return []byte(conditionPrefix + id + activeTopicSeparator + connector)
}

// StoredConditions returns the stored conditions of a connector, the oldest first.
func (s *Statuses) StoredConditions(connector string) []StoredCondition {
	s.mu.Lock()
	defer s.mu.Unlock()

	return slices.SortedFunc(maps.Values(s.conditions[connector]), func(a, b StoredCondition) int {
		return cmp.Or(cmp.Compare(a.At, b.At), cmp.Compare(a.Message, b.Message))
	})
}

// PutCondition stores a condition in the place of one with the same code and subject. A new one is dropped if the connector
// has too many.
func (s *Statuses) PutCondition(ctx context.Context, connector string, task int, c connectapi.Condition) error {
	id, hasRoom := s.placeFor(connector, c)
	if !hasRoom {
		return nil
	}

	value := encodeStored(StoredCondition{Condition: c, Task: task, At: time.Now().UnixMilli()})
	return s.table.WriteApplied(ctx, table.Record{Key: conditionKey(connector, id), Value: value})
}

// placeFor returns the id under which a condition is stored. That of a record of version 1 follows from its text.
func (s *Statuses) placeFor(connector string, c connectapi.Condition) (id string, hasRoom bool) {
	s.mu.Lock()
	defer s.mu.Unlock()

	identity, ofCode := conditionid.Of(c), 0
	for id, stored := range s.conditions[connector] {
		if stored.Code != c.Code {
			continue
		}
		if conditionid.Of(stored.Condition) == identity {
			return id, true
		}
		ofCode++
	}
	return conditionID(identity), ofCode < maxStoredOfCode && len(s.conditions[connector]) < maxStored
}

// DeleteConditions deletes the stored conditions of a connector for which isOver returns true. isOver must not use s.
func (s *Statuses) DeleteConditions(ctx context.Context, connector string, isOver func(StoredCondition) bool) error {
	records := s.conditionTombstones(connector, isOver)
	if len(records) == 0 {
		return nil
	}
	return s.table.WriteApplied(ctx, records...)
}

func (s *Statuses) conditionTombstones(connector string, isOver func(StoredCondition) bool) (records []table.Record) {
	s.mu.Lock()
	defer s.mu.Unlock()

	for id, c := range s.conditions[connector] {
		if isOver(c) {
			records = append(records, table.Record{Key: conditionKey(connector, id)})
		}
	}
	return records
}

// applyCondition takes the record of a condition into the view. key is the record's key without the prefix.
func (s *Statuses) applyCondition(key string, value []byte) {
	id, connector, _ := strings.Cut(key, activeTopicSeparator)
	c, err := decodeStored(value)

	s.mu.Lock()
	defer s.mu.Unlock()

	if err != nil { // a tombstone, mostly
		delete(s.conditions[connector], id)
		if len(s.conditions[connector]) == 0 {
			delete(s.conditions, connector)
		}
		return
	}

	if s.conditions[connector] == nil {
		s.conditions[connector] = map[string]StoredCondition{}
	}
	s.conditions[connector][id] = c
}
