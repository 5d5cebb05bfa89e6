package datagen

import (
	"encoding/json"
	"errors"
	"fmt"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
)

// maxSize limits the characters and elements of a record (I2).
const maxSize = 1 << 20

// generator makes random values of one schema.
type generator struct {
	schema *connectapi.Schema
	size   int // the most characters and elements of a value

	// append appends a value, encoded as a part of another one.
	append func(dst []byte, r *random) []byte
}

// avroType is a type in an Avro schema.
type avroType struct {
	Type      string
	Name      string
	Namespace string
	Fields    []struct {
		Name       string
		Type       *avroType
		Properties json.RawMessage `json:"arg.properties"` // only a mistake puts them here
	}
	Items       *avroType
	Values      *avroType
	Symbols     []json.RawMessage
	LogicalType string
	Scale       int
	Precision   int
	Properties  properties `json:"arg.properties"`

	branches []*avroType // of a union
}

func (t *avroType) isDecimal() bool { return t.Type == "bytes" && t.LogicalType == "decimal" }

// UnmarshalJSON reads a type in any of its three forms: a name, a union or an object.
func (t *avroType) UnmarshalJSON(text []byte) error {
	type object avroType
	switch text[0] {
	case '"':
		return json.Unmarshal(text, &t.Type)
	case '[':
		t.Type = "union"
		return json.Unmarshal(text, &t.branches)
	}
	return json.Unmarshal(text, (*object)(t))
}

// parseSchema returns the generator for the Avro schema of a record.
func parseSchema(text []byte) (generator, error) {
	if depthOf(text) > connectapi.MaxSchemaDepth {
		return generator{}, fmt.Errorf("the schema is nested more than %d deep", connectapi.MaxSchemaDepth)
	}

	var root avroType
	if err := json.Unmarshal(text, &root); err != nil {
		return generator{}, fmt.Errorf("reading the Avro schema: %w", err)
	}
	if root.Type != "record" {
		return generator{}, fmt.Errorf(`the type of the schema must be "record", not %q`, root.Type)
	}
	return newGenerator(&root, "")
}

// depthOf returns how deep a JSON text is nested. Each level of a type reads its whole text again.
func depthOf(text []byte) (deepest int) {
	decoder := json.NewDecoder(strings.NewReader(string(text)))
	for depth := 0; ; deepest = max(deepest, depth) {
		switch token, err := decoder.Token(); {
		case err != nil:
			return deepest
		case token == json.Delim('{') || token == json.Delim('['):
			depth++
		case token == json.Delim('}') || token == json.Delim(']'):
			depth--
		}
	}
}

func newGenerator(t *avroType, namespace string) (g generator, err error) {
	if t == nil {
		return g, errors.New("a type is missing")
	}
	if err := checkProperties(t); err != nil {
		return g, err
	}

	switch t.Type {
	case "record":
		g, err = newRecord(t, namespace)
	case "union":
		g, err = newOptional(t, namespace)
	case "array", "map":
		g, err = newCollection(t, namespace)
	case "enum":
		g, err = newChoice(connectapi.StringSchema, t.Symbols)
	case "boolean":
		g = newBoolean(t)
	case "int", "long":
		g, err = newInteger(t)
	case "float", "double":
		g, err = newFloat(t)
	case "string", "bytes":
		g, err = newText(t)
	default:
		err = fmt.Errorf("the type %q is not supported: write out named types where they are used", t.Type)
	}

	if err == nil && t.Properties.Options != nil {
		g, err = newChoice(g.schema, t.Properties.Options)
	}
	if err == nil && g.size > maxSize {
		err = fmt.Errorf("a value could have more than %d characters and elements: lower the lengths", maxSize)
	}
	return g, err
}

func newRecord(t *avroType, namespace string) (generator, error) {
	if len(t.Fields) == 0 {
		return generator{}, fmt.Errorf("the record %s has no fields", t.Name)
	}
	if t.Namespace != "" {
		namespace = t.Namespace
	}
	name := t.Name
	if namespace != "" && !strings.Contains(name, ".") {
		name = namespace + "." + name
	}

	builder, size := connectapi.NewStruct(name), 0
	var fields []generator
	for _, field := range t.Fields {
		if field.Properties != nil {
			return generator{}, fmt.Errorf(`field %s: arg.properties belong to its type, as in `+
				`"type": {"type": "int", "arg.properties": {...}}`, field.Name)
		}
		g, err := newGenerator(field.Type, namespace)
		if err != nil {
			return g, fmt.Errorf("field %s: %w", field.Name, err)
		}
		builder.Field(field.Name, g.schema)
		fields, size = append(fields, g), size+g.size
	}

	schema, err := builder.Build()
	return generator{schema, size, func(dst []byte, r *random) []byte {
		for _, field := range fields {
			dst = field.append(dst, r)
		}
		return dst
	}}, err
}

// newOptional returns the generator for a union with null. Half of its values are null.
func newOptional(t *avroType, namespace string) (generator, error) {
	isNull := func(i int) bool { return t.branches[i] != nil && t.branches[i].Type == "null" }
	if len(t.branches) != 2 || isNull(0) == isNull(1) {
		return generator{}, errors.New("a union must consist of null and one other type")
	}
	branch := t.branches[0]
	if isNull(0) {
		branch = t.branches[1]
	}

	g, err := newGenerator(branch, namespace)
	if err != nil {
		return g, err
	}
	if g.schema.Optional() {
		return g, errors.New("a union must not contain a union")
	}
	return generator{g.schema.AsOptional(), g.size, func(dst []byte, r *random) []byte {
		if r.IntN(2) == 0 {
			return connectapi.AppendNull(dst)
		}
		return g.append(connectapi.AppendNotNull(dst), r)
	}}, nil
}

// newCollection returns the generator for an array or a map.
func newCollection(t *avroType, namespace string) (generator, error) {
	isMap := t.Type == "map"
	elementType := t.Items
	if isMap {
		elementType = t.Values
	}
	element, err := newGenerator(elementType, namespace)
	if err != nil {
		return element, err
	}

	builder, length := connectapi.NewArray(element.schema), t.Properties.Length.orDefault()
	if isMap {
		builder = connectapi.NewMap(connectapi.StringSchema, element.schema)
	}
	schema, err := builder.Build()
	return generator{schema, length.Max * (element.size + 1), func(dst []byte, r *random) []byte {
		count := length.choose(r)
		if count > 0 {
			dst = connectapi.AppendBlock(dst, count)
		}
		for i := range count {
			if isMap {
				dst = connectapi.AppendString(dst, fmt.Sprint("key", i))
			}
			dst = element.append(dst, r)
		}
		return connectapi.AppendEnd(dst)
	}}, err
}
