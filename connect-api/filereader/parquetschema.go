package filereader

import (
	"encoding/binary"
	"fmt"
	"math"
	"math/big"
	"strconv"
	"strings"
	"time"
	"uuid"

	"github.com/parquet-go/parquet-go"
	"github.com/parquet-go/parquet-go/deprecated"
	"github.com/parquet-go/parquet-go/format"

	connectapi "github.com/penstockio/penstock/connect-api"
)

// parquetColumns has the values of a row that are not yet converted, for each leaf column.
type parquetColumns [][]parquet.Value

// parquetType puts a value together from the values of leaf columns, by their definition and repetition levels.
type parquetType struct {
	schema      *connectapi.Schema
	first, last int // the leaves below it

	// An optional or repeated type has one child. It is absent if the next value has a lower definition level.
	isOptional, isRepeated bool
	definition, repetition int

	children []*parquetType
	leaf     appendLeaf // nil unless it is a leaf
}

type appendLeaf func(dst []byte, v parquet.Value) []byte

// append appends the next value. Once dst has more than maxBytes, it leaves out the values of leaves, and the caller must
// refuse the row. The limit is needed because a list may repeat a long value of a dictionary any number of times.
func (t *parquetType) append(dst []byte, columns parquetColumns, maxBytes int) []byte {
	if t.leaf != nil {
		v := columns[t.first][0]
		columns[t.first] = columns[t.first][1:]
		if len(dst) > maxBytes {
			return dst
		}
		return t.leaf(dst, v)
	}

	if (t.isOptional || t.isRepeated) && columns[t.first][0].DefinitionLevel() < t.definition {
		for i := t.first; i <= t.last; i++ {
			columns[i] = columns[i][1:]
		}
		if t.isRepeated {
			return connectapi.AppendEnd(dst)
		}
		return connectapi.AppendNull(dst)
	}

	if t.isRepeated {
		for hasMore := true; hasMore; {
			dst = t.children[0].append(connectapi.AppendBlock(dst, 1), columns, maxBytes)
			hasMore = len(columns[t.first]) > 0 && columns[t.first][0].RepetitionLevel() >= t.repetition
		}
		return connectapi.AppendEnd(dst)
	}

	if t.isOptional {
		dst = connectapi.AppendNotNull(dst)
	}
	for _, child := range t.children {
		dst = child.append(dst, columns, maxBytes)
	}
	return dst
}

// around returns the type that makes a value optional or repeated, as its column is.
func (t *parquetType) around(c *parquet.Column, b *connectapi.Builder) (outer *parquetType, err error) {
	outer = &parquetType{
		first:      t.first,
		last:       t.last,
		isOptional: c.Optional(),
		isRepeated: c.Repeated(),
		definition: c.MaxDefinitionLevel(),
		repetition: c.MaxRepetitionLevel(),
		children:   []*parquetType{t},
	}
	outer.schema, err = b.Build()
	return outer, err
}

// parquetLeaves has the definitions of the leaf columns.
type parquetLeaves []format.SchemaElement

func (l parquetLeaves) fieldOf(c *parquet.Column) (*parquetType, error) {
	t, err := l.valueOf(c)
	switch {
	case err != nil:
		return nil, err
	case c.Optional():
		return t.around(c, t.schema.Builder().Optional())
	case c.Repeated():
		return t.around(c, connectapi.NewArray(t.schema))
	}
	return t, nil
}

// valueOf returns the type of one value of a column that is there.
func (l parquetLeaves) valueOf(c *parquet.Column) (*parquetType, error) {
	if c.Leaf() {
		s, leaf, err := parquetLeaf(l[c.Index()], c.Type())
		if err != nil {
			return nil, fmt.Errorf("column %q: %w", c.Name(), err)
		}
		return &parquetType{schema: s.AsRequired(), first: c.Index(), last: c.Index(), leaf: leaf}, nil
	}

	if len(c.Columns()) != 1 || !c.Columns()[0].Repeated() {
		return l.structOf(c)
	}
	repeated := c.Columns()[0]
	parts := repeated.Columns()

	switch logicalTypeOf(c.Type()).(type) {
	case *format.ListType:
		isOldList := len(parts) != 1 || repeated.Name() == "array" || strings.HasSuffix(repeated.Name(), "_tuple")
		if isOldList {
			return l.fieldOf(repeated)
		}
		element, err := l.fieldOf(parts[0])
		if err != nil {
			return nil, err
		}
		return element.around(repeated, connectapi.NewArray(element.schema))

	case *format.MapType:
		if len(parts) == 2 {
			entry, err := l.structOf(repeated)
			if err != nil {
				return nil, err
			}
			return entry.around(repeated, connectapi.NewMap(entry.children[0].schema, entry.children[1].schema))
		}
	}
	return l.structOf(c)
}

func (l parquetLeaves) structOf(c *parquet.Column) (t *parquetType, err error) {
	if len(c.Columns()) == 0 {
		return nil, fmt.Errorf("the group %q has no columns", c.Name())
	}

	t = &parquetType{}
	b := connectapi.NewStruct(strings.Join(c.Path(), "_"))
	for _, column := range c.Columns() {
		child, err := l.fieldOf(column)
		if err != nil {
			return nil, err
		}
		t.children = append(t.children, child)
		b.Field(column.Name(), child.schema)
	}

	t.first, t.last = t.children[0].first, t.children[len(t.children)-1].last
	t.schema, err = b.Build()
	return t, err
}

func logicalTypeOf(t parquet.Type) format.LogicalTypeValue {
	if l := t.LogicalType(); l != nil {
		return l.Value
	}
	return nil
}

func appendInteger(dst []byte, v parquet.Value) []byte {
	if v.Kind() == parquet.Int32 {
		return connectapi.AppendInt(dst, int64(v.Int32()))
	}
	return connectapi.AppendInt(dst, v.Int64())
}

// bytesOfValue panics for a number, which a damaged schema may declare as a text, and recoverDamage reports that. The library
// would take the number for the length of an array.
func bytesOfValue(v parquet.Value) []byte {
	switch v.Kind() {
	case parquet.Boolean, parquet.Int32, parquet.Int64, parquet.Float, parquet.Double:
		panic("a column has numbers, but its logical type needs bytes")
	default:
		return v.ByteArray()
	}
}

func appendByteArray(dst []byte, v parquet.Value) []byte {
	return connectapi.AppendBytes(dst, bytesOfValue(v))
}

func appendParquetDecimal(dst []byte, v parquet.Value) []byte {
	switch v.Kind() {
	case parquet.Int32:
		return appendUnscaled(dst, int64(v.Int32()))
	case parquet.Int64:
		return appendUnscaled(dst, v.Int64())
	}
	return connectapi.AppendBytes(dst, connectapi.AppendUnscaled(nil, connectapi.ParseUnscaled(bytesOfValue(v))))
}

func isFloat16(e format.SchemaElement) bool {
	_, is := e.LogicalType.Value.(*format.Float16Type)
	return is
}

// appendFloat16 appends a half-precision float of IEEE 754. Each is also a float32.
func appendFloat16(dst []byte, v parquet.Value) []byte {
	bits := binary.LittleEndian.Uint16(bytesOfValue(v))
	exponent, fraction := int(bits>>10&0x1f), float64(bits&0x3ff)

	value := math.Ldexp(0x400+fraction, exponent-25)
	switch {
	case exponent == 0:
		value = math.Ldexp(fraction, -24)
	case exponent == 0x1f && fraction == 0:
		value = math.Inf(1)
	case exponent == 0x1f:
		value = math.NaN()
	}
	if bits&0x8000 != 0 {
		value = -value
	}
	return connectapi.AppendFloat32(dst, float32(value))
}

func isInterval(e format.SchemaElement) bool {
	return e.ConvertedType.Valid && e.ConvertedType.V == deprecated.Interval
}

// appendInterval appends months, days and milliseconds in the notation of ISO 8601, as Debezium writes it.
func appendInterval(dst []byte, v parquet.Value) []byte {
	b := bytesOfValue(v)
	months, days := int32(binary.LittleEndian.Uint32(b)), int32(binary.LittleEndian.Uint32(b[4:])) // DuckDB's may be negative
	millis := binary.LittleEndian.Uint32(b[8:])

	seconds := strconv.FormatFloat(float64(millis%60_000)/1000, 'f', -1, 64)
	text := fmt.Sprintf("P%dY%dM%dDT%dH%dM%sS", months/12, months%12, days, millis/3_600_000, millis/60_000%60, seconds)
	return connectapi.AppendString(dst, text)
}

func parquetLeaf(e format.SchemaElement, t parquet.Type) (*connectapi.Schema, appendLeaf, error) {
	switch {
	case isFloat16(e):
		return connectapi.Float32Schema, appendFloat16, nil
	case isInterval(e):
		return logical(connectapi.TypeString, "io.debezium.time.Interval"), appendInterval, nil
	}

	switch l := logicalTypeOf(t).(type) {
	case *format.StringType, *format.EnumType, *format.NullType:
		return connectapi.StringSchema, appendByteArray, nil
	case *format.JsonType:
		return jsonSchema, appendByteArray, nil
	case *format.UUIDType:
		return uuidSchema, func(dst []byte, v parquet.Value) []byte {
			return connectapi.AppendString(dst, uuid.UUID(bytesOfValue(v)).String())
		}, nil
	case *format.DateType:
		return dateSchema, appendInteger, nil
	case *format.DecimalType:
		s, err := decimalSchema(int(l.Precision), int(l.Scale))
		return s, appendParquetDecimal, err
	case *format.TimeType:
		nanoTime := logical(connectapi.TypeInt64, "io.debezium.time.NanoTime")
		return byUnit(l.Unit, timeSchema, microTimeSchema, nanoTime), appendInteger, nil
	case *format.TimestampType:
		s, leaf := parquetTimestamp(l)
		return s, leaf, nil
	case *format.IntType:
		if !l.IsSigned && l.BitWidth >= 32 {
			return parquetUnsigned(l.BitWidth)
		}
	}

	s, leaf := parquetPhysical(t.Kind())
	return s, leaf, nil
}

func byUnit[T any](unit format.TimeUnit, millis, micros, nanos T) T {
	switch unit.Value.(type) {
	case *format.MilliSeconds:
		return millis
	case *format.MicroSeconds:
		return micros
	}
	return nanos
}

func parquetTimestamp(l *format.TimestampType) (*connectapi.Schema, appendLeaf) {
	if !l.IsAdjustedToUTC {
		return byUnit(l.Unit, localMillisSchema, localTimestampSchema, localNanosSchema), appendInteger
	}

	toTime := byUnit(l.Unit, nil, time.UnixMicro, func(nanos int64) time.Time { return time.Unix(0, nanos) })
	if toTime == nil {
		return timestampSchema, appendInteger
	}
	return zonedTimestampSchema, func(dst []byte, v parquet.Value) []byte { return appendInstant(dst, toTime(v.Int64())) }
}

func parquetUnsigned(bits int8) (*connectapi.Schema, appendLeaf, error) {
	if bits == 32 {
		return connectapi.Int64Schema, func(dst []byte, v parquet.Value) []byte {
			return connectapi.AppendInt(dst, int64(v.Uint32()))
		}, nil
	}

	const uint64Digits = 20
	s, err := decimalSchema(uint64Digits, 0)
	return s, func(dst []byte, v parquet.Value) []byte {
		return connectapi.AppendBytes(dst, connectapi.AppendUnscaled(nil, new(big.Int).SetUint64(v.Uint64())))
	}, err
}

func parquetPhysical(kind parquet.Kind) (*connectapi.Schema, appendLeaf) {
	switch kind {
	case parquet.Boolean:
		return connectapi.BooleanSchema, func(dst []byte, v parquet.Value) []byte { return connectapi.AppendBool(dst, v.Boolean()) }
	case parquet.Int32:
		return connectapi.Int32Schema, appendInteger
	case parquet.Int64:
		return connectapi.Int64Schema, appendInteger
	case parquet.Float:
		return connectapi.Float32Schema, func(dst []byte, v parquet.Value) []byte { return connectapi.AppendFloat32(dst, v.Float()) }
	case parquet.Double:
		return connectapi.Float64Schema, func(dst []byte, v parquet.Value) []byte { return connectapi.AppendFloat64(dst, v.Double()) }
	case parquet.Int96:
		return zonedTimestampSchema, appendInt96
	}
	return connectapi.BytesSchema, appendByteArray
}

// appendInt96 appends a timestamp of Spark or Hive, which has the nanoseconds of a day and its Julian number.
func appendInt96(dst []byte, v parquet.Value) []byte {
	const julianDayOf1970, secondsPerDay = 2_440_588, 24 * 60 * 60
	b := bytesOfValue(v)
	nanos, julianDay := int64(binary.LittleEndian.Uint64(b)), int64(int32(binary.LittleEndian.Uint32(b[8:])))
	seconds := (julianDay - julianDayOf1970) * secondsPerDay
	if julianDay < 0 { // Spark's microseconds have overflowed, and overflow back
		return appendInstant(dst, time.UnixMicro(seconds*1e6+nanos/1e3))
	}
	return appendInstant(dst, time.Unix(seconds, nanos))
}
