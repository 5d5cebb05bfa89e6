package sink

import (
	"encoding/binary"
	"fmt"
	"slices"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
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

	// The records that were left out:
	skippedDeletes, skippedTruncations, repeated int

	recovered int // records below the committed offsets that the database lacks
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

	rounded     []*column // those that round its numbers
	hasLooseKey bool      // a key with other cells may belong to the same row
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
	*b = batch{changes: b.changes[:0], records: b.records[:0], cells: b.cells[:0], data: b.data[:0]}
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

// tables returns the tables of the changes.
func (b *batch) tables() (tables []*table) {
	for i := range b.changes {
		if s := b.changes[i].shape; s != nil && !slices.Contains(tables, s.table) {
			tables = append(tables, s.table)
		}
	}
	return tables
}

// encode adds the cells of an event to the batch, and completes its change.
func (t *task) encode(c *change, l *layout, e *event) error {
	if err := t.readValues(e); err != nil {
		return err
	}

	if s := t.settings; s.ReplacesNulls || s.replacesNullsUnwrapped && e.source.IsNull() {
		t.replaceNulls(l)
	}

	b := &t.batch
	start := len(b.data)
	c.shape, c.first, c.keyCells = l.shape, len(b.cells), cell{start, start}
	if l.binaryEncoders != nil && e.unavailable == nil {
		if t.encodeBinary(c, l) {
			return nil
		}
		b.data, b.cells, c.keyCells, c.rounded = b.data[:start], b.cells[:c.first], cell{start, start}, nil
	}
	return t.encodeText(c, l, e.unavailable)
}

// replaceNulls puts the defaults of their fields in the place of those values of the task that are null.
func (t *task) replaceNulls(l *layout) {
	for _, e := range l.encoders {
		if f := &e.field; t.values[f.index].IsNull() {
			t.values[f.index] = connectapi.NewValue(f.schema, f.schema.EncodedDefault())
		}
	}
}

// encodeText adds the values of the task to the batch, as the texts that the database reads. It leaves out
// placeholders, and the fields that are unavailable.
func (t *task) encodeText(c *change, l *layout, unavailable []string) error {
	b, s := &t.batch, t.settings
	start := len(b.data)

	var leftOut []*column
	for _, encoder := range l.encoders {
		f := &encoder.field
		switch v := t.values[f.index]; {
		case !f.isKey && slices.Contains(unavailable, f.name):
			leftOut = append(leftOut, encoder.column)
		case v.IsNull() && f.isKey:
			return nullKeyError(f.name)
		case v.IsNull() && encoder.column.replacesNull:
			return fmt.Errorf("the field %q is null, which its column in table %s does not allow. Let the column "+
				"allow null, or leave the field out with field.exclude.list", f.name, c.table.name)
		case v.IsNull():
			b.cells = append(b.cells, nullCell)
		case !f.isKey && isPlaceholder(s.placeholders, v):
			leftOut = append(leftOut, encoder.column)
		default:
			if err := t.encodeCell(c, encoder, v); err != nil {
				return err
			}
		}
	}

	c.size = len(b.data) - start
	if c.table.maxRowBytes > 0 && c.size > c.table.maxRowBytes {
		return fmt.Errorf("the row has %d bytes, which is more than max_allowed_packet of %s allows", c.size, t.db)
	}
	if len(leftOut) > 0 {
		return c.leaveOut(leftOut)
	}
	return nil
}

// readValues sets the values of the task to those of the key and the row of an event.
func (t *task) readValues(e *event) (err error) {
	if t.values, err = appendValues(t.values[:0], e.key); err == nil {
		t.values, err = appendValues(t.values, e.row)
	}
	return err
}

// encodeCell adds the cell for a value that is not null.
func (t *task) encodeCell(c *change, e *encoder, v connectapi.Value) error {
	b := &t.batch
	data, err := e.append(b.data, v)
	isRounded := e.takeRounding()
	if err != nil {
		return fmt.Errorf("a value of type %s does not fit column %s of table %s, which has the type %s: %w",
			e.field.typeName(), e.column.Name, c.table.name, e.column.Declaration, err)
	}
	if isRounded {
		c.rounded = append(c.rounded, e.column)
	}
	if e.hasOldDate && e.field.isCalendarAssumed {
		t.status.warnOfCalendar(c.table, e)
		e.field.isCalendarAssumed = false // once is enough
	}

	at := cell{len(b.data), len(data)}
	b.cells, b.data = append(b.cells, at), data
	if e.field.isKey {
		c.hasLooseKey = c.hasLooseKey || !e.isExact(data[at.from:at.to])
		b.data = binary.BigEndian.AppendUint32(b.data, uint32(at.to-at.from))
		c.keyCells.to = len(b.data)
	}
	return nil
}

// leaveOut removes columns from the shape of a change.
func (c *change) leaveOut(columns []*column) error {
	rest := slices.DeleteFunc(slices.Clone(c.columns), func(other *column) bool {
		return slices.Contains(columns, other)
	})
	if len(rest) == 0 {
		return errNoFields
	}

	c.shape, c.lacks = c.table.shapeOf(rest, c.keyCount), strings.Join(namesOf(columns), ", ")
	if c.verb == upsert {
		c.verb = patch
	}
	return nil
}
