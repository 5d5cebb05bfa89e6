package herder

import (
	"cmp"
	"fmt"
	"maps"
	"strconv"
	"time"

	"github.com/penstockio/penstock/internal/errs"
	"github.com/penstockio/penstock/rest/api"
	"github.com/penstockio/penstock/runtime"
	"github.com/penstockio/penstock/runtime/plugins"
	"github.com/penstockio/penstock/worker/topics"
)

// statusReader describes how connectors get on: their states, conditions, traffic and lag. It writes nothing.
type statusReader struct {
	configs  *topics.Config
	runtime  *runtime.Runtime
	statuses *topics.Statuses

	loop    *eventLoop
	catalog *catalog

	groupLags *groupLags
}

// Status returns the states of a connector and its tasks.
func (s *statusReader) Status(name string) (api.StateInfo, error) {
	connector, exists := s.configs.Get(name)
	status, hasStatus := s.statuses.Connector(name)
	if !exists || !hasStatus {
		return api.StateInfo{}, errs.Errorf(errs.NotFound, "No status found for connector %s", name)
	}

	info := s.states(name, connector, status)
	s.hideSecrets(&info, connector)
	explainSharedFailures(info.Tasks)
	for i, task := range info.Tasks {
		if task.State == api.Failed {
			info.Tasks[i].RemedyAction = s.remedyForFailure(name, connector.Config, task.ID)
		}
	}

	ofConfig := append(s.configConditions(name, connector, status), s.mismatchConditions(name, connector.Config)...)
	for _, c := range ofConfig {
		info.Warnings = append(info.Warnings, c.Message)
	}
	info.EarlierWarnings = s.earlierWarnings(name, info.Tasks)
	info.Conditions = s.describeConditions(name, connector.Config, append(s.conditionsOf(name, len(connector.Tasks)), ofConfig...))
	return info, nil
}

func awaitsNewTasks(connector topics.Connector) bool {
	return connector.Target == runtime.TargetStarted && !maps.Equal(connector.AppliedConfig, connector.Config)
}

// states returns the status of a connector without the warnings, which take longer to find. Its traces must go through
// hideSecrets before they are shown.
func (s *statusReader) states(name string, connector topics.Connector, status topics.Status) api.StateInfo {
	// A unit whose plugin has not started yet shows the version that it would get.
	installed := ""
	if class := s.runtime.Plugins().Select(plugins.SelectorOf(connector.Config)); class != nil {
		installed = class.Version
	}

	info := api.StateInfo{
		Name: name,
		Connector: api.ConnectorState{
			State:       api.State(status.State),
			WorkerID:    status.WorkerID,
			Version:     cmp.Or(status.Version, installed),
			Trace:       textOf(status.Trace),
			NextRestart: formatTime(status.NextRestart),
		},
		Tasks: []api.TaskState{},
		Type:  s.catalog.typeOf(connector.Config),
	}
	if status.RestartAttempts > 0 {
		info.Connector.RestartAttempts = strconv.Itoa(status.RestartAttempts)
	}

	isOutdated := awaitsNewTasks(connector)
	for _, task := range s.statuses.Tasks(name) {
		if task.ID >= len(connector.Tasks) {
			continue // the connector had more tasks before; this state will be deleted soon
		}
		info.Tasks = append(info.Tasks, api.TaskState{
			ID:              task.ID,
			State:           api.State(task.State),
			WorkerID:        task.WorkerID,
			Version:         cmp.Or(task.Version, installed),
			Trace:           textOf(task.Trace),
			RestartAttempts: task.RestartAttempts,
			NextRestart:     formatTime(task.NextRestart),
			RecentFailures:  recentFailures(task.Status),
			FailedRecord:    task.FailedRecord,
			WaitingFor:      task.WaitingFor,
			WaitingSince:    formatTime(task.WaitingSince),
			Activity:        task.Activity,
			Signals:         (*api.SignalOutcomes)(task.Signals),
			Warning:         taskWarning(name, task.Status),
			IsOutdated:      task.IsOutdated || isOutdated,
		})
	}
	return info
}

func textOf(trace *string) string {
	if trace == nil {
		return ""
	}
	return *trace
}

// hideSecrets removes the connector's secrets from the traces in a status.
func (s *statusReader) hideSecrets(info *api.StateInfo, connector topics.Connector) {
	info.Connector.Trace = s.catalog.shownTrace(info.Name, info.Connector.Trace, connector)
	for i := range info.Tasks {
		info.Tasks[i].Trace = s.catalog.shownTrace(info.Name, info.Tasks[i].Trace, connector)
	}
}

// explainSharedFailures adds a line to the traces of tasks that have failed at the same record.
func explainSharedFailures(tasks []api.TaskState) {
	failures := map[string]int{}
	for _, task := range tasks {
		failures[task.FailedRecord]++
	}

	for i, task := range tasks {
		if count := failures[task.FailedRecord]; task.FailedRecord != "" && count > 1 {
			tasks[i].Trace += fmt.Sprintf("\nThis one record has failed %d tasks, since the partitions of a failed task "+
				"go to the others. The skip brings all of them back.", count)
		}
	}
}

// formatTime returns a time, given in Unix milliseconds, as the REST interface shows it. 0 is no time.
func formatTime(ms int64) string {
	if ms == 0 {
		return ""
	}
	return time.UnixMilli(ms).UTC().Format(time.RFC3339)
}
