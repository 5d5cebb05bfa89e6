package cdc

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

// waitingSignals is how many signals of the topic are queued while the task is busy.
const waitingSignals = 16

// SignalHandler receives the signals of a task, and does what they ask for. Except for Run, its methods belong to the
// task's goroutine.
type SignalHandler struct {
	settings *Settings
	out      *Writer
	status   *Status

	fromTopic chan TopicSignal
	next      *TopicSignal // taken from fromTopic, and not handled yet
	fromFile  []Signal     // taken from signal.file, and not handled yet

	interrupt      atomic.Pointer[func()] // see AllowInterruption
	hasInterrupted atomic.Bool
}

// SignalTarget is what signals act on.
type SignalTarget struct {
	State       *SnapshotState
	Tables      func() ([]TableID, error) // returns the captured tables
	IsTransient func(error) bool          // after such an error of Tables, the signal is handled again later
	OnChange    func()                    // is called when the jobs may have changed
}

// NewSignalHandler returns the handler for the task that has this writer and this status.
func NewSignalHandler(out *Writer, status *Status) *SignalHandler {
	return &SignalHandler{settings: out.settings, out: out, status: status, fromTopic: make(chan TopicSignal, waitingSignals)}
}

// Run reads the signal topic until ctx ends.
func (h *SignalHandler) Run(ctx context.Context) {
	signals := make(chan TopicSignal, waitingSignals)

	var following sync.WaitGroup
	following.Go(func() { h.settings.FollowSignals(ctx, h.status.host, signals) })
	h.relay(ctx, signals)
	following.Wait()
}

// relay passes signals on to the task. If the task does not get to a stop-snapshot, because it is reading rows for an
// earlier signal, that is interrupted.
func (h *SignalHandler) relay(ctx context.Context, signals <-chan TopicSignal) {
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
			if signal.Type == StopSnapshot && signal.Err == nil {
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

// AllowInterruption lets a stop-snapshot call interrupt, until the result is called.
func (h *SignalHandler) AllowInterruption(interrupt func()) (end func()) {
	h.interrupt.Store(&interrupt)
	return func() { h.interrupt.Store(nil) }
}

// HasInterrupted reports whether a signal has interrupted the task since the last call.
func (h *SignalHandler) HasInterrupted() bool {
	return h.hasInterrupted.Swap(false)
}

// HandleTopic handles the signals that have come from the signal topic.
func (h *SignalHandler) HandleTopic(target *SignalTarget) error {
	for {
		if h.next == nil {
			if len(h.fromTopic) == 0 {
				return nil
			}
			signal := <-h.fromTopic
			h.next = &signal
		}

		if cursor := &target.State.Signals; cursor.IsNew(h.next) {
			if err := h.Handle(target, h.next.Signal, h.next.Err); err != nil {
				return err
			}
			cursor.Advance(h.next)
		}
		h.next = nil
	}
}

// HandleFile handles the signals in signal.file.
func (h *SignalHandler) HandleFile(target *SignalTarget) error {
	if len(h.fromFile) == 0 {
		var err error
		if h.fromFile, err = h.settings.TakeFileSignals(); err != nil {
			h.status.Warn(Warning{h.settings.SignalFile, "no signals are taken from signal.file"}, "error", err)
		}
	}

	for ; len(h.fromFile) > 0; h.fromFile = h.fromFile[1:] {
		if err := h.Handle(target, h.fromFile[0], nil); err != nil {
			return err
		}
	}
	return nil
}

// Handle does what a signal asks for, unless there is a problem with it. A bad signal never fails the task.
func (h *SignalHandler) Handle(target *SignalTarget, signal Signal, problem error) error {
	if isWatermark := strings.HasPrefix(signal.Type, "snapshot-window-"); isWatermark {
		return nil
	}
	if problem == nil {
		problem = h.obey(target, &signal)
	}

	switch {
	case problem == nil:
		h.status.SignalAccepted(signal.ID)
		h.status.Log().Info("signal received", "id", signal.ID, "type", signal.Type, "tables", signal.Data.Tables,
			"message", signal.Data.Message)
	case target.IsTransient(problem):
		return problem
	default:
		h.status.SignalFailed(signal.ID, problem)
	}
	return nil
}

func (h *SignalHandler) obey(target *SignalTarget, signal *Signal) (err error) {
	state := target.State
	switch signal.Type {
	case LogMessage:
		return nil
	case ExecuteSnapshot:
		err = h.addJobs(target, signal)
	case StopSnapshot:
		before := state.newTables()
		err = h.stopJobs(state, signal)
		h.warnOfUnreadTables(before, state.newTables())
	case PauseSnapshot:
		if len(state.IncrementalJobs) > 0 && !state.IsPaused {
			state.IsPaused = true
			h.out.notifyOfIncremental(signal.ID, "PAUSED", nil)
		}
	case ResumeSnapshot:
		if state.IsPaused {
			state.IsPaused = false
			h.out.notifyOfIncremental(signal.ID, "RESUMED", nil)
		}
	default:
		return fmt.Errorf("its type %q is not known", signal.Type)
	}

	state.IsPaused = state.IsPaused && len(state.IncrementalJobs) > 0
	target.OnChange()
	return err
}

// stopJobs removes the jobs that a signal names. A signal without a type means both kinds of snapshots.
func (h *SignalHandler) stopJobs(state *SnapshotState, signal *Signal) (err error) {
	if mayMeanBlocking := signal.IsBlocking() || signal.Data.Type == ""; mayMeanBlocking && !state.IsInFirstSnapshot() {
		state.ConsistentJobs, err = signal.stop(state.ConsistentJobs)
	}
	if err != nil || signal.IsBlocking() {
		return err
	}

	before := len(state.IncrementalJobs)
	if state.IncrementalJobs, err = signal.stop(state.IncrementalJobs); len(state.IncrementalJobs) < before {
		h.out.notifyOfIncremental(signal.ID, "ABORTED", nil)
	}
	return err
}

// warnOfUnreadTables names the new tables whose jobs a signal has removed. Its sender may have meant only other ones.
func (h *SignalHandler) warnOfUnreadTables(before, after Jobs) {
	stopped := slices.DeleteFunc(before, func(job Job) bool { return slices.ContainsFunc(after, job.IsSame) })
	if len(stopped) > 0 {
		h.status.WarnOfData("a signal has stopped the snapshot of new tables, so some of their rows are not sent: %.500s. For those, "+
			"run penstock connector snapshot %s with the names, and with --blocking for tables without a key",
			stopped.Names(), h.status.connector)
	}
}

func (h *SignalHandler) addJobs(target *SignalTarget, signal *Signal) error {
	tables, err := target.Tables()
	if err != nil {
		return err
	}
	jobs, err := signal.jobs(tables, h.settings.namespace)
	if err != nil {
		return err
	}

	state := target.State
	if !slices.Concat(state.ConsistentJobs, state.IncrementalJobs, jobs).FitIntoOffset() {
		return errors.New("too many tables would wait, or their conditions are too long; send it later, or in parts")
	}
	h.status.forgetFailedSignals()

	queue := &state.ConsistentJobs
	if !signal.IsBlocking() {
		queue = &state.IncrementalJobs
		state.countForReload(reloadCount{Signal: jobs[0].SignalID, Asked: len(jobs)})
		h.out.notifyOfIncremental(jobs[0].SignalID, "STARTED", map[string]string{"data_collections": jobs.Names()})
	}
	for _, job := range jobs {
		*queue = queue.Add(job)

		if !signal.IsBlocking() && job.Condition == "" && h.settings.SelectFor(job.Table) != "" {
			const text = "an incremental snapshot does not use snapshot.select.statement.overrides, so it sends all rows. " +
				"To limit them, run penstock connector snapshot with --blocking or --where"
			h.status.WarnAndShow(Warning{job.Table.String(), text})
		}
	}
	return nil
}

// AbandonBlockingSnapshots fails the signals of all consistent jobs, so that the stream goes on.
func (h *SignalHandler) AbandonBlockingSnapshots(state *SnapshotState, reason error) {
	haveSameSignal := func(a, b Job) bool { return a.SignalID == b.SignalID }
	for _, job := range slices.CompactFunc(state.ConsistentJobs, haveSameSignal) {
		h.status.SignalFailed(job.SignalID, reason)
	}

	state.ConsistentJobs = nil
	h.out.NotifyOfSnapshot("ABORTED", nil)
}
