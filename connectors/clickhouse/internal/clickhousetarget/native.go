package clickhousetarget

import (
	"encoding/binary"
	"fmt"
	"slices"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/columns"
	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connectors/clickhouse/internal/server"
)

// A load sends blocks in the format Native, which the server takes without parsing each value. A block has the numbers of its
// columns and rows, and then the name, the type and the values of each column. The values are those of RowBinary. A nullable column
// has all its marks first, and a zero in the place of each null.

// blockColumn has the values of a column in a block.
type blockColumn struct{ marks, values []byte }

// blockWriter makes the blocks for one table.
type blockWriter struct {
	columns []replica.Column
	codecs  []codec
	block   []blockColumn
	numbers []int64
	scratch []byte
}

func newBlockWriter(of []replica.Column) *blockWriter {
	return &blockWriter{columns: of, codecs: codecsOf(of), block: make([]blockColumn, len(of))}
}

// appendRows appends a block with encoded rows, which get a version.
func (w *blockWriter) appendRows(dst []byte, b *replica.Batch, version uint64) ([]byte, error) {
	fields := b.Schema.Fields()
	for _, row := range b.Rows {
		in := connectapi.NewReader(row)
		for i := range w.block {
			if err := w.addValue(i, in.Value(fields[i].Schema)); err != nil {
				return nil, err
			}
		}
		if in.Err() != nil {
			return nil, in.Err()
		}
	}
	return w.appendBlock(dst, len(b.Rows), version), nil
}

// appendVectors is like appendRows for vectors.
func (w *blockWriter) appendVectors(dst []byte, b *columns.Batch, version uint64) ([]byte, error) {
	for i := range b.Vectors {
		v := &b.Vectors[i]
		if w.addWhole(i, v) {
			continue
		}

		for row := range b.Rows {
			if err := w.addValue(i, v.ValueAt(row, w.columns[i].Type.Schema, &w.scratch)); err != nil {
				return nil, err
			}
		}
	}
	return w.appendBlock(dst, b.Rows, version), nil
}

func (w *blockWriter) addValue(column int, v connectapi.Value) (err error) {
	c, to := &w.codecs[column], &w.block[column]
	switch {
	case !v.IsNull():
		to.marks = append(to.marks, valueMark)
		to.values, err = c.appendPresent(to.values, v)
	case c.isNullable:
		to.marks, to.values = append(to.marks, nullMark), append(to.values, make([]byte, max(c.size, 1))...)
	default:
		err = errNull
	}

	if err != nil {
		return fmt.Errorf("column %s: %w", w.columns[column].Name, err)
	}
	return nil
}

// addWhole adds a vector whose values need no conversion, or only a factor, and reports whether it is one.
func (w *blockWriter) addWhole(column int, v *columns.Vector) bool {
	c, to := &w.codecs[column], &w.block[column]
	factor, isPlain := c.factorFor(v)
	if !isPlain || !c.isNullable && v.HasNulls() {
		return false
	}

	if to.marks = append(to.marks, make([]byte, v.Len())...); v.HasNulls() {
		for row := range to.marks {
			if v.IsNull(row) {
				to.marks[row] = nullMark
			}
		}
	}

	if !v.Form.HasNumbers() {
		for row := range v.Len() {
			to.values = appendString(to.values, v.BytesAt(row))
		}
		return true
	}

	to.values = slices.Grow(to.values, 8*v.Len())
	for _, n := range v.Times(factor, &w.numbers).Numbers {
		to.values = binary.LittleEndian.AppendUint64(to.values, uint64(n))[:len(to.values)+c.size]
	}
	return true
}

// factorFor returns by what the numbers of a vector are multiplied, and reports whether that is all the conversion that it needs.
func (c *codec) factorFor(v *columns.Vector) (factor int64, isPlain bool) {
	lowest, highest := v.Bounds()
	isWithin := func(limit int64) bool { return -limit < lowest && highest < limit }

	const maxSeconds = 1 << 38 // the year 9999 is within these, and no infinity is
	switch unit := c.typ.Unit; c.form {
	case stringForm, boolForm:
		return 1, true
	case textForm:
		return 1, v.Form == columns.Text && slices.Contains([]table.Kind{table.UUID, table.JSON, table.Enum}, c.typ.Kind)
	case floatForm:
		return 1, v.Form == columns.Float32 && c.size == 4 || v.Form == columns.Float64 && c.size == 8
	case integerForm:
		return 1, c.bounds[0] <= lowest && highest <= c.bounds[1]
	case decimalForm:
		return 1, v.Form == columns.Decimal && (c.size == 8 || c.size == 4 && isWithin(1<<31))
	case dateForm:
		return 1, v.Form == columns.Integer && isWithin(maxSeconds/secondsOfDay)
	default:
		if v.Form == columns.Instant {
			unit = time.Microsecond
		}
		isCoarse := v.Form.HasNumbers() && c.tick == time.Microsecond && c.tick <= unit && unit <= time.Second
		return int64(unit / c.tick), isCoarse && isWithin(maxSeconds*int64(time.Second/unit))
	}
}

// appendBlock appends the values that were added, and the sink's own columns.
func (w *blockWriter) appendBlock(dst []byte, rows int, version uint64) []byte {
	appendHead := func(name, native string) { dst = appendString(appendString(dst, []byte(name)), []byte(native)) }

	dst = binary.AppendUvarint(binary.AppendUvarint(dst, uint64(len(w.block)+2)), uint64(rows))
	for i, c := range w.columns {
		values := &w.block[i]
		if appendHead(c.Name, c.Native); w.codecs[i].isNullable {
			dst = append(dst, values.marks...)
		}
		dst = append(dst, values.values...)
		values.marks, values.values = values.marks[:0], values.values[:0]
	}

	appendHead(server.VersionColumn, "UInt64")
	for range rows {
		dst = binary.LittleEndian.AppendUint64(dst, version)
	}
	appendHead(server.DeletedColumn, "UInt8")
	return append(dst, make([]byte, rows)...)
}
