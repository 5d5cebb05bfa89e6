package sink

import (
	"slices"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/jdbc/sink/internal/cells"
)

// maxBatchBytes is the size of the cells at which a batch is written, however few records it has.
const maxBatchBytes = 4 << 20

// batch has the changes of one transaction, in the order of their records. Its memory is used again.
type batch struct {
	changes []change
	records []connectapi.Record // of each change; they are large, and seldom needed
	cells   []cell
	data    []byte
	seen    int // the number of records, including those that ask for nothing

	copyable           int // the number of its first changes that a stream can write
	hasAbandonedStream bool

	skipped   map[string]int64 // the records that were left out, by their metric
	recovered int              // records below the committed offsets that the database lacks
}

// change is a record that is ready for the database, or has failed.
type change struct {
	statement
	place    int    // among the changes of the batch
	first    int    // of its cells, of which it has one for each column of its shape
	keyCells cell   // all cells of its key, each followed by its length
	rowCells cell   // see binaryRow
	size     int    // of its cells
	lacks    string // the columns whose values the source has left out
	err      error  // why it can't be written; the shape may then be nil

	rounded     []*cells.Column // those that round its numbers
	hasLooseKey bool            // a key with other cells may belong to the same row
}

// cell is a range of a batch's data.
type cell struct{ from, to int }

var nullCell = cell{-1, -1}

func (b *batch) reset() {
	clear(b.changes)
	clear(b.records)
	if cap(b.data) > 2*maxBatchBytes {
		b.data = nil
	}
	*b = batch{changes: b.changes[:0], records: b.records[:0], cells: b.cells[:0], data: b.data[:0], skipped: map[string]int64{}}
}

// add adds an empty change for a record. The pointer is valid until the next call.
func (b *batch) add(record *connectapi.Record) *change {
	b.changes, b.records = append(b.changes, change{place: len(b.changes)}), append(b.records, *record)
	return &b.changes[len(b.changes)-1]
}

func (b *batch) removeLast() {
	last := len(b.changes) - 1
	b.changes, b.records = slices.Delete(b.changes, last, last+1), slices.Delete(b.records, last, last+1)
}

func (b *batch) recordOf(c *change) *connectapi.Record { return &b.records[c.place] }

// value returns the cell of a change for the column with an index in its shape.
func (b *batch) value(c *change, index int) (value []byte, isNull bool) {
	at := b.cells[c.first+index]
	if at == nullCell {
		return nil, true
	}
	return b.data[at.from:at.to], false
}

// binaryRow returns all cells of a change with a binary shape, as a row of COPY.
func (b *batch) binaryRow(c *change) []byte { return b.data[c.rowCells.from:c.rowCells.to] }

// writableFrom returns the changes that have not failed, from an index on.
func (b *batch) writableFrom(first int) []*change {
	changes := make([]*change, 0, len(b.changes)-first)
	for i := first; i < len(b.changes); i++ {
		if c := &b.changes[i]; c.err == nil {
			changes = append(changes, c)
		}
	}
	return changes
}

// firstFailure returns the first change that has failed, or nil.
func (b *batch) firstFailure() *change {
	if i := slices.IndexFunc(b.changes, func(c change) bool { return c.err != nil }); i >= 0 {
		return &b.changes[i]
	}
	return nil
}

// tables returns the tables of the changes.
func (b *batch) tables() (tables []*knownTable) {
	for i := range b.changes {
		if s := b.changes[i].shape; s != nil && !slices.Contains(tables, s.table) {
			tables = append(tables, s.table)
		}
	}
	return tables
}
