package tablesource

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/connect-api/tablestream"
)

// Source is a session with a system that has tables. It may also be a [Splitter] and a [Follower].
type Source interface {
	// Tables returns the names of all tables. A missing table counts as dropped, so Tables must fail rather than return
	// a partial list. The task calls it every few seconds, while other sessions read rows.
	Tables(ctx context.Context) ([]Name, error)

	// Describe returns the present definition of a table, or [ErrChanged] if the table is gone. It is called as often as Tables,
	// and before each read, so it should be cheap. The table is resynced when its columns, its key or its revision differ from
	// those of its last load, so they must not depend on the session or change with a restart.
	Describe(ctx context.Context, name Name) (Table, error)

	// Read calls emit with each row of a range, in any order, and returns the first error of emit. It returns
	// [ErrChanged] if the table no longer has the columns of t. emit does not retain the row, and blocks while the
	// targets are behind. It must not be called concurrently, or after Read has returned.
	//
	// Other sessions read other ranges at the same time. After an error or a crash, the whole range is read again, and
	// it may have other rows by then.
	Read(ctx context.Context, t Table, r Range, emit func(Row) error) error

	// Close ends the session, and its snapshot if it has one. It is not called after a crash.
	Close() error
}

// Splitter is a [Source] that can cut its tables into ranges. Any other source is only asked for whole tables.
type Splitter interface {
	// NextKey returns the key that lies about the given number of rows after a key, or after the table's start if after
	// is nil. It returns nil if no more rows than that are left. It is only called for tables with a key, and never
	// between BeginSnapshot and EndSnapshot.
	//
	// Other sessions read the earlier ranges at the same time. Keys are stored, and are used after a crash and after their rows
	// were deleted. A repeated call may return another key.
	NextKey(ctx context.Context, t Table, after Key, rows int) (Key, error)
}

// Follower is a [Source] with a log of its changes. Either all sessions with a configuration are followers, or none.
type Follower interface {
	// BeginSnapshot returns the position after the last committed transaction. Until EndSnapshot, the methods Tables, Describe
	// and Read must see exactly the transactions up to that position.
	//
	// Several sessions have snapshots at the same time, usually for one range each. A snapshot is never resumed after a crash.
	BeginSnapshot(ctx context.Context) (Position, error)

	// EndSnapshot ends the snapshot. Later calls see the current state of the system again.
	EndSnapshot(ctx context.Context) error

	// Changes returns the next transactions after a position, in their order, and as many as is convenient. If there are none, it
	// returns at once, and is called again within 200 ms. The transactions must reach or pass each position of BeginSnapshot, if
	// necessary with an empty one. The source must not reuse the memory of the result before the next call of Changes.
	//
	// Only the task's session calls it, outside snapshots. After an error or a crash it is called with an earlier position. It
	// must then return the same transactions with their changes in the same order, or [ErrPositionLost].
	Changes(ctx context.Context, after Position) ([]Transaction, error)
}

// These errors may be wrapped.
var (
	// ErrChanged means that a table was altered or dropped. The engine lists and describes the tables again.
	ErrChanged = tablescan.ErrChanged

	// ErrPositionLost means that the log no longer has all transactions after a position. The engine resyncs all tables.
	ErrPositionLost = errors.New("the source's log no longer has the changes after the pipeline's position")
)

// Name names a table. It has the fields Namespace, such as a database or a schema, and Table. Both are required.
type Name = tablestream.Name

// Table is the definition of a table. The engine keeps it, so its slices must not be changed afterwards.
type Table struct {
	Name    Name
	Columns []Column

	// Key names the columns that identify a row. Without a key, the table is read as one range, and may have equal rows.
	Key []string

	// Revision makes the engine resync the table when it changes, and must never return to an earlier value. A source
	// without a log can use the time of the table's last change. A [Follower] changes it when rows change without a
	// [Change], as by a truncate. It may be empty.
	Revision string

	// EstimatedRows is shown in plans and in the progress of loads. It is 0 if the number is unknown.
	EstimatedRows int64
}

// Column is a column of a table.
type Column struct {
	Name   string
	Schema *connectapi.Schema // optional if the column can be null

	// ID identifies the column across renames, so that a mask follows it. It must never change. If it is empty, the
	// name identifies the column.
	ID string

	// Inputs names the columns from which the system computes this one. If a rule hides one of those, this column waits until a
	// user allows it.
	Inputs []string

	// Wider is for a system whose columns can hold values of any type, when it is polled or copied. See [MisfitError].
	Wider []*connectapi.Schema
}

// Row holds a value for each column of its table. Package connectapi lists the Go types for each schema. A nil value is
// SQL's NULL.
type Row []any

// Key is a position in the order of a table's key, encoded as UTF-8 strings. It is opaque to the engine. The source may
// use any order that depends only on the values of the key's columns.
type Key []string

// Range selects the rows after one key, up to and including another. A nil key leaves that side open.
type Range struct {
	After, Last Key
}

// Position is a place between two transactions of a log.
type Position struct {
	// Log identifies the log, and is required. If it changes, or if Offset goes back, the system looks replaced or restored. The
	// pipeline then pauses until a user resumes it.
	Log string

	// Offset grows with each transaction, by any amount. It is not negative.
	Offset int64
}

// Transaction holds changes that were committed together. An empty transaction only advances the position.
type Transaction struct {
	End     Position  // the position after it
	Time    time.Time // the commit time, or zero if it is unknown
	Changes []Change
}

// Change is an insert, which has no Before, a delete, which has no After, or an update.
type Change struct {
	// Table is what Describe would have returned at the time of the change. Its EstimatedRows do not matter.
	Table Table

	Before, After Row

	// IsBeforePartial is set if Before only holds the values of the key's columns. The table must have a key.
	IsBeforePartial bool
}

// Check returns an error if the engine can't use a definition.
func (t Table) Check() error {
	if t.Name.Namespace == "" || t.Name.Table == "" || len(t.Columns) == 0 {
		return fmt.Errorf("table %q needs a namespace, a name and at least one column", t.Name)
	}

	names, ids := map[string]bool{}, map[string]bool{}
	for i, c := range t.Columns {
		if c.Name == "" || c.Schema == nil || names[c.Name] {
			return fmt.Errorf("column %d of table %s needs a schema and a name of its own", i+1, t.Name)
		}
		id := cmp.Or(c.ID, c.Name)
		if ids[id] {
			return fmt.Errorf("two columns of table %s have the ID %q. Give each its own", t.Name, id)
		}
		names[c.Name], ids[id] = true, true
	}

	for _, name := range t.Key {
		if !names[name] {
			return fmt.Errorf("the key of table %s names %q twice, or that is not one of its columns", t.Name, name)
		}
		delete(names, name)
	}
	return nil
}

// Equal reports whether two definitions are the same, apart from their estimates.
func (t Table) Equal(other Table) bool {
	isSame := func(a, b Column) bool { return a.Name == b.Name && a.ID == b.ID && a.Schema.Equal(b.Schema) }
	return t.Name == other.Name && t.Revision == other.Revision && slices.Equal(t.Key, other.Key) &&
		slices.EqualFunc(t.Columns, other.Columns, isSame)
}
