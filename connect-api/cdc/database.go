package cdc

import (
	"context"
	"fmt"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/sourcedb"
)

// Database is what a source supplies to its [Driver]. It may also be a [Recoverer], an [Executor] and a [JobObserver].
//
// The driver calls it from one goroutine. Only Checkpoint, Position and Classify are called while it is not connected.
type Database interface {
	// Connect opens a connection, which must stop all its work when ctx ends. After an error, Disconnect is not called.
	Connect(ctx context.Context) error
	Disconnect()

	// Classify returns the kind of an error, which decides whether the driver retries.
	Classify(err error) sourcedb.Failure

	Catalog
	Snapshots
	Log
}

// Catalog lists the tables of a database. A table may be any collection of rows or documents.
type Catalog interface {
	// Tables returns the captured tables, which are those that a signal may name. See [Settings.Captures].
	Tables() ([]sourcedb.TableID, error)

	// EstimateRows returns about how many rows a table has, or 0 if that is not known.
	EstimateRows(table sourcedb.TableID) (int64, error)
}

// Snapshots opens consistent snapshots.
type Snapshots interface {
	// FirstSnapshot is called while the task has no offset. It opens a snapshot, moves the task's position there, and puts
	// the jobs of [Driver.FirstJobs] into the state. It may also only set a position, and return nil.
	FirstSnapshot(ctx context.Context) (Snapshot, error)

	// NextSnapshot opens a snapshot for the consistent jobs that a signal has added, or that a restart has left. It brings
	// the task's position there with [Driver.CatchUp]. It returns nil if there is nothing to read now.
	NextSnapshot(ctx context.Context) (Snapshot, error)

	// SnapshotSource returns the encoded source block for rows that a snapshot of either kind sends now. mark is the value
	// of its field snapshot.
	SnapshotSource(table sourcedb.TableID, mark string) []byte
}

// Snapshot shows the tables as they are at the task's position.
type Snapshot interface {
	// Plan returns how to run the consistent jobs. It may first change them, such as for tables that are gone. ctx lasts
	// until Close, unless the task stops or a signal interrupts the snapshot.
	Plan(ctx context.Context) (Plan, error)
	Close()
}

// Plan describes how a consistent snapshot is read.
type Plan struct {
	Readers int         // how many chunks can be read at a time; 0: one
	Tables  []TablePlan // one for each of the state's ConsistentJobs
}

// TablePlan describes how one job is done.
type TablePlan struct {
	Scan      sourcedb.Scan
	Order     string          // see [sourcedb.Job.UseOrder]
	ChunkRows int             // should make about ChunkBytes
	Table     *sourcedb.Table // for the truncation of a job that replaces the table; without it, such a job fails

	// HasIntegerKey is true if each bound is one unique integer, in decimal digits. The driver then computes most bounds
	// instead of having the database count rows, so chunks may have fewer than ChunkRows.
	HasIntegerKey bool

	watcher sourcedb.LockWatcher // nil unless the chunks give way to other sessions
}

// ChunkBytes is the size that the chunks of a consistent snapshot should have.
const ChunkBytes = 8 << 20

// Log is the log of changes, and the task's position in it.
type Log interface {
	// Checkpoint returns where the task would resume after the records that were added so far.
	Checkpoint() Checkpoint

	// Position describes that place for people.
	Position() string

	// Follow opens a stream at the task's position, calls run with it, and closes it. If there are consistent jobs, it may
	// also return nil at once.
	Follow(ctx context.Context, run func(Stream) error) error
}

// Checkpoint is the state of a task after some records.
type Checkpoint struct {
	Offset    connectapi.Offset // from [SnapshotState.Encode]; empty while the task has no position
	IsPartial bool              // more records of the same transaction follow
}

// Stream reads the log. It may also be a [ChunkReader], a [Maintainer] and a [SnapshotScheduler].
type Stream interface {
	// ReadNext passes the next transaction to the [Writer], and moves the task's position after it. If none begins
	// within about the given time, it returns nil.
	ReadNext(ctx context.Context, patience time.Duration) error

	// Lag returns how far the stream is behind. It may add metrics of the source's own.
	Lag(metrics map[string]float64) (Lag, error)
}

// Lag is how far a stream is behind its database.
type Lag struct {
	Seconds int64
	Bytes   uint64
	Details string // appended to the task's activity; each part begins with "; "
}

// ChunkReader is a [Stream] beside which incremental snapshots can be taken. Without it, only blocking ones can.
type ChunkReader interface {
	// ReadChunk calls [Window.Fill], in a view of the table that has all transactions which the stream has read. It is
	// called between two transactions, and must return when ctx ends.
	//
	// After a [sourcedb.WaitError] it is called again later. [ErrNoKey] and [ErrTableGone] end the job.
	ReadChunk(ctx context.Context, w *Window) (Fence, error)
}

// Fence is a position in the log after all transactions that a chunk may contain.
type Fence interface {
	// MayLack reports whether the chunk may lack the change that the stream is passing to the writer. In doubt it is true.
	// That is harmless unless two rows have the same identity: a delete that the chunk contains would remove the other.
	MayLack() bool

	// IsReached reports whether the stream has read all before the fence.
	IsReached() (bool, error)

	// Pass is called then, before the rows are sent. Its errors mean the same as those of ReadChunk, so a [sourcedb.WaitError]
	// has the chunk read again.
	Pass() error
}

// Maintainer is a [Stream] with periodic work of its own.
type Maintainer interface {
	// Maintain is called after each transaction, chunk and wait, so it must be cheap while nothing is due.
	Maintain(ctx context.Context, now time.Time) error
}

// SnapshotScheduler is a [Stream] that decides itself when it makes way for NextSnapshot. Other streams do so as soon
// as there are consistent jobs.
type SnapshotScheduler interface {
	IsSnapshotDue() (bool, error)
}

// Recoverer is a [Database] that can get over some errors, such as by a new snapshot after its log was lost.
type Recoverer interface {
	// Recover returns nil if the task can go on over the same connection, and otherwise the error to report.
	Recover(ctx context.Context, err error) error
}

// Executor is a [Database] that runs heartbeat.action.query.
type Executor interface {
	// Exec runs a statement. If that fails and the connection can still be used, it returns a [sourcedb.WaitError].
	Exec(statement string) error
}

// JobObserver is a [Database] that wants to know when a job has sent all its rows.
type JobObserver interface {
	JobDone(job sourcedb.Job)
}

// JobError is an error in reading one table. If it is fatal, and the job does not belong to the first snapshot, only the
// job is given up. The driver makes one of each error of a [sourcedb.Scan] or a [ChunkReader].
type JobError struct {
	Job       sourcedb.Job
	Err       error
	Statement string // that a user can run to fix it, such as a GRANT; may be empty
}

func (e *JobError) Error() string {
	return fmt.Sprintf("reading table %s in a snapshot: %s", e.Job.Table, e.cause())
}

func (e *JobError) cause() string {
	if e.Statement == "" {
		return e.Err.Error()
	}
	return e.Err.Error() + ". Run " + e.Statement
}

func (e *JobError) Unwrap() error {
	return e.Err
}
