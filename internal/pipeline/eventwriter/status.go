package eventwriter

import (
	"cmp"
	"fmt"
	"log/slog"
	"slices"
	"sync/atomic"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/pipeline/load"
	"github.com/penstockio/penstock/internal/plugin/host"
	"github.com/penstockio/penstock/internal/wait"
	"github.com/penstockio/penstock/runtime/waiting"
)

// reporter is the context of the task's [connectapi.Status]. It keeps the last report for the runtime.
type reporter struct {
	log     *slog.Logger
	last    atomic.Pointer[host.Report]
	changed wait.Signal
}

func (r *reporter) Log() *slog.Logger               { return r.log }
func (*reporter) Report(string, map[string]float64) {}
func (*reporter) ReportActivity(string)             {}

func (r *reporter) ReportStatus(status connectapi.StatusReport) {
	r.last.Store(&host.Report{At: time.Now(), Status: status})
	r.changed.Set()
}

// Report returns the tables and the conditions.
func (k *Task) Report() host.Report { return *cmp.Or(k.reporter.last.Load(), &host.Report{}) }

// TableReports returns a channel that receives when Report has changed.
func (k *Task) TableReports() <-chan struct{} { return k.reporter.changed }

// LastingReports returns nil, since all conditions stay in Report.
func (*Task) LastingReports() <-chan connectapi.StatusReport { return nil }

// Progress returns the number of events so far.
func (k *Task) Progress() uint64 { return k.progress.Load() }

// Waits returns what the task waits for.
func (k *Task) Waits() waiting.Reason {
	if reason := k.events.waits.Longest(); reason.For != "" {
		reason.IsForServer = true
		return reason
	}
	return k.store.waits.Longest()
}

func (k *Task) reportTables() {
	if !k.hasNewStatus {
		return
	}

	tables := []connectapi.TableStatus{}
	for _, t := range k.tables {
		isGone := t.stored.HasMoved && len(t.undelivered) == 0
		if t.failure != nil || t.stored.Definition != nil && !isGone {
			tables = append(tables, t.describe())
		}
	}

	slices.SortFunc(tables, func(a, b connectapi.TableStatus) int { return cmp.Compare(a.Topic, b.Topic) })
	k.status.SetTables(tables)
	k.hasNewStatus = false
}

func (t *table) describe() connectapi.TableStatus {
	s := &t.stored
	status := connectapi.TableStatus{Topic: t.stream, State: connectapi.TableLoading, Cause: s.Cause, Rows: s.Rows}
	if d := cmp.Or(s.Definition, t.decoded); d != nil {
		status.Table = t.task.Spec.NameOf(d.Name)
	}

	hasLoad := s.Load.Phase != noLoad
	isLoadDelivered := t.delivered.generation == s.Generation && !t.delivered.isLoading
	status.NeedsLoad = s.NeedsLoad && !hasLoad && !s.IsDropped
	if s.needsScope() && !s.IsDropped {
		need := &load.Need{Scope: s.Stale, Epoch: s.Definition.Epoch}
		status.NeedsLoad, status.Loads = true, load.EncodeProgress(load.Progress{Need: need})
	}
	if isLoadDelivered {
		status.Barrier = t.delivered.barrier
	}
	if hasLoad && s.Load.Phase != inBlocks {
		status.Loads = load.EncodeProgress(load.Progress{Rows: s.Rows})
	}

	switch {
	case t.failure != nil:
		status.State, status.Cause, status.NeedsLoad = connectapi.TableFailed, fmt.Sprintf("%.1000s", t.failure), false
		status.FailedAttempts = t.attempts
	case s.IsDropped && len(t.undelivered) == 0:
		status.State, status.Cause = connectapi.TableDropped, ""
	case s.Sweep != nil:
		status.State, status.Cause = connectapi.TableResyncing, "it deletes the keys that have vanished"
	case !hasLoad && !s.NeedsLoad && s.Stale == nil:
		status.State = connectapi.TableStreaming
	case s.HasLoaded:
		status.State = connectapi.TableResyncing
	}
	return status
}
