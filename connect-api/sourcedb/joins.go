package sourcedb

import "context"

// Joiner is a cdc.Database whose tables can be joined into documents (replica.documents). Its streams must be [TableReader]s, and
// may be [CommitAwaiter]s.
type Joiner interface {
	// PrepareJoin returns the function that opens sessions. That may run on any goroutine, so it must not use the task's state.
	PrepareJoin() OpenJoin

	// EndOfLog asks the database where its log ends now.
	EndOfLog() (Place, error)
}

// OpenJoin opens a session, which stops its work when ctx ends.
type OpenJoin func(ctx context.Context) (JoinSession, error)

// CommitAwaiter is a cdc.Stream that knows best when queries see the transactions that it has passed on.
type CommitAwaiter interface {
	// AwaitStreamed returns when they do. If that takes long, it returns a [WaitError].
	AwaitStreamed(ctx context.Context) error
}

// JoinSession reads tables as they are now, over a connection of its own. It should not wait for a lock for more than a second or
// two. After an error it may be closed without further use.
type JoinSession interface {
	// Tables returns the captured tables.
	Tables() ([]TableID, error)

	// Open describes a table. Of the version it gets the ID, and the Number and the Note if they are known. It returns
	// tablescan.ErrChanged if the table is gone.
	Open(v Version) (*JoinedTable, error)

	// AwaitCommits makes later reads see all transactions that are in the log. It need not if the stream is a [CommitAwaiter].
	AwaitCommits() error

	Close()
}

// JoinedTable is a table in a [JoinSession].
type JoinedTable struct {
	Table *Table
	Key   []string

	ForeignKeys    []ForeignKey // their effects do not matter
	Indexes        []Index
	IgnoresCase    []string // the columns whose collations do
	IgnoresPadding []string // the columns in which trailing spaces do not count

	// Identity has the columns that the log has of an old row, or is nil if it has all. IdentityStatement makes it have all.
	// CompleteIdentity runs that, and is nil unless the user has allowed it.
	Identity          []string
	IdentityStatement string
	CompleteIdentity  func() error

	Quote func(name string) string // for SQL

	// Scan returns the scan of the rows that [TableRead.Lookup] selects. Its bounds are keys, so without a key it has none. It
	// returns the errors of a [ReadFunc], and may be a [RowCounter].
	Scan func(TableRead) Scan
}

// RowCounter is a [Scan] of a [JoinedTable] that can count its rows. Without it, the status shows too few waiting documents.
type RowCounter interface {
	// CountRows returns the number of rows in a chunk, but at most limit.
	CountRows(within Chunk, limit int) (int, error)
}

// Index is an index by which all rows of a table can be found.
type Index struct {
	Columns  []string // at least one
	IsUnique bool     // no two rows have the same values in them
}
