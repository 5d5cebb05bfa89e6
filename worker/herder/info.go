package herder

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"strconv"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/rest/api"
	"github.com/penstockio/penstock/runtime"
	"github.com/penstockio/penstock/runtime/plugins"
	"github.com/penstockio/penstock/worker/errs"
	"github.com/penstockio/penstock/worker/topics"
)

// ServerInfo returns the versions of this worker and the id of its Kafka cluster.
func (h *Herder) ServerInfo() api.ServerInfo { return h.cfg.Info }

// CatchUp waits until this worker's view of the config topic has everything that was written before the call.
func (h *Herder) CatchUp(ctx context.Context) error { return h.cfg.Configs.ReadToEnd(ctx) }

// Connectors returns the names of all connectors, sorted.
func (h *Herder) Connectors() []string { return h.cfg.Configs.Names() }

// HasConfig reports whether a connector exists with exactly this configuration, whose secrets are not masked.
func (h *Herder) HasConfig(name string, config api.Config) bool {
	connector, exists := h.cfg.Configs.Get(name)
	return exists && maps.Equal(h.plainConfig(name, connector.Config), config)
}

// Info returns the configuration of a connector and the ids of its tasks.
func (h *Herder) Info(name string) (api.ConnectorInfo, error) {
	connector, exists := h.cfg.Configs.Get(name)
	if !exists {
		return api.ConnectorInfo{}, notFoundError(name)
	}

	info := api.ConnectorInfo{
		Name:   name,
		Config: h.shownConfig(name, connector.Config),
		Tasks:  []api.TaskID{},
		Type:   h.typeOf(connector.Config),
	}
	for task := range connector.Tasks {
		info.Tasks = append(info.Tasks, api.TaskID{Connector: name, Task: task})
	}
	return info, nil
}

// typeOf returns "source" or "sink", or "unknown" if no plugin has the connector's class. It never starts a plugin.
func (h *Herder) typeOf(config map[string]string) string {
	if class := h.cfg.Runtime.Plugins().Lookup(config["connector.class"]); class != nil {
		return class.Type()
	}
	return "unknown"
}

// Capabilities returns what the connector of a configuration can do. It never starts a plugin. The caller must not
// change the result.
func (h *Herder) Capabilities(config map[string]string) *connectapi.Capabilities {
	return h.cfg.Runtime.Plugins().Capabilities(config)
}

// Status returns the states of a connector and its tasks.
func (h *Herder) Status(name string) (api.StateInfo, error) {
	connector, exists := h.cfg.Configs.Get(name)
	status, hasStatus := h.cfg.Statuses.Connector(name)
	if !exists || !hasStatus {
		return api.StateInfo{}, errs.Errorf(errs.NotFound, "No status found for connector %s", name)
	}

	info := h.states(name, connector, status)
	h.hideSecrets(&info, connector)
	explainSharedFailures(info.Tasks)
	for i, task := range info.Tasks {
		info.Tasks[i].RemedyAction = h.remedyForFailure(name, connector.Config, task.Trace)
	}

	ofConfig := h.configConditions(name, connector, status)
	for _, c := range ofConfig {
		info.Warnings = append(info.Warnings, c.Message)
	}
	info.EarlierWarnings = h.earlierWarnings(name, info.Tasks)
	info.Conditions = h.describeConditions(name, connector.Config, append(h.conditionsOf(name, len(connector.Tasks)), ofConfig...))
	return info, nil
}

func awaitsNewTasks(connector topics.Connector) bool {
	return connector.Target == runtime.TargetStarted && !maps.Equal(connector.AppliedConfig, connector.Config)
}

// states returns the status of a connector without the warnings, which take longer to find. Its traces must go through
// hideSecrets before they are shown.
func (h *Herder) states(name string, connector topics.Connector, status topics.Status) api.StateInfo {
	// A unit whose plugin has not started yet shows the version that it would get.
	installed := ""
	if class := h.cfg.Runtime.Plugins().Select(plugins.SelectorOf(connector.Config)); class != nil {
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
		Type:  h.typeOf(connector.Config),
	}
	if status.RestartAttempts > 0 {
		info.Connector.RestartAttempts = strconv.Itoa(status.RestartAttempts)
	}

	isOutdated := awaitsNewTasks(connector)
	for _, task := range h.cfg.Statuses.Tasks(name) {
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
func (h *Herder) hideSecrets(info *api.StateInfo, connector topics.Connector) {
	info.Connector.Trace = h.shownTrace(info.Name, info.Connector.Trace, connector)
	for i := range info.Tasks {
		info.Tasks[i].Trace = h.shownTrace(info.Name, info.Tasks[i].Trace, connector)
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

// Tasks returns the configurations of a connector's tasks.
func (h *Herder) Tasks(name string) ([]api.TaskInfo, error) {
	connector, exists := h.cfg.Configs.Get(name)
	if !exists {
		return nil, notFoundError(name)
	}

	tasks := []api.TaskInfo{}
	for id, config := range connector.Tasks {
		config = h.shownTaskConfig(name, config, connector.AppliedConfig)
		tasks = append(tasks, api.TaskInfo{ID: api.TaskID{Connector: name, Task: id}, Config: config})
	}
	return tasks, nil
}
