package service

import (
	"context"

	"github.com/penstockio/penstock/internal/access"
	"github.com/penstockio/penstock/internal/errs"
	"github.com/penstockio/penstock/internal/pipeline/control"
	"github.com/penstockio/penstock/internal/pipeline/pipelinefile"
	"github.com/penstockio/penstock/rest/api"
	"github.com/penstockio/penstock/worker/topics"
)

// PipelineTasks returns the connectors that stand behind each task of a pipeline that is a connector: those of the sources, and
// then those of the targets. The first connector of a task keeps its tables. A stopped pipeline has no tasks.
func (e *editor) PipelineTasks(ctx context.Context, name string, op access.Operation) ([][]string, error) {
	p, err := e.findConnector(ctx, name, op)
	if err != nil || p.IsStopped {
		return nil, err
	}
	return tasksOf(p), nil
}

// PipelineParts returns the connectors to which a pipeline that is a connector compiles, and those among them that read its sources.
func (e *editor) PipelineParts(ctx context.Context, name string, op access.Operation) (all, sources []string, err error) {
	p, err := e.findConnector(ctx, name, op)
	if err != nil || p.Cutover != nil {
		return nil, nil, err
	}
	if pipelinefile.KindOf(p.File).HasConnector() {
		return connectorsOf(p), []string{sourceConnectorOf(p)}, nil
	}
	return connectorsOf(p), sourcesOf(p), nil
}

func tasksOf(p topics.Pipeline) (tasks [][]string) {
	if p.Cutover != nil {
		return nil
	}

	for _, source := range sourcesOf(p) {
		tasks = append(tasks, []string{source})
	}
	if pipelinefile.KindOf(p.File).HasConnector() {
		tasks[0] = append(tasks[0], sourceConnectorOf(p))
	}
	for _, target := range pipelinefile.TargetNames(p.File) {
		task := []string{sinkOf(p.File.Name, target)}
		if pipelinefile.HasFollower(p.File.Targets[target]) {
			task = append(task, sinkOf(p.File.Name, pipelinefile.FollowerName(target)))
		}
		tasks = append(tasks, task)
	}
	return tasks
}

// PipelineStates returns the status of a pipeline as that of a connector. Only the leader knows all of its problems.
func (e *editor) PipelineStates(ctx context.Context, name string) (api.StateInfo, error) {
	p, err := e.findConnector(ctx, name, access.Describe)
	if err != nil {
		return api.StateInfo{}, err
	}

	e.awaitPlugins(ctx, p)
	return control.AsConnector(e.describePipeline(p), p.IsStopped, func(connector string) string {
		if task, exists := e.statuses.Task(connector, 0); exists {
			return task.WorkerID
		}
		return e.workerID
	}), nil
}

// SetPipelineState pauses, stops or resumes a pipeline that is a connector. Tools do that without asking anybody, so unlike
// ResumePipeline it ends no pause of a table and approves nothing.
func (e *editor) SetPipelineState(ctx context.Context, name string, state api.State) error {
	if _, err := e.findConnector(ctx, name, access.Alter); err != nil {
		return err
	}

	return e.alter(ctx, name, func(before topics.Pipeline) error {
		if before.AwaitsFile && state == api.Running {
			return errs.Errorf(errs.Invalid, "Pipeline %s comes from a backup, whose rules may show what you have hidden since. Send "+
				"your present configuration first, or run penstock pipeline resume %[1]s --accept-restored-rules", name)
		}

		after := before
		after.IsPaused, after.IsStopped = state != api.Running, state == api.Stopped
		if after.IsPaused == before.IsPaused && after.IsStopped == before.IsStopped {
			return e.setTargetStates(ctx, after)
		}
		return e.storeAndFollow(ctx, before, after)
	})
}

// DeleteConnectorPipeline is like DeletePipeline for a pipeline that is a connector, but leaves what its successor needs. As with
// any connector, what can't be removed from the source is only a warning.
func (e *editor) DeleteConnectorPipeline(ctx context.Context, name string) (api.PipelineResult, error) {
	return e.deletePipeline(ctx, name, func(p topics.Pipeline) error {
		if !p.IsConnector() {
			return connectorNotFound(name)
		}
		return e.leaveForSuccessor(ctx, p)
	})
}
