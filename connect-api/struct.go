package connectapi

import (
	"fmt"
	"maps"
	"reflect"
	"slices"
)

// Struct is a decoded value of a struct schema. It is not safe for concurrent use while it is changed.
type Struct struct {
	schema *Schema
	values []any // of the fields, in their order
}

// NewStructValue returns a struct whose fields are all null.
func NewStructValue(s *Schema) *Struct {
	return &Struct{schema: s, values: make([]any, len(s.fields))}
}

// Schema returns the schema of the struct.
func (v *Struct) Schema() *Schema {
	return v.schema
}

// Len returns the number of fields.
func (v *Struct) Len() int {
	return len(v.values)
}

// At returns the value of the field with the index.
func (v *Struct) At(index int) any {
	return v.values[index]
}

// SetAt sets the value of the field with the index. Whether it fits the schema is checked when the struct is encoded.
func (v *Struct) SetAt(index int, value any) {
	v.values[index] = value
}

// Get returns the value of the field with the name. For a field that is null it returns the default of the
// field's schema, and nil if there is no such field.
func (v *Struct) Get(name string) any {
	i, ok := v.schema.lookup(name)
	if !ok {
		return nil
	}
	if v.values[i] == nil {
		return v.schema.fields[i].Schema.Default()
	}
	return v.values[i]
}

// Put sets the value of the field with the name. Whether it fits the schema is checked when the struct is encoded.
func (v *Struct) Put(name string, value any) error {
	i, ok := v.schema.lookup(name)
	if !ok {
		return fmt.Errorf("%s has no field %q", v.schema, name)
	}
	v.values[i] = value
	return nil
}

// Equal reports whether two structs have equal schemas and values.
func (v *Struct) Equal(o *Struct) bool {
	if v == nil || o == nil {
		return v == o
	}
	return v.schema.Equal(o.schema) && slices.EqualFunc(v.values, o.values, EqualValues)
}

// EqualValues reports whether two decoded values are equal, with all that they contain. Numbers of different
// types are not equal.
func EqualValues(a, b any) bool {
	switch a := a.(type) {
	case *Struct:
		b, ok := b.(*Struct)
		return ok && a.Equal(b)
	case []any:
		b, ok := b.([]any)
		return ok && slices.EqualFunc(a, b, EqualValues)
	case map[string]any:
		b, ok := b.(map[string]any)
		return ok && maps.EqualFunc(a, b, EqualValues)
	case map[any]any:
		b, ok := b.(map[any]any)
		return ok && maps.EqualFunc(a, b, EqualValues)
	case Decimal:
		b, ok := b.(Decimal)
		return ok && a.Scale == b.Scale && a.unscaled().Cmp(b.unscaled()) == 0
	}
	return reflect.DeepEqual(a, b)
}
