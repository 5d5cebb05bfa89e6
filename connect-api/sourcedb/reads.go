package sourcedb

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/internal/pipeline/scopes"
)

// TableReader is a cdc.Stream whose tables can be read beside it, so that their replicas can be verified and repaired. The Classify
// of its cdc.Database must be safe for concurrent use.
type TableReader interface {
	// PrepareRead returns the function that reads a table with its present definition. It is called between two transactions.
	PrepareRead(r TableRead) (ReadFunc, error)
}

// KeySearcher is a [TableReader] whose tables can be compared in ranges. Each of its reads must pass on exactly the rows that meet
// [TableRead.RangeCondition].
type KeySearcher interface {
	// PrepareKeySearch is like PrepareRead. The function returns the value of [TableRead.RangeColumn] in the nth row of the range,
	// in decimal digits, or nil if the range has fewer rows. If n is 0, it returns the highest value in the table. The error is
	// [ErrNoRanges] unless the column is an integer with which an index begins.
	PrepareKeySearch(r TableRead, n int) (func(context.Context) (Bound, error), error)
}

// DialectNamer is a cdc.Database whose rows have originals.
type DialectNamer interface {
	// Dialect returns [tablestream.PostgreSQL] or [tablestream.MySQL].
	Dialect() string
}

// ReadFunc calls emit with rows, in any order. It runs on another goroutine while the stream goes on, so it needs a connection of its
// own, and must not use the task's state. It must return when ctx ends. It returns tablescan.ErrChanged if the table was altered.
type ReadFunc func(ctx context.Context, emit func(*Table, *Row) error) error

// TableRead describes a read of a source table.
type TableRead struct {
	Table  TableID
	Number uint32

	// NeedsStreamed requires the read to see all changes that the stream has passed on. That can take a wait, since
	// a commit is logged before it is visible.
	NeedsStreamed bool

	// NeedsUnstreamed requires the read to wait for the open transactions whose changes of the table the stream may never have, as
	// the read of a load does.
	NeedsUnstreamed bool

	// NeedsOriginals asks for the original of each value whose field is not the server's own form, and not only of those
	// that their fields do not hold.
	NeedsOriginals bool

	ChunkRows int // limits the rows of a query, so that the table is not locked for long

	RangeColumn string // that ranges refer to

	// These select the rows. A source uses them through the methods RangeCondition and Lookup.
	Range   *tablescan.Range // nil: all
	Filter  *tablescan.Filter
	Sources []string // for each replicated column, the source's column that has the same values, or ""
}

// RangeCondition returns SQL that selects the rows of the read's range, or "" if it has none. quote quotes the name of a column.
func (r TableRead) RangeCondition(dialect string, quote func(string) string) string {
	if r.Range == nil {
		return ""
	}
	scope := scopes.Filter{Type: &table.Type{Kind: table.Int64}, Values: r.Range.Values()}
	return scope.Condition(dialect, quote(r.RangeColumn))
}

// IsOneChunk reports whether the read's range can't have more than ChunkRows rows in a table with a unique key. That spares the
// database from counting them.
func (r TableRead) IsOneChunk(key []string) bool {
	return r.Range != nil && r.Range.IsNarrowerThan(int64(r.ChunkRows)) && slices.Equal(key, []string{r.RangeColumn})
}

// Lookup returns a condition for the rows that are needed, and the source's names of its columns. canUse says which of those the
// database can compare with values of a type. The condition is nil if all rows are to be read.
func (r TableRead) Lookup(canUse func(column string, t *table.Type) bool) (l *tablescan.Lookup, columns []string) {
	l = r.Filter.Lookup(func(column int, t *table.Type) bool { return r.Sources[column] != "" && canUse(r.Sources[column], t) })
	if l != nil {
		for _, column := range l.Columns {
			columns = append(columns, r.Sources[column])
		}
	}
	return l, columns
}

// ErrNoRanges makes a comparison read its table whole.
var ErrNoRanges = fmt.Errorf("%w in ranges, since no index has a whole number as its first key column", tablescan.ErrUnsupported)

// ErrLookupRefused is what a [ReadFunc] returns, before any row, if the database can't compare a value of a lookup.
var ErrLookupRefused = errors.New("the database has refused a value of a key")
