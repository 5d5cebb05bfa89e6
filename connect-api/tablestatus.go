package connectapi

import (
	"slices"
	"time"
)

// MaxTables is how many tables a task may report. With more, it fails.
const MaxTables = 20_000

// TableState is what a replicated table is doing in one connector.
type TableState string

// The states of a table.
const (
	TableLoading   TableState = "loading"   // it gets its rows for the first time, or waits for them
	TableStreaming TableState = "streaming" // it follows the changes of its source
	TableResyncing TableState = "resyncing" // it gets its rows again, or waits for them
	TablePaused    TableState = "paused"    // it waits for a user, who is told what to do
	TableFailed    TableState = "failed"    // it can't be written, and is tried again with backoff
	TableDropped   TableState = "dropped"   // the source no longer has it, and the target keeps it
)

// VisibleRows is what the readers of a target see of a table.
type VisibleRows string

// The rows that readers can see.
const (
	RowsComplete   VisibleRows = "complete"   // all rows as of some time, which are outdated unless the table is streaming
	RowsIncomplete VisibleRows = "incomplete" // some rows or none, since its load has not ended
)

// TableRemedy is a request by which a user can get a paused or failed table going.
type TableRemedy string

// The remedies of a table.
const (
	RemedyResync      TableRemedy = "resync"
	RemedySkipWaiting TableRemedy = "skip_waiting" // a resync that gives up the changes which wait
)

// TableStatus is what a source or a sink says about a table that it replicates. See package tablestream.
type TableStatus struct {
	Topic string // identifies the table in all connectors
	Table string // its name in the connector's system
	State TableState
	Cause string // why it is not streaming; may be empty

	// NeedsLoad says that a sink waits for all rows of the table. The worker then asks the source for them.
	NeedsLoad bool

	// LoadsFor names the targets of the load that a source has queued or is reading, with commas between them, or is AllTargets.
	LoadsFor string

	// Loads describes the progress of loads in ranges, as JSON that only the toolkits and the worker read.
	Loads string

	// Barrier is the last one that a source has passed for the table, or that a sink has committed. A sink gets no barrier whose
	// signal names only other tables.
	Barrier int64

	// Approval identifies a schema change at which a sink has paused the table. See replica.approved.
	Approval string

	// FailedAttempts counts how often in a row the task has tried a failed or paused table in vain. If it is not 0, the task will
	// try again, and a command that waits for the table waits for that attempt.
	FailedAttempts int64

	VisibleRows VisibleRows // of a sink; empty if it does not know
	Remedy      TableRemedy // of a sink's paused or failed table; empty if no request would help

	Rows         int64 // that the present or the last load has read or written
	ExpectedRows int64 // an estimate of all its rows; 0: unknown

	// Taken is the offset up to which a sink has written the table's records into a transaction that is still open, or holds
	// them back to save commits. Otherwise it is 0. The worker does not count those records as a backlog, since pausing the source
	// would not get them committed.
	Taken int64

	// Lag is how much older than now the oldest change is that a sink has read and not committed. If there is none, it is how
	// old the last one was at its commit. In a source, it is the age of the oldest cascade that waits for its repair, or of
	// the oldest change whose joined documents wait to be rewritten.
	Lag time.Duration

	// WaitingDocuments is a source's estimate of how many joined documents wait to be rewritten.
	WaitingDocuments int64

	// Columns names the columns of a source's table that wait for an approval, and those that the source has renamed. It is
	// JSON that only the toolkits and the worker read.
	Columns string

	// LeftOutRows counts the rows that a sink lacks because its target has refused them. WantedKeys names some of them that the
	// source has to send again, as JSON that only the toolkits and the worker read.
	LeftOutRows int64
	WantedKeys  string

	// These are for a sink that writes files.
	Commits TableCommits
	Files   TableFiles
}

// TableCommits says how often a sink commits a table.
type TableCommits struct {
	Interval time.Duration // for which a change may wait; 0: it is not worth a mention

	// IsPaced says that the sink holds the table's changes back to save commits. The worker then avoids needless barriers.
	IsPaced bool

	RewrittenBytes int64 // of unchanged rows, by the last commit; 0 if they were few
}

// HoldsBack reports whether a change may wait for much longer than a commit takes. [TableStatus.Taken] then covers those that wait.
func (c TableCommits) HoldsBack() bool { return c.IsPaced || c.Interval > 10*time.Second }

// TableFiles describes the files of a table, as a sink has last seen them. It is zero if the sink has not.
type TableFiles struct {
	DataFiles, DeleteFiles int64

	Rows        int64 // in the data files, including the deleted ones
	DeletedRows int64 // that a query has to skip

	MaintainedAtMillis int64 // since 1970, when table maintenance last ended; 0: unknown
}

// AllTargets is the [TableStatus.LoadsFor] of a load that all targets take.
const AllTargets = "*"

// SameTableStates reports whether two lists differ in nothing but progress and lag. A nil list differs from an empty one.
func SameTableStates(a, b []TableStatus) bool {
	return (a == nil) == (b == nil) && slices.EqualFunc(a, b, func(a, b TableStatus) bool {
		a.Rows, a.ExpectedRows, a.Lag, a.Loads, a.Taken = b.Rows, b.ExpectedRows, b.Lag, b.Loads, b.Taken
		a.Commits.Interval, a.Commits.RewrittenBytes, a.Files = b.Commits.Interval, b.Commits.RewrittenBytes, b.Files
		a.WaitingDocuments, b.WaitingDocuments = min(a.WaitingDocuments, 1), min(b.WaitingDocuments, 1) // the lag grows while any wait
		return a == b
	})
}

// SetTables shows the tables that the task replicates, in the place of the earlier ones. The status keeps the slice. A task
// with many tables calls it a few times a second at most. An empty list says that there are no tables, and nil that they are
// not known yet.
func (s *Status) SetTables(tables []TableStatus) {
	s.mu.Lock()
	defer s.mu.Unlock()

	s.tables = tables
	s.report()
}
