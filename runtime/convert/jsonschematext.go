package convert

import (
	"encoding/json"
	"errors"
	"fmt"
	"strconv"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/format/jsonvalue"
)

// The schemas in the envelopes of JsonConverter are JSON objects of Kafka Connect's own kind. They are not JSON Schema.

// jsonTypeNames has the names that differ from those of [connectapi.Type].
var jsonTypeNames = map[connectapi.Type]string{
	connectapi.TypeFloat32: "float",
	connectapi.TypeFloat64: "double",
}

func jsonTypeName(t connectapi.Type) string {
	if name, ok := jsonTypeNames[t]; ok {
		return name
	}
	return t.String()
}

func parseJSONTypeName(name string) (connectapi.Type, bool) {
	for t, typeName := range jsonTypeNames {
		if name == typeName {
			return t, true
		}
	}
	t, ok := connectapi.ParseType(name)
	_, hasOtherName := jsonTypeNames[t]
	return t, ok && !hasOtherName
}

// appendSchema appends the JSON of a schema. The format is that of defaults.
func appendSchema(dst []byte, s *connectapi.Schema, format jsonvalue.Format) ([]byte, error) {
	if s == nil {
		return append(dst, "null"...), nil
	}
	return appendFieldSchema(dst, s, "", format)
}

// appendFieldSchema appends the JSON of a field's schema, which also has the name of the field.
func appendFieldSchema(dst []byte, s *connectapi.Schema, field string, format jsonvalue.Format) (_ []byte, err error) {
	dst = append(dst, `{"type":"`...)
	dst = append(dst, jsonTypeName(s.Type())...)
	dst = append(dst, '"')
	if dst, err = appendPartSchemas(dst, s, format); err != nil {
		return dst, err
	}

	dst = append(dst, `,"optional":`...)
	dst = strconv.AppendBool(dst, s.Optional())
	if s.Name() != "" {
		dst = format.AppendString(append(dst, `,"name":`...), s.Name())
	}
	if s.Version() != 0 {
		dst = strconv.AppendInt(append(dst, `,"version":`...), int64(s.Version()), 10)
	}
	if s.Doc() != "" {
		dst = format.AppendString(append(dst, `,"doc":`...), s.Doc())
	}
	dst = appendParameters(dst, s.Parameters(), format)
	if s.HasDefault() {
		dst = append(dst, `,"default":`...)
		if dst, err = format.Append(dst, connectapi.NewValue(s, s.EncodedDefault())); err != nil {
			return dst, err
		}
	}
	if field != "" {
		dst = format.AppendString(append(dst, `,"field":`...), field)
	}
	return append(dst, '}'), nil
}

// appendPartSchemas appends the schemas of which an array, a map or a struct consists.
func appendPartSchemas(dst []byte, s *connectapi.Schema, format jsonvalue.Format) (_ []byte, err error) {
	switch s.Type() {
	case connectapi.TypeArray:
		return appendSchema(append(dst, `,"items":`...), s.Elem(), format)

	case connectapi.TypeMap:
		if dst, err = appendSchema(append(dst, `,"keys":`...), s.Keys(), format); err != nil {
			return dst, err
		}
		return appendSchema(append(dst, `,"values":`...), s.Elem(), format)

	case connectapi.TypeStruct:
		dst = append(dst, `,"fields":[`...)
		for i, field := range s.Fields() {
			if i > 0 {
				dst = append(dst, ',')
			}
			if dst, err = appendFieldSchema(dst, field.Schema, field.Name, format); err != nil {
				return dst, err
			}
		}
		return append(dst, ']'), nil
	}
	return dst, nil
}

func appendParameters(dst []byte, parameters []connectapi.Parameter, format jsonvalue.Format) []byte {
	if len(parameters) == 0 {
		return dst
	}

	dst = append(dst, `,"parameters":{`...)
	for i, p := range parameters {
		if i > 0 {
			dst = append(dst, ',')
		}
		dst = append(format.AppendString(dst, p.Key), ':')
		dst = format.AppendString(dst, p.Value)
	}
	return append(dst, '}')
}

// schemaText is a schema as its JSON has it.
type schemaText struct {
	Type       string            `json:"type"`
	Optional   bool              `json:"optional"`
	Name       string            `json:"name"`
	Version    int32             `json:"version"`
	Doc        string            `json:"doc"`
	Parameters map[string]string `json:"parameters"`
	Default    json.RawMessage   `json:"default"`
	Field      string            `json:"field"`  // the name of the field, if this is the schema of one
	Items      *schemaText       `json:"items"`  // of an array
	Keys       *schemaText       `json:"keys"`   // of a map
	Values     *schemaText       `json:"values"` // of a map
	Fields     []*schemaText     `json:"fields"` // of a struct
}

// parseSchema returns the schema that a JSON text describes.
func parseSchema(text []byte) (*connectapi.Schema, error) {
	if err := jsonvalue.CheckValues(text); err != nil {
		return nil, err
	}

	var parsed schemaText
	err := json.Unmarshal(text, &parsed)
	if wrong, ok := errors.AsType[*json.UnmarshalTypeError](err); ok && wrong.Field != "" {
		return nil, fmt.Errorf("the member %s of a schema can't be a JSON %s", wrong.Field, wrong.Value)
	}
	if err != nil {
		return nil, fmt.Errorf("a schema must be a JSON object: %w", err)
	}
	return parsed.build(&jsonvalue.Defaults{MaxBytes: defaultsPerSchemaByte*len(text) + freeDefaultsSize}, 0)
}

// These limit the bytes of all defaults in a schema.
const (
	defaultsPerSchemaByte = 8
	freeDefaultsSize      = 64 << 10
)

func (t *schemaText) build(defaults *jsonvalue.Defaults, depth int) (*connectapi.Schema, error) {
	if t == nil {
		return nil, errors.New("a part of the schema is missing (items, keys, values or a field)")
	}
	if depth > connectapi.MaxSchemaDepth {
		return nil, fmt.Errorf("a schema nested deeper than %d", connectapi.MaxSchemaDepth)
	}

	builder, err := t.newBuilder(defaults, depth)
	if err != nil {
		return nil, err
	}
	if t.Optional {
		builder.Optional()
	}
	builder.Name(t.Name).Version(t.Version).Doc(t.Doc).Parameters(t.Parameters)
	s, err := builder.Build()
	if err != nil || t.Default == nil || isNull(t.Default) {
		return s, err
	}

	encoded, err := defaults.Parse(s, t.Default)
	if err != nil {
		return nil, fmt.Errorf("default of %s: %w", s, err)
	}
	return builder.BuildWithDefault(encoded)
}

// newBuilder returns a builder that has the type and its parts.
func (t *schemaText) newBuilder(defaults *jsonvalue.Defaults, depth int) (*connectapi.Builder, error) {
	schemaType, ok := parseJSONTypeName(t.Type)
	if !ok {
		return nil, fmt.Errorf("unknown schema type %q", t.Type)
	}

	switch schemaType {
	case connectapi.TypeArray:
		items, err := t.Items.build(defaults, depth+1)
		if err != nil {
			return nil, err
		}
		return connectapi.NewArray(items), nil

	case connectapi.TypeMap:
		keys, err := t.Keys.build(defaults, depth+1)
		if err != nil {
			return nil, err
		}
		values, err := t.Values.build(defaults, depth+1)
		if err != nil {
			return nil, err
		}
		return connectapi.NewMap(keys, values), nil

	case connectapi.TypeStruct:
		builder := connectapi.NewStruct(t.Name)
		for _, field := range t.Fields {
			schema, err := field.build(defaults, depth+1)
			if err != nil {
				return nil, err
			}
			builder.Field(field.Field, schema)
		}
		return builder, nil
	}
	return connectapi.NewSchema(schemaType), nil
}
