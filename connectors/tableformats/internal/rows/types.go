package rows

import (
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/apache/iceberg-go"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/internal/format/infer"
)

// maxPrecision is the most digits of an Iceberg decimal.
const maxPrecision = 38

var types = iceberg.PrimitiveTypes

var plainTypes = map[connectapi.Type]iceberg.Type{
	connectapi.TypeInt8:    types.Int32,
	connectapi.TypeInt16:   types.Int32,
	connectapi.TypeInt32:   types.Int32,
	connectapi.TypeInt64:   types.Int64,
	connectapi.TypeFloat32: types.Float32,
	connectapi.TypeFloat64: types.Float64,
	connectapi.TypeBoolean: types.Bool,
	connectapi.TypeString:  types.String,
	connectapi.TypeBytes:   types.Binary,
}

// logicalType describes the values of a schema with a well-known name.
type logicalType struct {
	*table.Type
	column iceberg.Type
	factor int64 // from the unit of a number to that of the column
}

// logicalTypeOf returns the type of the values that get a column of their own kind. Others, such as times in nanoseconds, get one for
// their encoding: version 2 of Iceberg has no finer unit than microseconds.
func logicalTypeOf(s *connectapi.Schema) (_ logicalType, ok bool) {
	if !s.Type().Primitive() {
		return logicalType{}, false
	}

	t := table.TypeOf(s)
	column := map[table.Kind]iceberg.Type{
		table.Date: types.Date, table.Time: types.Time, table.Timestamp: types.Timestamp, table.Instant: types.TimestampTz, table.UUID: types.UUID,
	}[t.Kind]
	switch {
	case t.Kind == table.Date:
		return logicalType{t, column, 1}, t.Unit > 0
	case t.Kind == table.Instant && t.IsText(), t.Kind == table.UUID:
		return logicalType{t, column, 0}, true
	}
	return logicalType{t, column, int64(t.Unit / time.Microsecond)}, column != nil && t.Unit >= time.Microsecond
}

// isVariableDecimal reports whether the values of a schema are decimals that each have their own scale. New columns get them as text.
func isVariableDecimal(s *connectapi.Schema) bool {
	return s.Type() == connectapi.TypeStruct && !table.HasColumns(s) && table.TypeOf(s).Kind == table.Decimal
}

func isDecimal(s *connectapi.Schema) bool {
	return s.Name() == connectapi.DecimalName && s.Type() == connectapi.TypeBytes
}

// isPrimitive reports whether the values of a schema go into a single column. Parquet has no struct without fields, so
// such a one is the text {}. An empty JSON object is different: it gets no column until its members are known.
func isPrimitive(s *connectapi.Schema) bool {
	return s.Type().Primitive() || isVariableDecimal(s) || s.Type() == connectapi.TypeStruct && len(s.Fields()) == 0 && !infer.IsUntyped(s)
}

// primitiveTypeOf returns the type of a new column for a primitive schema.
func primitiveTypeOf(s *connectapi.Schema, timesAsMicros bool) (iceberg.Type, error) {
	logical, isLogical := logicalTypeOf(s)
	switch {
	case isLogical && logical.column == types.Time && timesAsMicros:
		return types.Int64, nil
	case isLogical:
		return logical.column, nil
	case isDecimal(s):
		return decimalTypeOf(s)
	case s.Type() == connectapi.TypeStruct:
		return types.String, nil
	}
	return plainTypes[s.Type()], nil
}

// decimalTypeOf returns a decimal type, or string if Iceberg's decimals can't hold all values of the schema.
func decimalTypeOf(s *connectapi.Schema) (iceberg.Type, error) {
	scale, err := s.Scale()
	if err != nil {
		return nil, err
	}

	precision := maxPrecision
	if text, ok := s.Parameter("connect.decimal.precision"); ok {
		if precision, err = strconv.Atoi(text); err != nil || precision < 1 {
			return nil, fmt.Errorf("connect.decimal.precision is %q, which is not a number of digits", text)
		}
	}

	if precision > maxPrecision || scale < 0 || scale > precision {
		return types.String, nil
	}
	return iceberg.DecimalTypeOf(precision, scale)
}

// CanWiden reports whether Iceberg lets a column of one type become a column of another.
func CanWiden(from, to iceberg.Type) bool {
	fromDecimal, isFromDecimal := from.(iceberg.DecimalType)
	toDecimal, isToDecimal := to.(iceberg.DecimalType)
	if isFromDecimal && isToDecimal {
		return fromDecimal.Scale() == toDecimal.Scale() && fromDecimal.Precision() < toDecimal.Precision()
	}
	return from == types.Int32 && to == types.Int64 || from == types.Float32 && to == types.Float64
}

// HasSameForm reports whether two types differ at most in the ids of their nested fields.
func HasSameForm(a, b iceberg.Type) bool {
	nestedA, isNestedA := a.(iceberg.NestedType)
	nestedB, isNestedB := b.(iceberg.NestedType)
	if !isNestedA || !isNestedB {
		return a.Equals(b)
	}
	return slices.EqualFunc(nestedA.Fields(), nestedB.Fields(), func(x, y iceberg.NestedField) bool {
		return x.Name == y.Name && x.Required == y.Required && HasSameForm(x.Type, y.Type)
	})
}
