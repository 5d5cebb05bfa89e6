package pipelineconnector

import (
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/penstockio/penstock/internal/access"
	"github.com/penstockio/penstock/internal/errs"
	"github.com/penstockio/penstock/rest/api"
)

// Worker is a worker whose pipelines can be connectors. The methods that change a pipeline work only on the leader.
type Worker interface {
	ConnectorPipelines(ctx context.Context) []string
	IsConnectorPipeline(name string) bool
	IsPartOfPipeline(connector string) bool

	PipelineSettings(ctx context.Context, name string) (map[string]string, error)
	HasPipelineSettings(name string, settings map[string]string) bool
	PipelineStates(ctx context.Context, name string) (api.StateInfo, error)

	// These return the names of the connectors that a pipeline compiles to, if the caller may do an operation on all of them.
	PipelineTasks(ctx context.Context, name string, op access.Operation) ([][]string, error)
	PipelineParts(ctx context.Context, name string, op access.Operation) (all, sources []string, err error)

	ExaminePipeline(ctx context.Context, file api.Pipeline) (problems, warnings []api.PlanMessage, err error)
	CreateConnectorPipeline(ctx context.Context, settings map[string]string, state api.State) (api.PipelineResult, error)
	PutPipelineSettings(ctx context.Context, settings map[string]string) (api.PipelineResult, error)
	PatchPipelineSettings(ctx context.Context, name string, patch api.Patch) (api.PipelineResult, error)
	SetPipelineState(ctx context.Context, name string, state api.State) error
	DeleteConnectorPipeline(ctx context.Context, name string) (api.PipelineResult, error)

	// These are for the connectors that a pipeline compiles to, and check no ACLs.
	Info(name string) (api.ConnectorInfo, error)
	Offsets(ctx context.Context, name string) (api.OffsetsInfo, error)
	ActiveTopics(name string) ([]string, error)
	ResetActiveTopics(ctx context.Context, name string) error
	RequestRestart(ctx context.Context, name string, includeTasks, onlyFailed bool) (api.StateInfo, error)
}

// Type is what Kafka Connect calls a pipeline. Its clients know only sources and sinks, and a sink would need topics.
const Type = "source"

// Adapter has the methods with which package rest serves connectors. Each context has the session of the caller.
type Adapter struct{ Worker Worker }

// Info returns the settings of a pipeline, and the ids of its tasks.
func (a Adapter) Info(ctx context.Context, name string) (api.ConnectorInfo, error) {
	settings, err := a.Worker.PipelineSettings(ctx, name)
	if err != nil {
		return api.ConnectorInfo{}, err
	}

	info := api.ConnectorInfo{Name: name, Config: settings, Tasks: []api.TaskID{}, Type: Type}
	tasks, err := a.Worker.PipelineTasks(ctx, name, access.Describe)
	for task := range tasks {
		info.Tasks = append(info.Tasks, api.TaskID{Connector: name, Task: task})
	}
	return info, err
}

// HasConfig reports whether a pipeline has exactly this configuration, whose secrets are not masked.
func (a Adapter) HasConfig(name string, config api.Config) bool {
	return a.Worker.HasPipelineSettings(name, config)
}

// Status returns the states of a pipeline and of its tasks.
func (a Adapter) Status(ctx context.Context, name string) (api.StateInfo, error) {
	status, err := a.Worker.PipelineStates(ctx, name)
	status.Type = Type
	return status, err
}

// Tasks returns the configuration of the connector behind each task.
func (a Adapter) Tasks(ctx context.Context, name string) ([]api.TaskInfo, error) {
	tasks, err := a.Worker.PipelineTasks(ctx, name, access.Describe)
	infos := []api.TaskInfo{}
	for task, connectors := range tasks {
		if info, err := a.Worker.Info(connectors[0]); err == nil { // else it is being deleted
			infos = append(infos, api.TaskInfo{ID: api.TaskID{Connector: name, Task: task}, Config: info.Config})
		}
	}
	return infos, err
}

// Offsets returns how far the sources of a pipeline have read.
func (a Adapter) Offsets(ctx context.Context, name string) (api.OffsetsInfo, error) {
	all := api.OffsetsInfo{Offsets: []api.OffsetInfo{}}
	_, sources, err := a.Worker.PipelineParts(ctx, name, access.DescribeConfigs)
	for _, source := range sources {
		own, err := a.Worker.Offsets(ctx, source)
		if err != nil {
			return all, err
		}
		all.Offsets = append(all.Offsets, own.Offsets...)
	}
	return all, err
}

// ActiveTopics returns the topics that a pipeline has used. As for other connectors, there are none if it does not exist.
func (a Adapter) ActiveTopics(ctx context.Context, name string) ([]string, error) {
	parts, _, _ := a.Worker.PipelineParts(ctx, name, access.Describe)

	all := []string{}
	for _, part := range parts {
		topics, err := a.Worker.ActiveTopics(part)
		if err != nil {
			return nil, err
		}
		all = append(all, topics...)
	}
	slices.Sort(all)
	return slices.Compact(all), nil
}

// ResetActiveTopics forgets which topics a pipeline has used.
func (a Adapter) ResetActiveTopics(ctx context.Context, name string) error {
	parts, _, err := a.Worker.PipelineParts(ctx, name, access.Alter)
	for _, part := range parts {
		if err := a.Worker.ResetActiveTopics(ctx, part); err != nil {
			return err
		}
	}
	return err
}

// Create creates a pipeline.
func (a Adapter) Create(ctx context.Context, request api.CreateRequest) (api.ConnectorInfo, error) {
	name, _ := request.Stored()
	settings, err := withName(request.Config, name)
	if err != nil {
		return api.ConnectorInfo{}, err
	}

	state := api.Running
	if request.InitialState != nil {
		state = api.State(strings.ToUpper(*request.InitialState))
	}
	if state != api.Running && state != api.Paused && state != api.Stopped {
		return api.ConnectorInfo{}, errs.Errorf(errs.Invalid, "initial_state %.100q must be RUNNING, PAUSED or STOPPED", state)
	}

	result, err := a.Worker.CreateConnectorPipeline(ctx, settings, state)
	return a.report(ctx, result, err)
}

// PutConfig replaces the settings of a pipeline, or creates the pipeline.
func (a Adapter) PutConfig(ctx context.Context, name string, config api.Config) (_ api.ConnectorInfo, created bool, _ error) {
	settings, err := withName(config, name)
	if err != nil {
		return api.ConnectorInfo{}, false, err
	}

	result, err := a.Worker.PutPipelineSettings(ctx, settings)
	if errs.KindOf(err) == errs.AlreadyExists && !a.Worker.IsConnectorPipeline(name) {
		err = errs.Errorf(errs.Invalid, "%v", err) // tools take a conflict here for a rebalance, and retry without showing it
	}
	info, err := a.report(ctx, result, err)
	return info, result.Result == "created", err
}

// PatchConfig changes some settings of a pipeline.
func (a Adapter) PatchConfig(ctx context.Context, name string, patch api.Patch) (api.ConnectorInfo, error) {
	result, err := a.Worker.PatchPipelineSettings(ctx, name, patch)
	return a.report(ctx, result, err)
}

// withName returns a configuration with the name that its request has.
func withName(config api.Config, name string) (map[string]string, error) {
	if given, isGiven := config["name"]; isGiven && given != name {
		return nil, errs.Errorf(errs.Invalid,
			"Connector name configuration (%.100s) doesn't match connector name in the request (%.100s)", given, name)
	}

	settings := map[string]string{"name": name}
	maps.Copy(settings, config)
	return settings, nil
}

// report returns the response to a request that has stored settings. Its caller gets that even without the right to describe them.
func (a Adapter) report(ctx context.Context, result api.PipelineResult, err error) (api.ConnectorInfo, error) {
	if err != nil {
		return api.ConnectorInfo{}, err
	}

	info, err := a.Info(access.NewContext(ctx, nil), result.Name)
	info.Warnings = result.Warnings
	return info, err
}

// Delete deletes a pipeline. The next one with its name takes its tables back.
func (a Adapter) Delete(ctx context.Context, name string, options api.DeleteOptions) (api.DeleteResult, error) {
	if options.KeepResources {
		return api.DeleteResult{}, errs.Errorf(errs.Invalid, "Connector %s is a pipeline, and no later one could use what it keeps "+
			"in its source. Delete it without keep_resources, or stop it instead", name)
	}

	result, err := a.Worker.DeleteConnectorPipeline(ctx, name)
	return api.DeleteResult{Warnings: result.Warnings}, err
}

// Pause pauses a pipeline.
func (a Adapter) Pause(ctx context.Context, name string) error {
	return a.Worker.SetPipelineState(ctx, name, api.Paused)
}

// Resume lets a paused or stopped pipeline go on. Its paused tables stay so.
func (a Adapter) Resume(ctx context.Context, name string) error {
	return a.Worker.SetPipelineState(ctx, name, api.Running)
}

// Stop ends the tasks of a pipeline.
func (a Adapter) Stop(ctx context.Context, name string) error {
	return a.Worker.SetPipelineState(ctx, name, api.Stopped)
}

// RestartConnector restarts the connectors that a pipeline compiles to, without their tasks.
func (a Adapter) RestartConnector(ctx context.Context, name string) error {
	_, err := a.RequestRestart(ctx, name, false, false)
	return err
}

// RequestRestart passes a restart on to the connectors that a pipeline compiles to. With onlyFailed it restarts no task that has
// failed only because of a table, which a restart would not help.
func (a Adapter) RequestRestart(ctx context.Context, name string, includeTasks, onlyFailed bool) (api.StateInfo, error) {
	tasks, err := a.Worker.PipelineTasks(ctx, name, access.Alter)
	if err != nil {
		return api.StateInfo{}, err
	}
	status, err := a.Status(ctx, name)
	if err != nil {
		return status, err
	}

	for id, connectors := range tasks {
		isRestarting, err := a.restart(ctx, connectors, includeTasks, onlyFailed)
		if err != nil {
			return status, err
		}
		at := slices.IndexFunc(status.Tasks, func(task api.TaskState) bool { return task.ID == id })
		if isRestarting && at >= 0 {
			status.Tasks[at].State = api.Restarting
		}
	}
	if !onlyFailed && len(tasks) > 0 {
		status.Connector.State = api.Restarting
	}
	return status, nil
}

// RestartTask restarts a source or a target.
func (a Adapter) RestartTask(ctx context.Context, id api.TaskID) error {
	tasks, err := a.Worker.PipelineTasks(ctx, id.Connector, access.Alter)
	if err != nil {
		return err
	}
	if id.Task < 0 || id.Task >= len(tasks) {
		return errs.Errorf(errs.NotFound, "Unknown task: %s", id)
	}

	_, err = a.restart(ctx, tasks[id.Task], true, false)
	return err
}

// restart asks for the restart of the connectors behind a task, and reports whether that concerns a task of theirs.
func (a Adapter) restart(ctx context.Context, connectors []string, includeTasks, onlyFailed bool) (isRestarting bool, _ error) {
	for _, connector := range connectors {
		status, err := a.Worker.RequestRestart(ctx, connector, includeTasks, onlyFailed)
		if err != nil && errs.KindOf(err) != errs.NotFound { // one without a status has yet to start
			return false, err
		}
		isRestarting = isRestarting || status.CountTasks(api.Restarting) > 0
	}
	return isRestarting, nil
}
