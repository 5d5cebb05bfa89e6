package herder

import (
	"cmp"
	"math"
	"slices"
	"strings"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/rest/api"
	"github.com/penstockio/penstock/runtime"
	"github.com/penstockio/penstock/runtime/plugins"
	"github.com/penstockio/penstock/runtime/policy"
	"github.com/penstockio/penstock/runtime/traffic"
)

const (
	maxSummaryReason  = 1000 // bytes
	maxSummaryWarning = 300
	maxSnapshotTables = 30
)

// Summaries returns the health of all connectors without their traffic, sorted by name.
func (s *statusReader) Summaries() []api.ConnectorSummary {
	summaries := []api.ConnectorSummary{}
	for _, name := range s.catalog.Connectors() {
		if summary, _, exists := s.summarize(name); exists {
			summaries = append(summaries, summary)
		}
	}
	return summaries
}

// Details returns the health, the states and the events of a connector.
func (s *statusReader) Details(name string) (api.ConnectorDetails, error) {
	summary, states, exists := s.summarize(name)
	if !exists {
		return api.ConnectorDetails{}, notFoundError(name)
	}

	details := api.ConnectorDetails{ConnectorSummary: summary, Status: states, Events: s.Events(name)}
	if connector, exists := s.configs.Get(name); exists {
		details.Capabilities = s.describeCapabilities(s.catalog.maskedConfig(name, connector.Config))
	}
	if withWarnings, err := s.Status(name); err == nil { // a new connector has no status yet
		details.Status = withWarnings
	}
	return details, nil
}

func (s *statusReader) summarize(name string) (_ api.ConnectorSummary, _ api.StateInfo, exists bool) {
	connector, exists := s.configs.Get(name)
	status, _ := s.statuses.Connector(name)
	status.State = cmp.Or(status.State, string(api.Unassigned))
	states := s.states(name, connector, status)
	keepFirstTrace(states.Tasks)
	s.hideSecrets(&states, connector)

	summary := api.ConnectorSummary{
		Name:            name,
		Type:            states.Type,
		Plugin:          policy.CutAtWord(connector.Config["connector.class"], maxShownName),
		State:           states.Connector.State,
		ConnectorHealth: states.Health(),
		Tasks:           len(connector.Tasks),
		RunningTasks:    states.CountTasks(api.Running),
		FailedTasks:     states.CountTasks(api.Failed),
		Owner:           runtime.OwnerOf(connector.Config).User,
		OwnTopics:       s.catalog.factsOf(name, connector.Config).ownTopics(),
		Workers:         map[string]int{status.WorkerID: 0},
	}
	if class := s.runtime.Plugins().Select(plugins.SelectorOf(connector.Config).AnyVersion()); class != nil {
		summary.Plugin = class.Name
	}
	if stored := s.statuses.StoredConditions(name); len(stored) > 0 {
		summary.Warning = stored[len(stored)-1].Message
	}
	for _, task := range states.Tasks {
		summary.Workers[task.WorkerID]++
		if task.State != api.Failed && task.WaitingFor != "" {
			summary.WaitingTasks++
		}
		summary.Warning = cmp.Or(summary.Warning, task.Warning)
	}
	if ofConfig := s.configConditions(name, connector, status); len(ofConfig) > 0 {
		summary.Warning = cmp.Or(summary.Warning, ofConfig[0].Message)
	}
	summary.Warning, _, _ = strings.Cut(policy.CutAtWord(summary.Warning, maxSummaryWarning), "\n")

	// Tasks have no state before their first start, and the connector has not said yet that it makes none.
	lacksStates := len(states.Tasks) < len(connector.Tasks) || connector.AppliedConfig == nil
	if lacksStates && (summary.Health == api.Healthy || summary.Health == api.Idle) {
		summary.ConnectorHealth = api.ConnectorHealth{Health: api.Starting}
	}
	if summary.Verdict = summary.Health; summary.Health == api.Healthy && summary.Warning != "" {
		summary.Verdict = api.HasWarnings
	}
	summary.Reason = policy.CutAtWord(summary.Reason, maxSummaryReason)
	if at := s.statuses.LastEventTime(name); summary.Since == "" && !at.IsZero() {
		summary.Since = formatTime(at.UnixMilli())
	}
	return summary, states, exists
}

// keepFirstTrace removes the traces that a summary does not need. Hiding the secrets in all of them can take seconds.
func keepFirstTrace(tasks []api.TaskState) {
	first := slices.IndexFunc(tasks, func(t api.TaskState) bool { return t.State == api.Failed && !t.IsOutdated })
	for i := range tasks {
		if i != first {
			tasks[i].Trace = ""
		}
	}
}

// Events returns the recent changes in the status of a connector, the newest first.
func (s *statusReader) Events(name string) []api.Event {
	connector, _ := s.configs.Get(name)

	events := []api.Event{}
	for _, e := range slices.Backward(s.statuses.Events(name)) {
		event := api.Event{At: e.At.UTC(), Connector: name, State: api.State(e.State), Worker: e.WorkerID}
		if e.Task != runtime.ConnectorUnit {
			event.Task = &e.Task
		}
		if e.Reason != "" {
			event.Reason = policy.CutAtWord(s.catalog.shownTrace(name, e.Reason, connector), maxSummaryReason)
		}
		events = append(events, event)
	}
	return events
}

// Traffic returns the numbers of the tasks that run on this worker.
func (s *statusReader) Traffic() []api.TaskTraffic {
	var tasks []api.TaskTraffic
	for _, t := range s.runtime.Traffic().Tasks() {
		task := api.TaskTraffic{
			TaskID:   api.TaskID{Connector: t.Connector, Task: t.ID},
			Traffic:  api.Traffic{Rate: rounded(t.Rate), Delay: rounded(t.Delay), Records: t.Records, Skipped: t.Skipped},
			Snapshot: describeSnapshot(t.Reported),
		}
		if t.Lag != traffic.Unknown {
			task.Lag = new(t.Lag)
		}
		tasks = append(tasks, task)
	}
	return tasks
}

// rounded returns a number that is short in JSON, or nil if it is not known.
func rounded(n float64) *float64 {
	if n == traffic.Unknown {
		return nil
	}
	return new(math.Round(n*1000) / 1000)
}

// describeSnapshot returns the progress that the metrics of a plugin tell, or nil if it takes no snapshot.
func describeSnapshot(reported map[string]float64) *api.Snapshot {
	number := func(key string) float64 { // JSON has no NaN and no infinity
		if n := reported[key]; n > 0 {
			return min(n, math.MaxInt64)
		}
		return 0
	}
	if number("snapshot_tables_left") == 0 {
		return nil
	}

	tables := []api.SnapshotTable{}
	for key := range reported {
		if metric, table := connectapi.SplitTargetMetric(key); metric == "snapshot_table_progress" {
			tables = append(tables, api.SnapshotTable{Name: table, Progress: number(key)})
		}
	}
	slices.SortFunc(tables, func(a, b api.SnapshotTable) int {
		isDone := func(t api.SnapshotTable) float64 { return math.Floor(t.Progress) }
		return cmp.Or(cmp.Compare(isDone(a), isDone(b)), cmp.Compare(b.Progress, a.Progress), strings.Compare(a.Name, b.Name))
	})

	return &api.Snapshot{
		Rows:        number("snapshot_rows"),
		TotalRows:   number("snapshot_total_rows"),
		SecondsLeft: number("snapshot_seconds_left"),
		TablesLeft:  number("snapshot_tables_left"),
		Tables:      tables[:min(len(tables), maxSnapshotTables)],
	}
}

// Series returns the sum of the histories that this worker has of the connectors for which isWanted returns true.
func (s *statusReader) Series(span traffic.Span, isWanted func(connector string) bool) (series api.Series) {
	store := s.runtime.Traffic()
	connectors := slices.DeleteFunc(store.Connectors(), func(name string) bool { return !isWanted(name) })

	for _, p := range store.Points(connectors, span, time.Now()) {
		add := func(values []*float64, n float64) []*float64 {
			if !p.IsKnown {
				return append(values, nil)
			}
			return append(values, rounded(n))
		}
		series.Times = append(series.Times, p.At.Unix())
		series.In, series.Out = add(series.In, p.In), add(series.Out, p.Out)
		series.Skipped = add(series.Skipped, p.Skipped)
		series.Lag, series.Delay = add(series.Lag, p.Lag), add(series.Delay, p.Delay)
	}
	return series
}
