package source

import (
	"context"
	"fmt"
	"log/slog"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/load"
	"github.com/penstockio/penstock/internal/pipeline/source/outbox"
	"github.com/penstockio/penstock/internal/pipeline/source/rules"
	"github.com/penstockio/penstock/internal/pipeline/source/tableread"
	"github.com/penstockio/penstock/internal/wait"
)

// Engine sends the table streams of one source task. Its loop runs the parts in the right order, and a source calls
// the exported parts directly. It gets the parts that depend on its definitions from the methods in order.go.
type Engine struct {
	Tables     *Catalog
	Barriers   *Barriers
	Statuses   *StatusTable
	Cascades   *Cascades
	Omissions  *Omissions
	Structures *Structures // nil without the full schema

	settings  *tableread.Settings
	rules     *rules.Set
	host      Host
	outbox    *outbox.Outbox
	jobs      jobQueue
	db        Database
	status    *connectapi.Status
	logger    *slog.Logger
	scheduler *load.Scheduler
	state     *taskState

	streams   *Streams
	changes   *ChangeWriter
	loads     *Loads
	out       *streamWriter
	documents *documentSet
	requests  *requestQueue
	repairing wait.Mutex

	signalExpectedAt time.Time // when the stream last began, got a signal, or was busy with a load
}

// taskState is how far a task has come.
type taskState struct {
	*State
	isCaughtUp bool // all tables were described since the task last connected
}

// Open reads the tables at the offset, and applies the present rules to them.
func (e *Engine) Open(ctx context.Context) error {
	if err := e.Cascades.Restore(e.state.Cascades); err != nil {
		return fmt.Errorf("reading the cascades in the offset: %w", err)
	}
	if err := e.Tables.restore(ctx); err != nil {
		return err
	}

	e.out.beginRun()
	e.streams.restore()
	e.Tables.upgradeRules()
	if err := e.documents.open(); err != nil {
		return err
	}
	if err := e.loads.restore(); err != nil {
		return err
	}

	for _, t := range e.Tables.live() {
		if !e.settings.Needs(t.Name) {
			e.Tables.Drop(t.Name, t.Number)
		} else if e.streams.targetOf(t.Name) != t.Stream {
			e.Tables.touch(t)
		}
	}
	for _, c := range describeOmissions(e.Tables.deselected()) {
		e.status.Set(c)
	}
	if e.state.HasGap {
		e.state.HasGap, e.state.Log = false, ""
		e.Tables.markAllStale()
	}

	e.streams.followPlace()
	e.Streams().cancelDescriptions() // they are described when the task has caught up
	e.Statuses.Publish()
	return nil
}

// Close is called when the task has ended.
func (e *Engine) Close() { e.scheduler.Loads.Close() }

// NoteConnected is called when the task has connected to its database.
func (e *Engine) NoteConnected() {
	e.state.isCaughtUp = false
	e.requests.outage.Store(nil)
}

// NoteOutage makes the requests of scan sessions fail until the task has connected again.
func (e *Engine) NoteOutage(cause error) { e.requests.outage.Store(&cause) }

// DefineTables is called when the task has opened a snapshot for its jobs. define passes the tables of the snapshot to
// the catalog. The loader runs the jobs afterwards.
func (e *Engine) DefineTables(ctx context.Context, define func() error) error {
	e.streams.followPlace()
	if err := e.defineAll(define); err != nil {
		return err
	}

	if err := e.Structures.readDue(); err != nil {
		return err
	}
	if e.documents.All() != nil {
		if err := e.documents.Survey(ctx, true); err != nil {
			return err
		}
	}

	e.loads.resumeInterrupted()
	return nil
}

// LoseLog reloads all tables, because the changes after the task's position can't be read.
func (e *Engine) LoseLog(reason string) {
	e.logger.Warn("all tables are resynced", "reason", reason)
	e.EndTransaction()
	e.state.Log = ""
	e.Statuses.endReplacement()
	e.streams.reloadAll(reason)
}

// Resync marks a table as stale together with the other changes of the catalog. See [Loads.Resync].
func (e *Engine) Resync(name tablestream.Name, reason string) { e.loads.Resync(name, reason) }

// PendingBytes returns the size of the rows that are not in the outbox yet.
func (e *Engine) PendingBytes() int { return e.out.pendingBytes }

// EndBuffer adds all that has to be flushed together with the records so far.
func (e *Engine) EndBuffer() {
	e.out.sendAllPending()
	e.out.commits.end()
}

// Checkpoint brings the [State] up to date, and adds the records that it refers to. It reports whether a task could
// resume from it.
func (e *Engine) Checkpoint() (canResume bool) {
	e.Settle()
	e.EndBuffer() // the offset counts its commit
	e.loads.checkpoint()
	e.Tables.store.write(e.Tables.bySerial)
	e.Cascades.Store(&e.state.Cascades)
	return e.documents.Store(&e.state.Documents)
}

// AwaitsAcknowledgement reports whether a load waits for an offset to be stored.
func (e *Engine) AwaitsAcknowledgement() bool { return e.scheduler.AwaitsAcknowledgement() }

// Acknowledge is called with the state in an offset that is stored.
func (e *Engine) Acknowledge(stored State) { e.scheduler.Acknowledge(stored.LoadsVersion) }
