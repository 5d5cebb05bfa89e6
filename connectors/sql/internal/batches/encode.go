package batches

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/sql/internal/catalog"
	"github.com/penstockio/penstock/connectors/sql/internal/cells"
	"github.com/penstockio/penstock/connectors/sql/internal/statements"
)

// These are the errors of rows that the database would accept, and then store wrongly.
var (
	ErrNullRefused = errors.New("does not allow null")
	ErrOtherKey    = errors.New("a row with another key has the same value in a unique index")
)

// Layout says how values become the cells of a shape.
type Layout struct {
	Shape          *catalog.Shape
	Encoders       []*cells.Encoder      // one for each column of the shape
	binaryEncoders []cells.BinaryEncoder // the same for PostgreSQL's binary format; nil: it can't be used
	copyEncoders   []cells.BinaryEncoder // the same for the rows of a load
	indexes        []int                 // of the value for each column

	forOriginals map[string]*Layout // see WithOriginals
}

// NewLayout returns the layout for encoders of a table's columns. Those of the key are first, and keys is their number.
func NewLayout(target *catalog.Table, encoders []*cells.Encoder, keys int) Layout {
	l := Layout{Encoders: encoders}
	var columns []*cells.Column
	for _, e := range encoders {
		columns, l.binaryEncoders = append(columns, e.Column()), append(l.binaryEncoders, e.BinaryEncoder())
		l.indexes, l.copyEncoders = append(l.indexes, e.Field().Index), append(l.copyEncoders, e.CopyEncoder())
	}

	l.Shape = target.ShapeOf(columns, keys)
	for _, encoders := range []*[]cells.BinaryEncoder{&l.binaryEncoders, &l.copyEncoders} {
		if slices.ContainsFunc(*encoders, func(e cells.BinaryEncoder) bool { return e == nil }) {
			*encoders = nil
		}
	}
	return l
}

// Encode adds the cells for values to the batch, and completes their change. The fields of the layout have the indexes of the
// values, and unavailable names those that the source has left out. An error is that of the record.
func (b *Batch) Encode(c *Change, l *Layout, values []connectapi.Value, unavailable []string) error {
	start := len(b.data)
	c.Shape, c.first, c.keyCells = l.Shape, len(b.cells), cell{start, start}
	if l.binaryEncoders != nil && unavailable == nil {
		if b.encodeBinary(c, l, values) {
			return nil
		}
		b.data, b.cells, c.keyCells, c.rounded = b.data[:start], b.cells[:c.first], cell{start, start}, nil
	}
	return b.encodeText(c, l, values, unavailable)
}

// encodeText adds values to the batch, as the texts that the database reads. It leaves out
// placeholders, and the fields that are unavailable.
func (b *Batch) encodeText(c *Change, l *Layout, values []connectapi.Value, unavailable []string) error {
	start := len(b.data)

	var leftOut []*cells.Column
	for _, encoder := range l.Encoders {
		f := encoder.Field()
		switch v := values[f.Index]; {
		case !f.IsKey && slices.Contains(unavailable, f.Name):
			leftOut = append(leftOut, encoder.Column())
		case v.IsNull() && f.IsKey:
			return NullKeyError(f.Name)
		case v.IsNull() && encoder.Column().ReplacesNull && (encoder.Column().IsPrepared || encoder.Column().HasFullSchema):
			return fmt.Errorf("column %s %w", encoder.Column().Name, ErrNullRefused)
		case v.IsNull() && encoder.Column().ReplacesNull:
			return fmt.Errorf("the field %q is null, which its column in table %s does not allow. Let the column "+
				"allow null, or leave the field out with field.exclude.list", f.Name, c.Table.Name)
		case v.IsNull():
			b.cells = append(b.cells, nullCell)
		case !f.IsKey && b.Reader.IsPlaceholder(v):
			leftOut = append(leftOut, encoder.Column())
		default:
			if err := b.encodeCell(c, encoder, v); err != nil {
				return explainCell(err, c.Table, encoder, v)
			}
		}
	}

	c.size = len(b.data) - start
	if c.Table.MaxRowBytes > 0 && c.size > c.Table.MaxRowBytes {
		return fmt.Errorf("the row has %d bytes, which is more than max_allowed_packet of %s allows", c.size, b.db)
	}
	if len(leftOut) > 0 {
		return c.leaveOut(leftOut)
	}
	return nil
}

// encodeCell adds the cell for a value that is not null.
func (b *Batch) encodeCell(c *Change, e *cells.Encoder, v connectapi.Value) error {
	data, err := e.Append(b.data, v)
	isRounded := e.TakeRounding()
	if err != nil {
		return err
	}
	if isRounded {
		c.rounded = append(c.rounded, e.Column())
	}
	if e.TakeCalendarDoubt() {
		b.warnOfCalendar(c.Table, e)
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
func explainCell(cause error, target *catalog.Table, e *cells.Encoder, v connectapi.Value) error {
	err := fmt.Errorf("a value of type %s does not fit column %s of table %s, which has the type %s: %w",
		e.Field().Type, e.Column().Name, target.Name, e.Column().Declaration, cause)

	unfit := e.Unfit(err, v)
	if unfit == nil {
		return err
	}
	unfit.Table, unfit.Column = target.Name.String(), e.Field().NameInRecord
	return unfit
}

// leaveOut removes columns from the shape of a change.
func (c *Change) leaveOut(columns []*cells.Column) error {
	rest := slices.DeleteFunc(slices.Clone(c.Columns), func(other *cells.Column) bool {
		return slices.Contains(columns, other)
	})
	if len(rest) == 0 {
		return ErrNoFields
	}

	c.Shape, c.lacks = c.Table.ShapeOf(rest, c.KeyCount), strings.Join(catalog.NamesOf(columns), ", ")
	if c.Verb == statements.Upsert {
		c.Verb = statements.Patch
	}
	return nil
}

// encodeBinary adds values to the batch as a row of COPY's binary format, and reports whether it could.
// The change has no other cells than that row. Its key is also added as text, which all changes are compared by.
func (b *Batch) encodeBinary(c *Change, l *Layout, values []connectapi.Value) bool {
	for _, e := range l.Encoders[:l.Shape.KeyCount] {
		if v := values[e.Field().Index]; v.IsNull() || b.encodeCell(c, e, v) != nil {
			return false
		}
	}

	start := len(b.data)
	data := binary.BigEndian.AppendUint16(b.data, uint16(len(l.indexes)))
	for i, index := range l.indexes {
		data = binary.BigEndian.AppendUint32(data, nullLength)
		v := values[index]
		if v.IsNull() {
			continue
		}

		from := len(data)
		var fits bool
		if data, fits = l.binaryEncoders[i](data, v); !fits || b.Reader.IsPlaceholder(v) {
			return false
		}
		binary.BigEndian.PutUint32(data[from-4:], uint32(len(data)-from))
	}

	b.data, b.cells = data, b.cells[:c.first]
	c.Shape, c.rowCells = l.Shape.BinaryShape(), cell{start, len(data)}
	return true
}

// nullLength stands in the place of the length of a value that is null.
const nullLength = math.MaxUint32

// ErrNoFields is the error of a record that has nothing for any column.
var ErrNoFields = errors.New("the record has no field to write; check its value, fields.whitelist and field.exclude.list")

// NullKeyError returns the error of a record whose key has a null.
func NullKeyError(name string) error {
	return fmt.Errorf("the key field %q is null", name)
}
