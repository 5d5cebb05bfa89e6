package topics

import (
	"cmp"
	"context"
	"encoding/json"
	"log/slog"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/rest/api"
	"github.com/penstockio/penstock/runtime"
	"github.com/penstockio/penstock/runtime/kafka"
	"github.com/penstockio/penstock/runtime/kafka/table"
)

// The keys of states in the status topic are these texts followed by the name of the connector, and for a task also
// by "-" and its number.
const (
	connectorStatusPrefix = "status-connector-"
	taskStatusPrefix      = "status-task-"
)

// Status is the last known state of a connector or a task, as some worker wrote it.
type Status struct {
	State      string  `json:"state"`
	Trace      *string `json:"trace"`
	WorkerID   string  `json:"worker_id"`
	Generation int32   `json:"generation"`

	// The members below are ours; Java's workers ignore them.

	// For a failed connector or task: how many automatic restarts there have been in a row, including the one that
	// is planned, and when that is due (Unix ms).
	RestartAttempts int   `json:"restart_attempts,omitempty"`
	NextRestart     int64 `json:"next_restart_ms,omitempty"`

	// For a task: how often it has failed in a streak, and when it last did (Unix ms); see [runtime.Status].
	Failures    int   `json:"failures,omitempty"`
	LastFailure int64 `json:"last_failure_ms,omitempty"`

	// For a failed task: the action that ends its failure, if its error names one.
	RemedyAction string `json:"remedy_action,omitempty"`

	// For a sink task that has failed at a record: the id of that.
	FailedRecord string `json:"failed_record,omitempty"`

	// For a running task that makes no progress: what it waits for, and since when (Unix ms).
	WaitingFor   string `json:"waiting_for,omitempty"`
	WaitingSince int64  `json:"waiting_since_ms,omitempty"`

	WaitsForServer bool `json:"waits_for_server,omitempty"` // of the connector

	// For a running task: what it is doing, and what has become of its last signals.
	Activity string                     `json:"activity,omitempty"`
	Signals  *connectapi.SignalOutcomes `json:"signals,omitempty"`

	// For a task: what went wrong without making it fail. For a connector: the warnings about its configuration, one in
	// each line.
	Warning string `json:"warning,omitempty"`

	// For a task: its conditions, of which Warning is the text. See [Status.TaskConditions].
	Conditions *[]Condition `json:"conditions,omitempty"`

	// For a running task: it is stopping, and a new one will take its place.
	IsOutdated bool `json:"outdated,omitempty"`

	Version string `json:"version,omitempty"` // of the plugin
}

// TaskStatus is the status of a task with its number.
type TaskStatus struct {
	ID int
	Status
}

// Statuses is the status topic with its view. It is safe for concurrent use.
type Statuses struct {
	table *table.Table
	log   *slog.Logger

	mu           sync.Mutex
	connectors   map[string]Status
	tasks        map[string]map[int]Status
	activeTopics map[string]map[string]ActiveTopic      // by connector and name
	conditions   map[string]map[string]StoredCondition  // by connector and id
	tables       map[string]map[int]*TableReport        // by connector and task
	verified     map[string]map[string]api.LastVerified // by connector and topic
	jobs         map[string][]Job                       // by connector
	captured     map[string]Capture                     // by connector
	changed      chan struct{}                          // see Changed; nil if nobody waits
	events       map[string][]Event                     // by connector

	topicResets atomic.Uint64
}

// OpenStatuses opens the status topic and reads it to its end.
func OpenStatuses(
	ctx context.Context, clients *kafka.Clients, topic kafka.TopicSpec, log *slog.Logger,
) (*Statuses, error) {
	s := &Statuses{
		log:          log,
		connectors:   map[string]Status{},
		tasks:        map[string]map[int]Status{},
		activeTopics: map[string]map[string]ActiveTopic{},
		conditions:   map[string]map[string]StoredCondition{},
		tables:       map[string]map[int]*TableReport{},
		verified:     map[string]map[string]api.LastVerified{},
		jobs:         map[string][]Job{},
		captured:     map[string]Capture{},
		events:       map[string][]Event{},
	}
	t, err := table.Open(ctx, clients, table.Spec{Topic: topic, Apply: s.apply}, log)
	if err != nil {
		return nil, err
	}
	s.table = t
	return s, nil
}

// Close stops reading the topic.
func (s *Statuses) Close() { s.table.Close() }

// Problem returns why reading the topic failed, or nil if records have been read since.
func (s *Statuses) Problem() error { return s.table.Problem() }

// ReadToEnd waits until the view has everything that could be read from the topic when it was called.
func (s *Statuses) ReadToEnd(ctx context.Context) error { return s.table.ReadToEnd(ctx) }

// Connector returns the status of a connector.
func (s *Statuses) Connector(name string) (status Status, ok bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	status, ok = s.connectors[name]
	return status, ok
}

// Task returns the status of a task.
func (s *Statuses) Task(connector string, id int) (status Status, ok bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	status, ok = s.tasks[connector][id]
	return status, ok
}

// Tasks returns the statuses of a connector's tasks, sorted by number.
func (s *Statuses) Tasks(connector string) []TaskStatus {
	s.mu.Lock()
	defer s.mu.Unlock()

	var out []TaskStatus
	for id, status := range s.tasks[connector] {
		out = append(out, TaskStatus{ID: id, Status: status})
	}
	slices.SortFunc(out, func(a, b TaskStatus) int { return cmp.Compare(a.ID, b.ID) })
	return out
}

// Names returns the names of all connectors about which the topic has a record.
func (s *Statuses) Names() []string {
	s.mu.Lock()
	defer s.mu.Unlock()

	names := map[string]bool{}
	for name := range s.connectors {
		names[name] = true
	}
	for name := range s.tasks {
		names[name] = true
	}
	for name := range s.activeTopics {
		names[name] = true
	}
	for name := range s.conditions {
		names[name] = true
	}
	for name := range s.verified {
		names[name] = true
	}
	for name := range s.jobs {
		names[name] = true
	}
	for name := range s.captured {
		names[name] = true
	}
	for name := range s.tables {
		names[name] = true
	}
	return slices.Collect(maps.Keys(names))
}

// HighestGeneration returns the highest generation with which a state in the topic was written.
func (s *Statuses) HighestGeneration() int32 {
	s.mu.Lock()
	defer s.mu.Unlock()

	var highest int32
	for _, status := range s.connectors {
		highest = max(highest, status.Generation)
	}
	for _, tasks := range s.tasks {
		for _, status := range tasks {
			highest = max(highest, status.Generation)
		}
	}
	return highest
}

// PutConnector writes the status of a connector.
func (s *Statuses) PutConnector(ctx context.Context, name string, status Status) error {
	return s.table.WriteApplied(ctx, table.Record{Key: []byte(connectorStatusPrefix + name), Value: encodeJSON(status)})
}

// PutTask writes the status of a task.
func (s *Statuses) PutTask(ctx context.Context, connector string, id int, status Status) error {
	return s.table.WriteApplied(ctx, table.Record{Key: taskStatusKey(connector, id), Value: encodeJSON(status)})
}

// DeleteConnector deletes the status of a connector, those of its tasks, its active topics and its conditions.
func (s *Statuses) DeleteConnector(ctx context.Context, name string) error {
	records := []table.Record{{Key: []byte(connectorStatusPrefix + name)}}
	records = append(records, s.activeTopicTombstones(name)...)
	records = append(records, s.conditionTombstones(name, func(StoredCondition) bool { return true })...)
	for task := range s.TableReports(name) {
		records = append(records, table.Record{Key: tablesKey(name, task)})
	}
	for topic := range s.Verified(name) {
		records = append(records, table.Record{Key: verifiedKey(name, topic)})
	}
	if len(s.Jobs(name)) > 0 {
		records = append(records, table.Record{Key: []byte(jobsPrefix + name)})
	}
	if !s.Capture(name).Until.IsZero() {
		records = append(records, table.Record{Key: []byte(capturedPrefix + name)})
	}
	for _, task := range s.Tasks(name) {
		records = append(records, table.Record{Key: taskStatusKey(name, task.ID)})
	}
	return s.table.WriteApplied(ctx, records...)
}

// DeleteTask deletes the status of a task.
func (s *Statuses) DeleteTask(ctx context.Context, connector string, id int) error {
	return s.table.WriteApplied(ctx, table.Record{Key: taskStatusKey(connector, id)})
}

func taskStatusKey(connector string, id int) []byte {
	return []byte(taskStatusPrefix + connector + "-" + strconv.Itoa(id))
}

func (s *Statuses) apply(r *kgo.Record) {
	key := string(r.Key)
	if rest, ok := strings.CutPrefix(key, activeTopicPrefix); ok {
		s.applyActiveTopic(rest, r.Value)
		return
	}
	if rest, ok := strings.CutPrefix(key, conditionPrefix); ok {
		s.applyCondition(rest, r.Value)
		return
	}
	if rest, ok := strings.CutPrefix(key, verifiedPrefix); ok {
		s.applyVerified(rest, r.Value)
		return
	}
	if rest, ok := strings.CutPrefix(key, jobsPrefix); ok {
		s.applyJobs(rest, r.Value)
		return
	}
	if rest, ok := strings.CutPrefix(key, capturedPrefix); ok {
		s.applyCaptured(rest, r.Value)
		return
	}

	defer s.notify()
	if rest, ok := strings.CutPrefix(key, tablesPrefix); ok {
		s.applyTables(rest, r.Value)
		return
	}

	var status Status
	if r.Value != nil {
		if err := json.Unmarshal(r.Value, &status); err != nil {
			s.log.Warn("ignoring a status that cannot be read", "key", key, "error", err)
			return
		}
	}
	isTombstone := r.Value == nil

	s.mu.Lock()
	defer s.mu.Unlock()
	if name, ok := strings.CutPrefix(key, connectorStatusPrefix); ok {
		s.applyConnectorStatus(name, status, isTombstone, r.Timestamp)
	}
	if nameAndTask, ok := strings.CutPrefix(key, taskStatusPrefix); ok {
		separator := strings.LastIndexByte(nameAndTask, '-')
		id, err := strconv.Atoi(nameAndTask[separator+1:])
		if separator >= 0 && err == nil {
			s.applyTaskStatus(nameAndTask[:separator], id, status, isTombstone, r.Timestamp)
		}
	}
}

// applyConnectorStatus takes the status of a connector into the view. It ignores one of an earlier generation than
// the view has: that is from a worker which does not know yet that another one has its work.
func (s *Statuses) applyConnectorStatus(name string, status Status, isTombstone bool, at time.Time) {
	present, exists := s.connectors[name]
	switch {
	case isTombstone:
		delete(s.connectors, name)
		delete(s.events, name)
	case !exists || status.Generation >= present.Generation:
		s.connectors[name] = status
		s.noteEvent(name, runtime.ConnectorUnit, present, status, at)
	}
}

// applyTaskStatus is applyConnectorStatus for a task.
func (s *Statuses) applyTaskStatus(connector string, id int, status Status, isTombstone bool, at time.Time) {
	present, exists := s.tasks[connector][id]
	switch {
	case isTombstone:
		delete(s.tasks[connector], id)
		if len(s.tasks[connector]) == 0 {
			delete(s.tasks, connector)
		}

	case !exists || status.Generation >= present.Generation:
		if s.tasks[connector] == nil {
			s.tasks[connector] = map[int]Status{}
		}
		s.tasks[connector][id] = status
		if _, hasConnector := s.connectors[connector]; hasConnector { // otherwise nothing would remove the event
			s.noteEvent(connector, id, present, status, at)
		}
	}
}
