package api

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
)

// State is the state of a connector or a task. There are no others than those below: clients decode them as an enum.
//
// Package runtime has states of its own, since neither of the two packages may import the other.
type State string

// The states. A task is never Stopped.
const (
	Running    State = "RUNNING"
	Failed     State = "FAILED"
	Paused     State = "PAUSED"
	Unassigned State = "UNASSIGNED"
	Restarting State = "RESTARTING"
	Stopped    State = "STOPPED"
)

// ServerInfo is the answer to GET /. Version is the version of Kafka Connect with which this server is compatible,
// since clients use features depending on it.
type ServerInfo struct {
	Version        string `json:"version"`
	Commit         string `json:"commit"`
	KafkaClusterID string `json:"kafka_cluster_id"`

	// Not in Kafka Connect:
	Penstock      string `json:"penstock_version"`
	BundledBroker string `json:"bundled_broker,omitempty"` // its address, if the worker runs beside it
}

// TaskID identifies a task.
type TaskID struct {
	Connector string `json:"connector"`
	Task      int    `json:"task"`
}

func (t TaskID) String() string { return fmt.Sprintf("%s-%d", t.Connector, t.Task) }

// ConnectorInfo is the configuration of a connector, as its user wrote it, with the ids of its tasks.
type ConnectorInfo struct {
	Name   string            `json:"name"`
	Config map[string]string `json:"config"`
	Tasks  []TaskID          `json:"tasks"`
	Type   string            `json:"type"` // source, sink or unknown

	// Not in Kafka Connect, and only in the answer to a call that stores a configuration: the warnings of its validation.
	Warnings []string `json:"warnings,omitempty"`
}

// TaskInfo is the configuration of a task.
type TaskInfo struct {
	ID     TaskID            `json:"id"`
	Config map[string]string `json:"config"`
}

// ConnectorState is the state of a connector itself. All members are strings, since some clients decode a map
// of strings.
type ConnectorState struct {
	State    State  `json:"state"`
	WorkerID string `json:"worker_id"`
	Version  string `json:"version,omitempty"` // of the plugin
	Trace    string `json:"trace,omitempty"`   // why it failed

	// Not in Kafka Connect: how many automatic restarts of a failed connector there have been in a row, including
	// the one that is planned, and when that is due (RFC 3339).
	RestartAttempts string `json:"restart_attempts,omitempty"`
	NextRestart     string `json:"next_restart,omitempty"`
}

// TaskState is the state of a task.
type TaskState struct {
	ID       int    `json:"id"`
	State    State  `json:"state"`
	WorkerID string `json:"worker_id"`
	Version  string `json:"version,omitempty"` // of the plugin
	Trace    string `json:"trace,omitempty"`

	// Not in Kafka Connect: see ConnectorState.
	RestartAttempts int    `json:"restart_attempts,omitempty"`
	NextRestart     string `json:"next_restart,omitempty"`

	// Not in Kafka Connect: how often the task has failed after it ran, with less than ten minutes in between and since.
	RecentFailures int `json:"recent_failures,omitempty"`

	// Not in Kafka Connect: the record at which a sink task has failed, in the form that errors.skip.records takes.
	FailedRecord string `json:"failed_record,omitempty"`

	// Not in Kafka Connect: the rebuild that the trace of a failed task advises, if the connector is capable of it; see [Remedy].
	RemedyAction string `json:"remedy_action,omitempty"`

	// Not in Kafka Connect: what a running task waits for if it makes no progress, and since when (RFC 3339).
	WaitingFor   string `json:"waiting_for,omitempty"`
	WaitingSince string `json:"waiting_since,omitempty"`

	// Not in Kafka Connect: what a running task is doing, in the words of its connector.
	Activity string `json:"activity,omitempty"`

	// Not in Kafka Connect: what has become of the last signals of a running source task. See [TaskState.SignalFailure].
	Signals *SignalOutcomes `json:"signals,omitempty"`

	// Not in Kafka Connect: what went wrong since the task's start without making it fail, and what to do. Each warning
	// has a line of its own.
	Warning string `json:"warning,omitempty"`

	// Not in Kafka Connect: the state is that of a task from before a restart or a change of the configuration.
	IsOutdated bool `json:"outdated,omitempty"`
}

// StateInfo is the answer to GET /connectors/{name}/status. The tasks are sorted by their numbers.
type StateInfo struct {
	Name      string         `json:"name"`
	Connector ConnectorState `json:"connector"`
	Tasks     []TaskState    `json:"tasks"`
	Type      string         `json:"type"`

	// Not in Kafka Connect: warnings about the configuration.
	Warnings []string `json:"warnings,omitempty"`

	// Not in Kafka Connect: what tasks have said about missing or wrong data before they were restarted. It stays until it
	// is acknowledged.
	EarlierWarnings []string `json:"earlier_warnings,omitempty"`

	// Not in Kafka Connect: all of these warnings and those of the tasks as conditions, the most severe first.
	Conditions []ConditionGroup `json:"conditions,omitempty"`
}

// Expanded is a connector in the answer to GET /connectors?expand=….
type Expanded struct {
	Status *StateInfo     `json:"status,omitempty"`
	Info   *ConnectorInfo `json:"info,omitempty"`
}

// PluginInfo is a class in the answer to GET /connector-plugins.
type PluginInfo struct {
	Class   string `json:"class"`
	Type    string `json:"type"`
	Version string `json:"version,omitempty"`

	// Not in Kafka Connect: why a file can't be used. Class is its name then, and Type is "unknown".
	Error string `json:"error,omitempty"`
}

// CreateRequest is the body of POST /connectors.
type CreateRequest struct {
	Name         string  `json:"name"`
	Config       Config  `json:"config"`
	InitialState *string `json:"initial_state,omitempty"`
}

// UnmarshalJSON decodes a request. As in Kafka Connect, the name may be a number or a boolean.
func (r *CreateRequest) UnmarshalJSON(b []byte) error {
	var body struct {
		Name         json.RawMessage `json:"name"`
		Config       rawObject       `json:"config"` // the error of a Config would not name this field
		InitialState *string         `json:"initial_state"`
	}
	decoder := json.NewDecoder(bytes.NewReader(b))
	decoder.DisallowUnknownFields()
	if err := decoder.Decode(&body); err != nil {
		return err
	}

	config, err := body.Config.asConfig()
	if err != nil {
		return err
	}

	*r = CreateRequest{Config: config, InitialState: body.InitialState}
	if body.Name == nil {
		return nil
	}
	name, err := decodeScalar(body.Name)
	if err != nil {
		return fmt.Errorf(`"name": %w`, err)
	}
	if name != nil {
		r.Name = *name
	}
	return nil
}

// Stored returns the name and the configuration with which the connector is stored: the name without spaces around it,
// and the configuration with the name added.
func (r CreateRequest) Stored() (name string, config map[string]string) {
	name = strings.TrimSpace(r.Name)
	config = map[string]string{}
	maps.Copy(config, r.Config)
	config["name"] = name
	return name, config
}

// Config is the configuration of a connector. In JSON its values may also be numbers and booleans, as in
// Kafka Connect. They become strings. Keys with null are left out.
type Config map[string]string

// UnmarshalJSON decodes a flat object.
func (c *Config) UnmarshalJSON(b []byte) error {
	var raw rawObject
	err := json.Unmarshal(b, &raw)
	if err == nil {
		*c, err = raw.asConfig()
	}
	return err
}

// Patch is the body of PATCH /connectors/{name}/config. A key with null, which is nil here, is deleted.
type Patch map[string]*string

// UnmarshalJSON decodes a flat object.
func (p *Patch) UnmarshalJSON(b []byte) error {
	var raw rawObject
	err := json.Unmarshal(b, &raw)
	if err == nil {
		*p, err = raw.asPatch()
	}
	return err
}

// rawObject is a JSON object whose values are not decoded yet. It is nil for null.
type rawObject map[string]json.RawMessage

func (raw rawObject) asConfig() (Config, error) {
	values, err := raw.asPatch()
	if err != nil || raw == nil {
		return nil, err
	}

	config := make(Config, len(values))
	for key, value := range values {
		if value != nil {
			config[key] = *value
		}
	}
	return config, nil
}

// asPatch refuses nested values.
func (raw rawObject) asPatch() (Patch, error) {
	values := make(Patch, len(raw))
	for key, rawValue := range raw {
		value, err := decodeScalar(rawValue)
		if err != nil {
			return nil, fmt.Errorf("setting %q: %w", key, err)
		}
		values[key] = value
	}
	return values, nil
}

// decodeScalar returns a string, number or boolean as text, or nil for null. Numbers keep their digits.
func decodeScalar(raw json.RawMessage) (*string, error) {
	text := string(raw)
	switch {
	case text == "" || text[0] == '{' || text[0] == '[':
		return nil, fmt.Errorf("a value must be a string, number or boolean, not %.40s", raw)
	case text == "null":
		return nil, nil
	case text[0] == '"':
		err := json.Unmarshal(raw, &text)
		return &text, err
	}
	return &text, nil
}

// ConfigInfos is the answer to PUT /connector-plugins/{class}/config/validate.
type ConfigInfos struct {
	Name       string       `json:"name"`
	ErrorCount int          `json:"error_count"`
	Groups     []string     `json:"groups"`
	Configs    []ConfigInfo `json:"configs"`
}

// ConfigInfo is a configuration key with its value. Definition is nil if the class does not know the key.
type ConfigInfo struct {
	Definition *ConfigKey   `json:"definition"`
	Value      *ConfigValue `json:"value"`
}

// ConfigKey describes a configuration key.
type ConfigKey struct {
	Name          string   `json:"name"`
	Type          string   `json:"type"`
	Required      bool     `json:"required"`
	DefaultValue  *string  `json:"default_value"`
	Importance    string   `json:"importance"`
	Documentation string   `json:"documentation"`
	Group         *string  `json:"group"`
	Width         string   `json:"width"`
	DisplayName   string   `json:"display_name"`
	Dependents    []string `json:"dependents"`
	OrderInGroup  int      `json:"order_in_group"` // -1 without a group
	Order         int      `json:"order"`          // the same, under the name that earlier versions of Kafka Connect use
}

// ConfigValue is the value of a configuration key, with what is wrong with it.
type ConfigValue struct {
	Name              string   `json:"name"`
	Value             *string  `json:"value"`
	RecommendedValues []string `json:"recommended_values"`
	Errors            []string `json:"errors"`
	Visible           bool     `json:"visible"`

	// Not in Kafka Connect.
	Warnings []string `json:"warnings,omitempty"`

	// Not in Kafka Connect: the only warning is that Penstock does without this key of Kafka Connect or a Java connector.
	IsHarmless bool `json:"harmless,omitempty"`
}

// HarmlessKeysWarning returns the one warning that stands for those of all harmless keys.
func HarmlessKeysWarning(keys []string) string {
	const maxNamed = 5

	keys = slices.Sorted(slices.Values(keys))
	list := strings.Join(keys[:min(len(keys), maxNamed)], ", ")
	if len(keys) > maxNamed {
		list += fmt.Sprintf(" and %d more", len(keys)-maxNamed)
	}
	return "ignored keys of Kafka Connect: " + list + " (penstock connector validate says why)"
}

// OffsetsInfo is the answer to GET /connectors/{name}/offsets.
type OffsetsInfo struct {
	Offsets []OffsetInfo `json:"offsets"`
}

// OffsetInfo is an offset with its partition. Both are flat JSON objects, as they are stored.
type OffsetInfo struct {
	Partition json.RawMessage `json:"partition"`
	Offset    json.RawMessage `json:"offset"`
}

// TopicsInfo has the topics that a connector has used. The answer to GET /connectors/{name}/topics is an object whose only
// member is the connector's name, with the TopicsInfo as its value.
type TopicsInfo struct {
	Topics []string `json:"topics"`
}

// LoggerLevel is the level of a logger. Modified is when it was last changed, in Unix milliseconds, or nil if
// it was not changed since the start.
type LoggerLevel struct {
	Level    string `json:"level"`
	Modified *int64 `json:"last_modified"`
}

// Health is the answer to GET /health, /health/ready and /health/live.
type Health struct {
	Status   string   `json:"status"` // healthy, starting or unhealthy
	Message  string   `json:"message"`
	Warnings []string `json:"warnings,omitempty"` // what an operator has to look at

	// PipelineProblems repeats those of the warnings that are problems of pipelines, and not of the node.
	PipelineProblems []string `json:"pipeline_problems,omitempty"`
}
