package encoding

import (
	"encoding/binary"
	"fmt"
	"strconv"
	"time"

	"github.com/penstockio/penstock/connect-api/columns"
	"github.com/penstockio/penstock/connect-api/table"
)

// csvVectors writes the same lines from vectors as [NewTableCSV] does from encoded rows.
type csvVectors struct {
	line    *csvLine
	fields  []table.Field
	texts   []table.AppendFunc // for each field
	scratch []byte
}

// appendCell appends the value of a vector in a row, which is not null.
type appendCell func(dst []byte, row int) []byte

func (c *csvVectors) append(dst []byte, b *columns.Batch) (_ []byte, err error) {
	shortcuts := make([]appendCell, len(c.fields))
	for i, f := range c.fields {
		shortcuts[i] = c.shortcutFor(f.Type, &b.Vectors[i])
	}

	separator := c.line.separator()
	for row := range b.Rows {
		start := len(dst)
		for i, shortcut := range shortcuts {
			if i > 0 {
				dst = append(dst, separator)
			}

			switch v := &b.Vectors[i]; {
			case v.IsNull(row):
				dst = append(dst, c.line.NullText...)
			case shortcut != nil:
				dst = shortcut(dst, row)
			default:
				value := v.ValueAt(row, c.fields[i].Type.Schema, &c.scratch)
				if c.line.text, err = c.texts[i](c.line.text[:0], value); err != nil {
					return nil, fmt.Errorf("column %s: %w", c.fields[i].Name, err)
				}
				dst = c.line.appendText(dst, c.line.text)
			}
		}
		dst = c.line.endRow(dst, start, len(shortcuts))
	}
	return dst, nil
}

// shortcutFor returns nil unless a vector has one of the common types.
func (c *csvVectors) shortcutFor(t *table.Type, v *columns.Vector) appendCell {
	tick := t.Unit.Microseconds()
	isTime := v.Form == columns.Integer && tick > 0

	switch {
	case c.line.NullText != "": // any value may equal it
	case v.Form == columns.Text && t.Kind == table.String:
		isPlain := !c.line.EscapesFormulas && !c.line.needsQuotes(v.Data)
		return func(dst []byte, row int) []byte {
			if text := v.BytesAt(row); isPlain && len(text) > 0 {
				return append(dst, text...)
			}
			return c.line.appendText(dst, v.BytesAt(row))
		}
	case v.Form == columns.Integer && t.Kind.IsInteger() && !t.IsUnsigned:
		return func(dst []byte, row int) []byte { return strconv.AppendInt(dst, v.Numbers[row], 10) }
	case v.Form == columns.Decimal:
		return func(dst []byte, row int) []byte {
			c.scratch = binary.BigEndian.AppendUint64(c.scratch[:0], uint64(v.Numbers[row]))
			return table.AppendDecimal(dst, c.scratch, t.Scale)
		}
	case isTime && t.Kind == table.Date:
		return func(dst []byte, row int) []byte {
			return table.AppendDate(dst, time.UnixMicro(v.Numbers[row]*tick).UTC())
		}
	case isTime && t.Kind == table.Timestamp:
		return func(dst []byte, row int) []byte {
			return table.AppendTimestamp(dst, time.UnixMicro(v.Numbers[row]*tick).UTC())
		}
	case v.Form == columns.Instant:
		return func(dst []byte, row int) []byte {
			return append(table.AppendTimestamp(dst, time.UnixMicro(v.Numbers[row]).UTC()), 'Z')
		}
	}
	return nil
}
