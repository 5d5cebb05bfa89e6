package connectapi

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"hash/fnv"
	"maps"
	"slices"
)

// Builder makes a [Schema]. Its methods return the builder, so that calls can be chained. Mistakes are
// returned by Build.
type Builder struct {
	schema       Schema
	paramIndex   map[string]int // by key
	defaultValue any
	err          error // the first mistake
}

// NewSchema returns a builder for a schema of a primitive type.
func NewSchema(t Type) *Builder {
	b := &Builder{schema: Schema{typ: t}}
	if t > TypeStruct {
		b.fail("no such type: %d", t)
	}
	return b
}

// NewStruct returns a builder for a struct, to which fields are added with Field. The name may be empty.
func NewStruct(name string) *Builder {
	return &Builder{schema: Schema{typ: TypeStruct, name: name}}
}

// NewArray returns a builder for an array.
func NewArray(elem *Schema) *Builder {
	return &Builder{schema: Schema{typ: TypeArray, elem: elem}}
}

// NewMap returns a builder for a map.
func NewMap(keys, values *Schema) *Builder {
	return &Builder{schema: Schema{typ: TypeMap, keys: keys, elem: values}}
}

// Builder returns a builder for a schema that begins as a copy of s.
func (s *Schema) Builder() *Builder {
	b := &Builder{
		schema: Schema{
			typ:      s.typ,
			optional: s.optional,
			name:     s.name,
			version:  s.version,
			doc:      s.doc,
			fields:   slices.Clone(s.fields),
			keys:     s.keys,
			elem:     s.elem,
		},
		defaultValue: s.Default(),
	}
	for _, p := range s.params {
		b.Parameter(p.Key, p.Value)
	}
	return b
}

// AsOptional returns the same schema, but one that allows null.
func (s *Schema) AsOptional() *Schema {
	if s.optional {
		return s
	}
	return s.withOptional(true)
}

// AsRequired returns the same schema, but one that does not allow null.
func (s *Schema) AsRequired() *Schema {
	if !s.optional {
		return s
	}
	return s.withOptional(false)
}

// withOptional returns a copy of s that shares its fields and its default, whose encoding stays the same.
func (s *Schema) withOptional(isOptional bool) *Schema {
	c := *s
	c.optional = isOptional
	c.minSize = c.computeMinSize()
	c.skipSteps, c.fieldSteps = nil, nil
	c.addSkipSteps()
	c.fingerprint = c.hash()
	return &c
}

func (b *Builder) fail(format string, args ...any) {
	if b.err == nil {
		b.err = fmt.Errorf("building schema %q: "+format, append([]any{b.schema.name}, args...)...)
	}
}

// Optional allows null.
func (b *Builder) Optional() *Builder {
	b.schema.optional = true
	return b
}

// Required forbids null, which is the default.
func (b *Builder) Required() *Builder {
	b.schema.optional = false
	return b
}

// Name sets the name of the schema.
func (b *Builder) Name(name string) *Builder {
	b.schema.name = name
	return b
}

// Version sets the version of the schema. 0 is no version.
func (b *Builder) Version(version int32) *Builder {
	b.schema.version = version
	return b
}

// Doc sets the documentation of the schema.
func (b *Builder) Doc(doc string) *Builder {
	b.schema.doc = doc
	return b
}

// Parameter sets a parameter of the schema. Parameters keep the order in which they were first set.
func (b *Builder) Parameter(key, value string) *Builder {
	if i, isSet := b.paramIndex[key]; isSet {
		b.schema.params[i].Value = value
		return b
	}

	if b.paramIndex == nil {
		b.paramIndex = map[string]int{}
	}
	b.paramIndex[key] = len(b.schema.params)
	b.schema.params = append(b.schema.params, Parameter{key, value})
	return b
}

// Parameters sets several parameters, in the order of their keys.
func (b *Builder) Parameters(values map[string]string) *Builder {
	for _, key := range slices.Sorted(maps.Keys(values)) {
		b.Parameter(key, values[key])
	}
	return b
}

// Default sets the default value. Nil is no default.
func (b *Builder) Default(value any) *Builder {
	b.defaultValue = value
	return b
}

// Field adds a field to a struct.
func (b *Builder) Field(name string, s *Schema) *Builder {
	switch {
	case b.schema.typ != TypeStruct:
		b.fail("field %q added to %s", name, b.schema.typ)
	case s == nil:
		b.fail("field %q has no schema", name)
	case name == "":
		b.fail("a field without a name")
	}
	b.schema.fields = append(b.schema.fields, Field{Name: name, Index: len(b.schema.fields), Schema: s})
	return b
}

// Build returns the schema, or the first mistake that was made. A schema above [MaxSchemaSize] is one.
func (b *Builder) Build() (*Schema, error) {
	s := b.schema // a copy, since the builder can be used again
	s.fields = slices.Clone(s.fields)
	s.params = slices.Clone(s.params)

	b.checkElements(&s)
	b.indexFields(&s)
	if s.depth > MaxSchemaDepth {
		b.fail("nested deeper than %d", MaxSchemaDepth)
	}
	if b.err != nil {
		return nil, b.err
	}
	s.minSize = s.computeMinSize()
	s.skipSteps, s.fieldSteps = nil, nil // of the schema that the builder comes from
	s.addSkipSteps()
	if err := s.setMemorySize(); err != nil {
		return nil, err
	}

	if b.defaultValue != nil {
		encoded, err := Append([]byte{}, &s, b.defaultValue)
		if err != nil {
			return nil, fmt.Errorf("building schema %q: default: %w", s.name, err)
		}
		s.defaultValue = encoded
		if err := s.setMemorySize(); err != nil {
			return nil, err
		}
	}
	s.fingerprint = s.hash()
	return &s, nil
}

// setMemorySize returns an error if the schema is too large.
func (s *Schema) setMemorySize() error {
	if s.memorySize = s.computeMemorySize(); s.memorySize > MaxSchemaSize {
		return fmt.Errorf("building schema %.200q: it takes more than %d MiB if each part counts as often as it is used; "+
			"use fewer fields or smaller defaults", s.name, MaxSchemaSize>>20)
	}
	return nil
}

// BuildWithDefault is like Build, for a default value that is already encoded. Nil is no default.
func (b *Builder) BuildWithDefault(encoded []byte) (*Schema, error) {
	b.defaultValue = nil
	s, err := b.Build()
	if err != nil || encoded == nil {
		return s, err
	}
	if _, err := DecodeBytes(s, encoded); err != nil {
		return nil, fmt.Errorf("building schema %q: default: %w", s.name, err)
	}
	s.defaultValue = append([]byte{}, encoded...)
	if err := s.setMemorySize(); err != nil {
		return nil, err
	}
	s.fingerprint = s.hash()
	return s, nil
}

// MustBuild is like Build, but panics after a mistake. It is meant for schemas that are variables of a package.
func (b *Builder) MustBuild() *Schema {
	s, err := b.Build()
	if err != nil {
		panic(err)
	}
	return s
}

// checkElements checks the schemas of an array's elements, or of a map's keys and values, and sets the depth.
func (b *Builder) checkElements(s *Schema) {
	if s.typ != TypeArray && s.typ != TypeMap {
		return
	}
	if s.elem == nil || s.typ == TypeMap && s.keys == nil {
		b.fail("%s without a schema for what it holds", s.typ)
		return
	}
	s.depth = s.elem.depth + 1
	if s.keys != nil {
		s.depth = max(s.depth, s.keys.depth+1)
	}
}

// minIndexedFields is the number of fields from which a struct has a map of their names. With fewer fields,
// comparing the names is as fast.
const minIndexedFields = 9

// indexFields checks the names of a struct's fields, and sets the index and the depth.
func (b *Builder) indexFields(s *Schema) {
	if s.typ != TypeStruct {
		return
	}
	index := make(map[string]int, len(s.fields))
	for i, f := range s.fields {
		if _, isUsed := index[f.Name]; isUsed {
			b.fail("two fields named %q", f.Name)
		}
		index[f.Name] = i
		if f.Schema != nil {
			s.depth = max(s.depth, f.Schema.depth+1)
		}
	}
	if len(s.fields) >= minIndexedFields {
		s.index = index
	}
}

// computeMinSize returns the fewest bytes that a value takes within another one.
func (s *Schema) computeMinSize() int {
	if s.optional {
		return 1
	}
	switch s.typ {
	case TypeFloat32:
		return 4
	case TypeFloat64:
		return 8
	case TypeStruct:
		size := 0
		for i := range s.fields {
			size = min(size+s.fields[i].Schema.minSize, 1<<30) // nested structs could overflow it
		}
		return size
	}
	return 1
}

// hash returns the fingerprint. It covers everything that Equal compares. Schemas within this one are
// represented by their own fingerprints.
func (s *Schema) hash() uint64 {
	h := fnv.New64a()
	var buffer [8]byte
	addNumber := func(n uint64) {
		binary.LittleEndian.PutUint64(buffer[:], n)
		h.Write(buffer[:])
	}
	addText := func(text string) {
		addNumber(uint64(len(text)))
		h.Write([]byte(text))
	}

	addNumber(uint64(s.typ))
	if s.optional {
		addNumber(1)
	}
	addText(s.name)
	addNumber(uint64(uint32(s.version)))
	addText(s.doc)
	for _, p := range sortedByKey(s.params) {
		addText(p.Key)
		addText(p.Value)
	}
	addNumber(uint64(len(s.params)))
	if s.defaultValue != nil {
		addText(string(s.defaultValue))
	}
	for _, f := range s.fields {
		addText(f.Name)
		addNumber(f.Schema.fingerprint)
	}
	addNumber(s.keys.Fingerprint())
	addNumber(s.elem.Fingerprint())
	return cmp.Or(h.Sum64(), 1) // 0 stands for no schema
}

// Schemas of the primitive types.
var (
	Int8Schema    = NewSchema(TypeInt8).MustBuild()
	Int16Schema   = NewSchema(TypeInt16).MustBuild()
	Int32Schema   = NewSchema(TypeInt32).MustBuild()
	Int64Schema   = NewSchema(TypeInt64).MustBuild()
	Float32Schema = NewSchema(TypeFloat32).MustBuild()
	Float64Schema = NewSchema(TypeFloat64).MustBuild()
	BooleanSchema = NewSchema(TypeBoolean).MustBuild()
	StringSchema  = NewSchema(TypeString).MustBuild()
	BytesSchema   = NewSchema(TypeBytes).MustBuild()
)

// Schemas of the primitive types that allow null.
var (
	OptionalInt8Schema    = Int8Schema.AsOptional()
	OptionalInt16Schema   = Int16Schema.AsOptional()
	OptionalInt32Schema   = Int32Schema.AsOptional()
	OptionalInt64Schema   = Int64Schema.AsOptional()
	OptionalFloat32Schema = Float32Schema.AsOptional()
	OptionalFloat64Schema = Float64Schema.AsOptional()
	OptionalBooleanSchema = BooleanSchema.AsOptional()
	OptionalStringSchema  = StringSchema.AsOptional()
	OptionalBytesSchema   = BytesSchema.AsOptional()
)
