package sink

import (
	"cmp"
	"errors"
	"slices"
	"strings"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/pipeline/follow"
	"github.com/penstockio/penstock/internal/pipeline/load"
	"github.com/penstockio/penstock/internal/pipeline/sink/errclass"
	"github.com/penstockio/penstock/internal/pipeline/tablelimit"
)

// reportIfDue shows the progress of long work on many tables. Without that, the leader would take its barrier for lost.
func (d *dispatcher) reportIfDue() {
	if d.status.isOverdue() {
		d.report()
	}
}

// report reports the status. It comes before each commit of offsets.
func (d *dispatcher) report() { d.status.publish(len(d.topics), d.listTables) }

func (d *dispatcher) listTables() []connectapi.TableStatus {
	tables := make([]connectapi.TableStatus, 0, len(d.topics))
	for _, t := range d.topics {
		if !t.isIgnored && !t.hasMoved() && (t.replica != nil || t.failure != nil) {
			tables = append(tables, d.statusOf(t))
		}
	}
	tables = tablelimit.Trim(d.transactions.amendStatus(tables))
	slices.SortFunc(tables, func(a, b connectapi.TableStatus) int { return strings.Compare(a.Topic, b.Topic) })
	return tables
}

// hasMoved reports whether the table has got another name, under which it is reported from then on.
func (t *topic) hasMoved() bool {
	return t.failure == nil && t.replica != nil && t.replica.table.stored.MovedTo != ""
}

// hasFailed reports whether a table has an error that users should see.
func (t *topic) hasFailed() bool {
	return t.failure != nil && !errclass.Is(t.failure, errclass.Conflict|errclass.Waiting)
}

func (d *dispatcher) statusOf(t *topic) connectapi.TableStatus {
	status := connectapi.TableStatus{Topic: t.partition.Topic, Table: t.definition.Name.String(), State: connectapi.TableLoading}
	if t.replica != nil {
		t.replica.describe(&status)
		t.replica.withholdLoad(&status)
	}

	approval, isUnapproved := errors.AsType[approvalError](t.failure)
	switch {
	case !t.hasFailed():
		return status
	case isUnapproved:
		status.State, status.Approval = connectapi.TablePaused, approval.approval
	case errclass.Is(t.failure, errclass.Blocked):
		status.State = connectapi.TablePaused
	default:
		status.State = connectapi.TableFailed
	}
	status.Cause, status.NeedsLoad, status.FailedAttempts = d.describeFailure(t), false, t.failedAttempts
	return status
}

// describe fills in a status from the table's stored state. It also counts spooled rows, so that a load shows progress.
func (t *replica) describe(status *connectapi.TableStatus) {
	s := cmp.Or(t.writer.shown, &t.table.stored)
	status.Table, status.Barrier, status.Cause = t.table.name.String(), s.Barrier, s.Cause
	status.Rows, status.ExpectedRows, status.NeedsLoad = s.Rows, s.ExpectedRows, s.NeedsLoad && !s.IsDropped
	if status.Lag = t.writer.lag; t.writer.buffer != nil && !t.writer.buffer.HasReceipts() {
		status.Lag = max(time.Since(t.writer.oldest), 0)
		if t.table.state.IsApplying() {
			status.Rows += int64(t.writer.buffer.SpooledRows)
		}
	}

	if t.writer.isIdle {
		status.Barrier = t.table.state.Barrier
	}
	if s.NeedsScope() && !s.IsDropped {
		need := &load.Need{Scope: s.Stale, Epoch: s.Live.Epoch}
		status.NeedsLoad, status.Loads = true, load.EncodeProgress(load.Progress{Need: need})
	}
	if s.Load != nil {
		status.NeedsLoad, status.Loads = false, t.loader.describeLoad(s)
	}

	switch {
	case s.IsDropped:
		status.State, status.Cause = connectapi.TableDropped, ""
	case s.IsRejected && !s.TakesRanges(), s.Phase() == follow.AwaitingSwap:
		status.State = connectapi.TableFailed
	case s.IsCurrent() && !s.HasLoad() && t.transactions.isJoining(t.table):
		status.Cause = "it catches up with the other tables"
	case s.Phase() == follow.Streaming:
		status.State = connectapi.TableStreaming
	case s.HasLoaded:
		status.State = connectapi.TableResyncing
	}
	t.describeCopy(s, status)
	if t.shared != nil {
		t.shared.Amend(t.table.name, t.schema.customization.customized, status)
	}
}
