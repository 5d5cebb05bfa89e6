package batches

import (
	"slices"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connectors/sql/internal/catalog"
	"github.com/penstockio/penstock/connectors/sql/internal/cells"
	"github.com/penstockio/penstock/connectors/sql/internal/sqldb"
	"github.com/penstockio/penstock/connectors/sql/internal/statements"
)

// maxBatchBytes is the size of the cells at which a batch is written, however few records it has.
const maxBatchBytes = 4 << 20

// Options configure a batch.
type Options struct {
	Reader *table.Reader      // finds placeholders
	Status *connectapi.Status // only replicas may leave it nil

	HidesValues     bool // trim.sensitive.log
	InsertsIdentity bool // dialect.sqlserver.identity.insert
	EndsAtFailure   bool // see connectapi.EndsAtFailure
	Streams         bool // inserts may be sent before the batch is complete
}

// Batch has the changes of one transaction, in the order of their records. Its memory is used again.
type Batch struct {
	Options
	db *sqldb.DB

	Changes []Change
	records []connectapi.Record // of each change; they are large, and seldom needed
	cells   []cell
	data    []byte
	buffer  []byte // of the current statement for PostgreSQL

	loaded   []byte         // the tuples of a load, see loaded.go
	loadedAs *catalog.Shape // nil if there are none

	stream             *stream // writes its beginning; nil: none does
	copyable           int     // the number of its first changes that a stream can write
	hasAbandonedStream bool
}

// Change is a record that is ready for the database, or has failed.
type Change struct {
	statements.Statement
	Place    int    // among the changes of the batch
	first    int    // of its cells, of which it has one for each column of a shape that is not binary
	keyCells cell   // all cells of its key, each followed by its length
	rowCells cell   // see binaryRow
	size     int    // of its cells
	lacks    string // the columns whose values the source has left out
	Err      error  // why it can't be written; the shape may then be nil

	rounded     []*cells.Column // those that round its numbers
	hasLooseKey bool            // a key with other cells may belong to the same row
}

// cell is a range of a batch's data.
type cell struct{ from, to int }

var nullCell = cell{-1, -1}

// New returns an empty batch for a database.
func New(db *sqldb.DB, options Options) *Batch {
	return &Batch{Options: options, db: db}
}

// IsFull reports whether the batch is to be written, however few records it has.
func (b *Batch) IsFull() bool { return len(b.data)+len(b.loaded) >= maxBatchBytes }

// Reset removes all changes.
func (b *Batch) Reset() {
	clear(b.Changes)
	clear(b.records)
	if cap(b.data) > 2*maxBatchBytes {
		b.data = nil
	}
	if b.loaded, b.loadedAs = b.loaded[:0], nil; cap(b.loaded) > 2*maxBatchBytes {
		b.loaded = nil
	}
	b.Changes, b.records, b.cells, b.data = b.Changes[:0], b.records[:0], b.cells[:0], b.data[:0]
	b.copyable, b.hasAbandonedStream = 0, false
}

// Grow makes room in an empty batch for rows of about rowBytes each, or for as many of them as fill it.
func (b *Batch) Grow(rows, rowBytes int) {
	rows = min(rows, maxBatchBytes/max(rowBytes, 1))
	b.Changes, b.data = slices.Grow(b.Changes, rows), slices.Grow(b.data, rows*rowBytes)
}

// Add adds an empty change for a record. The pointer is valid until the next call.
func (b *Batch) Add(record *connectapi.Record) *Change {
	b.Changes, b.records = append(b.Changes, Change{Place: len(b.Changes)}), append(b.records, *record)
	return &b.Changes[len(b.Changes)-1]
}

// RemoveLast takes the last call of add back.
func (b *Batch) RemoveLast() {
	last := len(b.Changes) - 1
	b.Changes, b.records = slices.Delete(b.Changes, last, last+1), slices.Delete(b.records, last, last+1)
}

// RecordOf returns the record that a change was added for.
func (b *Batch) RecordOf(c *Change) *connectapi.Record { return &b.records[c.Place] }

// value returns the cell of a change for the column with an index in its shape, which must not be binary.
func (b *Batch) value(c *Change, index int) (value []byte, isNull bool) {
	at := b.cells[c.first+index]
	if at == nullCell {
		return nil, true
	}
	return b.data[at.from:at.to], false
}

// binaryRow returns all cells of a change with a binary shape, as a row of COPY.
func (b *Batch) binaryRow(c *Change) []byte { return b.data[c.rowCells.from:c.rowCells.to] }

// WritableFrom returns the changes that have not failed, from an index on.
func (b *Batch) WritableFrom(first int) []*Change {
	changes := make([]*Change, 0, len(b.Changes)-first)
	for i := first; i < len(b.Changes); i++ {
		if c := &b.Changes[i]; c.Err == nil {
			changes = append(changes, c)
		}
	}
	return changes
}

// StoppingChange returns the change for which the worker will end the task, or nil. Only those before it are written.
func (b *Batch) StoppingChange() *Change {
	if !b.EndsAtFailure {
		return nil
	}
	if i := slices.IndexFunc(b.Changes, func(c Change) bool { return c.Err != nil }); i >= 0 {
		return &b.Changes[i]
	}
	return nil
}

// Tables returns the tables of the changes.
func (b *Batch) Tables() (tables []*catalog.Table) {
	for i := range b.Changes {
		if s := b.Changes[i].Shape; s != nil && !slices.Contains(tables, s.Table) {
			tables = append(tables, s.Table)
		}
	}
	return tables
}
