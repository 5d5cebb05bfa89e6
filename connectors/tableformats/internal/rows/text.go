package rows

import (
	"fmt"
	"slices"
	"strings"
	"time"
	"uuid"

	"github.com/apache/iceberg-go"

	connectapi "github.com/penstockio/penstock/connect-api"
)

// Strings are parsed for columns of decimals, times and UUIDs. That keeps their meaning but not their form, so it is
// wrong if the source's column has become one of strings, and it must not make one key of two.

// isParsed reports whether strings are parsed for a column.
func isParsed(column iceberg.Type) bool {
	return column != types.String && planString(column) != nil
}

// isText reports whether a schema has strings, and does not say that they are values of the column's type.
func isText(column iceberg.Type, s *connectapi.Schema) bool {
	logical, isLogical := logicalTypeOf(s)
	return s.Type() == connectapi.TypeString && (!isLogical || logical.column != column)
}

func isTimeOfDay(s *connectapi.Schema) bool {
	logical, isLogical := logicalTypeOf(s)
	return isLogical && logical.column == types.Time
}

// TypedColumns returns the sorted ids of the columns that would parse strings, but get values of their own type from
// these fields or are among those known. It returns a [ClashError] if a field has strings for a known one, or times
// for a column of numbers that is not meant for them.
func (r Rules) TypedColumns(schema *iceberg.Schema, fields []connectapi.Field, known []int) ([]int, error) {
	f := typedFinder{Rules: r, ids: slices.Clone(known)}
	err := f.visitStruct(schema.Fields(), fields)

	slices.Sort(f.ids)
	return slices.Compact(f.ids), err
}

type typedFinder struct {
	Rules
	ids []int
}

func (f *typedFinder) visitStruct(columns []iceberg.NestedField, fields []connectapi.Field) error {
	for _, field := range fields {
		if i := indexOfName(columns, field.Name, f.IgnoreCase); i >= 0 {
			if err := f.visit(columns[i], field.Schema); err != nil {
				return err
			}
		}
	}
	return nil
}

func (f *typedFinder) visit(column iceberg.NestedField, s *connectapi.Schema) (err error) {
	children := childrenOf(column.Type)
	switch kind := column.Type.Type(); {
	case kind == "struct" && s.Type() == connectapi.TypeStruct:
		err = f.visitStruct(children, s.Fields())
	case kind == "list" && s.Type() == connectapi.TypeArray:
		err = f.visit(children[0], s.Elem())
	case kind == "map" && s.Type() == connectapi.TypeMap:
		if err = f.visit(children[0], s.Keys()); err == nil {
			err = f.visit(children[1], s.Elem())
		}
	case column.Type == types.Int64 && isTimeOfDay(s) && !f.TimesAsMicros:
		err = &ClashError{Column: column.Type, Field: "time, which is stored as a long only with iceberg.tables.time-type=micros"}
	case !isParsed(column.Type):
	case isText(column.Type, s):
		if slices.Contains(f.ids, column.ID) {
			err = &ClashError{Column: column.Type, Field: describe(s)}
		}
	case planPrimitive(column.Type, s) != nil:
		f.ids = append(f.ids, column.ID)
	}
	return inColumn(column.Name, err)
}

// onlyUsualForm returns a conversion that refuses the texts which the column gives back in another form.
func onlyUsualForm(column iceberg.Type, parse convertFunc) convertFunc {
	return func(dst []byte, v connectapi.Value) ([]byte, error) {
		start := len(dst)
		dst, err := parse(dst, v)
		if err != nil {
			return nil, err
		}

		text, usual := string(v.Encoded()), usualForm(column, dst[start:])
		if text != usual && withoutPadding(column, text) != usual {
			return nil, fmt.Errorf("the type %s stores %.50q as %s, so two keys could be taken for one. "+
				"Write the key in that form, or use a table in which this column is a string", column, text, usual)
		}
		return dst, nil
	}
}

// usualForm returns the text of a value in a column for which strings are parsed.
func usualForm(column iceberg.Type, value []byte) string {
	if decimal, ok := column.(iceberg.DecimalType); ok {
		return connectapi.Decimal{Unscaled: decimalOf(value).BigInt(), Scale: decimal.Scale()}.String()
	}

	switch column {
	case types.UUID:
		return uuid.UUID(value).String()
	case types.Date:
		return time.UnixMicro(Int(value) * microsPerDay).UTC().Format(time.DateOnly)
	case types.Time:
		return time.UnixMicro(Int(value)).UTC().Format("15:04:05.999999")
	case types.Timestamp:
		return time.UnixMicro(Int(value)).UTC().Format("2006-01-02T15:04:05.999999")
	}
	return time.UnixMicro(Int(value)).UTC().Format(time.RFC3339Nano)
}

// withoutPadding returns a time without zeros at the end of its fraction, and with Z for +00:00. Most programs write
// times with a fixed number of digits. Texts for other columns stay as they are.
func withoutPadding(column iceberg.Type, text string) string {
	var zone string
	switch column {
	case types.Time, types.Timestamp:
	case types.TimestampTz:
		text, zone = strings.TrimSuffix(strings.TrimSuffix(text, "Z"), "+00:00"), "Z"
	default:
		return text
	}

	if strings.Contains(text, ".") {
		text = strings.TrimSuffix(strings.TrimRight(text, "0"), ".")
	}
	return text + zone
}
