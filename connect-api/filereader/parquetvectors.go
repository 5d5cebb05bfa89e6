package filereader

import (
	"math"

	"github.com/parquet-go/parquet-go"
	"github.com/parquet-go/parquet-go/format"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/columns"
	"github.com/penstockio/penstock/connect-api/table"
)

// leafShortcut says how the values of a field get into a vector without being encoded.
type leafShortcut struct {
	isUsable bool
	kind     parquet.Kind
	tick     int64 // the microseconds in one unit of a date or a timestamp; otherwise 0
}

// shortcutFor returns a usable shortcut if a column stores its values as a vector has them.
func shortcutFor(c *parquet.Column, s *connectapi.Schema) (shortcut leafShortcut) {
	if !c.Leaf() || c.Repeated() || s == emptySchema {
		return shortcut
	}

	t, kind := table.TypeOf(s), c.Type().Kind()
	isInteger := kind == parquet.Int32 || kind == parquet.Int64
	integer, isSized := logicalTypeOf(c.Type()).(*format.IntType)

	switch shortcut.kind = kind; {
	case isSized && !integer.IsSigned:
	case t.Kind.HasDate() && columns.FormOf(t) == columns.Integer:
		shortcut.tick = t.Unit.Microseconds()
		shortcut.isUsable = isInteger && shortcut.tick > 0
	case t.Kind.IsInteger(), t.Kind == table.Decimal:
		shortcut.isUsable = isInteger
	case t.Kind == table.Float64:
		shortcut.isUsable = kind == parquet.Double
	case t.Kind == table.String, t.Kind == table.JSON:
		shortcut.isUsable = kind == parquet.ByteArray
	}
	return shortcut
}

// appendTo reports whether a vector has taken a value, and returns the size of that if it is a text.
func (s *leafShortcut) appendTo(v *columns.Vector, value *parquet.Value) (size int, isTaken bool) {
	switch {
	case value.IsNull():
		return 0, v.AppendNull()
	case s.kind == parquet.ByteArray:
		text := value.ByteArray()
		return len(text), v.AppendText(text)
	}

	n := value.Int64() // or the bits of a double
	if s.kind == parquet.Int32 {
		n = int64(int32(n))
	}
	if s.tick == 0 {
		return 0, appendNumberTo(v, n)
	}
	return 0, math.Abs(float64(n)*float64(s.tick)) < math.MaxInt64/2 && v.AppendTime(n*s.tick)
}

func (d *parquetDecoder) nextInto(vectors []*columns.Vector) (isComplete bool, err error) {
	const maxNumberBytes = 11 // with the mark of an optional field
	if err := d.advance(); err != nil {
		return false, err
	}

	defer recoverDamage(&err)
	if d.shortcuts == nil {
		for i, c := range d.parquet.Root().Columns() {
			d.shortcuts = append(d.shortcuts, shortcutFor(c, d.root.schema.Fields()[i].Schema))
		}
	}

	isSplit := false
	room := d.file.maxRecordBytes() - maxNumberBytes*len(vectors)
	for i, field := range d.root.children {
		var size int
		switch {
		case vectors[i] == nil:
			continue
		case d.shortcuts[i].isUsable:
			size, isComplete = d.shortcuts[i].appendTo(vectors[i], &d.leaves[field.first].row[0])
		default:
			if !isSplit {
				d.splitLast()
			}
			d.scratch, isSplit = field.append(markOptional(d.scratch[:0], field.schema), d.columns, room), true
			size, isComplete = len(d.scratch), vectors[i].AppendField(d.scratch)
		}

		if room -= size; !isComplete || room < 0 {
			return false, nil
		}
	}
	return true, nil
}
