package connectapi

import (
	"bytes"
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// Type is the type of a schema. The types are those of Kafka Connect.
type Type uint8

// The order of the types is part of the plugin protocol.
const (
	TypeInt8 Type = iota
	TypeInt16
	TypeInt32
	TypeInt64
	TypeFloat32
	TypeFloat64
	TypeBoolean
	TypeString
	TypeBytes
	TypeArray
	TypeMap
	TypeStruct
)

var typeNames = [...]string{
	"int8", "int16", "int32", "int64", "float32", "float64", "boolean", "string", "bytes", "array", "map", "struct",
}

// String returns Kafka Connect's name of the type in lower case, such as "int32".
func (t Type) String() string {
	if int(t) < len(typeNames) {
		return typeNames[t]
	}
	return "type " + strconv.Itoa(int(t))
}

// Primitive reports whether values of the type contain no other values.
func (t Type) Primitive() bool {
	return t <= TypeBytes
}

// ParseType returns the type with a name that String returns.
func ParseType(name string) (t Type, ok bool) {
	i := slices.Index(typeNames[:], name)
	return Type(max(i, 0)), i >= 0
}

// MaxSchemaDepth is how deep schemas can be nested.
const MaxSchemaDepth = 100

// MaxSchemaSize limits [Schema.MemorySize]. It is enough for about 90,000 fields. A schema that uses its parts
// several times can be small in memory and have billions of fields, so [Builder.Build] refuses it before anything
// walks over them.
const MaxSchemaSize = 32 << 20

// Schema describes values. It never changes (I1), so it is safe for concurrent use. There are schemas for all
// primitive types, such as [Int32Schema] and [OptionalStringSchema]. Others are made with [NewStruct],
// [NewArray], [NewMap], [NewSchema] or [SchemaOf].
//
// A nil *Schema stands for values without a schema, which are JSON.
type Schema struct {
	typ          Type
	optional     bool
	name         string
	version      int32
	doc          string
	params       []Parameter
	defaultValue []byte // encoded; nil: none

	fields []Field
	index  map[string]int // of the fields, by name; nil if there are few
	keys   *Schema        // of a map
	elem   *Schema        // values of a map, or elements of an array

	fingerprint uint64
	minSize     int // fewest bytes that a value takes within another one
	memorySize  int // see MemorySize
	depth       int // how many levels of schemas are within this one

	skipSteps  []skipStep // see followSteps
	fieldSteps []uint32   // of a struct: where the steps of each field begin
}

// Parameter is additional information about a schema, such as the scale of a decimal number.
type Parameter struct{ Key, Value string }

// Field is a field of a struct.
type Field struct {
	Name   string
	Index  int // position in the struct, from 0
	Schema *Schema
}

// Type returns the type of the values.
func (s *Schema) Type() Type {
	return s.typ
}

// Optional reports whether a value may be null.
func (s *Schema) Optional() bool {
	return s.optional
}

// Name returns the name of the schema, which is empty for most. Structs and logical types have names.
func (s *Schema) Name() string {
	return s.name
}

// Version returns the version of the schema, or 0 if it has none.
func (s *Schema) Version() int32 {
	return s.version
}

// Doc returns the documentation of the schema.
func (s *Schema) Doc() string {
	return s.doc
}

// Parameters returns the parameters in the order in which they were set. Callers must not change them.
//
// The order makes no schema different, but converters keep it, as Java's do. It is thus part of the bytes of a key, and
// decides the key's partition.
func (s *Schema) Parameters() []Parameter {
	return s.params
}

// Parameter returns the value of a parameter.
func (s *Schema) Parameter(key string) (value string, ok bool) {
	for _, p := range s.params {
		if p.Key == key {
			return p.Value, true
		}
	}
	return "", false
}

// HasSameParameters reports whether two schemas have the same parameters, in any order.
func (s *Schema) HasSameParameters(o *Schema) bool {
	return slices.Equal(s.params, o.params) || slices.Equal(sortedByKey(s.params), sortedByKey(o.params))
}

func sortedByKey(params []Parameter) []Parameter {
	return slices.SortedFunc(slices.Values(params), func(a, b Parameter) int { return strings.Compare(a.Key, b.Key) })
}

// HasDefault reports whether the schema has a default value other than null.
func (s *Schema) HasDefault() bool {
	return s.defaultValue != nil
}

// EncodedDefault returns the encoded default value, or nil. Callers must not change it.
func (s *Schema) EncodedDefault() []byte {
	return s.defaultValue
}

// Default returns the default value, or nil.
func (s *Schema) Default() any {
	if s.defaultValue == nil {
		return nil
	}
	value, err := DecodeBytes(s, s.defaultValue)
	if err != nil {
		return nil // impossible, since the builder has checked it
	}
	return value
}

// Fields returns the fields of a struct. Callers must not change them.
func (s *Schema) Fields() []Field {
	return s.fields
}

// Field returns the field of a struct with the name.
func (s *Schema) Field(name string) (f Field, ok bool) {
	i, ok := s.lookup(name)
	if !ok {
		return Field{}, false
	}
	return s.fields[i], true
}

// FieldIndex returns the index of a struct's field with the name, or -1 if there is none.
func (s *Schema) FieldIndex(name string) int {
	i, ok := s.lookup(name)
	if !ok {
		return -1
	}
	return i
}

// hasSameFieldNames reports whether the fields of two schemas have the same names in the same order.
func (s *Schema) hasSameFieldNames(other *Schema) bool {
	return slices.EqualFunc(s.fields, other.fields, func(a, b Field) bool { return a.Name == b.Name })
}

func (s *Schema) lookup(name string) (index int, ok bool) {
	if s.index != nil {
		i, ok := s.index[name]
		return i, ok
	}
	for i := range s.fields {
		if s.fields[i].Name == name {
			return i, true
		}
	}
	return 0, false
}

// Keys returns the schema of a map's keys. For other types it returns nil.
func (s *Schema) Keys() *Schema {
	return s.keys
}

// Elem returns the schema of an array's elements or a map's values. For other types it returns nil.
func (s *Schema) Elem() *Schema {
	return s.elem
}

// minElementSize returns the fewest bytes that an element of an array, or an entry of a map, takes. It is
// only 0 if no element takes any.
func (s *Schema) minElementSize() int {
	if s.keys != nil {
		return s.keys.minSize + s.elem.minSize
	}
	return s.elem.minSize
}

// MaxCacheMemory is how many bytes a cache of schemas, or of what is made from them, should keep. Whoever writes to a topic
// chooses the schemas, so a limit on their number is not enough.
const MaxCacheMemory = 64 << 20

// MemorySize returns about how many bytes of memory the schema takes, or 0 for nil. A part that is used several times counts
// each time, since that is what it costs to send or to translate the schema. The limit is [MaxSchemaSize].
func (s *Schema) MemorySize() int {
	if s == nil {
		return 0
	}
	return s.memorySize
}

func (s *Schema) computeMemorySize() int {
	const maxSize = 2 * MaxSchemaSize // so that sums do not overflow

	size := 250 + len(s.name) + len(s.doc) + len(s.defaultValue) + 24*len(s.skipSteps)
	size += s.keys.MemorySize() + s.elem.MemorySize()
	for _, p := range s.params {
		size += 32 + len(p.Key) + len(p.Value)
	}
	for _, f := range s.fields {
		size = min(size+64+len(f.Name)+f.Schema.MemorySize(), maxSize)
	}
	return min(size, maxSize)
}

// Fingerprint returns a hash of the schema, which is a cheap key for caches. Equal schemas have the same
// fingerprint. It is 0 for nil. Another version of Penstock may compute other fingerprints.
func (s *Schema) Fingerprint() uint64 {
	if s == nil {
		return 0
	}
	return s.fingerprint
}

// Equal reports whether two schemas are equal in all respects, including documentation, defaults and
// parameters. That is what Kafka Connect's ConnectSchema.equals does.
func (s *Schema) Equal(o *Schema) bool {
	if s == o {
		return true
	}
	if s == nil || o == nil || s.fingerprint != o.fingerprint {
		return false
	}

	isSameType := s.typ == o.typ && s.optional == o.optional && s.keys.Equal(o.keys) && s.elem.Equal(o.elem)
	isSameText := s.name == o.name && s.version == o.version && s.doc == o.doc && s.HasSameParameters(o)
	isSameDefault := s.HasDefault() == o.HasDefault() && bytes.Equal(s.defaultValue, o.defaultValue)
	return isSameType && isSameText && isSameDefault && slices.EqualFunc(s.fields, o.fields, func(f, g Field) bool {
		return f.Name == g.Name && f.Schema.Equal(g.Schema)
	})
}

// String returns the schema in Kafka Connect's short form, such as "Schema{com.example.Value:struct}".
func (s *Schema) String() string {
	if s == nil {
		return "no schema"
	}
	text := s.typ.String()
	if s.name != "" {
		text = fmt.Sprintf("%.300s:%s", s.name, text) // whoever writes a record chooses the name
	}
	return "Schema{" + text + "}"
}
