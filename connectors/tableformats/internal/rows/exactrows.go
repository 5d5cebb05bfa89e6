package rows

import (
	"encoding/binary"
	"iter"
	"math"
	"slices"
	"time"
	"unicode/utf8"

	"github.com/apache/iceberg-go"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/table"
)

// RowConverter makes rows with columns of [ExactType] from encoded structs. Its zero value has no columns.
type RowConverter struct {
	columns []exactColumn
}

// exactColumn converts one field. The usual values of the usual types take a shortcut past convert.
type exactColumn struct {
	schema     *connectapi.Schema // nil: the structs have no such field
	kind       table.Kind
	isOptional bool
	convert    AppendFunc

	shortcut        shortcut
	lowest, highest int64 // of the integers that take it
	factor          int64 // by which they are multiplied
}

type shortcut uint8

const (
	noShortcut shortcut = iota
	integerShortcut
	decimalShortcut
	doubleShortcut
	textShortcut
	instantShortcut
)

// AddMissing adds a column that is null in all rows.
func (r *RowConverter) AddMissing() {
	r.columns = append(r.columns, exactColumn{})
}

// Add adds the column for the next field of the structs.
func (r *RowConverter) Add(name string, t *table.Type) {
	c := exactColumn{schema: t.Schema, kind: t.Kind, isOptional: t.Schema.Optional(), convert: ExactConverter(name, t), factor: 1}
	column := ExactType(t, func() int { return 0 })
	decimal, isDecimal := column.(iceberg.DecimalType)

	const maxDigits, maxSeconds = 18, 1 << 38 // the year 9999 is within these, and no infinity is
	switch {
	case t.Kind.IsInteger() && column == types.Int32:
		c.shortcut, c.highest = integerShortcut, math.MaxInt32
	case t.Kind.IsInteger() && column == types.Int64:
		c.shortcut, c.highest = integerShortcut, math.MaxInt64
	case t.Kind == table.Date && t.Unit > 0:
		c.shortcut, c.highest = integerShortcut, maxSeconds/(24*60*60)
	case t.Kind.HasDate() && t.Unit >= time.Microsecond:
		c.shortcut, c.highest, c.factor = integerShortcut, maxSeconds*int64(time.Second/t.Unit), t.Unit.Microseconds()
	case t.Kind == table.Decimal && isDecimal && t.Schema.Type() == connectapi.TypeBytes:
		c.shortcut, c.highest = decimalShortcut, int64(math.Pow10(min(decimal.Precision(), maxDigits)))-1
	case t.Kind == table.Float64:
		c.shortcut = doubleShortcut
	case t.IsText() && slices.Contains([]table.Kind{table.String, table.UUID, table.JSON, table.Enum}, t.Kind):
		c.shortcut = textShortcut
	case t.Kind == table.Instant && t.IsText():
		c.shortcut = instantShortcut
	}
	c.lowest = -c.highest
	r.columns = append(r.columns, c)
}

// Append appends the row for a struct.
func (r *RowConverter) Append(dst Row, encoded []byte) (_ Row, err error) {
	in := connectapi.NewReader(encoded)
	for i := range r.columns {
		c := &r.columns[i]
		start := in.Offset()
		if c.schema == nil || c.isOptional && !in.Union() {
			dst = append(dst, 0)
			continue
		}

		switch c.shortcut {
		case integerShortcut:
			if n := in.Int(); c.lowest <= n && n <= c.highest {
				dst = dst.AppendInt(n * c.factor)
				continue
			}
		case decimalShortcut:
			unscaled := in.Bytes()
			if n := smallInteger(unscaled); len(unscaled) <= 8 && c.lowest <= n && n <= c.highest {
				dst = appendInt(appendInt(append(dst, 16+1), n>>63), n)
				continue
			}
		case doubleShortcut:
			dst = appendFloat(append(dst, 8+1), in.Float64())
			continue
		case textShortcut:
			if text := in.Bytes(); utf8.Valid(text) {
				dst = append(binary.AppendUvarint(dst, uint64(len(text))+1), text...)
				continue
			}
		case instantShortcut:
			if at, isUsual := table.ParseUTC(in.Bytes()); isUsual && at.Nanosecond()%1000 == 0 {
				dst = dst.AppendInt(at.UnixMicro())
				continue
			}
		}

		if in.Err() != nil {
			break
		}
		in.Reset(encoded)
		in.Advance(start)
		if dst, err = c.convert(dst, in.Value(c.schema)); err != nil {
			return nil, err
		}
	}
	return dst, in.Err()
}

// Pack holds rows in memory that can be used again.
type Pack struct {
	data Row
	ends []int
}

// Reset removes all rows.
func (p *Pack) Reset() {
	p.data, p.ends = p.data[:0], p.ends[:0]
}

// Add adds the row for a struct.
func (p *Pack) Add(converter *RowConverter, encoded []byte) error {
	data, err := converter.Append(p.data, encoded)
	if err == nil {
		p.data, p.ends = data, append(p.ends, len(data))
	}
	return err
}

// Size returns about how many bytes the rows take, with what it needs to sort them.
func (p *Pack) Size() int {
	const bytesPerRow = 56
	return len(p.data) + bytesPerRow*len(p.ends)
}

// All returns the rows, which are valid until Reset.
func (p *Pack) All() iter.Seq[Row] {
	return func(yield func(Row) bool) {
		start := 0
		for _, end := range p.ends {
			if !yield(p.data[start:end]) {
				return
			}
			start = end
		}
	}
}
