package runtime

import (
	"context"
	"fmt"
	"time"

	"github.com/penstockio/penstock/internal/plugin/host"
	"github.com/penstockio/penstock/internal/wait"
	"github.com/penstockio/penstock/runtime/plugins"
)

// stopProcessTimeout is how long a plugin process may take to stop before it is killed.
const stopProcessTimeout = 10 * time.Second

// pluginProcess is the process in which the connector and its tasks run on this worker.
type pluginProcess struct {
	running    *host.Process // nil: none
	class      *plugins.ConnectorClass
	selector   plugins.Selector // for which it was started
	owner      string           // of the connector, when it was started
	startedAt  time.Time
	isStarting bool

	retry retrySchedule // after it died, or did not start
}

func newPluginProcess() pluginProcess {
	return pluginProcess{retry: retrySchedule{backoff: wait.Backoff{First: time.Second, Max: time.Minute}}}
}

// died returns a channel that is closed when the process has died. It is nil while none runs.
func (p *pluginProcess) died() <-chan struct{} {
	if p.running == nil {
		return nil
	}
	return p.running.Done()
}

// ensureProcess reports whether a process runs that has the desired connector class. If not, it starts one, or stops
// the one with the other class or owner. The loop reconciles again when that is done.
func (r *Runner) ensureProcess(desired DesiredState) bool {
	p := &r.process
	if p.running != nil && (desired.connectorClass() != p.selector || OwnerOf(desired.Config).User != p.owner) {
		for _, t := range r.tasks {
			if t.phase.isAlive() {
				t.stop(desired.MembershipLost)
			}
		}
		if r.hasLiveTasks() {
			return false
		}
		r.stopProcess()
	}

	if p.running != nil {
		return !wait.IsClosed(p.died()) // if it has died, the loop handles that next
	}
	if !p.isStarting && !p.retry.mustWait() {
		p.isStarting, p.owner = true, OwnerOf(desired.Config).User
		go r.startProcess(desired.connectorClass(), desired.Config)
	}
	return false
}

// startProcess runs beside the loop, since a plugin may take long to start.
func (r *Runner) startProcess(selector plugins.Selector, cfg map[string]string) {
	class, err := r.rt.plugins.Find(r.ctx, selector)
	var process *host.Process
	if err == nil {
		process, err = r.rt.startPlugin(r.ctx, class, cfg, r.log.With("plugin", class.Name))
	}

	r.schedule(func() {
		r.process.isStarting = false
		isClosing := r.ctx.Err() != nil
		switch {
		case err == nil:
			r.handleProcessStart(selector, class, process)
		case !isClosing:
			r.handleProcessFailure(fmt.Errorf("starting the connector's plugin: %w", err))
		}
	})
}

func (r *Runner) handleProcessStart(selector plugins.Selector, class *plugins.ConnectorClass, process *host.Process) {
	p := &r.process
	p.running, p.class, p.selector, p.startedAt = process, class, selector, time.Now()
	p.retry.clearPlan() // its failures count until it has run for some time
	r.statuses.version = class.Version
	r.rt.metrics.processes.set(r.name, process)

	r.connector.forgetTaskConfigs()
	r.log.Debug("plugin process started", "pid", process.PID())
}

// handleProcessDeath is called when the process has ended although nobody stopped it (I2).
func (r *Runner) handleProcessDeath() {
	p := &r.process
	process := p.running
	p.running = nil
	r.connector.endWatch()
	if time.Since(p.startedAt) > healthyAfter {
		p.retry.reset()
	}
	r.rt.metrics.crashes.WithLabelValues(r.name).Inc()

	err := process.Err()
	_ = process.Stop(r.ctx) // removes what is left of it
	for _, t := range r.tasks {
		if !t.phase.isAlive() { // the others notice by themselves
			t.handle(eventProcessDied)
		}
	}
	r.handleProcessFailure(err)
}

// handleProcessFailure reports all units as failed, and plans to start the process again.
func (r *Runner) handleProcessFailure(err error) {
	p := &r.process
	delay := p.retry.plan(0)
	r.log.Error("the plugin process of a connector failed", "error", err, "again_in", delay)
	r.connector.answerWaiters(err)

	desired := r.desiredState()
	trace := fmt.Sprintf("%v\nThe plugin is restarted in %v.", r.logFilter.Hide(err.Error()), delay)
	if desired.RunConnector {
		r.statuses.setFailed(ConnectorUnit, trace, "", p.retry)
	}
	for id := range desired.Tasks {
		r.statuses.setFailed(id, trace, "", p.retry)
	}
}

// stopProcess stops the process, if one runs, and waits for that. No task may be alive.
func (r *Runner) stopProcess() {
	r.connector.stop()
	r.process.retry.reset()
	if r.process.running == nil {
		return
	}

	ctx, cancel := context.WithTimeout(context.Background(), stopProcessTimeout)
	defer cancel()
	if err := r.process.running.Stop(ctx); err != nil {
		r.log.Warn("the plugin process did not stop by itself", "error", err)
	}
	r.process.running = nil
}
