package cdc

import (
	"context"

	"github.com/penstockio/penstock/internal/pipeline/source/tableread"
)

// This file has the optional interfaces with which a load spares its source.

type (
	// HeapScan is the [Scan] of a [RangeScan] whose rows do not lie in the order of their key, as in PostgreSQL. With its methods
	// Measure and SampleKeys, a load finds ranges that touch each page only a few times. The scan must heed [Chunk.Kind].
	HeapScan = tableread.HeapScan

	// Heap is the size of a table, as a [HeapScan] measures it.
	Heap = tableread.Heap

	// KeySample is what a [HeapScan] knows of the distribution of its keys.
	KeySample = tableread.KeySample

	// ChunkKind says what the bounds of a chunk are, and in which order its rows have to come.
	ChunkKind = tableread.ChunkKind
)

// Only a [HeapScan] gets other kinds of chunks than the first.
const (
	KeyRange          = tableread.KeyRange
	UnorderedKeyRange = tableread.UnorderedKeyRange // its rows should be read in the order of their pages
	PageRange         = tableread.PageRange         // each bound is the number of a page. After belongs to it, and Last does not
	SortedKeyRange    = tableread.SortedKeyRange    // its rows should be read in the order of their pages, and then sorted
)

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

// ErrSnapshotLost makes a load begin again.
var ErrSnapshotLost = tableread.ErrSnapshotLost

// Narrower is the [Scan] of a [RangeScan] whose database can evaluate a part of a rule's filter.
type Narrower interface {
	DialectNamer

	// Narrow lets all later reads leave out the rows that do not meet a condition in SQL.
	Narrow(condition string) error
}
