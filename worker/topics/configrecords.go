package topics

import (
	"encoding/json"
	"errors"
	"fmt"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/penstockio/penstock/runtime"
	"github.com/penstockio/penstock/runtime/kafka/table"
)

// The keys of the config topic begin with these texts, followed by the name of a connector or a logger. The
// key of a task configuration ends with "-" and the number of the task. The last two are whole keys.
const (
	targetStatePrefix = "target-state-"
	connectorPrefix   = "connector-"
	taskPrefix        = "task-"
	commitPrefix      = "commit-"
	restartPrefix     = "restart-connector-"
	fencingPrefix     = "tasks-fencing-"
	logLevelPrefix    = "logger-cluster-"
	sessionKeyKey     = "session-key"
	convertersKey     = "penstock-converters" // Kafka Connect has no such record
)

// apply takes a record of the topic into the view, and calls the listener if it brings news.
func (c *Config) apply(r *kgo.Record) {
	key := string(r.Key)
	if logger, ok := strings.CutPrefix(key, logLevelPrefix); ok {
		c.applyLogLevel(logger, r.Value)
		return
	}

	if ofBus, ok := strings.CutPrefix(key, busPrefix); ok && c.listener.BusRecord != nil {
		c.listener.BusRecord(ofBus, r.Value)
	}

	c.mu.Lock()
	change := c.applyToView(key, r.Value, r.Offset)
	isNews := change != nil && c.isLive
	c.mu.Unlock()

	if isNews && c.listener.Changed != nil {
		c.listener.Changed(*change)
	}
}

// applyToView returns how a record changed a connector, or nil if it changed none.
func (c *Config) applyToView(key string, value []byte, offset int64) *Change {
	if name, ok := strings.CutPrefix(key, targetStatePrefix); ok {
		return c.applyTargetState(name, value)
	}
	if name, ok := strings.CutPrefix(key, connectorPrefix); ok {
		return c.applyConnector(name, value)
	}
	if nameAndTask, ok := strings.CutPrefix(key, taskPrefix); ok {
		c.stageTask(nameAndTask, value)
		return nil
	}
	if name, ok := strings.CutPrefix(key, commitPrefix); ok {
		return c.applyCommit(name, value, offset)
	}
	if name, ok := strings.CutPrefix(key, restartPrefix); ok {
		return c.applyRestart(name, value)
	}
	if name, ok := strings.CutPrefix(key, fencingPrefix); ok {
		return c.applyFencing(name, value)
	}
	if ofBus, ok := strings.CutPrefix(key, busPrefix); ok {
		return c.applyBus(ofBus, value)
	}

	if name, ok := strings.CutPrefix(key, pipelinePrefix); ok {
		c.applyPipeline(name, value)
	}
	if name, ok := strings.CutPrefix(key, formerPipelinePrefix); ok {
		c.applyFormerPipeline(name, value)
	}
	if key == convertersKey && value != nil {
		c.applyConverters(value)
	}
	if key == sessionKeyKey && value != nil {
		if err := c.applySessionKey(value); err != nil {
			c.log.Warn("ignoring a session key that cannot be read", "error", err)
		}
	}

	return nil // newer workers may write other keys
}

// targetStateValue is the value of a target state. Readers older than Kafka Connect 3.5 know no STOPPED and read
// only State. So for a stopped connector State is PAUSED, and StateV2 is STOPPED.
type targetStateValue struct {
	State   string  `json:"state"`
	StateV2 *string `json:"state.v2"`
}

func targetStateRecord(name string, target runtime.TargetState) table.Record {
	stateV2 := string(target)
	value := targetStateValue{State: string(target), StateV2: &stateV2}
	if target == runtime.TargetStopped {
		value.State = string(runtime.TargetPaused)
	}
	return table.Record{Key: []byte(targetStatePrefix + name), Value: encodeJSON(value)}
}

func (c *Config) applyTargetState(name string, value []byte) *Change {
	target := runtime.TargetStarted
	if value != nil {
		var v targetStateValue
		if err := json.Unmarshal(value, &v); err != nil {
			c.log.Warn("ignoring a target state that cannot be read", "connector", name, "error", err)
			return nil
		}
		target = runtime.TargetState(v.State)
		if v.StateV2 != nil {
			target = runtime.TargetState(*v.StateV2)
		}
	}

	switch target {
	case runtime.TargetStarted, runtime.TargetPaused, runtime.TargetStopped:
	default:
		c.log.Warn("ignoring an unknown target state", "connector", name, "state", string(target))
		return nil
	}

	if value == nil {
		delete(c.targets, name)
	} else {
		c.targets[name] = target
	}

	connector, ok := c.connectors[name]
	if !ok || connector.Target == target {
		return nil
	}
	connector.Target = target
	return &Change{Connector: name, Kind: TargetStateChanged}
}

func (c *Config) applyConnector(name string, value []byte) *Change {
	connector, exists := c.connectors[name]
	if value == nil {
		if !exists {
			return nil
		}
		delete(c.connectors, name)
		return &Change{Connector: name, Kind: ConnectorDeleted}
	}

	config, err := decodeProperties(value)
	if err != nil {
		c.log.Warn("ignoring a connector configuration that cannot be read", "connector", name, "error", err)
		return nil
	}

	if !exists {
		connector = &Connector{Target: runtime.TargetStarted}
		if target, ok := c.targets[name]; ok {
			connector.Target = target
		}
		c.connectors[name] = connector
	}
	connector.Config = config
	return &Change{Connector: name, Kind: ConnectorConfigured}
}

// stageTask keeps a task configuration until its commit record comes.
func (c *Config) stageTask(nameAndTask string, value []byte) {
	separator := strings.LastIndexByte(nameAndTask, '-')
	task, err := strconv.Atoi(nameAndTask[separator+1:])
	if separator < 0 || err != nil || value == nil {
		return
	}

	config, err := decodeProperties(value)
	if err != nil {
		c.log.Warn("ignoring a task configuration that cannot be read", "task", nameAndTask, "error", err)
		return
	}

	name := nameAndTask[:separator]
	if c.stagedTasks[name] == nil {
		c.stagedTasks[name] = map[int]map[string]string{}
	}
	c.stagedTasks[name][task] = config
}

// commitValue is the value of a commit record: the number of tasks.
type commitValue struct {
	Tasks *int `json:"tasks"`
}

// applyCommit makes the staged task configurations those of the connector, if all of them are there.
func (c *Config) applyCommit(name string, value []byte, offset int64) *Change {
	staged := c.stagedTasks[name]
	delete(c.stagedTasks, name)
	c.needsFencing[name] = true

	connector, ok := c.connectors[name]
	if !ok {
		// The connector was deleted, or compaction has removed its earlier record because a later one follows.
		return nil
	}
	var v commitValue
	if err := json.Unmarshal(value, &v); value == nil || err != nil || v.Tasks == nil || *v.Tasks < 0 {
		c.log.Warn("ignoring a commit of tasks that cannot be read", "connector", name)
		return nil
	}

	change := &Change{Connector: name, Kind: TasksCommitted, TasksBefore: len(connector.Tasks)}
	connector.TasksOffset = offset + 1

	tasks := make([]map[string]string, 0, min(*v.Tasks, len(staged)))
	for i := range *v.Tasks {
		config, ok := staged[i]
		if !ok {
			connector.Tasks, connector.TasksIncomplete = nil, true
			return change
		}
		tasks = append(tasks, config)
	}
	connector.Tasks, connector.TasksIncomplete = tasks, false
	connector.AppliedConfig = connector.Config
	return change
}

// fencingValue is the value of a record which says that the producers of a connector's earlier tasks were fenced. It
// has the number of tasks that the connector had then.
type fencingValue struct {
	TaskCount *int `json:"task-count"`
}

func (c *Config) applyFencing(name string, value []byte) *Change {
	var v fencingValue
	if value == nil || json.Unmarshal(value, &v) != nil || v.TaskCount == nil {
		return nil
	}

	c.fencedTasks[name] = *v.TaskCount
	delete(c.needsFencing, name)
	if _, ok := c.connectors[name]; !ok {
		return nil
	}
	return &Change{Connector: name, Kind: TasksFenced}
}

// restartValue is the value of a record that asks every worker to restart its part of a connector.
type restartValue struct {
	IncludeTasks bool `json:"include-tasks"`
	OnlyFailed   bool `json:"only-failed"`
}

func (c *Config) applyRestart(name string, value []byte) *Change {
	var v restartValue
	if _, ok := c.connectors[name]; !ok || value == nil || json.Unmarshal(value, &v) != nil {
		return nil
	}
	return &Change{Connector: name, Kind: RestartRequested, IncludeTasks: v.IncludeTasks, OnlyFailed: v.OnlyFailed}
}

// propertiesValue is the value of a connector's and of a task's configuration.
type propertiesValue struct {
	Properties map[string]*string `json:"properties"`
}

func encodeProperties(config map[string]string) []byte {
	v := propertiesValue{Properties: make(map[string]*string, len(config))}
	for key, value := range config {
		v.Properties[key] = &value
	}
	return encodeJSON(v)
}

func decodeProperties(b []byte) (map[string]string, error) {
	var v propertiesValue
	if err := json.Unmarshal(b, &v); err != nil {
		return nil, err
	}
	if v.Properties == nil {
		return nil, errors.New(`no "properties" in it`)
	}

	config := make(map[string]string, len(v.Properties))
	for key, value := range v.Properties {
		if value != nil {
			config[key] = *value
		}
	}
	return config, nil
}

// taskKey returns the key of a task's configuration.
func taskKey(connector string, task int) []byte {
	return fmt.Appendf(nil, "%s%s-%d", taskPrefix, connector, task)
}
