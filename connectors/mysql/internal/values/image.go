package values

import (
	"bytes"
	"errors"
	"fmt"
	"math"
	"slices"

	"github.com/go-mysql-org/go-mysql/mysql"
	"github.com/go-mysql-org/go-mysql/replication"

	"github.com/penstockio/penstock/connect-api/sourcedb"
	"github.com/penstockio/penstock/connectors/mysql/internal/schema"
)

// ErrIncompleteImage is wrapped by the error for a row image that lacks a selected column.
var ErrIncompleteImage = errors.New("the row image is incomplete")

var errOtherDefinition = errors.New("the row was written with another definition of the table than the one known here")

// RowsKind is the kind of a rows event.
type RowsKind int

// These are the kinds of rows events.
const (
	Insert RowsKind = iota
	Update
	PartialUpdate // an update that may have diffs in place of JSON values
	Delete
)

// Rows is the content of a rows event.
type Rows struct {
	Kind RowsKind
	Data []byte // uncompressed, from the column count on
}

// ImageReader reads the rows events that belong to one table map. It is not safe for concurrent use.
//
// It reads a change in two steps. It splits the images into cells, and then it decodes the cells of selected columns.
type ImageReader struct {
	table       *Table
	formats     []format  // of all columns of the table map
	decoders    []decoder // of the selected columns
	jsonColumns []int
	rowEnd      int // the column that says until when a row was valid, or -1

	mayLackGenerated bool

	before, after image
	inflater      inflater
}

// image is one side of a change.
type image struct {
	columns bitmap // those that the images of this event contain
	count   int    // of these columns
	cells   []cell
	row     sourcedb.Row
}

// cell is the value of a column in a row. start and end are positions in the event or the packet.
type cell struct {
	state      cellState
	start, end int
}

type cellState int

const (
	cellMissing cellState = iota
	cellNull
	cellValue
	cellDiffs // changes to the JSON value of the before image
)

// NewImageReader returns a reader for the rows events of a table map. It fails if a selected column has another type
// in the map than in the table.
func (t *Table) NewImageReader(m *replication.TableMapEvent) (*ImageReader, error) {
	known, count := t.definition.Columns, len(m.ColumnType)
	if m.ColumnCount != uint64(count) || len(m.ColumnMeta) != count {
		return nil, fmt.Errorf("reading the table map of %s: %w", t.definition.ID, errMalformed)
	}
	if count < len(known) {
		return nil, fmt.Errorf("the table map of %s has %d columns instead of %d: %w",
			t.definition.ID, count, len(known), errOtherDefinition)
	}

	r := &ImageReader{
		table:  t,
		rowEnd: slices.IndexFunc(known, func(c schema.Column) bool { return c.IsRowEnd }),
		before: image{cells: make([]cell, count)},
		after:  image{cells: make([]cell, count)},

		mayLackGenerated: slices.ContainsFunc(t.columns, (*column).mayBeUnlogged),
	}

	for i, logType := range m.ColumnType {
		scale := 0
		if i < len(known) {
			scale = known[i].Scale
		}

		f, err := newFormat(logType, m.ColumnMeta[i], scale)
		if err != nil {
			return nil, fmt.Errorf("reading column %d in the table map of %s: %w", i+1, t.definition.ID, err)
		}
		r.formats = append(r.formats, f)
		if logType == mysql.MYSQL_TYPE_JSON {
			r.jsonColumns = append(r.jsonColumns, i)
		}
	}

	for _, c := range t.columns {
		f := r.formats[c.index]
		if !f.suits(c) {
			return nil, fmt.Errorf("column %s of type %s has type %d and metadata %#x in the table map: %w",
				c.fullName, c.Type, f.logType, m.ColumnMeta[c.index], errOtherDefinition)
		}

		decode := c.imageDecoder(f)
		if f.logType == typeBlobCompressed || f.logType == typeVarcharCompressed {
			decode = r.inflater.wrap(decode)
		}
		r.decoders = append(r.decoders, decode)
	}
	return r, nil
}

// Read calls each for every change of an event. before is nil for an insert, and after is nil for a delete. The rows
// are valid until each returns.
//
// The history rows of a system-versioned table are treated as if they did not exist.
func (r *ImageReader) Read(rows Rows, each func(before, after *sourcedb.Row) error) error {
	in := cursor{rest: rows.Data}
	if err := r.readHeader(&in, rows.Kind); err != nil {
		return fmt.Errorf("reading a rows event of %s: %w", r.table.definition.ID, err)
	}

	for len(in.rest) > 0 {
		err := r.splitChange(&in, rows)
		if err != nil {
			return fmt.Errorf("reading a row image of %s: %w", r.table.definition.ID, err)
		}

		var before, after *sourcedb.Row
		if rows.Kind != Insert {
			if before, err = r.decodeImage(&r.before, rows.Data); err != nil {
				return err
			}
		}
		if rows.Kind != Delete {
			if after, err = r.decodeImage(&r.after, rows.Data); err != nil {
				return err
			}
		}

		if before == nil && after == nil {
			continue
		}
		if err := each(before, after); err != nil {
			return err
		}
	}
	return nil
}

// readHeader reads which columns the images contain.
func (r *ImageReader) readHeader(in *cursor, kind RowsKind) error {
	total := len(r.formats)
	if count := in.packedNumber(); count != uint64(total) {
		return fmt.Errorf("it has %d columns, but its table map has %d", count, total)
	}

	r.before.columns, r.after.columns = nil, nil
	if kind != Insert {
		r.before.columns = in.bitmap(total)
	}
	if kind != Delete {
		r.after.columns = in.bitmap(total)
	}
	if in.err != nil {
		return in.err
	}

	// Images without columns have no size, so their number can't be told.
	r.before.count, r.after.count = r.before.columns.countBelow(total), r.after.columns.countBelow(total)
	if r.before.count+r.after.count == 0 {
		return fmt.Errorf("%w: all columns are missing", ErrIncompleteImage)
	}
	return nil
}

// splitChange reads the images of one change into cells.
func (r *ImageReader) splitChange(in *cursor, rows Rows) error {
	const partialJSONOption = 1

	if rows.Kind != Insert {
		r.splitImage(&r.before, in, len(rows.Data))
	}
	if rows.Kind == Delete {
		return in.err
	}

	var withDiffs bitmap
	if rows.Kind == PartialUpdate && in.packedNumber()&partialJSONOption != 0 {
		withDiffs = in.bitmap(len(r.jsonColumns))
	}

	r.splitImage(&r.after, in, len(rows.Data))
	for i, index := range r.jsonColumns {
		if withDiffs.has(i) && r.after.cells[index].state == cellValue {
			r.after.cells[index].state = cellDiffs
		}
	}

	if rows.Kind != Insert && r.after.count < len(r.formats) {
		for i, cell := range r.after.cells {
			if cell.state == cellMissing {
				r.after.cells[i] = r.before.cells[i]
			}
		}
	}
	return in.err
}

// splitImage reads a bitmap of nulls, with a bit for each column of the image, and the values that follow it.
func (r *ImageReader) splitImage(img *image, in *cursor, dataSize int) {
	nulls := in.bitmap(img.count)

	position := 0
	for i := range r.formats {
		if !img.columns.has(i) {
			img.cells[i] = cell{state: cellMissing}
			continue
		}

		position++
		if nulls.has(position - 1) {
			img.cells[i] = cell{state: cellNull}
			continue
		}

		size := r.formats[i].size
		if lengthSize := r.formats[i].lengthSize; lengthSize > 0 {
			size = in.number(lengthSize)
		}
		start := dataSize - len(in.rest)
		img.cells[i] = cell{cellValue, start, start + len(in.take(size))}
	}
}

// decodeImage returns the selected columns of an image, or nil for a history row.
func (r *ImageReader) decodeImage(img *image, data []byte) (*sourcedb.Row, error) {
	if r.rowEnd >= 0 && r.isHistory(img.cells[r.rowEnd], data) {
		return nil, nil
	}

	img.row.Reset()
	dst, ends := img.row.Data, img.row.Ends
	for i, c := range r.table.columns {
		var err error
		switch cell := img.cells[c.index]; cell.state {
		case cellValue:
			if img == &r.after && c.family == jsonFamily && r.isUnchanged(c, data) {
				dst = append(dst, r.before.row.Value(i)...)
			} else {
				dst, err = c.appendField(dst, r.decoders[i], data[cell.start:cell.end])
			}
		case cellNull:
			dst, err = c.appendNull(dst)
		case cellDiffs:
			dst, err = r.appendPatched(dst, c, data)
		default:
			dst, err = r.appendPlaceholder(dst, c)
			img.row.Unavailable = append(img.row.Unavailable, i)
		}

		if err != nil {
			if err := addOriginal(&img.row, i, err); err != nil {
				return nil, err
			}
		}
		ends = append(ends, len(dst))
	}

	img.row.Data, img.row.Ends = dst, ends
	return &img.row, nil
}

// isUnchanged reports whether the field of the before image also serves the after image. Printing JSON is the largest cost of
// reading an update, and most updates leave it as it is.
func (r *ImageReader) isUnchanged(c *column, data []byte) bool {
	before, after := r.before.cells[c.index], r.after.cells[c.index]
	hasPlainBefore := r.before.count > 0 && r.rowEnd < 0 && before.state == cellValue && len(r.before.row.Originals) == 0
	return hasPlainBefore && bytes.Equal(data[before.start:before.end], data[after.start:after.end])
}

// isHistory reports whether the end of a row is less than the highest possible value.
func (r *ImageReader) isHistory(rowEnd cell, data []byte) bool {
	if rowEnd.state != cellValue {
		return false
	}

	raw := data[rowEnd.start:rowEnd.end]
	if r.formats[r.rowEnd].logType == mysql.MYSQL_TYPE_LONGLONG { // a transaction id
		return littleEndian(raw) != math.MaxUint64
	}

	// A TIMESTAMP(6) ends in 2038, and since MariaDB 11.5 in 2106.
	const endOf2038, endOf2106 = math.MaxInt32<<24 | 999999, math.MaxUint32<<24 | 999999
	end := bigEndian(raw)
	return end != endOf2038 && end != endOf2106
}

// appendPatched appends the JSON value of the before image with the diffs of the after image applied.
func (r *ImageReader) appendPatched(dst []byte, c *column, data []byte) ([]byte, error) {
	before, after := r.before.cells[c.index], r.after.cells[c.index]
	if before.state != cellValue {
		return nil, fmt.Errorf("%w: it has only the changes to column %s", ErrIncompleteImage, c.fullName)
	}

	decode := func(dst, diffs []byte) ([]byte, error) {
		return c.appendJSON(dst, data[before.start:before.end], diffs)
	}
	return c.appendField(dst, decode, data[after.start:after.end])
}

// appendPlaceholder appends the field for a column that binlog_row_image=NOBLOB has left out, or for a generated one.
func (r *ImageReader) appendPlaceholder(dst []byte, c *column) ([]byte, error) {
	logType := r.formats[c.index].logType
	isBlob := logType == mysql.MYSQL_TYPE_BLOB || logType == typeBlobCompressed

	switch {
	case isBlob && c.family == binaryFamily:
		return c.appendField(dst, c.decodeBinary, []byte(c.options.Placeholder))
	case isBlob && c.family == textFamily, c.family == jsonFamily:
		return c.appendField(dst, c.decodeUTF8, []byte(c.options.Placeholder))
	case c.mayBeUnlogged():
		return append(dst, c.fallback...), nil
	default:
		return nil, fmt.Errorf("%w: column %s is missing", ErrIncompleteImage, c.fullName)
	}
}
