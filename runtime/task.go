package runtime

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/access"
	"github.com/penstockio/penstock/internal/outage"
	"github.com/penstockio/penstock/internal/plugin/host"
	"github.com/penstockio/penstock/internal/wait"
	"github.com/penstockio/penstock/runtime/pause"
	"github.com/penstockio/penstock/runtime/plugins"
	"github.com/penstockio/penstock/runtime/policy"
	"github.com/penstockio/penstock/runtime/sink"
	"github.com/penstockio/penstock/runtime/waiting"
)

// task is one start of a task on this worker.
type task struct {
	id        int
	spec      TaskSpec
	process   *host.Process
	class     *plugins.ConnectorClass
	pause     *pause.Switch
	cancel    context.CancelCauseFunc // stops the task
	ended     chan struct{}           // closed when the loop knows that it has ended
	overdue   <-chan struct{}         // closed if it does not end in time after it was stopped
	isHurried func() bool

	// Only the loop's goroutine uses these:
	phase    taskPhase
	openedAt time.Time      // when the plugin opened it; zero: never
	waits    waiting.Reason // what it waits for
	activity activity       // what it is doing
}

func (t *task) handle(event taskEvent) { t.phase = t.phase.next(event) }

// stop lets a task that is alive drain. It does not wait for that. When the task has ended, a new one is started
// if the desired state has it, so this also restarts a task.
func (t *task) stop(isMembershipLost bool) {
	t.handle(eventStop)

	var cause error
	if isMembershipLost {
		cause = errMembershipLost
	}
	t.cancel(cause)
}

// wants reports whether a task should run, or be paused, with the configuration that it has.
func (d DesiredState) wants(t *task) bool {
	return d.wantsTask(t.id) && d.Tasks[t.id].hasSameConfig(t.spec)
}

func (r *Runner) hasLiveTasks() bool {
	for _, t := range r.tasks {
		if t.phase.isAlive() {
			return true
		}
	}
	return false
}

// stopUnwantedTasks stops the tasks that should not run, or not with the configuration that they have.
func (r *Runner) stopUnwantedTasks(desired DesiredState) {
	for id, t := range r.tasks {
		switch {
		case desired.wants(t): // it stays

		case !t.phase.isAlive():
			delete(r.tasks, id)
			delete(r.taskRetries, id)
			r.statuses.forget(id)

		default:
			delete(r.taskRetries, id)
			t.stop(desired.MembershipLost)
			if isReconfigured := desired.Config != nil && !maps.Equal(desired.Config, t.spec.Connector); isReconfigured {
				r.statuses.setOutdated(id)
			}
		}
	}

	r.forgetUnassigned(desired)
}

// forgetUnassigned forgets the states of units that were taken from this worker and have ended.
func (r *Runner) forgetUnassigned(desired DesiredState) {
	for unit := range r.statuses.reported {
		_, isAssigned := desired.Tasks[unit]
		_, exists := r.tasks[unit]
		if unit == ConnectorUnit {
			isAssigned = desired.RunConnector
		}
		if !isAssigned && !exists {
			r.statuses.forget(unit)
		}
	}
}

// startTasks starts the tasks that should run and don't.
func (r *Runner) startTasks(desired DesiredState) {
	for id, spec := range desired.Tasks {
		isOfOtherClass := spec.connectorClass() != r.process.selector // its configuration will be made anew
		if spec.MustWait || isOfOtherClass {
			continue
		}

		if t, exists := r.tasks[id]; exists {
			if !r.isReplaceable(t) {
				continue
			}
			delete(r.tasks, id)
		}

		if desired.Target == TargetStarted {
			r.startTask(id, spec)
		} else {
			r.reportPausedTask(id)
		}
	}
}

// reportPausedTask reports a task as paused that is not started for that reason.
func (r *Runner) reportPausedTask(id int) {
	r.statuses.setState(id, Paused)
	r.rt.metrics.task(r.name, id).forget() // it may have waited for its server
}

// isReplaceable reports whether a task has ended and may be started again now.
func (r *Runner) isReplaceable(t *task) bool {
	if t.phase != phaseFailed {
		return t.phase == phaseReplaceable
	}
	isPausedWhileWaiting := t.waits.For != "" && t.openedAt.IsZero() && r.desiredState().Target == TargetPaused
	return r.isRestartDue(t.id) || isPausedWhileWaiting
}

func (r *Runner) startTask(id int, spec TaskSpec) {
	// The task does not end with r.ctx. shutDown stops it, with the cause that decides how long it may drain.
	ctx, cancel := context.WithCancelCause(context.WithoutCancel(r.ctx))
	t := &task{
		id:        id,
		spec:      spec,
		process:   r.process.running,
		class:     r.process.class,
		pause:     pause.NewSwitch(),
		isHurried: r.isHurried,
		cancel:    cancel,
		ended:     make(chan struct{}),
	}
	t.overdue = r.rt.overdueAfter(ctx, t.ended, func() {
		r.log.Error("a task does not stop, perhaps because a transform is busy with a record; "+
			"other connectors no longer wait for it", "task", id)
	})
	r.tasks[id] = t

	go func() {
		err := r.runTask(ctx, t)
		cancel(nil)
		r.schedule(func() { r.handleTaskEnd(t, err) })
	}()
}

// runTask opens the task and runs it to its end, in a goroutine of its own.
func (r *Runner) runTask(ctx context.Context, t *task) (err error) {
	secrets := r.rt.secretsOf(r.name, t.spec.Connector)
	connectorConfig, connectorErr := secrets.Resolve(r.name, t.spec.Connector, t.class.Config)
	taskConfig, taskErr := secrets.Resolve(r.name, t.spec.Task, t.class.Config)
	if err := errors.Join(connectorErr, taskErr); err != nil {
		return fmt.Errorf("starting the task: %w", err)
	}
	defer func() { err = connectorConfig.HideInError(taskConfig.HideInError(err)) }()
	r.logFilter.Add(connectorConfig, t.class.Config)
	r.logFilter.Add(taskConfig, t.class.Config)

	rights := r.rt.rightsOf(r.name, t.spec.Connector)
	ctx, stopWatching := rights.watch(ctx)
	defer stopWatching()
	if err := rights.requireForTask(connectorConfig.Values, taskConfig.Values, t.class.Sink); err != nil {
		return fmt.Errorf("starting the task: %w", err)
	}
	defer func() {
		if cause := context.Cause(ctx); errors.Is(cause, access.ErrDenied) || errors.Is(cause, errSubscriptionChanged) {
			err = cause
		}
	}()
	go r.restartOnNewSecret(ctx, connectorConfig, func() { r.restartTask(t.id) })

	account, err := r.rt.openAccount(t, connectorConfig.Values, taskConfig.Values)
	if err != nil {
		return fmt.Errorf("starting the task: %w", err)
	}
	defer account.Close()
	defer func() { err = cmp.Or(account.Err(), err) }()

	log := r.log.With("task", t.id)
	builder := taskBuilder{
		rt:              r.rt,
		connector:       r.name,
		task:            t,
		connectorConfig: connectorConfig.Values,
		taskConfig:      taskConfig.Values,
		rights:          rights,
		account:         account,
		log:             log,
		hideSecrets:     connectorConfig.Hide,
	}
	tablesDue := make(chan func())
	builder.awaitConditions = func() { r.awaitConditions(tablesDue, ctx.Done()) }
	defer builder.close()
	running, err := builder.open(ctx)
	if ctx.Err() == nil {
		r.rt.metrics.countStart(err)
	}
	if err != nil {
		return fmt.Errorf("starting the task: %w", err)
	}
	r.schedule(func() { r.handleTaskOpened(t) })
	if events, writesEvents := running.(*eventsTask); writesEvents {
		r.events.Store(events)
		defer r.events.CompareAndSwap(events, nil)
	}

	o := &observer{
		task:            running,
		declaredMetrics: t.class.Metrics,
		ownConditions: []func() []connectapi.Condition{
			builder.errorPolicy.Conditions, builder.transforms.Conditions, builder.topicGroups.conditions,
		},
		keeper: conditionKeeper{
			store:   func(c connectapi.Condition) { r.schedule(func() { r.callbacks.store(r.name, t.id, c) }) },
			resolve: func(resolution connectapi.Resolution) { r.schedule(func() { r.callbacks.resolve(r.name, resolution) }) },
		},
		onWait:          func(reason waiting.Reason) { r.schedule(func() { r.handleTaskWait(t, reason) }) },
		onActivity:      func(a activity) { r.schedule(func() { r.handleTaskActivity(t, a) }) },
		hideSecrets:     func(text string) string { return connectorConfig.Hide(taskConfig.Hide(text)) },
		hideLongSecrets: func(text string) string { return connectorConfig.HideLong(taskConfig.HideLong(text)) },
		metrics:         r.rt.metrics.task(r.name, t.id),
		log:             log,
		tablesDue:       tablesDue,
	}
	if sink, hasConditions := running.(interface{ Conditions() []connectapi.Condition }); hasConditions {
		o.ownConditions = append(o.ownConditions, sink.Conditions)
	}

	meter := r.rt.openMeter(r.name, t.id, running, builder.errorPolicy.SkippedCount)
	defer meter.Close()
	o.onReport = meter.read

	defer r.followTables(t, running, o)()
	stopObserving := o.start(ctx)
	defer stopObserving()
	return running.Run(ctx)
}

func (r *Runner) handleTaskOpened(t *task) {
	t.openedAt = time.Now()
	t.handle(eventOpened)
	r.pauseOrResume(t, r.desiredState())
}

// pauseOrResumeTasks pauses or resumes what runs, as the user wants it.
func (r *Runner) pauseOrResumeTasks(desired DesiredState) {
	for _, t := range r.tasks {
		r.pauseOrResume(t, desired)
	}
	if desired.RunConnector && desired.Target == TargetPaused {
		r.statuses.setState(ConnectorUnit, Paused)
	}
}

func (r *Runner) pauseOrResume(t *task, desired DesiredState) {
	if t.phase != phaseRunning && t.phase != phasePaused {
		return
	}

	if desired.Target == TargetPaused {
		t.handle(eventPause)
		t.pause.Pause()
		r.statuses.report(Status{Task: t.id, State: Paused, Warning: t.activity.warning, Conditions: t.activity.conditions})
	} else {
		t.handle(eventResume)
		t.pause.Resume()
		r.statuses.setRunning(t.id, t.activity, t.waits)
	}
}

// handleTaskWait is called when what a task waits for has changed.
func (r *Runner) handleTaskWait(t *task, reason waiting.Reason) {
	t.waits = reason
	r.updateRunningStatus(t)
}

// handleTaskActivity is called when what a task is doing has changed.
func (r *Runner) handleTaskActivity(t *task, a activity) {
	t.activity = a
	r.updateRunningStatus(t)
}

func (r *Runner) updateRunningStatus(t *task) {
	if t.phase == phaseRunning && r.statuses.state(t.id) == Running {
		r.statuses.setRunning(t.id, t.activity, t.waits)
	}
}

// handleTaskEnd is called when a task has ended, with the error of its run.
func (r *Runner) handleTaskEnd(t *task, err error) {
	defer close(t.ended)
	isClosing := r.ctx.Err() != nil
	isWanted := r.desiredState().wantsTask(t.id)
	wasStopped := t.phase == phaseStopping
	hasProcessDied := wait.IsClosed(t.process.Done())

	switch {
	case isClosing || !isWanted || wasStopped:
		wasOpened := !t.openedAt.IsZero() // before that there is nothing to drain
		if err != nil && wasOpened && !hasProcessDied {
			r.log.Warn("a task did not stop cleanly", "task", t.id, "error", err)
		}
		delete(r.tasks, t.id)
		if !isWanted && !isClosing {
			r.statuses.forget(t.id)
		}

	case errors.Is(err, sink.ErrFullOfSchemas):
		r.log.Warn("a task starts again; if that happens often, raise tasks.max", "task", t.id, "why", err)
		delete(r.tasks, t.id)

	case errors.Is(err, errSubscriptionChanged):
		r.log.Info("a task starts again", "task", t.id, "why", err)
		delete(r.tasks, t.id)

	case hasProcessDied:
		t.handle(eventProcessDied) // the reason is reported with the end of the process

	case err != nil:
		t.handle(eventFailed)
		r.reportTaskFailure(t, err)

	default:
		t.handle(eventFinished)
		r.statuses.setState(t.id, Unassigned)
	}
}

// reportTaskFailure plans what happens next to a task that has failed, and tells the user.
func (r *Runner) reportTaskFailure(t *task, err error) {
	next := r.planRestart(t, err)
	if isRetried := !r.taskRetries[t.id].next.IsZero(); isRetried && isUnreachable(err) && t.openedAt.IsZero() {
		r.reportWaitForServer(t, err)
		return
	}

	r.rt.metrics.task(r.name, t.id).forget() // it may have waited for its server
	r.log.Error("a task failed", "task", t.id, "error", err, "next", next)
	trace := fmt.Sprintf("%v\nconnector %s, task %d\n%s", err, r.name, t.id, next)

	if failed, ok := errors.AsType[*policy.RecordError](err); ok {
		if isLoader := t.spec.Connector[connectapi.RebuildOfKey] != ""; !isLoader { // a reload has advice of its own
			trace += "\nIf only this record is bad, go on without it: penstock connector skip " + r.name
		}
		r.statuses.setFailedAtRecord(t.id, trace, connectapi.RemedyOf(err), failed.Record)
	} else {
		r.statuses.setFailed(t.id, trace, connectapi.RemedyOf(err), r.taskRetries[t.id])
	}
}

// reportWaitForServer shows a task that could not be opened, because its server is away, like one that has lost its server
// later: it runs, and waits.
func (r *Runner) reportWaitForServer(t *task, err error) {
	reason := outage.Describe(err, time.Until(r.taskRetries[t.id].next))
	t.waits = waiting.Reason{For: policy.CutAtWord(reason, maxActivityBytes), Since: time.Now(), IsForServer: true}
	if since := r.statuses.reported[t.id].WaitingSince; since != 0 {
		t.waits.Since = time.UnixMilli(since)
	} else {
		r.log.Warn("the task waits", "task", t.id, "for", t.waits.For)
	}

	r.statuses.setRunning(t.id, activity{}, t.waits)
	r.rt.metrics.task(r.name, t.id).waiting.Set(time.Since(t.waits.Since).Seconds())
}
