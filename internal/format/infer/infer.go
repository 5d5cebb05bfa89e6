// Package infer finds schemas for JSON values that have none, so that sinks can store them in columns.
//
// An object becomes a struct with its members in the order of their names. A whole number is an int64, and any other
// number a float64. Everything within an object or an array is optional. A null, an empty array and an empty object say
// nothing about their type, so members with such a value are left out. A sink whose columns exist already can
// keep the empty ones: see [Converter.KeepsEmpty].
package infer

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"hash/maphash"
	"maps"
	"slices"
	"strconv"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
)

// maxSchemas bounds the schemas that a Converter remembers.
const maxSchemas = 1024

// Converter gives JSON values a schema. Values of the same shape get the same *Schema, so callers can cache by it.
// The zero value is ready to use. It is not safe for concurrent use.
type Converter struct {
	// KeepsEmpty makes Convert keep arrays and objects that have nothing but nulls and empty values. [IsUntyped] tells
	// their schemas from others.
	KeepsEmpty bool

	// KeepsNulls makes Convert keep members that are null, with a schema for which [IsUntyped] is true. That is for keys: one
	// without such a member would be another key.
	KeepsNulls bool

	schemas map[uint64][]knownShape // by the hash of the shape
	seed    maphash.Seed
	encoded []byte
}

type knownShape struct {
	shape  *shape
	schema *connectapi.Schema
}

// Convert returns a value that has a schema. A value that has one already, or is null, is returned as it is. If nothing
// is known of the value's type, the result is null. The result is valid until the next call.
func (c *Converter) Convert(v connectapi.Value) (connectapi.Value, error) {
	if v.Schema() != nil || v.IsNull() {
		return v, nil
	}

	decoder := json.NewDecoder(bytes.NewReader(v.Encoded()))
	decoder.UseNumber()
	var decoded any
	if err := decoder.Decode(&decoded); err != nil {
		return connectapi.Value{}, fmt.Errorf("reading a value without a schema as JSON: %w", err)
	}

	s, err := c.shapeOf(decoded, 0)
	if err != nil || s == nil {
		return connectapi.Value{}, err
	}
	schema, err := c.schemaOf(s)
	if err != nil {
		return connectapi.Value{}, err
	}

	if text, isText := decoded.(string); isText { // a whole string has no length before it
		return connectapi.NewValue(schema, append([]byte{}, text...)), nil
	}
	if c.encoded, err = s.append(c.encoded[:0], decoded); err != nil {
		return connectapi.Value{}, err
	}
	return connectapi.NewValue(schema, c.encoded), nil
}

func (c *Converter) schemaOf(s *shape) (*connectapi.Schema, error) {
	if c.schemas == nil || len(c.schemas) >= maxSchemas {
		c.schemas, c.seed = map[uint64][]knownShape{}, maphash.MakeSeed()
	}

	var hash maphash.Hash
	hash.SetSeed(c.seed)
	s.writeTo(&hash)
	for _, known := range c.schemas[hash.Sum64()] {
		if known.shape.equals(s) {
			return known.schema, nil
		}
	}

	schema, err := s.schema()
	if err != nil {
		return nil, fmt.Errorf("making a schema for a JSON value: %w", err)
	}
	c.schemas[hash.Sum64()] = append(c.schemas[hash.Sum64()], knownShape{s, schema})
	return schema, nil
}

// shape is the type of a JSON value. A nil *shape is that of a value whose type is not known.
type shape struct {
	typ     connectapi.Type
	element *shape   // of an array
	members []member // of an object, sorted by name
}

type member struct {
	name  string
	shape *shape
}

var (
	booleanShape = &shape{typ: connectapi.TypeBoolean}
	integerShape = &shape{typ: connectapi.TypeInt64}
	floatShape   = &shape{typ: connectapi.TypeFloat64}
	stringShape  = &shape{typ: connectapi.TypeString}
)

func (c *Converter) shapeOf(value any, depth int) (*shape, error) {
	if depth >= connectapi.MaxSchemaDepth {
		return nil, fmt.Errorf("a JSON value is nested more than %d levels deep", connectapi.MaxSchemaDepth)
	}

	switch v := value.(type) {
	case bool:
		return booleanShape, nil
	case string:
		return stringShape, nil
	case json.Number:
		if strings.ContainsAny(string(v), ".eE") {
			return floatShape, nil
		}
		return integerShape, nil
	case []any:
		return c.shapeOfArray(v, depth)
	case map[string]any:
		return c.shapeOfObject(v, depth)
	}
	return nil, nil
}

func (c *Converter) shapeOfArray(elements []any, depth int) (*shape, error) {
	var all *shape
	for _, element := range elements {
		s, err := c.shapeOf(element, depth+1)
		if err != nil {
			return nil, err
		}
		if all, err = merge(all, s); err != nil {
			return nil, err
		}
	}

	if all == nil && !c.KeepsEmpty {
		return nil, nil
	}
	return &shape{typ: connectapi.TypeArray, element: all}, nil
}

func (c *Converter) shapeOfObject(object map[string]any, depth int) (*shape, error) {
	var members []member
	for _, name := range slices.Sorted(maps.Keys(object)) {
		s, err := c.shapeOf(object[name], depth+1)
		if err != nil {
			return nil, fmt.Errorf("member %.100q: %w", name, err)
		}
		if s != nil || c.KeepsNulls && object[name] == nil {
			members = append(members, member{name, s})
		}
	}

	if members == nil && !c.KeepsEmpty {
		return nil, nil
	}
	return &shape{typ: connectapi.TypeStruct, members: members}, nil
}

// merge returns a shape that holds the values of both.
func merge(a, b *shape) (*shape, error) {
	switch {
	case a == nil:
		return b, nil
	case b == nil || a.equals(b):
		return a, nil
	case a.isNumber() && b.isNumber():
		return floatShape, nil
	case a.typ != b.typ:
		return nil, fmt.Errorf("an array has elements of the types %s and %s, which no column can hold together. "+
			"Give the records a schema, or remove the member with the transform ReplaceField", a.typ, b.typ)
	case a.typ == connectapi.TypeArray:
		element, err := merge(a.element, b.element)
		return &shape{typ: a.typ, element: element}, err
	}

	members := slices.Clone(a.members)
	for _, m := range b.members {
		i, isFound := slices.BinarySearchFunc(members, m.name, func(m member, name string) int {
			return strings.Compare(m.name, name)
		})
		if !isFound {
			members = slices.Insert(members, i, m)
			continue
		}

		var err error
		if members[i].shape, err = merge(members[i].shape, m.shape); err != nil {
			return nil, fmt.Errorf("member %.100q: %w", m.name, err)
		}
	}
	return &shape{typ: a.typ, members: members}, nil
}

func (s *shape) isNumber() bool {
	return s == integerShape || s == floatShape
}

func (s *shape) equals(other *shape) bool {
	if s == nil || other == nil || s == other {
		return s == other
	}
	return s.typ == other.typ && s.element.equals(other.element) &&
		slices.EqualFunc(s.members, other.members, func(a, b member) bool {
			return a.name == b.name && a.shape.equals(b.shape)
		})
}

func (s *shape) writeTo(hash *maphash.Hash) {
	if s == nil {
		return
	}

	_ = hash.WriteByte(byte(s.typ))
	s.element.writeTo(hash)
	for _, m := range s.members {
		_, _ = hash.WriteString(m.name)
		m.shape.writeTo(hash)
	}
}

// untypedName is the name of the schemas that IsUntyped reports.
const untypedName = "penstock.Untyped"

// IsUntyped reports whether a schema is that of a value such as [], [null] or {"a":{}}, for which no column can be made. If
// it is neither an array nor a struct, its values are null and its type means nothing.
func IsUntyped(s *connectapi.Schema) bool {
	return s.Name() == untypedName
}

func (s *shape) isUntyped() bool {
	switch {
	case s == nil:
		return true
	case s.typ == connectapi.TypeArray:
		return s.element.isUntyped()
	}
	return s.typ == connectapi.TypeStruct && !slices.ContainsFunc(s.members, func(m member) bool { return !m.shape.isUntyped() })
}

func (s *shape) schema() (*connectapi.Schema, error) {
	if s == nil {
		return connectapi.NewSchema(connectapi.TypeBoolean).Name(untypedName).Optional().Build()
	}

	var name string
	if s.isUntyped() {
		name = untypedName
	}

	switch s.typ {
	case connectapi.TypeArray:
		element, err := s.element.schema()
		if err != nil {
			return nil, err
		}
		return connectapi.NewArray(element).Name(name).Optional().Build()

	case connectapi.TypeStruct:
		builder := connectapi.NewStruct(name).Optional()
		for _, m := range s.members {
			field, err := m.shape.schema()
			if err != nil {
				return nil, err
			}
			builder.Field(m.name, field)
		}
		return builder.Build()
	}
	return connectapi.NewSchema(s.typ).Optional().Build()
}

// append encodes a value of this shape that is not null.
func (s *shape) append(dst []byte, value any) (_ []byte, err error) {
	switch v := value.(type) {
	case bool:
		return connectapi.AppendBool(dst, v), nil
	case string:
		return connectapi.AppendString(dst, v), nil
	case json.Number:
		return s.appendNumber(dst, string(v))

	case []any:
		if len(v) > 0 {
			dst = connectapi.AppendBlock(dst, len(v))
		}
		for _, element := range v {
			if dst, err = s.element.appendOptional(dst, element); err != nil {
				return nil, err
			}
		}
		return connectapi.AppendEnd(dst), nil

	case map[string]any:
		for _, m := range s.members {
			if dst, err = m.shape.appendOptional(dst, v[m.name]); err != nil {
				return nil, fmt.Errorf("member %.100q: %w", m.name, err)
			}
		}
	}
	return dst, nil
}

func (s *shape) appendOptional(dst []byte, value any) ([]byte, error) {
	if value == nil {
		return connectapi.AppendNull(dst), nil
	}

	_, isArray := value.([]any)
	_, isObject := value.(map[string]any)
	// An empty array or object has no shape, so it may stand beside values of another type.
	isMisplaced := isArray != (s.typ == connectapi.TypeArray) || isObject != (s.typ == connectapi.TypeStruct)
	if isMisplaced {
		return nil, fmt.Errorf("an array has elements of type %s beside empty ones of another type. "+
			"Give the records a schema, or remove the member with the transform ReplaceField", s.typ)
	}
	return s.append(connectapi.AppendNotNull(dst), value)
}

// maxExactInteger is the largest number up to which a float64 holds all integers.
const maxExactInteger = 1 << 53

var (
	errNumberTooLarge = errors.New("a number is too large to be stored exactly. Write it as a string, or give the records a schema")
	errNumberTooSmall = errors.New("a number is so small that it would be stored as 0. Write it as a string")
)

func (s *shape) appendNumber(dst []byte, text string) ([]byte, error) {
	if strings.ContainsAny(text, ".eE") {
		f, err := strconv.ParseFloat(text, 64)
		if err != nil {
			return nil, errNumberTooLarge
		}
		if f == 0 && !isZero(text) {
			return nil, errNumberTooSmall
		}
		return connectapi.AppendFloat64(dst, f), nil
	}

	n, err := strconv.ParseInt(text, 10, 64)
	switch {
	case err == nil && s == integerShape:
		return connectapi.AppendInt(dst, n), nil
	case err == nil && -maxExactInteger <= n && n <= maxExactInteger:
		return connectapi.AppendFloat64(dst, float64(n)), nil
	}
	return nil, errNumberTooLarge
}

// isZero reports whether a JSON number has only zeros before its exponent.
func isZero(text string) bool {
	rest := strings.TrimLeft(text, "-0.")
	return rest == "" || rest[0] == 'e' || rest[0] == 'E'
}
