package encoding

import (
	"fmt"
	"math/big"
	"strconv"
	"time"

	"github.com/parquet-go/parquet-go"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/table"
)

// kind says how the values of a column are stored.
type kind uint8

const (
	boolKind kind = iota
	int32Kind
	int64Kind
	checkedKind // a time or an unsigned integer, which must be within the column's limits and is multiplied by its factor
	dateKind    // like checkedKind, in 32 bits
	floatKind
	doubleKind
	bytesKind
	stringKind
	zonedKind       // a time with a zone as text, which is stored as microseconds or nanoseconds
	decimal32Kind   // up to 9 digits
	decimal64Kind   // up to 18 digits
	decimal128Kind  // up to 38 digits
	decimalTextKind // more digits, or a scale for each value; they are stored as text
	emptyStructKind // it is stored as the text {}, because Parquet has no group without columns
	structKind
	listKind
	mapKind
)

// maxPrecision is the most digits of a decimal that readers of Parquet take.
const maxPrecision = 38

// column is a field of a value, at any depth. A column without children is a leaf, and is one column in a Parquet file.
type column struct {
	name       string
	schema     *connectapi.Schema
	typ        *table.Type
	kind       kind
	isOptional bool      // the key of a map never is, whatever its schema says
	children   []*column // the fields of a struct, the element of a list, or the key and the value of a map

	factor  int64 // for checkedKind and dateKind
	isClock bool  // it holds only times of day

	// These are for zonedKind. Without either, a value that is finer than microseconds is refused.
	countsNanos, cutsNanos bool

	// These are for decimals.
	precision int
	scale     int
	limit     *big.Int // 10^precision
	limit64   int64    // the same, if the precision is at most 18

	// These are for Parquet.
	node            parquet.Node
	firstLeaf       int // the leaves of the column have the numbers from firstLeaf to endLeaf-1
	endLeaf         int
	repetitionLevel int // of a list or a map: 1, and 1 more for each list or map around it
}

// columnBuilder makes the columns of a layout, and numbers their leaves.
type columnBuilder struct {
	timesAreIntegers bool // time.type=micros
	spansAreIntegers bool // the same for only those times that may be longer than a day
	hasLimits        bool // the rows have passed the limits from [ParquetLimits], which have reported the values that are cut

	leaves          int // that were made so far
	repetitionLevel int // of the innermost list or map that is being made
}

// field returns a column that is optional if its schema is.
func (b *columnBuilder) field(name string, t *table.Type) (*column, error) {
	c, err := b.required(name, t)
	if err == nil && t.Schema.Optional() {
		c.isOptional, c.node = true, parquet.Optional(c.node)
	}
	return c, err
}

// required returns a column that holds no null.
func (b *columnBuilder) required(name string, t *table.Type) (_ *column, err error) {
	c := &column{name: name, schema: t.Schema, typ: t, firstLeaf: b.leaves}
	if t.Kind != table.Decimal && t.Unit == 0 && !t.IsText() && !t.IsUnsigned { // such as a time in a struct, which stays one
		c.typ = table.PhysicalTypeOf(t.Schema)
	}

	switch {
	case c.typ.Kind == table.Struct && len(t.Fields) > 0:
		err = b.makeStruct(c)
	case c.typ.Kind == table.Array || c.typ.Kind == table.Map:
		err = b.makeListOrMap(c)
	default:
		err = b.makeLeaf(c)
		b.leaves++
	}

	c.endLeaf = b.leaves
	return c, err
}

func (b *columnBuilder) makeStruct(c *column) error {
	for _, field := range c.typ.Fields {
		child, err := b.field(field.Name, field.Type)
		if err != nil {
			return err
		}
		c.children = append(c.children, child)
	}

	c.kind, c.node = structKind, newGroup(c.children)
	return nil
}

func (b *columnBuilder) makeListOrMap(c *column) error {
	b.repetitionLevel++
	defer func() { b.repetitionLevel-- }()
	c.repetitionLevel = b.repetitionLevel

	if c.schema.Type() == connectapi.TypeArray {
		element, err := b.field("element", c.typ.Elem)
		if err != nil {
			return err
		}
		c.kind, c.children, c.node = listKind, []*column{element}, parquet.List(element.node)
		return nil
	}

	key, err := b.required("key", c.typ.Key)
	if err != nil {
		return err
	}
	value, err := b.field("value", c.typ.Elem)
	if err != nil {
		return err
	}
	c.kind, c.children, c.node = mapKind, []*column{key, value}, parquet.Map(key.node, value.node)
	return nil
}

func (b *columnBuilder) makeLeaf(c *column) error {
	if c.typ.Kind == table.Decimal {
		return makeDecimal(c)
	}
	if b.makeLogical(c) {
		return nil
	}

	switch c.schema.Type() {
	case connectapi.TypeBoolean:
		c.kind, c.node = boolKind, parquet.Leaf(parquet.BooleanType)
	case connectapi.TypeInt8:
		c.kind, c.node = int32Kind, parquet.Int(8)
	case connectapi.TypeInt16:
		c.kind, c.node = int32Kind, parquet.Int(16)
	case connectapi.TypeInt32:
		c.kind, c.node = int32Kind, parquet.Int(32)
	case connectapi.TypeInt64:
		c.kind, c.node = int64Kind, parquet.Int(64)
	case connectapi.TypeFloat32:
		c.kind, c.node = floatKind, parquet.Leaf(parquet.FloatType)
	case connectapi.TypeFloat64:
		c.kind, c.node = doubleKind, parquet.Leaf(parquet.DoubleType)
	case connectapi.TypeString:
		c.kind, c.node = stringKind, parquet.Encoded(parquet.String(), &parquet.RLEDictionary)
	case connectapi.TypeBytes:
		c.kind, c.node = bytesKind, parquet.Leaf(parquet.ByteArrayType)
	case connectapi.TypeStruct:
		c.kind, c.node = emptyStructKind, parquet.String()
	default:
		return fmt.Errorf("field %s: no column can hold %s", c.name, c.schema)
	}
	return nil
}

// makeLogical gives a leaf the logical type of Parquet for its kind, and reports whether there is one.
func (b *columnBuilder) makeLogical(c *column) bool {
	t, unit := c.typ, parquet.Microsecond
	c.factor = max(int64(t.Unit/time.Microsecond), 1)
	if t.Unit == time.Nanosecond {
		unit = parquet.Nanosecond
	}

	switch {
	case t.Kind == table.JSON:
		c.kind, c.node = stringKind, parquet.JSON()
	case t.IsInstantText():
		if c.countsNanos, c.cutsNanos = b.hasLimits && hasNanoseconds(t), b.hasLimits; c.countsNanos {
			c.factor, unit = int64(time.Microsecond), parquet.Nanosecond
		}
		c.kind, c.node = zonedKind, parquet.TimestampAdjusted(unit, true)
	case t.IsUnsigned, t.Kind == table.Time && t.Unit >= time.Microsecond && (b.timesAreIntegers || b.spansAreIntegers && !IsTimeOfDay(t)):
		c.kind, c.node = checkedKind, parquet.Int(64)
	case t.Unit == 0:
		return false
	case t.Kind == table.Date:
		c.kind, c.factor, c.node = dateKind, 1, parquet.Date()
	case t.Kind == table.Time:
		c.kind, c.isClock, c.node = checkedKind, true, parquet.TimeAdjusted(unit, false)
	case t.Kind.HasDate():
		c.kind, c.node = checkedKind, parquet.TimestampAdjusted(unit, t.Kind == table.Instant)
	default:
		c.typ = table.PhysicalTypeOf(t.Schema)
		return false
	}
	return true
}

func hasNanoseconds(t *table.Type) bool {
	_, isSet := t.Schema.Parameter(table.NanosecondsParameter)
	return isSet
}

// ParquetLimits returns the values of a type that a [BulkParquet] can't hold.
func ParquetLimits(t *table.Type) table.Limits {
	limits := table.Limits{OnlyFiniteDates: true, JSON: JSONLimits}
	limits.OnlyMicroseconds = t.Contains((*table.Type).IsInstantText) && !hasNanoseconds(t)
	if t.Contains(func(t *table.Type) bool { return t.Kind == table.Timestamp || t.Kind == table.Instant }) {
		limits.MinYear, limits.MaxYear = FirstYear, LastYear
	}
	return limits
}

func makeDecimal(c *column) (err error) {
	if c.schema.Type() == connectapi.TypeStruct {
		c.kind, c.node = decimalTextKind, parquet.String()
		return nil
	}

	if c.scale, err = c.schema.Scale(); err != nil {
		return fmt.Errorf("field %s: %w", c.name, err)
	}
	c.precision = maxPrecision
	if text, isSet := c.schema.Parameter("connect.decimal.precision"); isSet {
		if c.precision, err = strconv.Atoi(text); err != nil || c.precision < 1 {
			return fmt.Errorf("field %s: connect.decimal.precision is no number of digits: %q", c.name, text)
		}
	}

	if c.precision > maxPrecision || c.scale < 0 || c.scale > c.precision {
		c.kind, c.node = decimalTextKind, parquet.String()
		return nil
	}

	c.limit = powerOfTen(c.precision)
	switch {
	case c.precision <= 9:
		c.kind, c.limit64, c.node = decimal32Kind, c.limit.Int64(), parquet.Decimal(c.scale, c.precision, parquet.Int32Type)
	case c.precision <= 18:
		c.kind, c.limit64, c.node = decimal64Kind, c.limit.Int64(), parquet.Decimal(c.scale, c.precision, parquet.Int64Type)
	default:
		c.kind, c.node = decimal128Kind, parquet.Decimal(c.scale, c.precision, parquet.FixedLenByteArrayType(16))
	}
	return nil
}

func powerOfTen(exponent int) *big.Int {
	return new(big.Int).Exp(big.NewInt(10), big.NewInt(int64(exponent)), nil)
}

// IsTimeOfDay reports whether a type is a time that stays within a day, unlike that of MySQL.
func IsTimeOfDay(t *table.Type) bool {
	_, isBeyondDay := t.Schema.Parameter(table.BeyondDayParameter)
	return t.Kind == table.Time && !isBeyondDay
}
