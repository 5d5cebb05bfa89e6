package cdc

import (
	"context"
	"slices"

	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/internal/pipeline/scopes"
	"github.com/penstockio/penstock/internal/pipeline/source/tableread"
)

// TableReader is a [Stream] whose tables can be read beside it, so that their replicas can be verified and repaired. The Classify
// of its [Database] must be safe for concurrent use.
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

// ErrNoRanges makes a comparison read its table whole.
var ErrNoRanges = tableread.ErrNoRanges

// DialectNamer is a [Database] whose rows have originals.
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

	keys    *tablescan.Range // nil: all
	filter  *tablescan.Filter
	sources []string // for each replicated column, the source's column that has the same values, or ""
}

// RangeCondition returns SQL that selects the rows of the read's range, or "" if it has none. quote quotes the name of a column.
func (r TableRead) RangeCondition(dialect string, quote func(string) string) string {
	if r.keys == nil {
		return ""
	}
	scope := scopes.Filter{Type: &table.Type{Kind: table.Int64}, Values: r.keys.Values()}
	return scope.Condition(dialect, quote(r.RangeColumn))
}

// IsOneChunk reports whether the read's range can't have more than ChunkRows rows in a table with a unique key. That spares the
// database from counting them.
func (r TableRead) IsOneChunk(key []string) bool {
	return r.keys != nil && r.keys.IsNarrowerThan(int64(r.ChunkRows)) && slices.Equal(key, []string{r.RangeColumn})
}

// Lookup returns a condition for the rows that are needed, and the source's names of its columns. canUse says which of those the
// database can compare with values of a type. The condition is nil if all rows are to be read.
func (r TableRead) Lookup(canUse func(column string, t *table.Type) bool) (l *tablescan.Lookup, columns []string) {
	l = r.filter.Lookup(func(column int, t *table.Type) bool { return r.sources[column] != "" && canUse(r.sources[column], t) })
	if l != nil {
		for _, column := range l.Columns {
			columns = append(columns, r.sources[column])
		}
	}
	return l, columns
}

// ReadChunks reads all rows of a scan, one chunk after the other.
func ReadChunks(ctx context.Context, scan Scan, chunkRows int, emit func(*Table, *Row) error) (err error) {
	for c := (Chunk{}); ; c = (Chunk{After: c.Last}) {
		if c.Last, err = scan.NextBound(c, chunkRows); err != nil {
			return err
		}
		if err := scan.Read(ctx, c, emit); err != nil || c.Last == nil {
			return err
		}
	}
}

// ErrLookupRefused is what a [ReadFunc] returns, before any row, if the database can't compare a value of a lookup.
var ErrLookupRefused = tableread.ErrLookupRefused

// LockWatcher is a [Scan] that locks its table while it reads a chunk. Its Read must release that lock when its ctx ends.
type LockWatcher interface {
	// AwaitLockRequest returns nil as soon as another session waits for a lock that conflicts with that of Read. It runs beside
	// Read, so it needs a connection of its own. It must return when ctx ends.
	AwaitLockRequest(ctx context.Context) error
}

func tableReadOf(r tableread.Request) TableRead {
	return TableRead{
		Table:           idOf(r.Table),
		Number:          r.Number,
		NeedsStreamed:   r.NeedsStreamed,
		NeedsUnstreamed: r.NeedsUnstreamed,
		NeedsOriginals:  r.NeedsOriginals,
		ChunkRows:       r.ChunkRows,
		RangeColumn:     r.RangeColumn,
		keys:            r.Range,
		filter:          r.Filter,
		sources:         r.Sources,
	}
}

// emitTo returns the function that passes the rows of a source to the engine.
func emitTo(emit tableread.Emit) func(*Table, *Row) error {
	return func(t *Table, row *Row) error { return emit(&t.layout, row.forRules()) }
}

func chunkOf(c tableread.Chunk) Chunk { return Chunk{After: c.After, Last: c.Last, Kind: c.Kind} }

// engineScan is a [Scan] as a [tableread.Scan].
type engineScan struct{ scan Scan }

func (s engineScan) NextBound(after []string, rows int) ([]string, error) {
	return s.scan.NextBound(Chunk{After: after}, rows)
}

func (s engineScan) Count(after []string, limit int) (int, error) {
	if counter, canCount := s.scan.(RowCounter); canCount {
		return counter.CountRows(Chunk{After: after}, limit)
	}
	return 0, nil
}

func (s engineScan) Read(ctx context.Context, c tableread.Chunk, emit tableread.Emit) error {
	return s.scan.Read(ctx, chunkOf(c), emitTo(emit))
}
