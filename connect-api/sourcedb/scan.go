package sourcedb

import (
	"context"

	"github.com/penstockio/penstock/connect-api/columns"
	"github.com/penstockio/penstock/connect-api/tablestream"
)

// Scan reads the rows of a job in the order of a key. In a consistent snapshot, NextBound and the readers run at the
// same time, each in a goroutine of its own.
type Scan interface {
	// NextBound returns the key that is about so many rows after within.After. It returns nil if no more rows than that
	// are left up to within.Last, or if the table can't be divided.
	NextBound(within Chunk, rows int) (Bound, error)

	// Read calls emit with each row of a chunk, and with the table that describes it. Rows may have different tables, with
	// the same ID. emit copies the row. Read must return when ctx ends.
	Read(ctx context.Context, c Chunk, emit func(*Table, *Row) error) error
}

// Chunk is a range of keys.
type Chunk struct {
	After, Last Bound // Last belongs to it, and After does not
	Reader      int   // which of Plan.Readers reads it, counted from 0
	Kind        ChunkKind
}

// Bound is the end of a chunk: the values of a key, in a form that only the database compares. Nil is no bound.
type Bound []string

// ChunkKind says what the bounds of a chunk are, and in which order its rows have to come.
type ChunkKind uint8

// Only a [HeapScan] gets other kinds than the first.
const (
	KeyRange          ChunkKind = iota
	UnorderedKeyRange           // its rows should be read in the order of their pages
	PageRange                   // each bound is the number of a page. After belongs to the chunk, and Last does not
	SortedKeyRange              // its rows should be read in the order of their pages, and then sorted
)

// HeapScan is the [Scan] of a [RangeScan] whose rows do not lie in the order of their key, as in PostgreSQL. With its methods, a load
// finds ranges that touch each page only a few times. They are called outside a transaction. The scan must heed [Chunk.Kind].
type HeapScan interface {
	// Measure is called for each range, so it should remember its result.
	Measure() (Heap, error)

	// SampleKeys returns a sample of the keys after a bound, which may be nil. It returns no keys if ranges in the order of the
	// key are cheap for the server. It is called for each range too.
	SampleKeys(after []string) (KeySample, error)
}

// Heap describes how a table is stored. It is zero if that is not known.
type Heap struct {
	Rows, Bytes int64 // that have to be read, roughly
	Pages       int64 // of the table or its largest partition; 0 unless it should be read in ranges of pages
	IsFrozen    bool  // all transactions of all readers have the same snapshot, so that no row moves

	HasLargePages bool // each is a whole range, which is too coarse for a limit on the rate
}

// KeySample is a sample of the keys in a part of a table.
type KeySample struct {
	Keys        [][]string // in ascending order
	Rows, Bytes int64      // of the whole part, roughly
}

// LockWatcher is a [Scan] that locks its table while it reads a chunk. Its Read must release that lock when its ctx ends.
type LockWatcher interface {
	// AwaitLockRequest returns nil as soon as another session waits for a lock that conflicts with that of Read. It runs beside
	// Read, so it needs a connection of its own. It must return when ctx ends.
	AwaitLockRequest(ctx context.Context) error
}

// Narrower is the [Scan] of a [RangeScan] whose database can evaluate a part of a rule's filter.
type Narrower interface {
	DialectNamer

	// Narrow lets all later reads leave out the rows that do not meet a condition in SQL.
	Narrow(condition string) error
}

// Confiner is the [Scan] of a [RangeScan] that can read some partitions through their table.
type Confiner interface {
	Narrower

	// QuoteName returns the name of a column as a query has it.
	QuoteName(name string) string

	// Confine has the scan, including NextBound, see only the rows that meet a condition. It follows any call of Narrow.
	Confine(condition string)
}

// ColumnScan is the [Scan] of a [RangeScan] that can decode rows straight into vectors. That is several times faster for the
// targets that take them.
type ColumnScan interface {
	// Table describes the rows of the scan.
	Table() *Table

	// ReadColumns is like Read. For each row it appends the values to the vectors of out, and calls its EndRow. Only if that
	// reports false does it encode the row, and call emit.
	ReadColumns(ctx context.Context, c Chunk, out *ColumnOutput, emit func(*Table, *Row) error) error
}

// ColumnOutput takes the rows of a [ColumnScan].
type ColumnOutput struct {
	// Vectors has a vector for each value of a [Row]. It has nil for a column that neither a target nor a rule needs.
	Vectors []*columns.Vector

	// EndRow ends a row, and reports whether the output has taken it. isComplete must be true only if each vector has
	// taken its value. EndRow blocks while the targets are behind.
	EndRow func(isComplete bool) (isTaken bool, err error)

	// Flush sends the rows that the output has taken. A scan whose order matters calls it before it emits an encoded row.
	Flush func() error
}

// NativeScan is the [Scan] of a [RangeScan] that can read rows in its database's own format. sources has the index in a [Row] for each
// of the format's types.
type NativeScan interface {
	// Table describes the rows of the scan.
	Table() *Table

	// CheckNative returns an error, which says why, unless a target with the format stores each value as it would store it from
	// an encoded row with its original.
	CheckNative(f tablestream.NativeFormat, sources []int) error

	// ReadNative is like Read, but calls emit with rows in the format. They are valid during the call.
	ReadNative(ctx context.Context, c Chunk, f tablestream.NativeFormat, sources []int, emit func(row []byte) error) error
}
