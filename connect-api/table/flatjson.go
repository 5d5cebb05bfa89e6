package table

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strconv"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/format/changeevent"
)

// This file reads JSON without a schema for FlatJSON. Only the members of a row need a type, since only they have columns.
// Those that no type would hold exactly stay the text that the record has: arrays, objects, and numbers other than an int64.

// maxSignatureBytes bounds the schemas that a flatReader remembers.
const maxSignatureBytes = 1 << 20

// These name the schemas of strings that have JSON. The values of the first are null, so no column is made for it.
const (
	jsonNamePrefix  = "penstock.json."
	jsonNullName    = jsonNamePrefix + "Null"
	jsonIntegerName = jsonNamePrefix + "Integer"
	jsonNumberName  = jsonNamePrefix + "Number"
	jsonArrayName   = jsonNamePrefix + "Array"
	jsonObjectName  = jsonNamePrefix + "Object"
)

var (
	jsonNull    = jsonSchema(jsonNullName)
	jsonInteger = jsonSchema(jsonIntegerName)
	jsonNumber  = jsonSchema(jsonNumberName)
	jsonArray   = jsonSchema(jsonArrayName)
	jsonObject  = jsonSchema(jsonObjectName)
)

// IsJSONArray reports whether the values are arrays of JSON without a schema. See [Type.IsJSONText].
func (t *Type) IsJSONArray() bool { return t.IsText() && t.Schema.Name() == jsonArrayName }

func jsonSchema(name string) *connectapi.Schema {
	return connectapi.NewSchema(connectapi.TypeString).Name(name).Optional().MustBuild()
}

// jsonValue returns valid JSON as the value for one column. It returns a schema also if the value is null.
func jsonValue(text []byte) (schema *connectapi.Schema, encoded []byte) {
	switch text[0] {
	case 'n':
		return jsonNull, nil
	case 't', 'f':
		return connectapi.OptionalBooleanSchema, connectapi.AppendBool(nil, text[0] == 't')
	case '"':
		var s string
		_ = json.Unmarshal(text, &s) // it is valid
		return connectapi.OptionalStringSchema, append([]byte{}, s...)
	case '[':
		return jsonArray, text
	case '{':
		return jsonObject, text
	}

	if bytes.ContainsAny(text, ".eE") {
		return jsonNumber, text
	}
	if n, err := strconv.ParseInt(string(text), 10, 64); err == nil {
		return connectapi.OptionalInt64Schema, connectapi.AppendInt(nil, n)
	}
	return jsonInteger, text
}

// WithSchema returns a value that has a schema and goes into one column, as a member of a row does with [FlatJSON]. One that has
// a schema already, or is null, is returned as it is.
func WithSchema(v connectapi.Value) (connectapi.Value, error) {
	if v.Schema() != nil || v.IsNull() {
		return v, nil
	}

	var text json.RawMessage
	if err := json.Unmarshal(v.Encoded(), &text); err != nil {
		return connectapi.Value{}, fmt.Errorf("reading a value without a schema as JSON: %w", err)
	}
	if schema, encoded := jsonValue(text); schema != jsonNull {
		return connectapi.NewValue(schema, encoded), nil
	}
	return connectapi.Value{}, nil
}

// flatReader makes structs of JSON objects. Those whose members have the same names and types get the same *Schema.
type flatReader struct {
	schemas map[string]*connectapi.Schema // by a signature of their fields
	bytes   int                           // of the signatures
}

// readKey is like WithSchema, but an object becomes a struct.
func (r *flatReader) readKey(v connectapi.Value) (connectapi.Value, error) {
	members, isObject := membersOf(v)
	if !isObject {
		return WithSchema(v)
	}
	return r.structOf(members)
}

// readValue is like readKey, but the rows and the source of an envelope become structs, too.
func (r *flatReader) readValue(v connectapi.Value) (connectapi.Value, error) {
	members, isObject := membersOf(v)
	if !isObject {
		return WithSchema(v)
	}

	if members["op"] != nil && members["source"] != nil {
		envelope, err := r.structOf(members, "before", "after", "source")
		if err != nil || changeevent.EnvelopeOf(envelope.Schema()) != nil {
			return envelope, err
		}
	}
	return r.structOf(members)
}

// membersOf returns the members of a value, if it is an object without a schema.
func membersOf(v connectapi.Value) (_ map[string]json.RawMessage, isObject bool) {
	if v.Schema() != nil {
		return nil, false
	}

	var members map[string]json.RawMessage
	err := json.Unmarshal(v.Encoded(), &members)
	return members, err == nil && members != nil
}

// structOf returns a struct with the members, in the order of their names. The nested ones become structs, too.
func (r *flatReader) structOf(members map[string]json.RawMessage, nested ...string) (connectapi.Value, error) {
	nameEmptyMember(members)

	fields, data := make([]connectapi.Field, 0, len(members)), []byte{}
	for _, name := range slices.Sorted(maps.Keys(members)) {
		schema, encoded := jsonValue(members[name])
		if schema == jsonObject && slices.Contains(nested, name) {
			inner, err := r.readKey(connectapi.NewValue(nil, encoded))
			if err != nil {
				return connectapi.Value{}, err
			}
			schema, encoded = inner.Schema(), inner.Encoded()
		}

		fields = append(fields, connectapi.Field{Name: name, Schema: schema})
		switch {
		case schema == jsonNull:
			data = connectapi.AppendNull(data)
		case schema.Type() == connectapi.TypeString:
			data = connectapi.AppendBytes(connectapi.AppendNotNull(data), encoded)
		default:
			data = append(connectapi.AppendNotNull(data), encoded...)
		}
	}

	schema, err := r.schemaOf(fields)
	return connectapi.NewValue(schema, data), err
}

// nameEmptyMember gives underscores as a name to the member that has none, since each field needs a name.
func nameEmptyMember(members map[string]json.RawMessage) {
	value, exists := members[""]
	if !exists {
		return
	}

	name := "_"
	for members[name] != nil {
		name += "_"
	}
	members[name] = value
	delete(members, "")
}

func (r *flatReader) schemaOf(fields []connectapi.Field) (*connectapi.Schema, error) {
	signature := appendSignature(nil, fields)
	if schema, ok := r.schemas[string(signature)]; ok {
		return schema, nil
	}

	builder := connectapi.NewStruct("").Optional()
	for _, f := range fields {
		builder.Field(f.Name, f.Schema)
	}
	schema, err := builder.Build()
	if err != nil {
		return nil, fmt.Errorf("making a schema for a JSON object: %w", err)
	}

	if r.schemas == nil || r.bytes > maxSignatureBytes {
		r.schemas, r.bytes = map[string]*connectapi.Schema{}, 0
	}
	r.schemas[string(signature)], r.bytes = schema, r.bytes+len(signature)
	return schema, nil
}

// appendSignature appends bytes that only fields with the same names and types have.
func appendSignature(dst []byte, fields []connectapi.Field) []byte {
	dst = connectapi.AppendInt(dst, int64(len(fields)))
	for _, f := range fields {
		dst = connectapi.AppendString(connectapi.AppendString(dst, f.Name), f.Schema.Name())
		dst = appendSignature(append(dst, byte(f.Schema.Type())), f.Schema.Fields())
	}
	return dst
}
