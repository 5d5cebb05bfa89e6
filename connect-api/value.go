package connectapi

import (
	"bytes"
	"encoding/json"
	"fmt"
)

// Value is an encoded value with its schema. Nothing is decoded before it is asked for. The zero Value is
// null without a schema.
//
// A Value refers to the memory of its batch (I5). Use Clone to keep it longer.
type Value struct {
	schema *Schema
	data   []byte // encoded as a whole value, see doc.go; nil: null
}

// NewValue returns a value that is already encoded, as by [Append]. Nil is null. The bytes are not checked:
// methods that decode them return errors if they are malformed.
func NewValue(s *Schema, encoded []byte) Value {
	return Value{s, encoded}
}

// Schema returns the schema. It is nil for a value without a schema, which is JSON.
func (v Value) Schema() *Schema {
	return v.schema
}

// IsNull reports whether the value is null.
func (v Value) IsNull() bool {
	return v.data == nil
}

// Encoded returns the encoded value, or nil for null. Callers must not change it.
func (v Value) Encoded() []byte {
	return v.data
}

// Clone returns a copy that has its own memory.
func (v Value) Clone() Value {
	if v.data != nil {
		v.data = append([]byte{}, v.data...)
	}
	return v
}

// Decode returns the value as a Go value. The package documentation lists the types.
func (v Value) Decode() (any, error) {
	return DecodeBytes(v.schema, v.data)
}

// Reader returns a [Reader] for the value. Its type must not be string or bytes, for which Encoded is enough.
func (v Value) Reader() Reader {
	return NewReader(v.data)
}

// Field returns a field of a struct, or with several names a field of a struct within it. Without a schema it
// returns a member of a JSON object. A field of a null struct is null. If there is no such field, the error
// is a [ValueError].
func (v Value) Field(path ...string) (Value, error) {
	if v.schema == nil {
		return v.jsonField(path)
	}
	for depth, name := range path {
		index := -1
		if v.schema.typ == TypeStruct {
			index = v.schema.FieldIndex(name)
		}
		if index < 0 {
			return Value{}, &ValueError{Path: path[:depth+1], Problem: "no such field in " + v.schema.String()}
		}
		field, err := v.FieldAt(index)
		if err != nil {
			return Value{}, addPath(name, err)
		}
		v = field
	}
	return v, nil
}

// FieldAt returns the field of a struct with the index.
func (v Value) FieldAt(index int) (Value, error) {
	s := v.schema
	if s == nil || s.typ != TypeStruct || index < 0 || index >= len(s.fields) {
		return Value{}, &ValueError{Problem: fmt.Sprintf("no field %d in %s", index, s)}
	}
	if v.data == nil {
		return Value{schema: s.fields[index].Schema}, nil
	}

	offset := skipFieldsFast(v.data, 0, s, index)
	r := Reader{buf: v.data, off: max(offset, 0)}
	if offset < 0 { // start again with the reader, which handles unusual encodings and explains errors
		for i := range s.fields[:index] {
			r.Skip(s.fields[i].Schema)
		}
	}
	field := r.Value(s.fields[index].Schema)
	return field, r.err
}

func (v Value) jsonField(path []string) (Value, error) {
	for depth, name := range path {
		if v.data == nil || string(v.data) == "null" {
			return Value{}, nil
		}
		var members map[string]json.RawMessage
		if err := json.Unmarshal(v.data, &members); err != nil {
			return Value{}, &ValueError{Path: path[:depth], Problem: "not a JSON object"}
		}
		member, ok := members[name]
		if !ok {
			return Value{}, &ValueError{Path: path[:depth+1], Problem: "no such member"}
		}
		v.data = member
	}
	if string(v.data) == "null" {
		v.data = nil
	}
	return v, nil
}

// Span is where a field is within an encoded struct: from the byte From up to, but not including, the byte
// To. The bytes can be copied into other structs that have a field with an equal schema.
type Span struct{ From, To int }

// Spans appends the spans of all fields of a struct.
func (v Value) Spans(dst []Span) ([]Span, error) {
	if v.schema == nil || v.schema.typ != TypeStruct || v.data == nil {
		return dst, v.wrongType("a struct")
	}
	r := NewReader(v.data)
	for i := range v.schema.fields {
		start := r.off
		r.Skip(v.schema.fields[i].Schema)
		dst = append(dst, Span{start, r.off})
	}
	r.expectEnd()
	return dst, r.err
}

// Check returns an error if the value is malformed, without decoding it. It is not as strict as Decode: an int8 that is
// too large, for example, passes.
func (v Value) Check() error {
	if v.data == nil {
		return nil
	}
	if v.schema == nil {
		if !json.Valid(v.data) {
			return &ValueError{Problem: "a value without a schema is not JSON"}
		}
		return nil
	}
	if v.schema.typ == TypeString || v.schema.typ == TypeBytes {
		return nil
	}
	r := NewReader(v.data)
	r.SkipPresent(v.schema)
	r.expectEnd()
	return r.err
}

// wrongType returns the error for a value that is not what a method wants.
func (v Value) wrongType(wanted string) error {
	if v.data == nil {
		return &ValueError{Problem: "null where " + wanted + " is wanted"}
	}
	if v.schema == nil {
		if bytes.ContainsAny(v.data, "{[") { // it may be a whole record, which errors must not show
			return &ValueError{Problem: fmt.Sprintf("a JSON value of %d bytes where %s is wanted", len(v.data), wanted)}
		}
		return &ValueError{Problem: fmt.Sprintf("the JSON value %.40s where %s is wanted", v.data, wanted)}
	}
	return &ValueError{Problem: fmt.Sprintf("%s where %s is wanted", v.schema, wanted)}
}

// Int64 returns the value of an integer of any size.
func (v Value) Int64() (int64, error) {
	if v.data == nil {
		return 0, v.wrongType("an integer")
	}
	if v.schema == nil {
		decoded, err := decodeJSON(v.data)
		if n, ok := decoded.(int64); ok {
			return n, err
		}
		return 0, v.wrongType("an integer")
	}
	if v.schema.typ > TypeInt64 {
		return 0, v.wrongType("an integer")
	}
	r := NewReader(v.data)
	n := r.Int()
	return n, r.err
}

// Float64 returns the value of a float or an integer of any size.
func (v Value) Float64() (float64, error) {
	if v.data == nil {
		return 0, v.wrongType("a number")
	}
	if v.schema == nil {
		switch n, err := decodeJSON(v.data); n := n.(type) {
		case int64:
			return float64(n), err
		case float64:
			return n, err
		}
		return 0, v.wrongType("a number")
	}

	r := NewReader(v.data)
	switch v.schema.typ {
	case TypeFloat32:
		return float64(r.Float32()), r.err
	case TypeFloat64:
		return r.Float64(), r.err
	case TypeInt8, TypeInt16, TypeInt32, TypeInt64:
		return float64(r.Int()), r.err
	}
	return 0, v.wrongType("a number")
}

// Bool returns the value of a boolean.
func (v Value) Bool() (bool, error) {
	if v.data == nil {
		return false, v.wrongType("a boolean")
	}
	if v.schema == nil {
		decoded, _ := decodeJSON(v.data)
		if b, ok := decoded.(bool); ok {
			return b, nil
		}
		return false, v.wrongType("a boolean")
	}
	if v.schema.typ != TypeBoolean {
		return false, v.wrongType("a boolean")
	}
	r := NewReader(v.data)
	return r.Bool(), r.err
}

// Text returns the value of a string. [Value.AppendText] returns any value as text.
func (v Value) Text() (string, error) {
	if v.data == nil {
		return "", v.wrongType("a string")
	}
	if v.schema == nil {
		var s string
		if len(v.data) > 0 && v.data[0] == '"' && json.Unmarshal(v.data, &s) == nil {
			return s, nil
		}
		return "", v.wrongType("a string")
	}
	if v.schema.typ != TypeString {
		return "", v.wrongType("a string")
	}
	return string(v.data), nil
}

// Bytes returns the bytes of a value of type bytes or string. They refer to the memory of the batch (I5).
func (v Value) Bytes() ([]byte, error) {
	if v.data == nil || v.schema == nil || v.schema.typ != TypeBytes && v.schema.typ != TypeString {
		return nil, v.wrongType("bytes")
	}
	return v.data, nil
}
