package api

import "time"

// Page is a part of a list.
type Page[T any] struct {
	Items    []T      `json:"items"`
	Total    int      `json:"total"`              // of the whole list, after its filter
	Warnings []string `json:"warnings,omitempty"` // about what is missing
}

// ConnectorSummary is an item in the answer to GET /api/v1/connectors.
type ConnectorSummary struct {
	Name   string `json:"name"`
	Type   string `json:"type"`
	Plugin string `json:"plugin"`
	State  State  `json:"state"`
	ConnectorHealth
	Traffic

	// Verdict is the same as Health, except that a healthy connector with a warning has [HasWarnings].
	Verdict Condition `json:"verdict"`

	Tasks        int `json:"tasks"`
	RunningTasks int `json:"running_tasks"`
	FailedTasks  int `json:"failed_tasks"`
	WaitingTasks int `json:"-"`

	// Warning is the beginning of its latest lasting warning, or else of the first one of a task or of its configuration.
	Warning string `json:"warning,omitempty"`

	Owner     string   `json:"-"` // "" if it has none
	OwnTopics []string `json:"-"` // such as that of its schema history

	// Workers has the number of its tasks on each worker. The worker of the connector itself is always there.
	Workers map[string]int `json:"-"`
}

// Traffic has the latest numbers of a task, or of all tasks of a connector. Those that are not known are nil.
type Traffic struct {
	Rate    *float64 `json:"rate,omitempty"`  // records a second
	Lag     *int64   `json:"lag,omitempty"`   // records that a sink has yet to write
	Delay   *float64 `json:"delay,omitempty"` // seconds
	Records uint64   `json:"records"`         // since the start of the task
	Skipped uint64   `json:"skipped"`         // records that have failed since then
}

// Add adds the numbers of another task. Of two delays it keeps the larger one.
func (t *Traffic) Add(other Traffic) {
	t.Rate = combine(t.Rate, other.Rate, func(a, b float64) float64 { return a + b })
	t.Lag = combine(t.Lag, other.Lag, func(a, b int64) int64 { return a + b })
	t.Delay = combine(t.Delay, other.Delay, func(a, b float64) float64 { return max(a, b) })
	t.Records += other.Records
	t.Skipped += other.Skipped
}

// combine returns f of two values, or the one that is known.
func combine[T any](a, b *T, f func(T, T) T) *T {
	switch {
	case a == nil:
		return b
	case b == nil:
		return a
	}
	return new(f(*a, *b))
}

// TaskTraffic is the traffic of a running task.
type TaskTraffic struct {
	TaskID
	Traffic
	Snapshot *Snapshot `json:"snapshot,omitempty"`
}

// Snapshot is the progress of a source that reads whole tables.
type Snapshot struct {
	Rows        float64         `json:"rows"`
	TotalRows   float64         `json:"total_rows"` // an estimate
	SecondsLeft float64         `json:"seconds_left"`
	TablesLeft  float64         `json:"tables_left"`
	Tables      []SnapshotTable `json:"tables"` // some of them, the unfinished ones first
}

// SnapshotTable is the progress of one table, from 0 to 1.
type SnapshotTable struct {
	Name     string  `json:"name"`
	Progress float64 `json:"progress"`
}

// ConnectorDetails is the answer to GET /api/v1/connectors/{name}.
type ConnectorDetails struct {
	ConnectorSummary
	Status      StateInfo     `json:"status"`
	TaskTraffic []TaskTraffic `json:"task_traffic"`
	Events      []Event       `json:"events"`

	Capabilities Capabilities `json:"capabilities"`

	Topics      []string `json:"topics"` // at most 100
	TotalTopics int      `json:"total_topics"`

	// Neighbors are the sinks that read the topics of a source, or the sources that write those of a sink.
	Neighbors []ConnectorSummary `json:"neighbors"`

	// ShownOwner is only set for the owner, and for callers who may describe the cluster.
	ShownOwner string `json:"owner,omitempty"`

	Rights   []string `json:"rights"`             // the operations on it that the caller may do
	Warnings []string `json:"warnings,omitempty"` // about numbers that are missing
}

// Event is a change in the status of a connector or a task.
type Event struct {
	At        time.Time `json:"at"`
	Connector string    `json:"connector"`
	Task      *int      `json:"task,omitempty"`
	State     State     `json:"state"`
	Worker    string    `json:"worker"`
	Reason    string    `json:"reason,omitempty"` // why it has failed, or what a running task waits for
}

// Overview is the answer to GET /api/v1/overview. It counts only the connectors that the caller may see.
type Overview struct {
	Connectors map[Condition]int  `json:"connectors"` // by health
	Verdicts   map[Condition]int  `json:"verdicts"`
	RateIn     float64            `json:"rate_in"`  // records a second of all sources
	RateOut    float64            `json:"rate_out"` // and of all sinks
	Lag        int64              `json:"lag"`
	Troubled   []ConnectorSummary `json:"troubled"` // the first of those that have failed, wait, or warn
	Behind     []ConnectorSummary `json:"behind"`   // those with the largest lag
	Events     []Event            `json:"events"`   // the newest first
	Warnings   []string           `json:"warnings,omitempty"`
}

// Series is the answer to GET /api/v1/series. Each list has a value for each time, which is nil if no task was running.
type Series struct {
	Times    []int64    `json:"times"` // Unix seconds
	In       []*float64 `json:"in"`    // records a second of sources
	Out      []*float64 `json:"out"`   // and of sinks
	Skipped  []*float64 `json:"skipped"`
	Lag      []*float64 `json:"lag"`
	Delay    []*float64 `json:"delay"`
	Warnings []string   `json:"warnings,omitempty"`
}

// Add adds the values that another worker has for the same times.
func (s *Series) Add(other Series) {
	indexes := map[int64]int{}
	for i, t := range s.Times {
		indexes[t] = i
	}
	add := func(into, from []*float64, f func(a, b float64) float64) {
		for j, value := range from[:min(len(from), len(other.Times))] {
			if i, isShown := indexes[other.Times[j]]; isShown {
				into[i] = combine(into[i], value, f)
			}
		}
	}

	sum := func(a, b float64) float64 { return a + b }
	add(s.In, other.In, sum)
	add(s.Out, other.Out, sum)
	add(s.Skipped, other.Skipped, sum)
	add(s.Lag, other.Lag, sum)
	add(s.Delay, other.Delay, func(a, b float64) float64 { return max(a, b) })
}

// Node is the answer to GET /api/v1/node. It describes the worker that is called.
type Node struct {
	Version     string        `json:"version"`
	Started     time.Time     `json:"started"`
	MemoryBytes uint64        `json:"memory_bytes"` // of the worker, without its plugins
	Tasks       []TaskTraffic `json:"tasks,omitempty"`
}

// WorkerInfo is an item in the answer to GET /api/v1/workers.
type WorkerInfo struct {
	ID         string `json:"id"`
	IsLeader   bool   `json:"leader"`
	Connectors int    `json:"connectors"` // that have a part on it
	Tasks      int    `json:"tasks"`
	Node       *Node  `json:"node,omitempty"`
	Problem    string `json:"problem,omitempty"` // why Node is missing
}

// PluginDetails is an item in the answer to GET /api/v1/plugins.
type PluginDetails struct {
	Name    string   `json:"name"`
	Aliases []string `json:"aliases"`
	Type    string   `json:"type"`
	Version string   `json:"version"`
	Doc     string   `json:"doc"`
	IsJava  bool     `json:"java"`
	Path    string   `json:"path,omitempty"` // only for callers who may describe the cluster

	URLSchemes []string `json:"url_schemes,omitempty"`

	// PipelineURLs are examples of the URLs by which a pipeline names the connector.
	PipelineURLs []string `json:"pipeline_urls,omitempty"`

	// PipelineKinds describe those URLs.
	PipelineKinds []PipelineKind `json:"pipeline_kinds,omitempty"`

	// Of a sink: the settings with which it keeps a copy of tables, and whether change events must be unwrapped for that.
	CopySettings  map[string]string `json:"copy_settings,omitempty"`
	CopyNeedsRows bool              `json:"copy_needs_rows,omitempty"`
}

// Session is the answer to the calls of /api/v1/session.
type Session struct {
	NeedsLogin bool     `json:"needs_login"` // false: the server has no users, and everybody may do everything
	IsLoggedIn bool     `json:"logged_in"`
	User       string   `json:"user,omitempty"`
	Methods    []string `json:"methods"`     // by which one can log in: basic, bearer
	Rights     []string `json:"rights"`      // the operations on the cluster that the caller may do
	MayCreate  bool     `json:"may_create"`  // some connector
	HasSchemas bool     `json:"has_schemas"` // the server has a schema registry
	HasMQTT    bool     `json:"has_mqtt"`    // the server serves MQTT
}
