package smt

import (
	"bytes"
	"errors"
	"slices"
	"unsafe"

	"github.com/tidwall/gjson"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/format/jsonvalue"
)

// Object is a JSON object whose members are still text. If a name occurs twice, the last member counts.
type Object []jsonvalue.Member

// IsObject reports whether a value is a JSON object.
func IsObject(v connectapi.Value) bool {
	return v.Schema() == nil && bytes.HasPrefix(bytes.TrimSpace(v.Encoded()), []byte("{"))
}

// usualMembers is the room that a parsed object has at first.
const usualMembers = 16

var errNoObject = errors.New("the value has no fields, since it is no JSON object; HoistField puts it into one")

// ParseObject returns the members of a value without a schema. It leaves checking the syntax to the converters. Their
// names refer to the memory of the value too, so they must not be kept.
func ParseObject(v connectapi.Value) (Object, error) {
	if !IsObject(v) {
		return nil, errNoObject
	}

	text, object := v.Encoded(), make(Object, 0, usualMembers)
	for name, value := range parseInPlace(text).ForEach {
		if len(object) == jsonvalue.MaxValues {
			return nil, jsonvalue.ErrTooManyValues
		}
		object = append(object, jsonvalue.Member{Name: name.Str, Value: text[value.Index:][:len(value.Raw)]})
	}
	return object, nil
}

// LookupMember is like [Object.Lookup] for a value that is not parsed. It finds nothing in what is no JSON object.
func LookupMember(v connectapi.Value, name string) (member connectapi.Value, isFound bool) {
	if !IsObject(v) {
		return member, false
	}

	text := v.Encoded()
	for key, value := range parseInPlace(text).ForEach {
		if key.Str == name {
			member, isFound = JSON(text[value.Index:][:len(value.Raw)]), true
		}
	}
	return member, isFound
}

// parseInPlace is like gjson.ParseBytes, which would copy the text for each lookup and on each level of nested objects.
func parseInPlace(text []byte) gjson.Result {
	return gjson.Parse(unsafe.String(unsafe.SliceData(text), len(text)))
}

// JSON returns the value without a schema for a JSON text.
func JSON(text []byte) connectapi.Value {
	if string(text) == "null" {
		return connectapi.Value{}
	}
	return connectapi.NewValue(nil, text)
}

// Lookup returns a member, and whether there is one.
func (o Object) Lookup(name string) (connectapi.Value, bool) {
	for _, member := range slices.Backward(o) {
		if member.Name == name {
			return JSON(member.Value), true
		}
	}
	return connectapi.Value{}, false
}

// Get returns a member, or null if there is none.
func (o Object) Get(name string) connectapi.Value {
	v, _ := o.Lookup(name)
	return v
}

// Set replaces or adds a member, and removes others with its name. The value may have a schema. One without is not copied.
func (o *Object) Set(name string, v connectapi.Value) (err error) {
	text := v.Encoded()
	if v.IsNull() || v.Schema() != nil {
		if text, err = (jsonvalue.Format{}).Append(nil, v); err != nil {
			return FieldError(name, err)
		}
	}

	hasName := func(member jsonvalue.Member) bool { return member.Name == name }
	i := slices.IndexFunc(*o, hasName)
	if i < 0 {
		*o = append(*o, jsonvalue.Member{Name: name, Value: text})
		return nil
	}

	(*o)[i].Value = text
	rest := slices.DeleteFunc((*o)[i+1:], hasName)
	*o = (*o)[:i+1+len(rest)]
	return nil
}

// Convert replaces a member by its conversion to a schema. A missing member is added as null, as in Kafka Connect.
func (o *Object) Convert(name string, to *connectapi.Schema, convert Conversion) error {
	v, err := Convert(o.Get(name), to, convert)
	if err != nil {
		return FieldError(name, err)
	}
	return o.Set(name, v)
}

// Unique returns the object with only the last value for each name.
func (o Object) Unique() Object {
	unique := make(Object, 0, len(o))
	indexes := make(map[string]int, len(o))
	for _, member := range o {
		if i, ok := indexes[member.Name]; ok {
			unique[i] = member
			continue
		}
		indexes[member.Name] = len(unique)
		unique = append(unique, member)
	}
	return unique
}

// Value returns the object as a value without a schema, unless that is too large for what it was made of.
func (o Object) Value(from connectapi.Value) (connectapi.Value, error) {
	size := len("{}")
	for _, member := range o {
		size += len(member.Name) + len(member.Value) + len(`"":,`)
	}
	if err := CheckGrowth(len(from.Encoded()), size); err != nil {
		return from, err
	}

	text := append(make([]byte, 0, size), '{')
	for i, member := range o {
		if i > 0 {
			text = append(text, ',')
		}
		text = append(jsonvalue.AppendString(text, member.Name), ':')
		text = append(text, member.Value...)
	}
	return connectapi.NewValue(nil, append(text, '}')), nil
}

var errNotSimple = errors.New("it must be a string, a number or a boolean")

// Typed returns a JSON string, number or boolean with the schema of its type. Numbers are int64 or float64.
func Typed(v connectapi.Value) (connectapi.Value, error) {
	switch parsed := parseInPlace(v.Encoded()); parsed.Type {
	case gjson.String:
		return connectapi.NewValue(connectapi.StringSchema, []byte(parsed.Str)), nil
	case gjson.JSON:
		return v, errNotSimple
	}

	decoded, err := v.Decode()
	if err != nil {
		return v, err
	}

	switch decoded.(type) {
	case bool:
		return connectapi.Encode(connectapi.BooleanSchema, decoded)
	case int64:
		return connectapi.Encode(connectapi.Int64Schema, decoded)
	case float64:
		return connectapi.Encode(connectapi.Float64Schema, decoded)
	}
	return v, errNotSimple
}

var largeIntegerSchema = connectapi.NewDecimal(0).MustBuild()

// typedExactly is like Typed, but makes a decimal of an integer beyond int64, which a float64 would round.
func typedExactly(v connectapi.Value) (connectapi.Value, error) {
	typed, err := Typed(v)
	if err != nil || typed.Schema().Type() != connectapi.TypeFloat64 || bytes.ContainsAny(v.Encoded(), ".eE") {
		return typed, err
	}

	decimal, err := connectapi.ParseDecimal(string(bytes.TrimSpace(v.Encoded())))
	if err != nil {
		return v, err
	}
	return connectapi.Encode(largeIntegerSchema, decimal)
}

// Convert converts a value to a schema. Null stays null, and a value without a schema stays without one.
func Convert(v connectapi.Value, to *connectapi.Schema, convert Conversion) (connectapi.Value, error) {
	switch {
	case v.Schema() == nil:
		return convertJSON(v, to, convert)
	case v.IsNull():
		return connectapi.NewValue(to, nil), nil
	}

	data, err := convert([]byte{}, v)
	return connectapi.NewValue(to, data), err
}

func convertJSON(v connectapi.Value, to *connectapi.Schema, convert Conversion) (_ connectapi.Value, err error) {
	if v.IsNull() {
		return v, nil
	}
	if v, err = typedExactly(v); err != nil {
		return v, err
	}
	if v, err = Convert(v, to, convert); err != nil {
		return v, err
	}

	text, err := jsonvalue.Format{}.Append(nil, v)
	return JSON(text), err
}
