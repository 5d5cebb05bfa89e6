package sourcedb

import (
	"context"
	"encoding/json"
	"errors"
)

// RangeSession reads ranges of tables over a connection of its own. After an error it is closed without further use.
//
// Its errors mean this:
//
//	tablescan.ErrChanged  a table is gone, or does not have the definition that the stream has
//	*WaitError            it would have to wait for a lock or a transaction. It should not do so for more than a few seconds
//	*RangeError           the table can't be read, with details
//
// After any other error the range is read again if Classify says Transient or Unclear. Outdated counts as ErrChanged, and Fatal
// fails the table.
type RangeSession interface {
	// Open returns the scan of a table. It proves that the server shows all transactions up to the table's Place.
	Open(ctx context.Context, t RangeTable) (RangeScan, error)

	// Begin begins the transaction for one range. The transaction keeps the table from being altered, and Begin checks that it still
	// has the definition of the scan. It returns a place at or after all transactions that the reads will see, and after each
	// change of the definition so far. The stream must be able to reach that place without further writes to the database.
	Begin(ctx context.Context, s RangeScan) (Place, error)

	// BeginExact is like Begin for tables without a key. The reads see exactly the transactions before the place that it returns.
	BeginExact(ctx context.Context, scans []RangeScan) (Place, error)

	// End ends the transaction.
	End() error

	Classify(err error) Failure
	Close()
}

// RangeTable describes a source table as the stream has it.
type RangeTable struct {
	Version                 // without a Table. Of its columns, the IDs and the names are set
	Place   Place           // of the stream, when the table was described
	Details json.RawMessage // from [RangeStream.DescribeRanges], or nil

	// IsJoined is true if the table is the root of joined documents. The other tables of those must be read no earlier than it.
	IsJoined bool
}

// RangeScan reads a table in a [RangeSession].
type RangeScan struct {
	// Scan is ordered by the Key of the table's version, so that a row which keeps that key stays in its range. NextBound is called
	// outside a transaction, and Read within one. Read must release the table when its ctx ends, even while emit is waiting. The
	// scan may be a [LockWatcher].
	Scan Scan

	Order         string // describes the columns that bounds refer to
	Rows          int    // should make about ChunkBytes. No range is given more
	HasIntegerKey bool   // see cdc.TablePlan
}

// RangeError is the error of a table that can't be read.
type RangeError struct {
	Err       error
	Statement string // that a user can run to fix it, such as a GRANT; may be empty
	Detail    []byte // for [RangeStream.NoteRangeError]; may be nil
}

func (e *RangeError) Error() string { return e.Err.Error() }

func (e *RangeError) Unwrap() error { return e.Err }

// RangeStream is a cdc.Stream whose readers need more than the version of a table, or whose places can't simply be compared.
type RangeStream interface {
	// DescribeRanges returns what a [RangeSession] needs to know about a table besides its version. It must have no secrets.
	// After [ErrNotReady] the table's load waits, and the call is repeated.
	DescribeRanges(id TableID, number uint32) (json.RawMessage, error)

	// HasPassed reports whether the stream has passed a place in its own log. It must not wait. By default the place is compared
	// with that of the [Placer].
	HasPassed(p Place) bool

	// NoteRangeError gets the Detail of a [RangeError]. It reports whether it has dealt with the error, as by giving the table
	// another definition. Otherwise the table fails.
	NoteRangeError(detail []byte) (isHandled bool)
}

// GroupReader is a [RangeSession] that can read many small tables in a few round trips.
type GroupReader interface {
	// ReadGroup does the work of Open, Begin, Read and End for whole tables, and keeps at most cdc.ChunkBytes of their rows in
	// memory. It returns a scan of those rows for each table, or nil for a table that it leaves to the usual methods. It may
	// only read a table with isExact if its place is like that of BeginExact. After an error, each table is read alone.
	ReadGroup(ctx context.Context, tables []RangeTable, isExact []bool) ([]Scan, Place, error)
}

// SnapshotSharer is a [RangeStream] whose tables without a key can have several readers. Their scans must be [HeapScan]s, and
// their sessions [SnapshotImporter]s.
type SnapshotSharer interface {
	// PrepareSnapshot returns the function that takes a snapshot of the tables with some numbers.
	PrepareSnapshot(tables []uint32) ShareFunc
}

// ShareFunc takes a snapshot that has exactly the transactions before a place, and keeps it until ctx ends. It must keep no lock on
// a table. It runs on another goroutine while the stream goes on.
type ShareFunc func(ctx context.Context) (name string, place Place, err error)

// SnapshotImporter is a [RangeSession] that can read in the snapshot of a [SnapshotSharer].
type SnapshotImporter interface {
	// BeginIn is like Begin. It returns [ErrSnapshotLost] if the snapshot has ended, or the table was rewritten after it.
	BeginIn(ctx context.Context, snapshot string, s RangeScan) error
}

// These errors tell a load what to do next.
var (
	// ErrNotReady is returned by a source that is still preparing a table for its load.
	ErrNotReady = errors.New("the table is not ready to be read")

	// ErrOtherLog makes the reader connect again.
	ErrOtherLog = errors.New("a reader has connected to another server than the one whose changes are streamed")

	// ErrOtherOrder is returned when the key of a table has other columns than at the start of its load. The load begins again.
	ErrOtherOrder = errors.New("its key has another order than when its load began")

	// ErrSnapshotLost makes a load begin again.
	ErrSnapshotLost = errors.New("the snapshot that its readers share can't be read any more")
)
