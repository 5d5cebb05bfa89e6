package connectapi

import (
	"cmp"
	"fmt"
	"reflect"
	"strings"
	"sync"
	"time"
)

// SchemaOf returns a schema for the values of a Go type, which can then be added to a batch. name is the name
// of the schema.
//
// Structs become structs. A field has the name in its `connect` tag, or else its own; `connect:"-"` leaves it
// out, and with `connect:"name,optional"` its zero value is null. Pointers become optional, slices and arrays
// arrays, maps maps, []byte bytes, and [time.Time] a Timestamp.
func SchemaOf[T any](name string) (*Schema, error) {
	return schemaOfType(reflect.TypeFor[T](), name, 0)
}

var timeType = reflect.TypeFor[time.Time]()

func schemaOfType(t reflect.Type, name string, depth int) (*Schema, error) {
	if depth > MaxSchemaDepth {
		return nil, fmt.Errorf("type %s contains itself, or is nested too deep", t)
	}
	if t == timeType {
		return NewTimestamp().Build()
	}

	switch t.Kind() {
	case reflect.Int8:
		return Int8Schema, nil
	case reflect.Int16, reflect.Uint8:
		return Int16Schema, nil
	case reflect.Int32, reflect.Uint16:
		return Int32Schema, nil
	case reflect.Int64, reflect.Int, reflect.Uint32, reflect.Uint64, reflect.Uint:
		return Int64Schema, nil
	case reflect.Float32:
		return Float32Schema, nil
	case reflect.Float64:
		return Float64Schema, nil
	case reflect.Bool:
		return BooleanSchema, nil
	case reflect.String:
		return StringSchema, nil

	case reflect.Pointer:
		elem, err := schemaOfType(t.Elem(), name, depth+1)
		if err != nil {
			return nil, err
		}
		return elem.AsOptional(), nil

	case reflect.Slice, reflect.Array:
		if t.Kind() == reflect.Slice && t.Elem().Kind() == reflect.Uint8 {
			return BytesSchema, nil
		}
		elem, err := schemaOfType(t.Elem(), "", depth+1)
		if err != nil {
			return nil, err
		}
		return NewArray(elem).Build()

	case reflect.Map:
		keys, err := schemaOfType(t.Key(), "", depth+1)
		if err != nil {
			return nil, err
		}
		values, err := schemaOfType(t.Elem(), "", depth+1)
		if err != nil {
			return nil, err
		}
		return NewMap(keys, values).Build()

	case reflect.Struct:
		if t.NumField() > 0 && len(structFieldsOf(t)) == 0 {
			return nil, fmt.Errorf("type %s has no exported field, so its content would be lost: "+
				"use a string, or build the schema with NewStruct", t)
		}

		builder := NewStruct(name)
		for _, f := range structFieldsOf(t) {
			if f.badOption != "" {
				return nil, fmt.Errorf("field %s: its connect tag has the option %q, and only optional is known",
					f.name, f.badOption)
			}
			s, err := schemaOfType(t.Field(f.index).Type, "", depth+1)
			if err != nil {
				return nil, fmt.Errorf("field %s: %w", f.name, err)
			}
			if f.isOptional {
				s = s.AsOptional()
			}
			builder.Field(f.name, s)
		}
		return builder.Build()
	}
	return nil, fmt.Errorf("type %s has no schema", t)
}

// structField is a field of a Go struct that becomes a field of a schema.
type structField struct {
	name       string
	index      int  // in the Go struct
	isOptional bool // its zero value is null
	badOption  string
}

var structFields sync.Map // []structField by reflect.Type

func structFieldsOf(t reflect.Type) []structField {
	if fields, isKnown := structFields.Load(t); isKnown {
		return fields.([]structField)
	}

	var fields []structField
	for i := range t.NumField() {
		f := t.Field(i)
		name, options, _ := strings.Cut(f.Tag.Get("connect"), ",")
		if !f.IsExported() || name == "-" {
			continue
		}
		name = cmp.Or(name, f.Name)

		field := structField{name: name, index: i, isOptional: options == "optional"}
		if options != "" && !field.isOptional {
			field.badOption = options
		}
		fields = append(fields, field)
	}

	structFields.Store(t, fields)
	return fields
}

// representsStruct reports whether a Go value stands for a whole struct, and not for its first field. Writer.Any
// takes both. Nil counts as a whole struct that is null.
func representsStruct(value any) bool {
	switch value.(type) {
	case nil, *Struct, map[string]any:
		return true
	case time.Time, Decimal:
		return false
	}
	t := reflect.TypeOf(value)
	if t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	return t.Kind() == reflect.Struct && t != timeType
}

// appendReflected encodes Go values that become arrays, maps and structs, and whose types the switches in encode.go
// don't know: slices and maps of any type, Go structs, and pointers to them.
func appendReflected(dst []byte, s *Schema, value any) ([]byte, error) {
	v := reflect.ValueOf(value)
	for v.Kind() == reflect.Pointer {
		if v.IsNil() {
			return dst, &ValueError{Problem: "a nil pointer for " + s.String()}
		}
		v = v.Elem()
	}

	isSlice := v.Kind() == reflect.Slice || v.Kind() == reflect.Array
	switch {
	case s.typ == TypeArray && isSlice:
		return appendReflectedSlice(dst, s, v)
	case s.typ == TypeMap && v.Kind() == reflect.Map:
		entries := make(map[any]any, v.Len())
		for it := v.MapRange(); it.Next(); {
			entries[basicValue(it.Key())] = basicValue(it.Value())
		}
		return appendMap(dst, s, entries)
	case s.typ == TypeStruct && v.Kind() == reflect.Struct && v.Type() != timeType:
		return appendReflectedStruct(dst, s, v)
	}
	return dst, wrongGoType(s, value)
}

func appendReflectedSlice(dst []byte, s *Schema, v reflect.Value) ([]byte, error) {
	if v.Len() > 0 {
		dst = AppendBlock(dst, v.Len())
	}
	var err error
	for i := range v.Len() {
		if dst, err = AppendField(dst, s.elem, basicValue(v.Index(i))); err != nil {
			return dst, addPath(fmt.Sprintf("[%d]", i), err)
		}
	}
	return AppendEnd(dst), nil
}

func appendReflectedStruct(dst []byte, s *Schema, v reflect.Value) ([]byte, error) {
	goFields := structFieldsOf(v.Type())
	var err error
	for i := range s.fields {
		field := &s.fields[i]
		var value any // stays null if the Go struct has no such field
		for j := range goFields {
			goField := &goFields[(i+j)%len(goFields)] // usually both have the same order
			if goField.name != field.Name {
				continue
			}
			if goValue := v.Field(goField.index); !goField.isOptional || !goValue.IsZero() {
				value = basicValue(goValue)
			}
			break
		}

		if dst, err = AppendField(dst, field.Schema, value); err != nil {
			return dst, addPath(field.Name, err)
		}
	}

	return dst, nil
}

// basicValue returns a Go value without pointers and named types, as the switches in encode.go know it. A nil
// pointer becomes nil.
func basicValue(v reflect.Value) any {
	for v.Kind() == reflect.Pointer || v.Kind() == reflect.Interface {
		if v.IsNil() {
			return nil
		}
		if v.Type() == reflect.TypeFor[*Struct]() {
			break
		}
		v = v.Elem()
	}

	switch v.Kind() {
	case reflect.String:
		return v.String()
	case reflect.Bool:
		return v.Bool()
	case reflect.Int, reflect.Int8, reflect.Int16, reflect.Int32, reflect.Int64:
		return v.Int()
	case reflect.Uint, reflect.Uint8, reflect.Uint16, reflect.Uint32, reflect.Uint64:
		return v.Uint()
	case reflect.Float32, reflect.Float64:
		return v.Float()
	case reflect.Slice:
		if v.Type().Elem().Kind() == reflect.Uint8 {
			return v.Bytes()
		}
	}
	return v.Interface()
}
