package cdc

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/sourcedb"
	"github.com/penstockio/penstock/internal/pipeline/streamformat"
)

// waitingSignals is how many signals of the topic are queued while the task is busy.
const waitingSignals = 16

// signalHandler receives the signals of a task, and does what they ask for. Except for run, its methods belong to the
// task's goroutine.
type signalHandler struct {
	driver *Driver

	fromTopic chan topicSignal
	next      *topicSignal // taken from fromTopic, and not handled yet
	fromFile  []signal     // taken from signal.file, and not handled yet

	interrupt      atomic.Pointer[func()] // see allowInterruption
	hasInterrupted atomic.Bool
}

func newSignalHandler(d *Driver) *signalHandler {
	return &signalHandler{driver: d, fromTopic: make(chan topicSignal, waitingSignals)}
}

// HandleSignal does what a new row of the signal table asks for, whose first columns have these texts. See
// [Settings.IsSignalTable]. A bad signal is shown in the status, and is no error.
func (d *Driver) HandleSignal(columns ...string) error {
	return d.signals.handle(parseSignal(columns))
}

// run reads the signal topic until ctx ends.
func (h *signalHandler) run(ctx context.Context) {
	signals := make(chan topicSignal, waitingSignals)

	var following sync.WaitGroup
	following.Go(func() { h.driver.settings.followSignals(ctx, h.driver.status.host, signals) })
	h.relay(ctx, signals)
	following.Wait()
}

// relay passes signals on to the task. If the task does not get to a stop-snapshot, because it is reading rows for an
// earlier signal, that is interrupted.
func (h *signalHandler) relay(ctx context.Context, signals <-chan topicSignal) {
	const patience = time.Second
	var check <-chan time.Time

	for {
		select {
		case <-ctx.Done():
			return

		case signal := <-signals:
			select {
			case h.fromTopic <- signal:
			case <-ctx.Done():
			}
			if signal.Type == stopSnapshot && signal.Err == nil {
				check = time.After(patience)
			}

		case <-check:
			if len(h.fromTopic) == 0 {
				continue
			}
			if interrupt := h.interrupt.Load(); interrupt != nil {
				h.hasInterrupted.Store(true)
				(*interrupt)()
			}
			check = time.After(patience)
		}
	}
}

// allowInterruption lets a stop-snapshot call interrupt, until the result is called.
func (h *signalHandler) allowInterruption(interrupt func()) (end func()) {
	h.interrupt.Store(&interrupt)
	return func() { h.interrupt.Store(nil) }
}

// handleTopic handles the signals that have come from the signal topic.
func (h *signalHandler) handleTopic() error {
	for {
		if h.next == nil {
			if len(h.fromTopic) == 0 {
				return nil
			}
			signal := <-h.fromTopic
			h.next = &signal
		}

		if cursor := &h.driver.state.Signals; cursor.isNew(h.next) {
			if err := h.handle(h.next.signal, h.next.Err); err != nil {
				return err
			}
			cursor.advance(h.next)
		}
		h.next = nil
	}
}

// handleFile handles the signals in signal.file.
func (h *signalHandler) handleFile() error {
	if len(h.fromFile) == 0 {
		var err error
		if h.fromFile, err = h.driver.settings.takeFileSignals(); err != nil {
			h.driver.status.Warn(Warning{h.driver.settings.SignalFile, "no signals are taken from signal.file"}, "error", err)
		}
	}

	for ; len(h.fromFile) > 0; h.fromFile = h.fromFile[1:] {
		if err := h.handle(h.fromFile[0], nil); err != nil {
			return err
		}
	}
	return nil
}

// handle does what a signal asks for, unless there is a problem with it. A bad signal never fails the task.
func (h *signalHandler) handle(signal signal, problem error) error {
	if isWatermark := strings.HasPrefix(signal.Type, "snapshot-window-"); isWatermark {
		return nil
	}
	if problem == nil {
		problem = h.obey(&signal)
	}

	switch {
	case problem == nil && signal.Data.Signal.Action == streamformat.ActionBarrier: // they are frequent
	case problem == nil:
		h.driver.status.signalAccepted(signal.ID)
		h.driver.status.log.Info("signal received", "id", signal.ID, "type", signal.Type, "tables", signal.Data.Tables,
			"message", signal.Data.Message)
	case h.driver.db.Classify(problem) == sourcedb.Transient:
		return problem
	default:
		h.driver.status.signalFailed(signal.ID, problem)
	}
	return nil
}

func (h *signalHandler) obey(signal *signal) (err error) {
	if r := h.driver.Replicator(); r != nil {
		return h.passToEngine(r.engine, signal)
	}

	state := h.driver.state
	switch signal.Type {
	case logMessage:
		return nil
	case executeSnapshot:
		err = h.addJobs(signal)
	case stopSnapshot:
		before := state.newTables()
		err = h.stopJobs(state, signal)
		h.warnOfUnreadTables(before, state.newTables())
	case pauseSnapshot:
		if len(state.IncrementalJobs) > 0 && !state.IsPaused {
			state.IsPaused = true
			h.driver.out.notifyOfIncremental(signal.ID, "PAUSED", nil)
		}
	case resumeSnapshot:
		if state.IsPaused {
			state.IsPaused = false
			h.driver.out.notifyOfIncremental(signal.ID, "RESUMED", nil)
		}
	default:
		return fmt.Errorf("its type %q is not known", signal.Type)
	}

	state.IsPaused = state.IsPaused && len(state.IncrementalJobs) > 0
	h.driver.RestartIncremental()
	return err
}

// stopJobs removes the jobs that a signal names. A signal without a type means both kinds of snapshots.
func (h *signalHandler) stopJobs(state *SnapshotState, signal *signal) (err error) {
	if mayMeanBlocking := signal.isBlocking() || signal.Data.Type == ""; mayMeanBlocking && !state.IsInFirstSnapshot() {
		state.ConsistentJobs, err = signal.stop(state.ConsistentJobs)
	}
	if err != nil || signal.isBlocking() {
		return err
	}

	before := len(state.IncrementalJobs)
	if state.IncrementalJobs, err = signal.stop(state.IncrementalJobs); len(state.IncrementalJobs) < before {
		h.driver.out.notifyOfIncremental(signal.ID, "ABORTED", nil)
	}
	return err
}

// warnOfUnreadTables names the new tables whose jobs a signal has removed. Its sender may have meant only other ones.
func (h *signalHandler) warnOfUnreadTables(before, after Jobs) {
	stopped := slices.DeleteFunc(before, func(job sourcedb.Job) bool { return slices.ContainsFunc(after, job.IsSame) })
	if len(stopped) == 0 {
		return
	}

	c := connectapi.Condition{
		Code:     CodeSnapshotIncomplete,
		Severity: connectapi.SeverityDataLoss,
		Message: fmt.Sprintf("a signal has stopped the snapshot of new tables, so some of their rows are not sent: %.500s. "+
			"For those, run penstock connector snapshot %s with the names, and with --blocking for tables without a key",
			stopped.Names(), h.driver.settings.ConnectorName()),
	}
	if len(stopped) == 1 {
		c.Subject.Table, c.Remedy.Action = stopped[0].Table.String(), connectapi.ActionResync
	}
	h.driver.status.Set(c)
}

func (h *signalHandler) addJobs(signal *signal) error {
	tables, err := h.driver.db.Tables()
	if err != nil {
		return err
	}
	jobs, err := signal.jobs(tables, h.driver.settings.namespace)
	if err != nil {
		return err
	}

	var obstacle string
	jobs = slices.DeleteFunc(jobs, func(job sourcedb.Job) bool {
		reason := h.driver.settings.whyNotReplaced(job)
		obstacle = cmp.Or(obstacle, reason)
		return reason != ""
	})
	if len(jobs) == 0 {
		return errors.New(obstacle)
	}
	if obstacle != "" {
		h.driver.status.log.Warn("a snapshot leaves out some tables", "reason", obstacle)
	}

	state := h.driver.state
	if !slices.Concat(state.ConsistentJobs, state.IncrementalJobs, jobs).FitIntoOffset() {
		return errors.New("too many tables would wait, or their conditions are too long; send it later, or in parts")
	}
	h.driver.status.forgetFailedSignals()

	queue := &state.ConsistentJobs
	if !signal.isBlocking() {
		queue = &state.IncrementalJobs
		state.countForReload(reloadCount{Signal: jobs[0].SignalID, Asked: len(jobs)})
		h.driver.out.notifyOfIncremental(jobs[0].SignalID, "STARTED", map[string]string{"data_collections": jobs.Names()})
	}
	for _, job := range jobs {
		*queue = queue.Add(job)

		if !signal.isBlocking() && job.Condition == "" && h.driver.settings.SelectFor(job.Table) != "" {
			h.driver.status.Set(connectapi.Condition{
				Code:     CodeSelectIgnored,
				Subject:  connectapi.Subject{Table: job.Table.String()},
				Severity: connectapi.SeverityDataLoss,
				Message: job.Table.String() + ": an incremental snapshot does not use " + selectsKey + ", so it sends all " +
					"rows. To limit them, run penstock connector snapshot with --blocking or --where",
			})
		}
	}
	return nil
}
