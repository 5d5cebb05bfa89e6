package jsonrow

import (
	"fmt"
	"strconv"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/format/jsonvalue"
)

// The keywords and parameters that Confluent's JsonSchemaConverter uses.
const (
	typeKeyword       = "connect.type"
	versionKeyword    = "connect.version"
	parametersKeyword = "connect.parameters"
	indexKeyword      = "connect.index" // of a field in its struct: the members of a JSON object have no order

	mapType = "map"

	ownParameters = "io.confluent.connect.json."
	enumParameter = jsonvalue.EnumParameter
	nullSymbol    = "<NULL>"
)

// Options change how schemas become JSON Schemas.
type Options struct {
	Format jsonvalue.Format

	// AllowsOtherProperties says that objects may have properties that the schema does not name. Then no property can be
	// added later without breaking compatibility.
	AllowsOtherProperties bool
}

// maxWrittenDefaults limits the JSON of all defaults of a schema together.
const maxWrittenDefaults = 16 << 20

// SchemaText returns the JSON Schema for a schema of Kafka Connect.
func SchemaText(s *connectapi.Schema, options Options) (string, error) {
	w := schemaWriter{options: options}
	w.defaults = jsonvalue.Defaults{Format: options.Format, MaxBytes: maxWrittenDefaults}
	if err := w.schema(s, -1); err != nil {
		return "", fmt.Errorf("making a JSON Schema of %s: %w", s, err)
	}
	return w.String(), nil
}

type schemaWriter struct {
	strings.Builder
	options  Options
	defaults jsonvalue.Defaults
}

// schema writes a schema. One that is optional may also be null. index is the position of its field, or -1.
func (w *schemaWriter) schema(s *connectapi.Schema, index int) error {
	position := ""
	if index >= 0 {
		position = `,"` + indexKeyword + `":` + strconv.Itoa(index)
	}

	switch {
	case s.Type() == connectapi.TypeStruct && s.Name() == jsonvalue.UnionName:
		return w.union(s, position)
	case jsonvalue.IsAny(s):
		return w.required(s, position) // it allows null already
	case s.Optional():
		w.WriteString(`{"oneOf":[{"type":"null"},`)
		err := w.required(s, "")
		w.WriteString("]" + position + "}")
		return err
	}
	return w.required(s, position)
}

// union writes a struct that stands for a value with one of several types.
func (w *schemaWriter) union(s *connectapi.Schema, position string) error {
	w.WriteString(`{"oneOf":[`)
	if s.Optional() {
		w.WriteString(`{"type":"null"},`)
	}
	for i, f := range s.Fields() {
		if i > 0 {
			w.WriteByte(',')
		}
		if err := w.schema(f.Schema.AsRequired(), i); err != nil {
			return err
		}
	}
	w.WriteString("]" + position + "}")
	return nil
}

// required writes a schema without regard to whether it is optional. end has further keywords.
func (w *schemaWriter) required(s *connectapi.Schema, end string) error {
	if err := w.typeAndParts(s); err != nil {
		return err
	}
	if s.Name() != "" {
		w.attribute("title", s.Name())
	}
	if s.Version() != 0 {
		w.WriteString(`,"` + versionKeyword + `":` + strconv.Itoa(int(s.Version())))
	}
	if s.Doc() != "" {
		w.attribute("description", s.Doc())
	}
	w.parameters(s)
	if s.HasDefault() {
		encoded, err := w.defaults.Text(s)
		if err != nil {
			return fmt.Errorf("the default of %s: %w", s, err)
		}
		w.WriteString(`,"default":`)
		w.Write(encoded)
	}
	w.WriteString(end + "}")
	return nil
}

func (w *schemaWriter) attribute(name, value string) {
	w.WriteString(`,"` + name + `":`)
	w.Write(jsonvalue.AppendString(nil, value))
}

// parameters writes the parameters of a schema, without those that another keyword stands for.
func (w *schemaWriter) parameters(s *connectapi.Schema) {
	before := `,"` + parametersKeyword + `":{`
	for _, p := range s.Parameters() {
		if strings.HasPrefix(p.Key, ownParameters) {
			continue
		}
		w.WriteString(before)
		w.Write(jsonvalue.AppendString(nil, p.Key))
		w.WriteByte(':')
		w.Write(jsonvalue.AppendString(nil, p.Value))
		before = ","
	}
	if before == "," {
		w.WriteByte('}')
	}
}

// typeAndParts begins a schema with its type and the schemas of its parts.
func (w *schemaWriter) typeAndParts(s *connectapi.Schema) error {
	switch s.Type() {
	case connectapi.TypeInt8, connectapi.TypeInt16, connectapi.TypeInt32, connectapi.TypeInt64:
		w.WriteString(`{"type":"integer","` + typeKeyword + `":"` + s.Type().String() + `"`)
	case connectapi.TypeFloat32, connectapi.TypeFloat64:
		w.WriteString(`{"type":"number","` + typeKeyword + `":"` + s.Type().String() + `"`)
	case connectapi.TypeBoolean:
		w.WriteString(`{"type":"boolean"`)
	case connectapi.TypeBytes:
		jsonType := "string"
		if s.Name() == connectapi.DecimalName && w.options.Format.NumericDecimals {
			jsonType = "number"
		}
		w.WriteString(`{"type":"` + jsonType + `","` + typeKeyword + `":"bytes"`)
	case connectapi.TypeString:
		if jsonvalue.IsAny(s) {
			w.WriteString(`{"$comment":"any value"`)
			return nil
		}
		if _, isEnum := s.Parameter(enumParameter); isEnum {
			w.symbols(s)
			return nil
		}
		w.WriteString(`{"type":"string"`)
	case connectapi.TypeArray:
		w.WriteString(`{"type":"array","items":`)
		return w.schema(s.Elem(), -1)
	case connectapi.TypeMap:
		return w.mapParts(s)
	case connectapi.TypeStruct:
		return w.properties(s)
	}
	return nil
}

// symbols writes the values that a string can have, which the schema has as parameters.
func (w *schemaWriter) symbols(s *connectapi.Schema) {
	before := `{"enum":[`
	for _, p := range s.Parameters() {
		symbol, ok := strings.CutPrefix(p.Key, enumParameter+".")
		if !ok {
			continue
		}
		w.WriteString(before)
		if symbol == nullSymbol {
			w.WriteString("null")
		} else {
			w.Write(jsonvalue.AppendString(nil, symbol))
		}
		before = ","
	}
	w.WriteByte(']')
}

func (w *schemaWriter) mapParts(s *connectapi.Schema) error {
	if s.Keys().Type() == connectapi.TypeString && !s.Keys().Optional() {
		w.WriteString(`{"type":"object","` + typeKeyword + `":"` + mapType + `","additionalProperties":`)
		return w.schema(s.Elem(), -1)
	}

	w.WriteString(`{"type":"array","` + typeKeyword + `":"` + mapType + `","items":{"type":"object","properties":{"key":`)
	if err := w.schema(s.Keys(), 0); err != nil {
		return err
	}
	w.WriteString(`,"value":`)
	err := w.schema(s.Elem(), 1)
	w.WriteString("}}")
	return err
}

func (w *schemaWriter) properties(s *connectapi.Schema) error {
	w.WriteString(`{"type":"object","properties":{`)
	for i, f := range s.Fields() {
		if i > 0 {
			w.WriteByte(',')
		}
		w.Write(jsonvalue.AppendString(nil, f.Name))
		w.WriteByte(':')
		if err := w.schema(f.Schema, i); err != nil {
			return fmt.Errorf("field %s: %w", f.Name, err)
		}
	}
	w.WriteByte('}')
	if !w.options.AllowsOtherProperties {
		w.WriteString(`,"additionalProperties":false`)
	}
	return nil
}
