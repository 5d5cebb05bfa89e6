package runtime

import (
	"context"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/wait"
	"github.com/penstockio/penstock/runtime/providers"
)

// Callbacks are how a runner reports to its caller. They must not block.
type Callbacks struct {
	// Status is called when the state of a work unit changes, or what is known about it.
	Status func(Status)

	// StoreCondition is called with a condition of data loss, which has to outlast the task. It is called again now and then
	// if the condition's message or count changes.
	StoreCondition func(connector string, task int, condition connectapi.Condition)

	// ResolveConditions is called when a task withdraws stored conditions.
	ResolveConditions func(connector string, resolution connectapi.Resolution)

	// Tables is called with the tables that a task replicates, when they change, and with nil tables when it has ended. It
	// may be nil. It is called on a goroutine of the task, and must not block.
	Tables func(TableReport)

	// TaskConfigs is called with the task configurations that the connector has made from its configuration.
	TaskConfigs func(connector string, from map[string]string, tasks []map[string]string)
}

func (c Callbacks) store(connector string, task int, condition connectapi.Condition) {
	if c.StoreCondition != nil {
		c.StoreCondition(connector, task, condition)
	}
}

func (c Callbacks) resolve(connector string, resolution connectapi.Resolution) {
	if c.ResolveConditions != nil {
		c.ResolveConditions(connector, resolution)
	}
}

// Runner runs the work units of one connector on this worker. Its methods are safe for concurrent use.
type Runner struct {
	rt        *supervisor
	name      string // of the connector
	callbacks Callbacks
	log       *slog.Logger
	logFilter *providers.LogFilter // of log; it must get every configuration before the plugin does

	ctx    context.Context // ends when Close is called
	cancel context.CancelFunc
	done   chan struct{} // closed when the loop has ended

	overdue <-chan struct{} // closed if the loop does not end in time after Close

	mu             sync.Mutex
	desired        DesiredState
	desiredChanged wait.Signal

	hurriedAt atomic.Pointer[time.Time]  // see HurryOffsets
	events    atomic.Pointer[eventsTask] // see ServeEvents

	// calls are functions for the loop's goroutine to run, see schedule.
	calls chan func()

	// Only the loop's goroutine uses these (I1):
	process     pluginProcess
	connector   connectorUnit
	tasks       map[int]*task
	taskRetries map[int]retrySchedule // of tasks that have failed
	statuses    statusReporter

	tableCount atomic.Int64 // in the last report of a task
}

// NewRunner returns the runner of a connector. It runs nothing until Set is called.
func (s *supervisor) NewRunner(connector string, callbacks Callbacks) *Runner {
	n := s.newRunner(connector, callbacks)
	go n.loop()
	return n
}

func (s *supervisor) newRunner(connector string, callbacks Callbacks) *Runner {
	ctx, cancel := context.WithCancel(context.Background())
	logFilter := &providers.LogFilter{}
	log := logFilter.Logger(s.connectorLog(connector))

	done := make(chan struct{})

	return &Runner{
		rt:             s,
		name:           connector,
		callbacks:      callbacks,
		log:            log,
		logFilter:      logFilter,
		ctx:            ctx,
		cancel:         cancel,
		done:           done,
		overdue:        s.overdueAfter(ctx, done, func() {}), // its tasks report that
		desiredChanged: wait.NewSignal(),
		calls:          make(chan func(), 16),
		process:        newPluginProcess(),
		connector:      newConnectorUnit(),
		tasks:          map[int]*task{},
		taskRetries:    map[int]retrySchedule{},
		statuses: statusReporter{
			connector: connector,
			reported:  map[int]Status{},
			streaks:   map[int]failureStreak{},
			callback:  callbacks.Status,
			metrics:   s.metrics,
			log:       log,
		},
	}
}

// Set sets what should run from now on. It does not wait until it does.
func (r *Runner) Set(desired DesiredState) {
	r.mu.Lock()
	r.desired = desired
	r.mu.Unlock()
	r.desiredChanged.Set()
}

func (r *Runner) desiredState() DesiredState {
	r.mu.Lock()
	defer r.mu.Unlock()

	return r.desired
}

// Close stops everything that runs, and waits until it has stopped (I3).
func (r *Runner) Close() {
	r.cancel()
	<-r.done
}

// PID returns the process id of the plugin, or 0 if none runs.
func (r *Runner) PID() int {
	pid, _ := ask(r, func() int {
		if r.process.running == nil {
			return 0
		}
		return r.process.running.PID()
	})
	return pid
}

// schedule lets the loop's goroutine run f soon. It does not wait for that.
func (r *Runner) schedule(f func()) {
	select {
	case r.calls <- f:
	case <-r.done:
	}
}

// ask returns what f returns on the loop's goroutine. It returns false if the runner was closed before that.
func ask[T any](r *Runner, f func() T) (answer T, ok bool) {
	answers := make(chan T, 1)
	r.schedule(func() { answers <- f() })

	select {
	case answer = <-answers:
		return answer, true
	case <-r.done:
		return answer, false
	}
}

// loop reconciles what runs with the desired state after everything that happens.
func (r *Runner) loop() {
	defer close(r.done)
	timer := time.NewTimer(time.Hour)
	defer timer.Stop()

	var reconciledAt time.Time
	for {
		timer.Reset(r.untilNextAttempt(reconciledAt))
		select {
		case <-r.ctx.Done():
			r.shutDown()
			return
		case <-r.desiredChanged:
		case <-timer.C:
		case call := <-r.calls:
			call()
		case <-r.process.died():
			r.handleProcessDeath()
		}

		reconciledAt = time.Now()
		r.reconcile(r.desiredState())
	}
}

// untilNextAttempt returns the time until something that has failed is due for another attempt. It leaves out what was
// due when the loop last reconciled: if that was not tried again, it has to wait for something else, such as a paused
// connector to be resumed.
func (r *Runner) untilNextAttempt(reconciledAt time.Time) time.Duration {
	planned := []time.Time{r.process.retry.next, r.connector.retry.next}
	for id, retry := range r.taskRetries {
		if t := r.tasks[id]; t != nil && t.phase == phaseFailed {
			planned = append(planned, retry.next)
		}
	}

	until := time.Hour
	for _, next := range planned {
		if next.After(reconciledAt) {
			until = min(until, time.Until(next))
		}
	}
	return max(until, time.Millisecond)
}

// reconcile starts, stops, pauses and resumes what differs from the desired state. It waits only for a plugin process
// that it stops. For all else the loop calls it again when something has started or ended.
func (r *Runner) reconcile(desired DesiredState) {
	r.stopUnwantedTasks(desired)
	if !desired.runsConnector() {
		r.connector.stop()
	}

	if !desired.hasWork() || desired.Target == TargetStopped {
		if desired.RunConnector {
			r.statuses.setState(ConnectorUnit, Stopped)
		}
		if !r.hasLiveTasks() {
			r.stopProcess()
		}
		return
	}

	if desired.Target == TargetPaused && !r.hasLiveTasks() {
		r.reportPaused(desired) // a process would have nothing to do
		return
	}

	if !r.ensureProcess(desired) {
		return
	}
	r.ensureTaskConfigs(desired)
	r.startTasks(desired)
	r.pauseOrResumeTasks(desired)
}

// reportPaused reports all units of a paused connector as paused, although none of them runs. Failed units stay failed,
// so that the user sees the reason.
func (r *Runner) reportPaused(desired DesiredState) {
	if desired.RunConnector && r.statuses.state(ConnectorUnit) != Failed {
		r.statuses.setState(ConnectorUnit, Paused)
	}
	for id := range desired.Tasks {
		if r.statuses.state(id) != Failed {
			r.reportPausedTask(id)
		}
	}
}

// shutDown stops the tasks, and then the process.
func (r *Runner) shutDown() {
	desired := r.desiredState()
	for id, t := range r.tasks {
		if t.phase.isAlive() {
			t.stop(desired.MembershipLost)
		} else {
			delete(r.tasks, id)
		}
	}

	// What still runs or starts in another goroutine reports its end in a call.
	for len(r.tasks) > 0 || r.process.isStarting || r.connector.isMakingTaskConfigs {
		call := <-r.calls
		call()
	}

	r.statuses.setUnassigned()
	r.stopProcess()
	r.rt.metrics.forgetConnector(r.name)
	r.rt.traffic.Forget(r.name)
}
