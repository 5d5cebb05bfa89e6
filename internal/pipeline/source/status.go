package source

import (
	"cmp"
	"errors"
	"fmt"
	"strings"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/pipeline/load"
	"github.com/penstockio/penstock/internal/pipeline/source/joined"
	"github.com/penstockio/penstock/internal/pipeline/source/rules"
	"github.com/penstockio/penstock/internal/pipeline/spec/streamspec"
	"github.com/penstockio/penstock/internal/pipeline/streamformat"
	"github.com/penstockio/penstock/internal/pipeline/tablelimit"
)

// These are the codes of the conditions about a table stream, besides those of package streamformat.
const (
	CodeTablePaused = "table-paused" // no rows of a table are sent until a user has done something
	CodeTableFailed = "table-failed" // a table can't be read, and is tried again with exponential backoff
)

// StatusTable publishes the status of the tables.
type StatusTable struct {
	rules     *rules.Set
	scheduler *load.Scheduler
	state     *taskState
	status    *connectapi.Status

	tables    *Catalog
	streams   *Streams
	cascades  *Cascades
	documents *joined.Set

	isOutdated      bool
	isTooLong       bool // the last list was not reported, since the worker would refuse it
	wasLoading      bool
	showsBacklog    bool // of documents
	shownAt         time.Time
	areRulesChecked bool
	loadsWaitFor    string
	filterWarnings  rules.ShownWarnings

	replacement           string // why the database looks restored or replaced; empty if it does not
	isReplacementAccepted bool
}

func (st *StatusTable) noteOutdated()  { st.isOutdated = true }
func (st *StatusTable) noteRedefined() { st.isOutdated, st.areRulesChecked = true, false }

// NoteProgress is called periodically while a snapshot sends rows.
func (st *StatusTable) NoteProgress() {
	st.noteOutdated()
	st.publishIfDue(time.Now())
}

// SetLoadsWaiting shows in the status of the tables what their queued loads wait for, such as "the end of transaction 7". With an
// empty text they wait for nothing.
func (st *StatusTable) SetLoadsWaiting(reason string) {
	if reason != st.loadsWaitFor {
		st.loadsWaitFor, st.isOutdated = reason, true
	}
}

func (st *StatusTable) publishIfDue(now time.Time) {
	const timePerTable = 500 * time.Microsecond // since each list has all tables
	minInterval := max(250*time.Millisecond, time.Duration(len(st.streams.byTopic))*timePerTable)
	maxInterval := max(5*time.Second, 8*minInterval)

	isLoading := st.scheduler.Loads.IsBusy()
	isAwaited := st.wasLoading != isLoading // copiers wait for the first load, and a command may wait for the last
	st.wasLoading = isLoading

	age := now.Sub(st.shownAt)
	mayHaveChanged := st.isOutdated || isLoading || st.showsBacklog || st.documents.HasBacklog()
	if isAwaited || mayHaveChanged && age >= minInterval || age >= maxInterval {
		st.Publish()
	}
}

// Publish reports the status of all tables now.
func (st *StatusTable) Publish() {
	st.isOutdated, st.showsBacklog, st.shownAt = false, false, time.Now()

	// An empty list says that there are no tables. That is known only when the task has caught up.
	var tables []connectapi.TableStatus
	if st.state.isCaughtUp {
		tables = []connectapi.TableStatus{}
	}

	held, waitingSince := st.cascades.HeldBarriers(st.cascades), st.cascades.WaitingSince(st.cascades)
	st.showMigrations(held)
	st.showComparisons()
	for _, s := range st.streams.sorted() {
		if s.isSilent {
			continue
		}
		status := st.statusOf(s)
		status.Barrier = min(status.Barrier, cmp.Or(held[status.Topic], status.Barrier))
		if since, isWaiting := waitingSince[status.Topic]; isWaiting {
			status.Lag = time.Since(since)
		}
		if s.document != nil {
			st.addBacklog(s.document, &status)
			addLeftOut(s.document, &status)
		}
		tables = append(tables, status)
	}

	st.showUnmatchedRules()
	st.showFilterWarnings()

	tables = tablelimit.Trim(tables)
	st.isTooLong = len(tables) > connectapi.MaxTables
	if !st.isTooLong {
		st.status.SetTables(tables)
	}
}

func (st *StatusTable) statusOf(s *tableStream) connectapi.TableStatus {
	status := connectapi.TableStatus{
		Topic:        s.route.Topic,
		Table:        s.name.String(),
		State:        connectapi.TableStreaming,
		Barrier:      st.state.barrierOf(s),
		Rows:         s.load.rows,
		ExpectedRows: s.load.expectedRows,
		Columns:      s.columns,
	}

	switch {
	case s.isDropped():
		status.State, status.Columns = connectapi.TableDropped, ""
	case st.replacement != "":
		status.State, status.Cause = connectapi.TablePaused, st.replacement
	case s.obstacle.cause != "":
		status.State, status.Cause = s.obstacle.state, s.obstacle.cause
	case s.load.hasJobs() && s.load.isRepeated:
		status.State, status.Cause = connectapi.TableResyncing, s.load.Reason
	case s.load.hasJobs():
		status.State = connectapi.TableLoading
	default:
		st.describeRanges(s, &status)
		return status
	}

	if status.State == connectapi.TableLoading || status.State == connectapi.TableResyncing {
		status.LoadsFor = cmp.Or(strings.Join(s.load.Targets, ","), connectapi.AllTargets)
		if st.loadsWaitFor != "" {
			status.Cause = "its load waits for " + st.loadsWaitFor
		}
	}
	return status
}

// addBacklog adds the documents that wait to be rewritten to the status of their stream.
func (st *StatusTable) addBacklog(d *joined.Document, status *connectapi.TableStatus) {
	now := time.Now()
	backlog := d.Backlog(now)
	if backlog.Documents == 0 {
		return
	}

	st.showsBacklog, status.WaitingDocuments = true, int64(backlog.Documents)
	if backlog.SinceMillis > 0 {
		status.Lag = max(status.Lag, now.Sub(time.UnixMilli(backlog.SinceMillis)))
	}
}

// addLeftOut adds the documents that are too large to the status of their stream. They count like rows that a target refuses.
func addLeftOut(d *joined.Document, status *connectapi.TableStatus) {
	keys := d.LeftOut.Keys()
	if keys.IsZero() || status.State != connectapi.TableStreaming {
		return
	}
	status.LeftOutRows, status.Cause = int64(keys.Count()), fmt.Sprintf("%.1000s", joined.DescribeLeftOut(d.Spec, keys))
}

// describeRanges adds the loads in ranges of a stream to its status.
func (st *StatusTable) describeRanges(s *tableStream, status *connectapi.TableStatus) {
	loads := st.scheduler.Status(s.route.Topic, time.Now())
	if loads.For == "" {
		return
	}

	status.State, status.LoadsFor, status.Loads = connectapi.TableLoading, loads.For, load.EncodeProgress(loads.Loads...)
	status.Rows, status.ExpectedRows = loads.Rows, loads.ExpectedRows
	if s.load.isRepeated {
		status.State, status.Cause = connectapi.TableResyncing, loads.Reason
	}
}

func (st *StatusTable) showUnmatchedRules() {
	if st.areRulesChecked || !st.state.HasBegun || !st.state.isCaughtUp { // a new rule has no table before that
		return
	}
	st.areRulesChecked = true

	var tables []*rules.Table
	for _, t := range st.tables.live() {
		tables = append(tables, &t.Table)
	}

	subject := connectapi.Subject{Setting: streamspec.RulesKey}
	if err := errors.Join(st.rules.Warnings(tables)...); err == nil {
		st.status.Clear(streamformat.CodeRuleUnmatched, subject)
	} else {
		st.status.Set(connectapi.Condition{
			Code:     streamformat.CodeRuleUnmatched,
			Subject:  subject,
			Severity: connectapi.SeverityWarning,
			Message:  fmt.Sprintf("%.1200s. Correct the rules", strings.ReplaceAll(err.Error(), "\n", "; ")),
		})
	}
}

// ShowReplacement shows all tables as paused, because the database looks restored or replaced.
func (st *StatusTable) ShowReplacement(reason string) {
	st.replacement = fmt.Sprintf("the database looks restored or replaced: %.1000s. If it is the right one, resume the "+
		"pipeline, and all tables are resynced from it", reason)
	st.status.Set(connectapi.Condition{
		Code:     streamformat.CodeSourceReplaced,
		Severity: connectapi.SeverityError,
		Message:  st.replacement,
	})
	st.Publish()
}

// AcceptReplacement is called when a user resumes the whole pipeline.
func (st *StatusTable) AcceptReplacement() { st.isReplacementAccepted = st.replacement != "" }

// IsReplacementAccepted reports whether a user has accepted the database that looks replaced.
func (st *StatusTable) IsReplacementAccepted() bool { return st.isReplacementAccepted }

func (st *StatusTable) endReplacement() {
	if st.replacement != "" {
		st.replacement, st.isReplacementAccepted, st.isOutdated = "", false, true
		st.status.Clear(streamformat.CodeSourceReplaced, connectapi.Subject{})
	}
}
