package rows

import (
	"errors"
	"time"
	"unicode/utf8"

	"github.com/apache/iceberg-go"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connect-api/tablestream"
)

// ExactType returns the type of a replica's column. It holds all values, and Spark, DuckDB and pyiceberg all read it. So times of day
// and UUIDs are text, like everything else that Iceberg has no type for. nextID returns the ids of nested fields.
func ExactType(t *table.Type, nextID func() int) iceberg.Type {
	switch k := t.Kind; {
	case k == table.Int64:
		if t.IsUnsigned {
			return iceberg.MustDecimalTypeOf(20, 0)
		}
		return types.Int64
	case k.IsInteger(), k == table.Bool, k == table.Float32, k == table.Float64, k == table.Bytes:
		return plainTypes[t.Schema.Type()]
	case k == table.Decimal && t.HasScale && 0 < t.Precision && t.Precision <= maxPrecision && 0 <= t.Scale && t.Scale <= t.Precision:
		return iceberg.MustDecimalTypeOf(t.Precision, t.Scale)
	case k.HasDate() && t.Unit != time.Nanosecond:
		return map[table.Kind]iceberg.Type{table.Date: types.Date, table.Timestamp: types.Timestamp, table.Instant: types.TimestampTz}[k]
	case k == table.Geometry:
		return &iceberg.StructType{FieldList: []iceberg.NestedField{
			{ID: nextID(), Name: "wkb", Type: types.Binary}, {ID: nextID(), Name: "srid", Type: types.Int32},
		}}
	case k == table.Struct && t.Schema.Name() == tablestream.EmbeddedName:
		row := &iceberg.StructType{}
		for _, f := range t.Fields {
			row.FieldList = append(row.FieldList, iceberg.NestedField{ID: nextID(), Name: f.Name, Type: ExactType(f.Type, nextID)})
		}
		return row
	case k == table.Array:
		return &iceberg.ListType{ElementID: nextID(), Element: ExactType(t.Elem, nextID)}
	case k == table.Map && t.Key.Kind == table.String:
		return &iceberg.MapType{KeyID: nextID(), KeyType: types.String, ValueID: nextID(), ValueType: ExactType(t.Elem, nextID)}
	}
	return types.String
}

// ExactLimits returns the values of a type that its column of [ExactType] can't hold.
func ExactLimits(t *table.Type) table.Limits {
	limits := DateLimits
	limits.OnlyMicroseconds = t.Contains((*table.Type).IsInstantText)
	return limits
}

// AppendFunc appends a field to a row. The value may be null.
type AppendFunc func(dst []byte, v connectapi.Value) ([]byte, error)

// ExactConverter returns what converts the values of a type for a column of [ExactType].
func ExactConverter(name string, t *table.Type) AppendFunc {
	f := field{name: name, convert: planExact(t, ExactType(t, func() int { return 0 }))}
	return f.append
}

func planExact(t *table.Type, column iceberg.Type) convertFunc {
	switch column := column.(type) {
	case *iceberg.StructType:
		if t.Kind == table.Struct {
			return planEmbedded(t, column)
		}
		return func(dst []byte, v connectapi.Value) ([]byte, error) {
			wkb, srid, err := t.Geometry(v)
			return Row(dst).Append(wkb).AppendInt(srid), err
		}
	case *iceberg.ListType:
		return repeat(t.Schema, []field{{convert: planExact(t.Elem, column.Element)}}, t.Elem.Schema)
	case *iceberg.MapType:
		key, value := field{isRequired: true, convert: planExact(t.Key, column.KeyType)}, field{convert: planExact(t.Elem, column.ValueType)}
		return repeat(t.Schema, []field{key, value}, t.Key.Schema, t.Elem.Schema)
	case iceberg.DecimalType:
		if t.IsUnsigned {
			return func(dst []byte, v connectapi.Value) ([]byte, error) {
				n, err := v.Int64()
				return appendInt(appendInt(dst, 0), n), err
			}
		}
	}

	switch {
	case column == types.String:
		return func(dst []byte, v connectapi.Value) ([]byte, error) {
			start := len(dst)
			dst, err := t.AppendText(dst, v)
			if err == nil && !utf8.Valid(dst[start:]) {
				err = errors.New("the text is not valid UTF-8")
			}
			return dst, err
		}
	case t.Kind.HasDate():
		return func(dst []byte, v connectapi.Value) ([]byte, error) {
			at, err := t.Time(v)
			if t.Kind == table.Date {
				return appendInt(dst, at.Unix()/(microsPerDay/1_000_000)), err
			}
			return appendInt(dst, at.UnixMicro()), err
		}
	}
	return planPrimitive(column, t.Schema)
}

// planEmbedded converts a row that a joined document embeds.
func planEmbedded(t *table.Type, column *iceberg.StructType) convertFunc {
	fields := make([]field, len(t.Fields))
	for i, f := range t.Fields {
		fields[i] = field{name: f.Name, convert: planExact(f.Type, column.FieldList[i].Type)}
	}

	return func(dst []byte, v connectapi.Value) (_ []byte, err error) {
		in := v.Reader()
		for i := range fields {
			if dst, err = fields[i].append(dst, in.Value(t.Fields[i].Type.Schema)); err != nil {
				return nil, err
			}
		}
		return dst, in.Err()
	}
}
