package herder

import (
	"context"
	"fmt"
	"log/slog"
	"time"

	"github.com/penstockio/penstock/internal/errs"
	"github.com/penstockio/penstock/internal/pipeline/control/service"
	"github.com/penstockio/penstock/internal/wait"
	"github.com/penstockio/penstock/rest/api"
	"github.com/penstockio/penstock/runtime"
	"github.com/penstockio/penstock/worker/topics"
)

// controller asks the group to pause, resume, stop and restart connectors, and to forget what it has noted about them.
type controller struct {
	configs   *topics.Config
	rebalance func()
	statuses  *topics.Statuses

	log       *slog.Logger
	taskGate  *taskGate
	writeGate *writeGate
	status    *statusReader
}

// ResetActiveTopics forgets which topics a connector has used. That is written to the status topic. It goes through
// writeGate all the same, since it has to wait for this worker's membership like other calls of users.
func (c *controller) ResetActiveTopics(ctx context.Context, connector string) error {
	return c.writeGate.write(ctx, func(ctx context.Context) error {
		return c.statuses.ResetActiveTopics(ctx, connector)
	})
}

// Pause pauses the tasks of a connector. They stay on their workers.
func (c *controller) Pause(ctx context.Context, name string) error {
	return c.writeGate.write(ctx, func(ctx context.Context) error {
		return c.putTargetState(ctx, name, runtime.TargetPaused, "connector paused")
	})
}

// Resume lets a paused or stopped connector go on.
func (c *controller) Resume(ctx context.Context, name string) error {
	return c.writeGate.write(ctx, func(ctx context.Context) error {
		return c.putTargetState(ctx, name, runtime.TargetStarted, "connector resumed")
	})
}

// Stop stops a connector and commits that it has no tasks.
func (c *controller) Stop(ctx context.Context, name string) error {
	return c.writeGate.writeAsLeader(ctx, func(ctx context.Context, w *topics.ConfigWriter) error {
		if err := c.putTargetState(ctx, name, runtime.TargetStopped, "connector stopped"); err != nil {
			return err
		}
		if err := w.PutTasks(ctx, name, nil); err != nil {
			return fmt.Errorf("connector %s is stopped, but removing its tasks' configurations failed; stop it again: %w",
				name, err)
		}
		return nil
	})
}

// putTargetState writes the target state of a connector and logs message.
func (c *controller) putTargetState(ctx context.Context, name string, target runtime.TargetState, message string) error {
	if _, exists := c.configs.Get(name); !exists { // the leader may just have created it
		if err := c.configs.ReadToEnd(ctx); err != nil {
			return errs.Errorf(errs.Failed, "Nothing was changed: %v", err)
		}
	}
	if _, exists := c.configs.Get(name); !exists {
		return errs.Errorf(errs.NotFound, "Unknown connector %s", name)
	}
	if err := service.RefuseIfInPipeline(ctx, c.configs, name); err != nil {
		return err
	}
	if err := c.configs.PutTargetState(ctx, name, target); err != nil {
		return err
	}
	c.log.Info(message, "connector", name)
	return nil
}

// RequestLogLevel asks every worker of the group, this one included, to change the level of a logger. It does
// not wait until they have done so.
func (c *controller) RequestLogLevel(ctx context.Context, logger, level string) error {
	return c.writeGate.write(ctx, func(ctx context.Context) error {
		return c.configs.PutLogLevel(ctx, logger, level)
	})
}

// awaitTasksEnded waits until a rebalance has shown that no member of the group runs a task of a stopped connector.
func (c *controller) awaitTasksEnded(ctx context.Context, name string) (topics.Connector, error) {
	const checkInterval, rebalanceInterval = 20 * time.Millisecond, time.Second

	var askedAt time.Time
	for {
		connector, exists := c.configs.Get(name)
		switch {
		case !exists:
			return connector, notFoundError(name)
		case !isStopped(connector):
			return connector, errs.Errorf(errs.Invalid, "Connectors must be in the STOPPED state before their offsets can be "+
				"modified. Call PUT /connectors/%s/stop first, or add ?stop=true to have it stopped and resumed.", name)
		case !c.taskGate.holdsBack(connector):
			return connector, nil
		}

		if time.Since(askedAt) >= rebalanceInterval {
			askedAt = time.Now()
			c.rebalance()
		}
		if !wait.Sleep(ctx, checkInterval) {
			return connector, errs.Errorf(errs.Failed, "No offset was changed: not all workers have confirmed in time "+
				"that the tasks of connector %s have ended", name)
		}
	}
}

// RequestRestart asks every worker to restart its part of a connector: the connector itself and, with
// includeTasks, its tasks. With onlyFailed only those are restarted that have failed. It does not wait for
// the restart. In the states that it returns, everything that will be restarted is RESTARTING.
func (c *controller) RequestRestart(ctx context.Context, name string, includeTasks, onlyFailed bool) (api.StateInfo, error) {
	if _, exists := c.configs.Get(name); !exists {
		return api.StateInfo{}, unknownConnectorError(name)
	}
	c.log.Info("restart of a connector asked for",
		"connector", name, "include_tasks", includeTasks, "only_failed", onlyFailed)

	status, err := c.status.Status(name)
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

	err = c.writeGate.writeAsLeader(ctx, func(ctx context.Context, w *topics.ConfigWriter) error {
		return w.PutRestart(ctx, name, includeTasks, onlyFailed)
	})
	return status, err
}
