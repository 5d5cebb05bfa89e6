package table

import (
	"slices"
	"strconv"
	"strings"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/format/infer"
)

// Kind is what the values of a [Type] mean. Later releases may add kinds, so a sink stores one that it does not know as
// its text, see [Type.AppendText].
type Kind uint8

// The kinds of types.
const (
	Untyped Kind = iota // a null or an empty value in JSON without a schema, for which no column can be made
	Bool
	Int8
	Int16
	Int32
	Int64
	Float32
	Float64
	Decimal
	String
	Bytes
	Bits // the lowest byte is first
	UUID
	JSON
	XML
	Enum
	Date
	Time      // a time of day. That of MySQL may be negative, or longer than a day
	ZonedTime // a time of day with an offset, as text
	Timestamp // a date and a time in no zone
	Instant   // a point in time
	Duration
	Interval // months, days and a time, as text in the form of ISO 8601
	Geometry
	Array
	Map
	Struct
)

var kindNames = [...]string{
	"untyped", "boolean", "int8", "int16", "int32", "int64", "float32", "float64", "decimal", "string", "bytes", "bits",
	"uuid", "json", "xml", "enum", "date", "time", "zoned time", "timestamp", "instant", "duration", "interval", "geometry",
	"array", "map", "struct",
}

// String returns the name of the kind, such as "decimal".
func (k Kind) String() string {
	if int(k) < len(kindNames) {
		return kindNames[k]
	}
	return "unknown"
}

// IsInteger reports whether the kind is an integer of any size.
func (k Kind) IsInteger() bool { return Int8 <= k && k <= Int64 }

// IsNumber reports whether the kind is an integer, a float or a decimal.
func (k Kind) IsNumber() bool { return Int8 <= k && k <= Decimal }

// HasDate reports whether the kind is Date, Timestamp or Instant.
func (k Kind) HasDate() bool { return k == Date || k == Timestamp || k == Instant }

// Type is the type of a column. It must not be changed.
type Type struct {
	Kind   Kind
	Schema *connectapi.Schema // how the values are encoded

	// Unit is that of a date, a time or a duration which is encoded as an integer. It is 0 for one in text or in a struct.
	Unit time.Duration

	// These are for a Decimal. Without HasScale each value has its own.
	Precision int // 0: unknown
	Scale     int
	HasScale  bool

	Length     int  // of Bits; 0: unknown
	IsUnsigned bool // an Int64 whose negative values stand for those from 2^63 on
	IsPoint    bool // a Geometry with the fields x and y

	Fields []Field // of a Struct, and of any other kind that is encoded as one
	Key    *Type   // of a Map
	Elem   *Type   // of an Array, or the values of a Map

	// Details are those that the type's texts have in a scan. See [Type.WithDetails].
	Details Details

	infinity, negativeInfinity int64 // see IsInfinite
}

// Field is a field of a struct.
type Field struct {
	Name string
	Type *Type
}

const day = 24 * time.Hour

// logicalType is a schema whose name gives it a meaning.
type logicalType struct {
	physical connectapi.Type
	kind     Kind
	unit     time.Duration
}

const (
	debeziumTime = "io.debezium.time."
	debeziumData = "io.debezium.data."
)

var logicalTypes = map[string]logicalType{
	connectapi.DecimalName:   {connectapi.TypeBytes, Decimal, 0},
	connectapi.DateName:      {connectapi.TypeInt32, Date, day},
	connectapi.TimeName:      {connectapi.TypeInt32, Time, time.Millisecond},
	connectapi.TimestampName: {connectapi.TypeInt64, Instant, time.Millisecond},

	debeziumTime + "Date":                     {connectapi.TypeInt32, Date, day},
	debeziumTime + "IsoDate":                  {connectapi.TypeString, Date, 0},
	debeziumTime + "StructuredDate":           {connectapi.TypeStruct, Date, 0},
	debeziumTime + "Time":                     {connectapi.TypeInt32, Time, time.Millisecond},
	debeziumTime + "MicroTime":                {connectapi.TypeInt64, Time, time.Microsecond},
	debeziumTime + "NanoTime":                 {connectapi.TypeInt64, Time, time.Nanosecond},
	debeziumTime + "IsoTime":                  {connectapi.TypeString, Time, 0},
	debeziumTime + "ZonedTime":                {connectapi.TypeString, ZonedTime, 0},
	debeziumTime + "Timestamp":                {connectapi.TypeInt64, Timestamp, time.Millisecond},
	debeziumTime + "MicroTimestamp":           {connectapi.TypeInt64, Timestamp, time.Microsecond},
	debeziumTime + "NanoTimestamp":            {connectapi.TypeInt64, Timestamp, time.Nanosecond},
	debeziumTime + "IsoTimestamp":             {connectapi.TypeString, Timestamp, 0},
	debeziumTime + "StructuredTimestamp":      {connectapi.TypeStruct, Timestamp, 0},
	debeziumTime + "ZonedTimestamp":           {connectapi.TypeString, Instant, 0},
	debeziumTime + "StructuredZonedTimestamp": {connectapi.TypeStruct, Instant, 0},
	debeziumTime + "MicroDuration":            {connectapi.TypeInt64, Duration, time.Microsecond},
	debeziumTime + "StructuredDuration":       {connectapi.TypeStruct, Duration, 0},
	debeziumTime + "Interval":                 {connectapi.TypeString, Interval, 0},

	debeziumData + "VariableScaleDecimal": {connectapi.TypeStruct, Decimal, 0},
	debeziumData + "Bits":                 {connectapi.TypeBytes, Bits, 0},
	debeziumData + "Json":                 {connectapi.TypeString, JSON, 0},
	debeziumData + "Uuid":                 {connectapi.TypeString, UUID, 0},
	debeziumData + "Xml":                  {connectapi.TypeString, XML, 0},
	debeziumData + "Enum":                 {connectapi.TypeString, Enum, 0},
	debeziumData + "geometry.Point":       {connectapi.TypeStruct, Geometry, 0},
	debeziumData + "geometry.Geometry":    {connectapi.TypeStruct, Geometry, 0},
	debeziumData + "geometry.Geography":   {connectapi.TypeStruct, Geometry, 0},

	jsonNullName:    {connectapi.TypeString, Untyped, 0},
	jsonIntegerName: {connectapi.TypeString, Decimal, 0},
	jsonNumberName:  {connectapi.TypeString, Float64, 0},
	jsonArrayName:   {connectapi.TypeString, JSON, 0},
	jsonObjectName:  {connectapi.TypeString, JSON, 0},
}

var physicalKinds = map[connectapi.Type]Kind{
	connectapi.TypeBoolean: Bool,
	connectapi.TypeInt8:    Int8,
	connectapi.TypeInt16:   Int16,
	connectapi.TypeInt32:   Int32,
	connectapi.TypeInt64:   Int64,
	connectapi.TypeFloat32: Float32,
	connectapi.TypeFloat64: Float64,
	connectapi.TypeString:  String,
	connectapi.TypeBytes:   Bytes,
	connectapi.TypeArray:   Array,
	connectapi.TypeMap:     Map,
	connectapi.TypeStruct:  Struct,
}

// TypeOf returns the type of a schema. It allocates, so callers keep the result with the schema. A schema that has the name of
// a logical type, but not its form, gets the kind of its form.
func TypeOf(s *connectapi.Schema) *Type {
	t := PhysicalTypeOf(s)
	if infer.IsUntyped(s) {
		t.Kind = Untyped
		return t
	}

	t.IsUnsigned = t.Kind == Int64 && strings.HasPrefix(t.SourceType(), "BIGINT UNSIGNED")
	logical, isLogical := logicalTypes[s.Name()]
	if !isLogical || logical.physical != s.Type() || !hasFieldsOf(logical.kind, s) {
		return t
	}

	t.Kind, t.Unit = logical.kind, logical.unit
	switch {
	case t.Kind == Decimal && s.Type() == connectapi.TypeBytes:
		scale, err := s.Scale() // an error is returned when a value is read
		t.Precision, t.Scale, t.HasScale = numberIn(s, "connect.decimal.precision"), scale, err == nil
	case t.Kind == Bits:
		t.Length = numberIn(s, "length")
	case t.Kind == Geometry:
		t.IsPoint = s.Name() == debeziumData+"geometry.Point"
	case t.Kind.HasDate() && t.Unit > 0:
		t.infinity, t.negativeInfinity = infinitiesIn(t.Unit)
	}
	return t
}

// PhysicalTypeOf returns the type of a schema without regard to its name. The types within it are those of [TypeOf]. It
// is for a column that already has the plain form, such as a struct for a decimal.
func PhysicalTypeOf(s *connectapi.Schema) *Type {
	t := &Type{Kind: physicalKinds[s.Type()], Schema: s}
	switch t.Kind {
	case Array:
		t.Elem = TypeOf(s.Elem())
	case Map:
		t.Key, t.Elem = TypeOf(s.Keys()), TypeOf(s.Elem())
	case Struct:
		for _, f := range s.Fields() {
			t.Fields = append(t.Fields, Field{f.Name, TypeOf(f.Schema)})
		}
	}
	return t
}

// hasFieldsOf reports whether a struct has the fields from which values of a kind are read. It is true for other schemas.
func hasFieldsOf(kind Kind, s *connectapi.Schema) bool {
	has := func(name string, want connectapi.Type) bool {
		f, exists := s.Field(name)
		return exists && f.Schema.Type() == want
	}

	switch {
	case s.Type() != connectapi.TypeStruct:
		return true
	case kind == Decimal:
		return has("scale", connectapi.TypeInt32) && has("value", connectapi.TypeBytes)
	case kind == Geometry:
		return has("wkb", connectapi.TypeBytes)
	case kind == Duration:
		return has("hours", connectapi.TypeInt32)
	}
	return has("year", connectapi.TypeInt32)
}

// numberIn returns a parameter of a schema, or 0.
func numberIn(s *connectapi.Schema, parameter string) int {
	text, _ := s.Parameter(parameter)
	n, _ := strconv.Atoi(text)
	return n
}

// BeyondDayParameter is set in the schema of a Time whose values may be negative, or longer than a day. Debezium's events lack it.
const BeyondDayParameter = "penstock.beyond.day"

// Files declare no types, or wider ones than their values need. These parameters of a schema say what a source has found in
// all values of a column. Only targets that lack the declared type heed them.
const (
	// DigitsParameter is set in the schema of a Decimal, to FewDigits or ManyDigits.
	DigitsParameter = "penstock.digits"
	FewDigits       = "few"  // no value has more than DoubleDigits significant digits
	ManyDigits      = "many" // some value may have more

	// NanosecondsParameter is set in the schema of an Instant in text if some values are finer than microseconds, and 64 bits
	// can count the nanoseconds of all.
	NanosecondsParameter = "penstock.nanoseconds"
)

// DoubleDigits is the number of significant digits that a float of 64 bits always keeps.
const DoubleDigits = 15

// FitsDouble reports whether the type is a Decimal whose values all come back unchanged from a float of 64 bits.
func (t *Type) FitsDouble() bool {
	digits, _ := t.Schema.Parameter(DigitsParameter)
	return t.Kind == Decimal && (digits == FewDigits || 0 < t.Precision && t.Precision <= DoubleDigits)
}

// IsInstantText reports whether the values are instants in text, which may have any number of fractional digits.
func (t *Type) IsInstantText() bool { return t.Kind == Instant && t.IsText() }

// SourceType returns the column's type in the source's database in upper case, such as "VARBIT", if the schema has it.
func (t *Type) SourceType() string {
	name, _ := t.Schema.Parameter("__debezium.source.column.type")
	return strings.ToUpper(name)
}

// IsText reports whether the values are encoded as strings.
func (t *Type) IsText() bool { return t.Schema.Type() == connectapi.TypeString }

// IsJSONText reports whether the values are a number, an array or an object of JSON without a schema, as the text that the
// record has. See [FlatJSON].
func (t *Type) IsJSONText() bool {
	return t.IsText() && t.Kind != Untyped && strings.HasPrefix(t.Schema.Name(), jsonNamePrefix)
}

// Contains reports whether match is true for the type, or for one within its arrays, maps and structs.
func (t *Type) Contains(match func(*Type) bool) bool {
	switch {
	case match(t):
		return true
	case t.Kind == Array:
		return t.Elem.Contains(match)
	case t.Kind == Map:
		return t.Key.Contains(match) || t.Elem.Contains(match)
	case t.Kind != Struct:
		return false
	}

	return slices.ContainsFunc(t.Fields, func(f Field) bool { return f.Type.Contains(match) })
}

// String returns the type for users, such as "decimal(10,2)" or "array of date".
func (t *Type) String() string {
	switch {
	case t.Kind == Array:
		return "array of " + t.Elem.String()
	case t.HasScale && t.Precision > 0:
		return "decimal(" + strconv.Itoa(t.Precision) + "," + strconv.Itoa(t.Scale) + ")"
	}
	return t.Kind.String()
}

// HasColumns reports whether a schema is a struct whose fields are columns, and not one value such as a decimal or a point.
func HasColumns(s *connectapi.Schema) bool {
	if s == nil || s.Type() != connectapi.TypeStruct {
		return false
	}
	logical, isLogical := logicalTypes[s.Name()]
	return !isLogical || logical.physical != s.Type() || !hasFieldsOf(logical.kind, s)
}
