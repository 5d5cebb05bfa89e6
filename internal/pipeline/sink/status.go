package sink

import (
	"cmp"
	"errors"
	"slices"
	"strings"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/internal/pipeline/follow"
	"github.com/penstockio/penstock/internal/pipeline/load"
	"github.com/penstockio/penstock/internal/pipeline/sink/errclass"
	"github.com/penstockio/penstock/internal/pipeline/sink/tablestate"
	"github.com/penstockio/penstock/internal/pipeline/tablelimit"
)

// reportIfDue shows the progress of long work on many tables. Without that, the leader would take its barrier for lost.
func (d *dispatcher) reportIfDue() {
	if d.status.isOverdue() {
		d.report()
	}
}

// report reports the status. It is called before each commit of offsets, so that a warning about lost data reaches the worker
// before the offset passes its cause.
func (d *dispatcher) report() { d.status.publish(len(d.topics), d.listTables) }

func (d *dispatcher) listTables() []connectapi.TableStatus {
	tables := make([]connectapi.TableStatus, 0, len(d.topics))
	for _, t := range d.topics {
		if !t.isIgnored && !t.hasMoved() && t.hasStatus() {
			tables = append(tables, d.statusOf(t))
		}
	}
	tables = tablelimit.Trim(d.transactions.amendStatus(tables))
	slices.SortFunc(tables, func(a, b connectapi.TableStatus) int { return strings.Compare(a.Topic, b.Topic) })
	return tables
}

// hasStatus reports whether the task knows the state of a table. The worker shows any other table as starting.
func (t *topic) hasStatus() bool {
	return t.replica != nil || t.hasFailed() || t.failure != nil && t.former.State != ""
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
	status := connectapi.TableStatus{Topic: t.partition.Topic, Table: t.definition.Name.String()}
	if t.replica != nil {
		t.replica.describe(&status)
		t.replica.withholdLoad(&status)
		t.isInFirstLoad = t.isInFirstLoad && status.State != connectapi.TableStreaming
	} else if t.former.State != "" {
		status = t.former
		if status.State == connectapi.TableStreaming && d.transactions.isApart(t) {
			status.State = connectapi.TableResyncing
		}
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
	status.Remedy = d.remedyFor(t)
	return status
}

// remedyFor returns the request that gets a table past its failure, if there is one. After any other failure, a resync would
// only wait behind the record that has failed.
func (d *dispatcher) remedyFor(t *topic) connectapi.TableRemedy {
	_, needsResync := errors.AsType[needsResyncError](t.failure)
	switch {
	case needsResync:
		return connectapi.RemedyResync
	case !errclass.Is(t.failure, errclass.Held):
		return ""
	case d.cfg.Mode == replica.Mirror && !t.definition.IsOnlyCopy:
		return connectapi.RemedyResync
	}
	return connectapi.RemedySkipWaiting
}

// rememberStatus keeps what the status needs of a replica that is about to be discarded. The table in the target stays as it is,
// so a loaded table must not show as loading while it waits for its next attempt.
func (t *topic) rememberStatus() {
	r := t.replica
	s := cmp.Or(r.writer.shown, &r.table.stored)
	t.former = connectapi.TableStatus{
		Topic:       t.partition.Topic,
		Table:       r.table.name.String(),
		Rows:        s.Rows,
		VisibleRows: r.table.visibleRows(s),
	}

	switch {
	case s.IsDropped:
		t.former.State = connectapi.TableDropped
	case !s.HasLoaded, s.IsJoining && t.isInFirstLoad, r.cfg.Copy != "":
		t.former.State = connectapi.TableLoading
	case s.Phase() == follow.Streaming && !s.IsJoining && !s.IsComparing:
		t.former.State = connectapi.TableStreaming
	default:
		t.former.State = connectapi.TableResyncing
	}
}

// visibleRows returns what readers see of a table that has a state.
func (t *storedTable) visibleRows(s *tablestate.State) connectapi.VisibleRows {
	isAdopted := s.Live == nil
	isFilledInPlace := s.Mode == replica.Mirror && s.HasLoad() && s.Staged == nil && s.LoadScope() == nil
	if t.exists && (isAdopted || s.HasLoaded && !isFilledInPlace) {
		return connectapi.RowsComplete
	}
	return connectapi.RowsIncomplete
}

// describe fills in a status from the table's stored state. It also counts spooled rows, so that a load shows progress.
func (t *tableReplica) describe(status *connectapi.TableStatus) {
	s := cmp.Or(t.writer.shown, &t.table.stored)
	status.State, status.VisibleRows = connectapi.TableLoading, t.table.visibleRows(s)
	status.Table, status.Barrier, status.Cause = t.table.name.String(), s.Barrier, s.Cause
	status.Rows, status.ExpectedRows, status.NeedsLoad = s.Rows, s.ExpectedRows, s.NeedsLoad && !s.IsDropped
	if status.Lag = t.writer.lag; t.writer.buffer != nil && !t.writer.buffer.HasReceipts() {
		status.Lag = max(time.Since(t.writer.oldest), 0)
		if t.table.state.IsApplying() {
			status.Rows += int64(t.writer.buffer.SpooledRows)
		}
	}

	t.writer.describeStorage(status)

	if t.writer.shown == nil {
		status.Barrier = t.writer.answeredBarrier()
	}
	if s.NeedsScope() && !s.IsDropped {
		need := &load.Need{Scope: s.Stale, Epoch: s.Live.Epoch}
		status.NeedsLoad, status.Loads = true, load.EncodeProgress(load.Progress{Need: need})
	}
	if s.Load != nil {
		status.NeedsLoad, status.Loads = false, t.loader.describeLoad(s)
	}
	t.describeComparison(s, status)
	describeLeftOutRows(s, status)

	switch {
	case s.IsDropped:
		status.State, status.Cause = connectapi.TableDropped, ""
	case s.IsRejected && !s.TakesRanges(), s.Phase() == follow.AwaitingSwap:
		status.State = connectapi.TableFailed
	case s.IsCurrent() && !s.HasLoad() && t.transactions.isJoining(t.table):
		status.Cause = "it catches up with the other tables"
		if !t.table.topic.isInFirstLoad {
			status.State = connectapi.TableResyncing
		}
	case s.Phase() == follow.Streaming && !s.IsComparing && s.HasClearVersions():
		status.State, status.Cause = connectapi.TableResyncing, "its earlier versions with hidden values are removed"
	case s.Phase() == follow.Streaming && !s.IsComparing:
		status.State = connectapi.TableStreaming

		// The warning about these rows may reach the user only after the barrier. So the table's cause names them too, or a
		// command that waits for the barrier would miss them.
		if rows := visibleLeftOut(s); len(rows) > 0 && status.Cause == "" {
			status.Cause = "it " + explainLeftOut(rows)
		}
	case s.HasLoaded:
		status.State = connectapi.TableResyncing
	}
	t.describeCopy(s, status)
	if t.shared != nil {
		t.shared.Amend(t.table.name, t.schema.customization.customized, status)
	}
}
