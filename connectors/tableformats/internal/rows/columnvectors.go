package rows

import (
	"encoding/binary"
	"math"

	"github.com/penstockio/penstock/connect-api/columns"
	"github.com/penstockio/penstock/connect-api/table"
)

// AddColumns adds the rows of a batch, with the same values as [Writer.AddEncoded] would give them. The converter must have the
// columns of the file. After an error, which is a rejection if a row is at fault, the file is of no use.
func (w *Writer) AddColumns(converter *RowConverter, b *columns.Batch) error {
	if err := w.drain(); err != nil { // the leaves may have earlier rows
		return err
	}

	for i := range b.Vectors {
		c, n, v := &converter.columns[i], &w.columns[i], &b.Vectors[i]
		if c.isStoredAsItIs(v) {
			scaled := v.Times(c.factor, &w.numbers)
			n.leaves[0].column.AddVector(&scaled)
			continue
		}

		for row := range b.Rows {
			if err := w.addValue(c, n, v.ValueAt(row, c.schema, &w.value)); err != nil {
				return table.Reject(err)
			}
		}
	}

	w.rows, w.bytes = b.Rows, b.Size()
	return w.drain()
}

// isStoredAsItIs reports whether a file has the values of a vector, apart from the column's factor.
func (c *exactColumn) isStoredAsItIs(v *columns.Vector) bool {
	switch v.Form {
	case columns.Integer, columns.Decimal:
		lowest, highest := v.Bounds()
		return c.shortcut != noShortcut && c.lowest <= lowest && highest <= c.highest
	case columns.Text:
		return c.shortcut == textShortcut
	case columns.Bytes:
		return c.kind == table.Bytes
	}
	return v.Form != columns.Encoded
}

// EachRow calls visit with each row of a batch, as [RowConverter.Append] would make it. The row is valid during the call. Its
// own errors are rejections.
func (r *RowConverter) EachRow(b *columns.Batch, visit func(Row) error) (err error) {
	isStoredAsItIs := make([]bool, len(b.Vectors))
	for i := range b.Vectors {
		isStoredAsItIs[i] = r.columns[i].isStoredAsItIs(&b.Vectors[i])
	}

	var fields Row
	var value []byte
	for row := range b.Rows {
		fields = fields[:0]
		for i := range b.Vectors {
			if c, v := &r.columns[i], &b.Vectors[i]; isStoredAsItIs[i] && !v.IsNull(row) {
				fields = c.appendAsItIs(fields, v, row)
			} else if fields, err = c.convert(fields, v.ValueAt(row, c.schema, &value)); err != nil {
				return table.Reject(err)
			}
		}

		if err := visit(fields); err != nil {
			return err
		}
	}
	return nil
}

// appendAsItIs appends the field for a value that is not null.
func (c *exactColumn) appendAsItIs(dst Row, v *columns.Vector, row int) Row {
	if !v.Form.HasNumbers() {
		value := v.BytesAt(row)
		return append(binary.AppendUvarint(dst, uint64(len(value))+1), value...)
	}

	switch n := v.Numbers[row]; v.Form {
	case columns.Bool:
		return append(dst, 1+1, byte(n))
	case columns.Float32:
		return appendFloat(append(dst, 8+1), float64(math.Float32frombits(uint32(n))))
	case columns.Decimal:
		return appendInt(appendInt(append(dst, 16+1), n>>63), n)
	default:
		return dst.AppendInt(n * c.factor)
	}
}
