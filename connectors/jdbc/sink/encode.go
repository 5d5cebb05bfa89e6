package sink

import (
	"encoding/binary"
	"fmt"
	"math"
	"slices"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/jdbc/sink/internal/cells"
)

// encode adds the cells of an event to the batch, and completes its change. An error is that of the record.
func (t *task) encode(c *change, l *layout, e *event) error {
	if s := t.settings; s.ReplacesNulls || s.replacesNullsUnwrapped && e.Source.IsNull() {
		t.replaceNulls(l)
	}

	b := &t.batch
	start := len(b.data)
	c.shape, c.first, c.keyCells = l.shape, len(b.cells), cell{start, start}
	if l.binaryEncoders != nil && e.Unavailable == nil {
		if t.encodeBinary(c, l) {
			return nil
		}
		b.data, b.cells, c.keyCells, c.rounded = b.data[:start], b.cells[:c.first], cell{start, start}, nil
	}
	return t.encodeText(c, l, e)
}

// replaceNulls puts the defaults of their fields in the place of those values of the task that are null.
func (t *task) replaceNulls(l *layout) {
	for _, e := range l.encoders {
		if f := e.Field(); t.values[f.Index].IsNull() {
			t.values[f.Index] = connectapi.NewValue(f.Schema, f.Schema.EncodedDefault())
		}
	}
}

// encodeText adds the values of the task to the batch, as the texts that the database reads. It leaves out
// placeholders, and the fields that are unavailable.
func (t *task) encodeText(c *change, l *layout, e *event) error {
	b := &t.batch
	start := len(b.data)

	var leftOut []*cells.Column
	for _, encoder := range l.encoders {
		f := encoder.Field()
		switch v := t.values[f.Index]; {
		case !f.IsKey && slices.Contains(e.Unavailable, f.Name):
			leftOut = append(leftOut, encoder.Column())
		case v.IsNull() && f.IsKey:
			return nullKeyError(f.Name)
		case v.IsNull() && encoder.Column().ReplacesNull:
			return fmt.Errorf("the field %q is null, which its column in table %s does not allow. Let the column "+
				"allow null, or leave the field out with field.exclude.list", f.Name, c.table.name)
		case v.IsNull():
			b.cells = append(b.cells, nullCell)
		case !f.IsKey && t.Reader.IsPlaceholder(v):
			leftOut = append(leftOut, encoder.Column())
		default:
			if err := t.encodeCell(c, encoder, v); err != nil {
				return explainCell(err, c.table, encoder, l.fieldNameAt(e, f.Index), v)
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
func (t *task) readValues(l *layout, e *event) (err error) {
	if t.values, err = appendValues(t.values[:0], e.key, l.keyHasColumns); err == nil {
		t.values, err = appendValues(t.values, e.row, l.rowHasColumns)
	}
	return err
}

// encodeCell adds the cell for a value that is not null.
func (t *task) encodeCell(c *change, e *cells.Encoder, v connectapi.Value) error {
	b := &t.batch
	data, err := e.Append(b.data, v)
	isRounded := e.TakeRounding()
	if err != nil {
		return err
	}
	if isRounded {
		c.rounded = append(c.rounded, e.Column())
	}
	if e.TakeCalendarDoubt() {
		t.warnOfCalendar(c.table, e)
	}

	at := cell{len(b.data), len(data)}
	b.cells, b.data = append(b.cells, at), data
	if e.Field().IsKey {
		c.hasLooseKey = c.hasLooseKey || !e.IsExact(data[at.from:at.to])
		b.data = binary.BigEndian.AppendUint32(b.data, uint32(at.to-at.from))
		c.keyCells.to = len(b.data)
	}
	return nil
}

// explainCell returns the error for a value that an encoder has refused. It is an UnfitError if the toolkit can replace the value.
func explainCell(cause error, target *knownTable, e *cells.Encoder, field string, v connectapi.Value) error {
	err := fmt.Errorf("a value of type %s does not fit column %s of table %s, which has the type %s: %w",
		e.Field().Type, e.Column().Name, target.name, e.Column().Declaration, cause)

	unfit := e.Unfit(err, v)
	if unfit == nil {
		return err
	}
	unfit.Table, unfit.Column = target.name.String(), field
	return unfit
}

// leaveOut removes columns from the shape of a change.
func (c *change) leaveOut(columns []*cells.Column) error {
	rest := slices.DeleteFunc(slices.Clone(c.columns), func(other *cells.Column) bool {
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

// encodeBinary adds the values of the task to the batch as a row of COPY's binary format, and reports whether it could.
// The cells of the change lie within that row. Its key is also added as text, which all changes are compared by.
func (t *task) encodeBinary(c *change, l *layout) bool {
	b := &t.batch
	for _, e := range l.encoders[:l.shape.keyCount] {
		if v := t.values[e.Field().Index]; v.IsNull() || t.encodeCell(c, e, v) != nil {
			return false
		}
	}

	start := len(b.data)
	data, ranges := binary.BigEndian.AppendUint16(b.data, uint16(len(l.encoders))), b.cells[:c.first]
	for i, e := range l.encoders {
		data = binary.BigEndian.AppendUint32(data, nullLength)
		v := t.values[e.Field().Index]
		if v.IsNull() {
			ranges = append(ranges, nullCell)
			continue
		}

		from := len(data)
		var fits bool
		if data, fits = l.binaryEncoders[i](data, v); !fits || t.Reader.IsPlaceholder(v) {
			return false
		}
		binary.BigEndian.PutUint32(data[from-4:], uint32(len(data)-from))
		ranges = append(ranges, cell{from, len(data)})
	}

	b.data, b.cells = data, ranges
	c.shape, c.rowCells = l.shape.binaryShape(), cell{start, len(data)}
	return true
}

// nullLength stands in the place of the length of a value that is null.
const nullLength = math.MaxUint32
