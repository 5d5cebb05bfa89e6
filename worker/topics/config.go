package topics

import (
	"context"
	"log/slog"
	"maps"
	"slices"
	"sync"

	"github.com/penstockio/penstock/internal/peer"
	"github.com/penstockio/penstock/runtime"
	"github.com/penstockio/penstock/runtime/kafka"
	"github.com/penstockio/penstock/runtime/kafka/table"
)

// Connector is what the config topic says about a connector.
type Connector struct {
	Config map[string]string
	Target runtime.TargetState

	// Tasks are the committed task configurations, by task number. AppliedConfig is the configuration that the
	// connector had when they were committed. TasksOffset is the offset after that of their commit record.
	Tasks         []map[string]string
	AppliedConfig map[string]string
	TasksOffset   int64

	// TasksIncomplete is set when compaction removed some of the committed task configurations before they
	// were read. The connector has to make its tasks again.
	TasksIncomplete bool

	// NeedsFencing is set when tasks were committed after the producers of earlier tasks were last fenced
	// (KIP-618). FencedTasks is the number of tasks that there were at that time, or -1 if producers have
	// never been fenced.
	NeedsFencing bool
	FencedTasks  int
}

// Change says how a record changed the configuration.
type Change struct {
	Connector string
	Kind      ChangeKind

	TasksBefore int // of TasksCommitted: how many tasks the connector had

	IncludeTasks, OnlyFailed bool // of RestartRequested
}

// ChangeKind is the kind of a Change.
type ChangeKind int

// The kinds of changes.
const (
	ConnectorConfigured ChangeKind = iota
	ConnectorDeleted
	TargetStateChanged
	TasksCommitted
	TasksFenced
	RestartRequested
	BusesChanged // an event bus was created or deleted; the change has no connector
)

// ConfigListener has the functions that are called with new records of the config topic. They are called one
// after the other, in the order of the records. They must not block and must not write to the topic. Each of
// them may be nil.
type ConfigListener struct {
	Changed func(Change)

	// LogLevelRequested is called when somebody asked every worker to change the level of a logger.
	LogLevelRequested func(logger, level string)

	// BusRecord is called with every record of an event bus, also with the earlier ones. The key lacks its prefix.
	BusRecord func(key string, value []byte)
}

// Config is the config topic with its view. It is safe for concurrent use.
type Config struct {
	clients  *kafka.Clients
	table    *table.Table
	log      *slog.Logger
	listener ConfigListener

	mu         sync.Mutex
	connectors map[string]*Connector // without NeedsFencing and FencedTasks
	isLive     bool                  // the topic has been read to its end once, so further records are news

	// Records about a connector may come before that of the connector itself, or outlive it. So they are kept apart,
	// by the connector's name. stagedTasks has the task configurations that are not committed yet, by name and task
	// number.
	targets      map[string]runtime.TargetState
	fencedTasks  map[string]int
	needsFencing map[string]bool
	stagedTasks  map[string]map[int]map[string]string

	pipelines       map[string]*Pipeline
	formerPipelines map[string]FormerPipeline
	buses           map[string]bool

	sessionKey peer.Key
	converters map[string]string // see LoadOrRecordConverters
}

// OpenConfig opens the config topic, which must have exactly one partition, and reads it to its end. The
// listener is called with the records that come after that.
func OpenConfig(
	ctx context.Context, clients *kafka.Clients, topic kafka.TopicSpec, log *slog.Logger, listener ConfigListener,
) (*Config, error) {
	c := newConfig(log, listener)
	c.clients = clients

	topic.Partitions = 1
	t, err := table.Open(ctx, clients, table.Spec{Topic: topic, ExactPartitions: true, Apply: c.apply}, log)
	if err != nil {
		return nil, err
	}
	c.table = t

	c.mu.Lock()
	c.isLive = true
	c.mu.Unlock()

	return c, nil
}

func newConfig(log *slog.Logger, listener ConfigListener) *Config {
	return &Config{
		log:          log,
		listener:     listener,
		connectors:   map[string]*Connector{},
		pipelines:    map[string]*Pipeline{},
		buses:        map[string]bool{},
		targets:      map[string]runtime.TargetState{},
		fencedTasks:  map[string]int{},
		needsFencing: map[string]bool{},
		stagedTasks:  map[string]map[int]map[string]string{},

		formerPipelines: map[string]FormerPipeline{},
	}
}

// Close stops reading the topic.
func (c *Config) Close() { c.table.Close() }

// Problem returns why reading the topic failed, or nil if records have been read since.
func (c *Config) Problem() error { return c.table.Problem() }

// Offset returns the config offset of this worker: the offset after that of the last record in the view.
func (c *Config) Offset() int64 { return c.table.NextOffset(0) }

// ReadToEnd waits until the view has everything that could be read from the topic when it was called.
func (c *Config) ReadToEnd(ctx context.Context) error { return c.table.ReadToEnd(ctx) }

// Count returns the number of connectors.
func (c *Config) Count() int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return len(c.connectors)
}

// Names returns the names of all connectors, sorted.
func (c *Config) Names() []string {
	c.mu.Lock()
	defer c.mu.Unlock()

	names := slices.AppendSeq(make([]string, 0, len(c.connectors)), maps.Keys(c.connectors))
	slices.Sort(names)
	return names
}

// Get returns a copy of what the view has about a connector.
func (c *Config) Get(name string) (connector Connector, ok bool) {
	c.mu.Lock()
	defer c.mu.Unlock()

	stored, ok := c.connectors[name]
	if !ok {
		return Connector{}, false
	}

	connector = *stored
	connector.Config = maps.Clone(stored.Config)
	connector.AppliedConfig = maps.Clone(stored.AppliedConfig)
	connector.Tasks = slices.Clone(stored.Tasks) // the maps in it are never changed
	connector.NeedsFencing = c.needsFencing[name]
	connector.FencedTasks = -1
	if n, ok := c.fencedTasks[name]; ok {
		connector.FencedTasks = n
	}
	return connector, true
}

// Each calls f with every connector, its configuration and its number of tasks, without copying them. f must
// not call methods of Config, and must neither keep nor change the configuration.
func (c *Config) Each(f func(name string, config map[string]string, tasks int)) {
	c.mu.Lock()
	defer c.mu.Unlock()

	for name, connector := range c.connectors {
		f(name, connector.Config, len(connector.Tasks))
	}
}

// PutTargetState writes the target state of a connector. Every worker may do that.
func (c *Config) PutTargetState(ctx context.Context, name string, target runtime.TargetState) error {
	return c.table.WriteApplied(ctx, targetStateRecord(name, target))
}
