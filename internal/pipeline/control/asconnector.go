package control

import (
	"cmp"
	"slices"
	"strings"

	"github.com/penstockio/penstock/rest/api"
)

// AsConnector returns the status of a pipeline in the terms of Kafka Connect. Its sources and then its targets are its tasks.
// workerOf returns the worker of one of its connectors, or for "" that of the pipeline itself.
//
// The connector has failed if the pipeline has any problem but lag, and so has each task that a problem is about. But a pipeline
// that a user has paused or stopped keeps that state, since tools resume no connector that has failed.
func AsConnector(status api.PipelineStatus, isStopped bool, workerOf func(connector string) string) api.StateInfo {
	info := api.StateInfo{Name: status.Name, Tasks: []api.TaskState{}}
	sides := append(status.AllSources(), status.Targets...)

	known := map[string]problem{}
	for _, p := range findProblems(&status) {
		known[p.text] = p
	}
	var all []string
	byTask := map[int][]string{}
	for _, text := range status.Problems {
		p := known[text]
		if p.isLag {
			info.Warnings = append(info.Warnings, text)
			continue
		}

		lines := append([]string{text}, p.causes...)
		task := max(0, slices.IndexFunc(sides, func(side api.PipelineConnector) bool { return side.Connector == p.connector }))
		all, byTask[task] = append(all, lines...), append(byTask[task], lines...)
	}

	info.Connector = api.ConnectorState{State: api.Running, WorkerID: workerOf("")}
	switch {
	case status.State == api.PipelineDeleting:
		info.Connector.State = api.Unassigned
	case isStopped || status.State == api.PipelineCutOver && len(all) == 0:
		info.Connector.State = api.Stopped
	case status.IsPaused:
		info.Connector.State = api.Paused
	case len(all) > 0:
		info.Connector.State, info.Connector.Trace = api.Failed, strings.Join(all, "\n")
	}

	for id, side := range sides {
		title := "target " + side.Name
		if id < len(status.AllSources()) {
			title = side.SourceTitle()
		}
		for _, c := range side.Conditions {
			if !c.IsDataLoss() {
				info.Warnings = append(info.Warnings, title+": "+c.Message)
			}
		}

		task := api.TaskState{ID: id, State: side.State, WorkerID: workerOf(side.Connector), Activity: title}
		switch {
		case isStopped && side.State != api.Running && side.State != api.Paused, status.State == api.PipelineCutOver:
			continue
		case len(byTask[id]) > 0:
			task.State, task.Trace = api.Failed, strings.Join(byTask[id], "\n")
		case side.State == api.Stopped: // it is about to start
			task.State = api.Unassigned
		case side.State == api.Paused && !status.IsPaused: // the source waits for a target
			task.State, task.Activity = api.Running, title+": "+cmp.Or(side.Problem, "it is being resumed")
		}
		info.Tasks = append(info.Tasks, task)
	}
	return info
}
