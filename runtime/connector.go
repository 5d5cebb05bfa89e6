package runtime

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"strconv"
	"sync"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/plugin/host"
	"github.com/penstockio/penstock/internal/wait"
	"github.com/penstockio/penstock/runtime/plugins"
	"github.com/penstockio/penstock/runtime/policy"
)

// taskConfigsTimeout is how long a plugin may take to make the task configurations.
const taskConfigsTimeout = 90 * time.Second

// connectorUnit is the connector itself, as opposed to its tasks. It makes the task configurations, and watches for
// changes outside that need new ones, such as another table in a database.
type connectorUnit struct {
	// madeFrom is the configuration from which the current task configurations were made. Nil if they must be made,
	// perhaps again.
	madeFrom map[string]string

	isMakingTaskConfigs bool
	isOutdated          bool // forgetTaskConfigs was called while they were made: they have to be made once more
	retry               retrySchedule

	// Calls of RestartConnector wait for the outcome of the next run, which begins after the call.
	waitForNextRun []chan<- error
	waitForThisRun []chan<- error

	watchedConfig map[string]string
	stopWatching  context.CancelFunc // nil: it does not watch
}

func newConnectorUnit() connectorUnit {
	return connectorUnit{retry: retrySchedule{backoff: wait.Backoff{First: 250 * time.Millisecond, Max: time.Minute}}}
}

// stop is called while the connector itself should not run here. When it starts again, it makes the task configurations
// anew, also if the process is still the same.
func (c *connectorUnit) stop() {
	c.endWatch()
	c.forgetTaskConfigs()
	c.retry.reset()
	c.answerWaiters(nil)
}

// forgetTaskConfigs makes the connector make its task configurations again. If it is making them, it does so once more
// afterwards.
func (c *connectorUnit) forgetTaskConfigs() {
	c.madeFrom = nil
	c.isOutdated = c.isMakingTaskConfigs
}

func (c *connectorUnit) endWatch() {
	if c.stopWatching != nil {
		c.stopWatching()
		c.stopWatching = nil
	}
}

// answerWaiters answers all calls of RestartConnector.
func (c *connectorUnit) answerWaiters(err error) {
	sendToAll(c.waitForThisRun, err)
	sendToAll(c.waitForNextRun, err)
	c.waitForThisRun, c.waitForNextRun = nil, nil
}

func sendToAll(waiters []chan<- error, err error) {
	for _, waiter := range waiters {
		waiter <- err
	}
}

// ensureTaskConfigs lets the plugin make the task configurations if the connector should run and has none that are
// current: its configuration or its process is new, it was restarted, something has changed outside, or the last
// attempt failed.
func (r *Runner) ensureTaskConfigs(desired DesiredState) {
	c := &r.connector
	isCurrent := c.madeFrom != nil && maps.Equal(c.madeFrom, desired.Config)
	if !desired.runsConnector() || isCurrent || c.isMakingTaskConfigs || c.retry.mustWait() {
		return
	}

	c.retry.clearPlan()
	c.isMakingTaskConfigs, c.isOutdated = true, false
	c.waitForThisRun, c.waitForNextRun = c.waitForNextRun, nil
	r.ensureWatch(desired.Config)

	process, class, config := r.process.running, r.process.class, desired.Config
	go func() {
		ctx, cancel := context.WithTimeout(r.ctx, taskConfigsTimeout)
		defer cancel()

		resolved, err := r.rt.secretsOf(r.name, config).Resolve(r.name, config, class.Config)
		var tasks []map[string]string
		if err == nil {
			r.logFilter.Add(resolved, class.Config)
			tasks, err = makeTaskConfigs(r.rt.withShapeOf(ctx, resolved.Values), process, class.Name, resolved.Values)
		}
		if err == nil {
			tasks, err = r.rt.cfg.Secrets.Restore(r.name, resolved, tasks, class.Config)
		}
		r.schedule(func() { r.handleTaskConfigs(config, tasks, resolved.HideInError(err)) })
	}()
}

// makeTaskConfigs asks the plugin for the configurations of a connector's tasks.
func makeTaskConfigs(
	ctx context.Context, process *host.Process, class string, config map[string]string,
) ([]map[string]string, error) {
	maxTasks, err := strconv.Atoi(cmp.Or(connectapi.TrimValue(config["tasks.max"]), "1"))
	if err != nil {
		return nil, err
	}

	tasks, err := process.Tasks(ctx, class, config, maxTasks)
	if err == nil && len(tasks) > maxTasks && !policy.Is(config["tasks.max.enforce"], "false") {
		err = fmt.Errorf("the connector %s made %d tasks, more than tasks.max=%d", class, len(tasks), maxTasks)
	}
	return tasks, err
}

// handleTaskConfigs is called with the outcome of makeTaskConfigs.
func (r *Runner) handleTaskConfigs(config map[string]string, tasks []map[string]string, err error) {
	c := &r.connector
	c.isMakingTaskConfigs = false
	sendToAll(c.waitForThisRun, err)
	c.waitForThisRun = nil
	if r.ctx.Err() != nil || r.process.running == nil {
		return // if the process died, its failure is reported already
	}
	if !r.desiredState().runsConnector() {
		return
	}

	if err != nil && c.isOutdated {
		r.log.Debug("the connector could not make its tasks, trying again at once", "error", err)
		return
	}
	if err != nil {
		delay := c.retry.plan(0)
		r.log.Error("the connector could not make its tasks, trying again", "error", err, "in", delay)
		trace := fmt.Sprintf("making the connector's tasks: %v\nIt is tried again in %v.", err, delay)
		r.statuses.setFailed(ConnectorUnit, trace, "", c.retry)
		return
	}

	c.retry.reset()
	if !c.isOutdated {
		c.madeFrom = config
	}
	r.statuses.setState(ConnectorUnit, Running)
	r.callbacks.TaskConfigs(r.name, config, tasks)
}

// ensureWatch lets the plugin watch for changes outside, unless it does so already with this configuration. After a
// change the task configurations are made again. The watch goes on meanwhile, so that it misses nothing, and so that
// host.Process.Watch, which waits between two changes, bounds how often they are made. The warnings about the
// configuration are kept up to date for as long as the watch lasts.
func (r *Runner) ensureWatch(config map[string]string) {
	c := &r.connector
	if c.stopWatching != nil && maps.Equal(c.watchedConfig, config) {
		return
	}

	c.endWatch()
	ctx, cancel := context.WithCancel(r.ctx)
	c.watchedConfig, c.stopWatching = config, cancel
	go r.watch(ctx, r.process.running, r.process.class, config)

	r.statuses.setConfigWarnings(nil)
	go r.showConfigWarnings(ctx, r.process.running, r.process.class, config)
}

// watch returns when ctx ends, or when the connector has nothing to watch any more. If watching fails, it is tried
// again.
func (r *Runner) watch(
	ctx context.Context, process *host.Process, class *plugins.ConnectorClass, config map[string]string,
) {
	handleChange := func() {
		r.schedule(func() {
			if ctx.Err() == nil {
				r.connector.forgetTaskConfigs()
			}
		})
	}

	var followSecrets sync.Once
	backoff := wait.Backoff{First: time.Second, Max: time.Minute}
	for {
		resolved, err := r.rt.secretsOf(r.name, config).Resolve(r.name, config, class.Config)
		if err == nil {
			r.logFilter.Add(resolved, class.Config)
			followSecrets.Do(func() { go r.restartOnNewSecret(ctx, resolved, func() { r.restartConnector() }) })
			err = resolved.HideInError(process.Watch(ctx, class.Name, resolved.Values, handleChange))
		}
		if err == nil || ctx.Err() != nil {
			return
		}

		delay := backoff.Next()
		r.log.Debug("the plugin could not watch for changes, trying again", "error", err, "in", delay)
		if !wait.Sleep(ctx, delay) {
			return
		}
		handleChange() // there may have been one meanwhile
	}
}
