package herder

import (
	"context"
	"time"

	"github.com/penstockio/penstock/rest/api"
	"github.com/penstockio/penstock/runtime"
	"github.com/penstockio/penstock/worker/errs"
	"github.com/penstockio/penstock/worker/topics"
)

// RestartConnector restarts a connector that runs on this worker, without its tasks. It waits for the outcome.
func (h *Herder) RestartConnector(ctx context.Context, name string) error {
	if _, exists := h.cfg.Configs.Get(name); !exists {
		return unknownConnectorError(name)
	}
	h.log.Info("restart of a connector asked for", "connector", name)

	runner, err := h.awaitRunner(ctx, name)
	if err != nil {
		return err
	}
	if err := runner.RestartConnector(ctx); err != nil {
		return errs.Errorf(errs.Failed, "Failed to start connector %s: %v", name, err)
	}
	return nil
}

// RequestRestart asks every worker to restart its part of a connector: the connector itself and, with
// includeTasks, its tasks. With onlyFailed only those are restarted that have failed. It does not wait for
// the restart. In the states that it returns, everything that will be restarted is RESTARTING.
func (h *Herder) RequestRestart(ctx context.Context, name string, includeTasks, onlyFailed bool) (api.StateInfo, error) {
	if _, exists := h.cfg.Configs.Get(name); !exists {
		return api.StateInfo{}, unknownConnectorError(name)
	}
	h.log.Info("restart of a connector asked for",
		"connector", name, "include_tasks", includeTasks, "only_failed", onlyFailed)

	status, err := h.Status(name)
	if err != nil {
		return api.StateInfo{}, err
	}
	if !onlyFailed || status.Connector.State == api.Failed {
		status.Connector.State = api.Restarting
	}
	for i := range status.Tasks {
		task := &status.Tasks[i]
		if includeTasks && (!onlyFailed || task.State == api.Failed) {
			task.State = api.Restarting
		}
	}

	err = h.writeGate.writeAsLeader(ctx, func(ctx context.Context, w *topics.ConfigWriter) error {
		return w.PutRestart(ctx, name, includeTasks, onlyFailed)
	})
	return status, err
}

// RestartTask restarts a task that runs on this worker. It does not wait until the task runs again.
func (h *Herder) RestartTask(ctx context.Context, id api.TaskID) error {
	connector, exists := h.cfg.Configs.Get(id.Connector)
	if !exists {
		return unknownConnectorError(id.Connector)
	}
	if id.Task < 0 || id.Task >= len(connector.Tasks) {
		return errs.Errorf(errs.NotFound, "Unknown task: %s", id)
	}
	h.log.Info("restart of a task asked for", "connector", id.Connector, "task", id.Task)

	runner, err := h.awaitRunner(ctx, id.Connector)
	if err != nil {
		return err
	}
	return runner.RestartTask(ctx, id.Task)
}

func unknownConnectorError(name string) error {
	return errs.Errorf(errs.NotFound, "Unknown connector: %s", name)
}

// awaitRunner returns the runner of a connector. It waits for up to ten seconds if there is none, since the
// connector may just have been created.
func (h *Herder) awaitRunner(ctx context.Context, name string) (*runtime.Runner, error) {
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	ticker := time.NewTicker(50 * time.Millisecond)
	defer ticker.Stop()

	for {
		found := make(chan *runtime.Runner, 1)
		h.loop.post(func() { found <- h.runners.active[name] })
		select {
		case runner := <-found:
			if runner != nil {
				return runner, nil
			}
		case <-h.loop.ended:
			return nil, errs.Errorf(errs.Failed, "Worker is shutting down")
		}

		select {
		case <-ticker.C:
		case <-ctx.Done():
			return nil, errs.Errorf(errs.Rebalancing, "connector %s is not assigned yet", name)
		}
	}
}
