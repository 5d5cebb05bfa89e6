package herder

import (
	"context"
	"time"

	"github.com/penstockio/penstock/internal/errs"
	"github.com/penstockio/penstock/rest/api"
	"github.com/penstockio/penstock/runtime"
)

// RestartConnector restarts a connector that runs on this worker, without its tasks. It waits for the outcome.
func (s *scheduler) RestartConnector(ctx context.Context, name string) error {
	if _, exists := s.configs.Get(name); !exists {
		return unknownConnectorError(name)
	}
	s.log.Info("restart of a connector asked for", "connector", name)

	runner, err := s.awaitRunner(ctx, name)
	if err != nil {
		return err
	}
	if err := runner.RestartConnector(ctx); err != nil {
		return errs.Errorf(errs.Failed, "Failed to start connector %s: %v", name, err)
	}
	return nil
}

// RestartTask restarts a task that runs on this worker. It does not wait until the task runs again.
func (s *scheduler) RestartTask(ctx context.Context, id api.TaskID) error {
	connector, exists := s.configs.Get(id.Connector)
	if !exists {
		return unknownConnectorError(id.Connector)
	}
	if id.Task < 0 || id.Task >= len(connector.Tasks) {
		return errs.Errorf(errs.NotFound, "Unknown task: %s", id)
	}
	s.log.Info("restart of a task asked for", "connector", id.Connector, "task", id.Task)

	runner, err := s.awaitRunner(ctx, id.Connector)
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
func (s *scheduler) awaitRunner(ctx context.Context, name string) (*runtime.Runner, error) {
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	ticker := time.NewTicker(50 * time.Millisecond)
	defer ticker.Stop()

	for {
		found := make(chan *runtime.Runner, 1)
		s.loop.post(func() { found <- s.runners.active[name] })
		select {
		case runner := <-found:
			if runner != nil {
				return runner, nil
			}
		case <-s.loop.ended:
			return nil, errs.Errorf(errs.Failed, "Worker is shutting down")
		}

		select {
		case <-ticker.C:
		case <-ctx.Done():
			return nil, errs.Errorf(errs.Rebalancing, "connector %s is not assigned yet", name)
		}
	}
}

// runnerOf returns the runner of a connector, or nil if nothing of it runs here.
func (s *scheduler) runnerOf(name string) *runtime.Runner {
	found := make(chan *runtime.Runner, 1)
	s.loop.post(func() { found <- s.runners.active[name] })
	select {
	case runner := <-found:
		return runner
	case <-s.loop.ended:
		return nil
	}
}
