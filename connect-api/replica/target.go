package replica

import (
	"context"
	"errors"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connect-api/tablestream"
)

// Name names a table in a target. Its namespace is empty if the target has none.
type Name = tablestream.Name

// Target is a system that keeps replicas. Its methods are not called at the same time, unless its [Traits] allow it.
//
// A method that gets a [Step] also stores its State, which is opaque. Only methods with a Step change anything.
//
// These errors have a meaning:
//
//	connectapi.Retry   the system is away or busy. The call is repeated, or the table is inspected again
//	ErrConflict        the stored State is not the one before that of the step. Nothing was changed
//	ErrNeedsLoad       the step can't be done in place, or the table was dropped or altered by somebody else
//	ErrTooWide         Create, Stage or Alter can't define so many columns. The step is repeated with compact ones
//	ErrPending         the obstacle may go by itself. The table waits for a while, and then the rest of the error counts
//	table.Reject       the system refuses a row, or in Create and Stage a definition. The table fails, and is loaded again with backoff
//	*BlockedError      a user has to remove an obstacle. The table pauses, and the step is tried again with backoff
//
// After any other error the table fails, its records wait in their topic, and it is tried again with backoff.
type Target interface {
	Traits() Traits

	// TableName and ColumnName return a name that the system allows, and that is as similar as possible. They need not
	// mind its length, or collisions. A name that they return, followed by _ and letters or digits, must be allowed too.
	TableName(source Name) Name
	ColumnName(source string) string

	// ColumnType returns the type in the system for a column, and the values that it can't hold. The column has no Native yet. A
	// type without an exact counterpart gets one for its text.
	ColumnType(c Column) (native string, limits table.Limits)

	// Inspect reports whether a table exists, and returns its State, which is zero if it has none. A state may outlast its table.
	Inspect(ctx context.Context, name Name) (exists bool, state State, err error)

	// Create creates a table that does not exist, and its namespace if necessary.
	Create(ctx context.Context, s *Step) error

	// Stage creates an empty staging table beside one that exists, in the place of any earlier one. Readers don't see it.
	Stage(ctx context.Context, s *Step) error

	// Swap gives a table the columns and the rows of its staging table, at once for readers, and removes that. s.From is nil if
	// the table is adopted. The grants, indexes and views that users have put on the table stay.
	Swap(ctx context.Context, s *Step) error

	// Write applies batches in their order, to the staging table if s.Table.IsStaged. No two of their rows have the same key.
	// There may be none, so that only the State is stored. That must work even if the staging table is gone.
	Write(ctx context.Context, s *Step, batches []*Batch) error

	// Alter turns s.From into s.Table, see [Step.Alterations]. Both have the same key. A changed type holds all values of the one
	// before.
	Alter(ctx context.Context, s *Step) error

	// Truncate removes all rows of a table.
	Truncate(ctx context.Context, s *Step) error

	// Rename gives the table s.From the name of s.Table, which no table has. It removes the State of the old name, and
	// replaces any that the new name has. After [errors.ErrUnsupported], a mirror is loaded under its new name instead.
	Rename(ctx context.Context, s *Step) error

	// Sweep sets the column with RoleDeleted in the rows whose column with RoleGeneration is not generation. See also [Stamping].
	Sweep(ctx context.Context, s *Step, generation int64) error

	// Find returns the keys of rows by their column with RoleHash, and for each hash at most as many as wanted has. It leaves out
	// those whose column with RoleDeleted is true, if the table has one. It sees all that was written.
	Find(ctx context.Context, t *Table, wanted map[string]int) (map[string][]int64, error)

	Close(ctx context.Context) error
}

// CaseFolder is a [Target] in which the names of two tables may collide if they differ only in case.
type CaseFolder interface {
	// FoldsTableNames reports whether they do. It is called after Inspect.
	FoldsTableNames() bool
}

// Traits say what a target can do, and what suits it.
type Traits struct {
	MaxNameBytes int  // of tables and columns; 0: there is no limit
	IgnoresCase  bool // two columns whose names differ only in case collide

	// HasAtomicWrites says that Write stores the rows and the State together. Otherwise it stores the State last, and may get the same
	// rows again, so that it must take Append like Upsert.
	HasAtomicWrites bool

	// HasAtomicDDL says the same of Swap, Alter, Truncate and Rename. Otherwise a table needs a load after one of them was
	// interrupted. Create and Rename must then store the new State first.
	HasAtomicDDL bool

	// FillsColumns says that Alter gives the table's rows the values in [Step.Fill]. Otherwise a new column with a default needs a
	// load.
	FillsColumns bool

	// ErasesColumns says that Alter obeys [Step.Erases]. Otherwise a column that a rule newly excludes needs a load.
	ErasesColumns bool

	// SkipsUnchanged asks for [Batch.Unchanged]. It is for a target with atomic writes.
	SkipsUnchanged bool

	Stamping Stamping

	// HasScopes says that Swap and Sweep obey [Step.Scope]. Otherwise each resync has all rows.
	HasScopes bool

	// StagesInPlace says that Stage empties the table itself, since the target has no staging tables. A table that several servers
	// share is then never rebuilt.
	StagesInPlace bool

	// CopiesPlainly is true if the tables of a one-off copy end without the columns that have a role. Their rows are then
	// not hashed.
	CopiesPlainly bool

	// KeepsTransactions says that the tables are written together, so that no transaction of the source is split. See [Transactor].
	KeepsTransactions bool

	// Writers is the number of tables that are written at once when many are due; 0: one. With more, any method may be called
	// during a Write of another table.
	Writers int

	// Concurrency is the number of tables for which calls of any method may be in flight at once, which hides the round trips to a
	// distant system. It counts in place of Writers, and not within a [Transaction]. With 0 the task takes one table after another.
	// As many slow steps again, and at least 8, may go on in the background.
	Concurrency int

	// PrefersKeyOrder asks for the rows of each range in the order of their key, even if the source has to sort them. It is for a
	// target that inserts each loaded row into a B-tree.
	PrefersKeyOrder bool

	BatchBytes int           // bounds the rows of all tables that wait; 0: 16 MiB
	Linger     time.Duration // how long a change may wait for others; 0: 100 ms

	// CheckInterval is how often tables without changes are inspected, since somebody may have dropped or restored them; 0: 30 s.
	CheckInterval time.Duration

	// Traffic counts the target's requests to an object store, including those in the background. The target passes the context
	// of a call to Add, so that the task knows what the call has cost. It is nil if the target never uses such a store.
	Traffic *Traffic

	Layouts *Layouts // nil: the target neither partitions nor sorts its tables
}

// State is what the package stores with a table.
type State struct {
	Revision int64  // 1 for the first, and one more for each later one
	Data     []byte // JSON

	// IsDamaged is set by Inspect if the table's next Write will return ErrNeedsLoad, for example after somebody has rolled
	// it back. A barrier is then written even if the table has not changed.
	IsDamaged bool
}

// Step is one change of a table.
type Step struct {
	Table *Table // as it is after the step; for Stage, the staging table
	From  *Table // as it is before Swap, Alter and Rename, and before Stage if it is prepared

	IsLoading bool // more rows of a load follow. A target may favor speed until a step without it

	// IsAwaited says that a command may report success after this step, which answers a barrier or ends a load. A target whose
	// readers see its writes with a delay should make all rows of the table visible before it stores the State.
	IsAwaited bool

	// Moment is set if the table has exactly the rows that the source had at that moment after this step. See [Tagger].
	Moment string

	// AwaitsRanges says that the writers of a [Loader] fill the table, with about ExpectedRows. After Create or Stage, a target may
	// leave its indexes to [Indexer.EndRanges].
	AwaitsRanges bool
	ExpectedRows int64

	// ExpectedBytes is set for Create and Stage. It is the source's estimate for the rows of the load, or 0 if there is none.
	ExpectedBytes int64

	// Generation and PublishedRanges are for [Indexer.EndRanges]. A target that records its ranges should return ErrNeedsLoad if it
	// has fewer of that load, since it has then lost its last writes.
	Generation, PublishedRanges int64
	Server                      string // see [Load]

	// EndsRanges says that the table's last load in ranges has ended or was given up, so that no record of its ranges is needed.
	EndsRanges bool

	// EmptiedColumns is set by a step that has replaced all rows. It names the columns that somebody else has added to the table,
	// which now have no values.
	EmptiedColumns []string

	// Fill has the values that all rows get in some of the columns that Alter adds. It is a Patch with one row and without the key,
	// or nil. If the target can't store a value exactly, Alter returns ErrNeedsLoad. For Sweep, see [Stamping].
	Fill *Batch

	// Erases says that a rule excludes the columns which Alter drops. Their values must not stay in the table's present files or rows.
	Erases bool

	// Scope limits Swap and Sweep to some rows, and is nil otherwise. Swap then replaces the table's rows in the scope by those of the
	// staging table, which has the same columns. It must be atomic or repeatable, so the staging table goes after the State is stored.
	Scope *Scope

	// Structure is for Create, Stage and [SchemaReconciler.Reconcile] of a table with the full schema. The first two may lack it.
	Structure *tablestream.Structure

	// MayLeaveOut says that Write may return a [RefusalError], and that the table can then do without the refused rows.
	MayLeaveOut bool

	// LeftOut is for Swap, and has the [RefusedRow.ID] of rows that the staging table lacks. If the table has some of them, Swap
	// changes nothing, and returns a [RefusalError] with their ids.
	LeftOut []string

	// State is to be stored. If the stored one, which for Rename is that of From, does not have the revision before it, the step fails
	// with ErrConflict. That stops a task which has lost the table to another.
	State State
}

// The errors of a [Target] that have a meaning. They may be wrapped.
var (
	ErrConflict  = errors.New("another task has written the table")
	ErrNeedsLoad = errors.New("the table can't be changed in place")
	ErrTooWide   = errors.New("the table is too wide")
	ErrPending   = errors.New("the table can't be written yet")

	// ErrMayLackChanges is an ErrNeedsLoad for a table whose columns are right, so that a comparison will do.
	ErrMayLackChanges error = mayLackChangesError{}
)

type mayLackChangesError struct{}

func (mayLackChangesError) Error() string { return "the table may lack changes" }
func (mayLackChangesError) Unwrap() error { return ErrNeedsLoad }

// BlockedError says that something of the user's is in the way of a step, such as a view. It names that.
type BlockedError struct {
	Err    error
	Remedy connectapi.Remedy
}

func (e *BlockedError) Error() string { return e.Err.Error() }

func (e *BlockedError) Unwrap() error { return e.Err }

// Op is what a [Batch] does.
type Op uint8

// The operations.
const (
	Append Op = iota + 1 // adds rows whose keys the table does not have
	Upsert               // adds or replaces rows
	Patch                // sets some columns of rows, and leaves the others. A row that does not exist gets null in those
	Delete               // removes rows, if they exist

	// DeleteEqual removes for each row one that has the same values of the source, and returns ErrNeedsLoad if there is none. It has
	// all columns, and is only for a table with [Table.IsFallback].
	DeleteEqual
)

// Batch is rows with the same operation and the same columns. It is valid until [Target.Write] returns.
type Batch struct {
	Op Op

	// Columns are all of the table's for Append and Upsert, those of the key for Delete, and those of the key and some others for
	// Patch. They are in the order of the table. All values are within their limits.
	Columns []Column

	Schema *connectapi.Schema // a struct with a field for each column, by its name in the target
	Rows   [][]byte           // encoded structs of that schema. See also [OriginalKeeper]

	// Unchanged has for each row of an Upsert the indexes of the columns whose large values have not changed. If the table has the
	// row, the target need not write those values. It is nil if no row has any, and without [Traits.SkipsUnchanged].
	Unchanged [][]int

	// ReplacesByKey is set for messages. If the table takes different keys for equal, as a user's collation may, such a row replaces
	// or deletes the one with a similar key. Otherwise that is another row of the source, which the batch must leave alone.
	ReplacesByKey bool
}
