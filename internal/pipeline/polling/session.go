package polling

import (
	"context"
	"fmt"

	"github.com/penstockio/penstock/connect-api/sourcedb"
	"github.com/penstockio/penstock/connect-api/tablescan"
)

// Session is a connection to a database. Its methods, and those of its tables, are never called at the same time.
//
// Its errors mean the same as those of a [sourcedb.RangeSession]. A read may also return a [MisfitError]. A session that is also a
// [StructureReader] supports the full schema.
type Session interface {
	// List returns all tables and views. One that is missing counts as dropped.
	List(ctx context.Context) ([]Object, error)

	// Describe returns the present definition of an object, and the means to read it in this session.
	Describe(ctx context.Context, o Object) (*Table, error)

	// Begin begins a read-only transaction for one read of each scan, and checks that their tables still have their definitions.
	Begin(ctx context.Context, scans ...sourcedb.Scan) error
	End() error

	// Freeze makes all later reads see one snapshot. That is a new one, unless shared is what Freeze has returned in another
	// session that is still open. A session whose snapshot can be shared is only used to keep that open.
	Freeze(ctx context.Context, shared string) (string, error)

	Close()
}

// StructureReader is a [Session] that can describe the full schema. It is only asked about tables that List has returned.
type StructureReader interface {
	Structures() sourcedb.StructureReader
}

// Identifier is a [Session] whose database could also be a target. A copy refuses to replace tables there.
type Identifier interface {
	// IdentifyDatabase returns a text that only the database with a namespace has, or "" if the server can't tell.
	IdentifyDatabase(ctx context.Context, namespace string) (string, error)
}

// WriteBlocker is a [Session] whose reads may block the database's writers.
type WriteBlocker interface {
	// BlocksWriters returns a warning with a remedy if reads block writers, and otherwise "".
	BlocksWriters(ctx context.Context) string
}

func blockingOf(ctx context.Context, s Session) string {
	if blocker, mayBlock := s.(WriteBlocker); mayBlock {
		return blocker.BlocksWriters(ctx)
	}
	return ""
}

// Object is a table, a view or a query.
type Object struct {
	ID     sourcedb.TableID
	Number uint32 // for the session's own use; it is also passed to a StructureReader
	IsView bool
	SQL    string // of a query

	IsLeftOut      bool // the configuration does not capture it
	NeedsOriginals bool // see [sourcedb.TableRead]

	// Misfits counts how often a [MisfitError] has named each column.
	Misfits map[string]int
}

// Table is an object that is open in a session.
type Table struct {
	sourcedb.RangeScan // its Scan may be a CursorScan

	Encoding *sourcedb.Table
	Key      []string
	Size     tablescan.Size

	// Structure changes with the table's indexes, defaults and constraints. It may be empty if there is a CatalogVersion.
	Structure string
}

// CursorScan is a [sourcedb.Scan] that can find rows by a column whose values grow.
type CursorScan interface {
	// Highest returns the text of the column's highest value, or "" if it has none. It should ignore times in the future.
	// It is called within a transaction.
	Highest(ctx context.Context, column string) (string, error)

	// ReadFrom is like Read for the rows whose column has at least some value.
	ReadFrom(ctx context.Context, column, lowest string, emit func(*sourcedb.Table, *sourcedb.Row) error) error

	// IsIndexed reports whether an index begins with the column.
	IsIndexed(ctx context.Context, column string) (bool, error)
}

// CursorProber is a [CursorScan] with which a round can notice that one high number hides the later writes.
type CursorProber interface {
	// HighestBelow is like Highest for the values below a number.
	HighestBelow(ctx context.Context, column, limit string) (string, error)
}

// MisfitError says that the schemas of some columns do not hold their values, and that Describe can give them wider ones. The table
// is then resynced.
type MisfitError struct{ Columns []string }

func (e *MisfitError) Error() string {
	return fmt.Sprintf("the columns %q need wider types", e.Columns)
}
