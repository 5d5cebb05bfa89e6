package rows

import (
	"encoding/hex"
	"strconv"
	"time"

	"github.com/apache/iceberg-go"

	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connect-api/tablescan"
)

// TextFunc appends the canonical text of a value that is not null.
type TextFunc func(dst, value []byte) []byte

// CanonicalText returns what undoes the work of [ExactConverter], for package tablescan.
func CanonicalText(t *table.Type) TextFunc {
	switch column := ExactType(t, func() int { return 0 }).(type) {
	case *iceberg.StructType:
		if t.Kind == table.Struct {
			return structText(t)
		}
		return shapeText(t)
	case *iceberg.ListType:
		return listText(CanonicalText(t.Elem))
	case *iceberg.MapType:
		return mapText(CanonicalText(t.Elem))
	case iceberg.DecimalType:
		return decimalText(column.Scale())
	case iceberg.StringType:
		return func(dst, value []byte) []byte { return tablescan.AppendText(dst, t, value) }
	}

	switch k := t.Kind; {
	case k == table.Date:
		return func(dst, value []byte) []byte {
			return tablescan.AppendTime(dst, t, time.Unix(Int(value)*(microsPerDay/1_000_000), 0).UTC())
		}
	case k.HasDate():
		return func(dst, value []byte) []byte { return tablescan.AppendTime(dst, t, time.UnixMicro(Int(value)).UTC()) }
	case k == table.Float32, k == table.Float64:
		return func(dst, value []byte) []byte { return tablescan.AppendFloat(dst, t, floatOf(value)) }
	case k == table.Bool:
		return func(dst, value []byte) []byte { return strconv.AppendBool(dst, value[0] != 0) }
	case k == table.Bytes:
		return hex.AppendEncode
	}
	return func(dst, value []byte) []byte { return strconv.AppendInt(dst, Int(value), 10) }
}

func shapeText(t *table.Type) TextFunc {
	return func(dst, value []byte) []byte {
		var srid int64
		if field := Row(value).Field(1); field != nil {
			srid = Int(field)
		}
		return tablescan.AppendShape(dst, t, Row(value).Field(0), srid)
	}
}

func decimalText(scale int) TextFunc {
	decimal := &table.Type{Kind: table.Decimal}
	return func(dst, value []byte) []byte {
		if isSmall := Int(value) == Int(value[8:])>>63; isSmall {
			value = value[8:]
		}
		text := table.AppendDecimal(dst, value, scale)[len(dst):]
		return tablescan.AppendText(dst, decimal, text)
	}
}

func (f TextFunc) orNull(value []byte) []byte {
	if value == nil {
		return nil
	}
	return f([]byte{}, value)
}

func listText(element TextFunc) TextFunc {
	return func(dst, value []byte) []byte {
		var elements [][]byte
		for rest := Row(value); len(rest) > 0; {
			value, rest = rest.Next()
			elements = append(elements, element.orNull(value))
		}
		return tablescan.AppendList(dst, elements)
	}
}

func structText(t *table.Type) TextFunc {
	texts := make([]TextFunc, len(t.Fields))
	for i, f := range t.Fields {
		texts[i] = CanonicalText(f.Type)
	}

	return func(dst, value []byte) []byte {
		entries, rest := make(map[string][]byte, len(texts)), Row(value)
		for i, f := range t.Fields {
			value, rest = rest.Next()
			entries[f.Name] = texts[i].orNull(value)
		}
		return tablescan.AppendEntries(dst, entries)
	}
}

func mapText(element TextFunc) TextFunc {
	return func(dst, value []byte) []byte {
		entries := map[string][]byte{}
		for rest := Row(value); len(rest) > 0; {
			var key []byte
			key, rest = rest.Next()
			value, rest = rest.Next()
			entries[string(key)] = element.orNull(value)
		}
		return tablescan.AppendEntries(dst, entries)
	}
}
