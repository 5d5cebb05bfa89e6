package jsonrow

import (
	"math/big"
	"strings"
	"testing"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/format/jsonvalue"
	"github.com/penstockio/penstock/runtime/schemas"
	"github.com/penstockio/penstock/runtime/schemas/jsonschema"
)

//tier:slowrace These tests mostly compute in one goroutine.

func read(t testing.TB, text string, dependencies ...schemas.Dependency) *connectapi.Schema {
	t.Helper()
	parsed, err := jsonschema.Parse(text, dependencies)
	if err != nil {
		t.Fatalf("%s: %v", text, err)
	}
	s, err := ReadSchema(parsed)
	if err != nil {
		t.Fatalf("%s: %v", text, err)
	}
	return s
}

var everything = connectapi.NewStruct("com.example.Everything").Version(3).Doc("all types").
	Field("zulu", connectapi.Int8Schema). // not in the order of the alphabet
	Field("int16", connectapi.OptionalInt16Schema).
	Field("int32", connectapi.NewSchema(connectapi.TypeInt32).Optional().Default(int32(7)).MustBuild()).
	Field("int64", connectapi.Int64Schema).
	Field("float32", connectapi.Float32Schema).
	Field("float64", connectapi.NewSchema(connectapi.TypeFloat64).Default(1.5).MustBuild()).
	Field("boolean", connectapi.OptionalBooleanSchema).
	Field("string", connectapi.NewSchema(connectapi.TypeString).Doc(`a "text"`).Optional().Default("né").MustBuild()).
	Field("bytes", connectapi.NewSchema(connectapi.TypeBytes).Default([]byte{0, 200, 255}).MustBuild()).
	Field("decimal", connectapi.NewDecimal(3).Parameter("connect.decimal.precision", "10").Optional().MustBuild()).
	Field("date", connectapi.NewDate().MustBuild()).
	Field("timestamp", connectapi.NewTimestamp().Optional().MustBuild()).
	Field("numbers", connectapi.NewArray(connectapi.OptionalInt64Schema).MustBuild()).
	Field("texts", connectapi.NewMap(connectapi.StringSchema, connectapi.OptionalStringSchema).Optional().MustBuild()).
	Field("byNumber", connectapi.NewMap(connectapi.Int32Schema, connectapi.StringSchema).MustBuild()).
	Field("inner", connectapi.NewStruct("").Field("a", connectapi.Int32Schema).Optional().MustBuild()).
	MustBuild()

func TestSchemasAndValuesSurviveTheWayThroughJSONSchema(t *testing.T) {
	value := map[string]any{
		"zulu": int8(-8), "int16": int16(-16), "int32": int32(32), "int64": int64(1) << 60, "float32": float32(0.5), "float64": 2.25,
		"boolean": true, "string": "text", "bytes": []byte{1, 2}, "decimal": connectapi.Decimal{Unscaled: big.NewInt(-12345), Scale: 3},
		"date": int32(20000), "timestamp": int64(1796543210123), "numbers": []any{int64(5), nil}, "texts": map[string]any{"k": "v"},
		"byNumber": map[any]any{int32(1): "one"}, "inner": map[string]any{"a": int32(1)},
	}
	for _, tc := range []struct {
		name   string
		schema *connectapi.Schema
		value  any
	}{
		{"a struct", everything, value},
		{"an optional struct", everything.AsOptional(), value},
		{"a string", connectapi.OptionalStringSchema, "a text"},
		{"an empty string", connectapi.StringSchema, ""},
		{"an array", connectapi.NewArray(connectapi.StringSchema).MustBuild(), []any{"a", "b"}},
		{"an empty map", connectapi.NewMap(connectapi.StringSchema, connectapi.Int32Schema).MustBuild(), map[string]any{}},
	} {
		for _, hasNumericDecimals := range []bool{false, true} {
			format := jsonvalue.Format{IsJSONSchema: true, NumericDecimals: hasNumericDecimals}
			text, err := SchemaText(tc.schema, Options{Format: format})
			if err != nil {
				t.Fatalf("%s: %v", tc.name, err)
			}
			back := read(t, text)
			if !back.Equal(tc.schema) {
				t.Errorf("%s: the schema %s came back as another one", tc.name, text)
			}

			encoded, err := connectapi.Encode(tc.schema, tc.value)
			if err != nil {
				t.Fatal(err)
			}
			data, err := format.Append(nil, encoded)
			if err != nil {
				t.Fatal(err)
			}
			parser := jsonvalue.Parser{Format: format}
			decoded, err := parser.Parse([]byte{}, back, data)
			if err != nil {
				t.Fatalf("%s: %v in %s", tc.name, err, data)
			}
			if string(decoded) != string(encoded.Encoded()) {
				t.Errorf("%s: %s was read as %q, and not as %q", tc.name, data, decoded, encoded.Encoded())
			}
		}
	}
}

// TestForeignSchemas has schemas that were not written by a converter, with values and how they are read.
func TestForeignSchemas(t *testing.T) {
	for _, tc := range []struct {
		name, schema, value, want string
	}{
		{
			"fields are in the order of the text, and those that may be missing are optional",
			`{"type":"object","title":"Order","properties":{"id":{"type":"integer"},"note":{"type":"string"}},"required":["id"]}`,
			`{"id":7}`,
			`{"id":7,"note":null}`,
		},
		{
			"null among the types",
			`{"type":"object","properties":{"a":{"type":["null","number"]}},"required":["a"]}`,
			`{"a":null}`,
			`{"a":null}`,
		},
		{
			"a reference",
			`{"type":"object","properties":{"a":{"$ref":"#/definitions/A~1B"}},"definitions":{"A/B":{"type":"object","properties":{"x":{"type":"integer"}}}}}`,
			`{"a":{"x":1}}`,
			`{"a":{"x":1}}`,
		},
		{
			"one of several types",
			`{"type":"object","properties":{"a":{"oneOf":[{"type":"string"},{"type":"integer"},{"type":"object","properties":{"x":{"type":"integer"}}},{"type":"object","properties":{"y":{"type":"integer"}}}]}}}`,
			`{"a":{"y":5}}`,
			`{"a":{"y":5}}`,
		},
		{
			"a list of types",
			`{"type":"object","title":"A","properties":{"a":{"type":["string","integer","null"],"title":"B"},"b":{"type":["number","object"],"properties":{"x":{"type":"string"}}}}}`,
			`{"a":5,"b":{"x":"y"}}`,
			`{"a":5,"b":{"x":"y"}}`,
		},
		{
			"schemas that hold at once",
			`{"allOf":[{"type":"object","properties":{"a":{"type":"integer"}}},{"type":"object","properties":{"b":{"type":"integer"}}}]}`,
			`{"b":2,"a":1}`,
			`{"a":1,"b":2}`,
		},
		{
			"an object without properties",
			`{"type":"object","additionalProperties":{"type":"number"}}`,
			`{"b":2}`,
			`{"b":2.0}`,
		},
		{
			"an enum",
			`{"type":"array","items":{"type":"string","enum":["red","green"]}}`,
			`["green"]`,
			`["green"]`,
		},
		{
			"numbers and booleans of which few are possible",
			`{"type":"object","properties":{"a":{"type":["integer","null"],"enum":[1,2,null]},"b":{"type":"boolean","const":true}}}`,
			`{"a":2,"b":true}`,
			`{"a":2,"b":true}`,
		},
	} {
		t.Run(tc.name, func(t *testing.T) {
			schema := read(t, tc.schema)
			format := jsonvalue.Format{IsJSONSchema: true}
			parser := jsonvalue.Parser{Format: format}
			decoded, err := parser.Parse([]byte{}, schema, []byte(tc.value))
			if err != nil {
				t.Fatal(err)
			}
			if got, err := format.Append(nil, connectapi.NewValue(schema, decoded)); err != nil || string(got) != tc.want {
				t.Errorf("got %s (%v), want %s", got, err, tc.want)
			}
		})
	}
}

func TestReferencesToOtherSchemas(t *testing.T) {
	s := read(t, `{"type":"object","properties":{"customer":{"$ref":"customer.json"}}}`,
		schemas.Dependency{Name: "customer.json", Text: `{"type":"object","title":"Customer","properties":{"name":{"type":"string"}}}`})
	customer, ok := s.Field("customer")
	if !ok || customer.Schema.Name() != "Customer" || len(customer.Schema.Fields()) != 1 {
		t.Errorf("the field customer has the schema %v", customer.Schema)
	}
}

func TestSchemasThatKafkaConnectCantHave(t *testing.T) {
	for schema, want := range map[string]string{
		`{"type":"object","properties":{"child":{"$ref":"#"}}}`: "contains itself",
		`{"type":"integer","connect.type":"int7"}`:              "no type of Kafka Connect",
	} {
		parsed, err := jsonschema.Parse(schema, nil)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := ReadSchema(parsed); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want an error with %q", schema, err, want)
		}
	}
}

func TestDefaultsThatRepeatOtherDefaultsAreBounded(t *testing.T) {
	nulls := "[" + strings.Repeat("null,", 2000) + "null]"
	text := `{"type":"array","default":` + nulls + `,"items":{"type":"string","default":"` + strings.Repeat("x", 2000) + `"}}`
	parsed, err := jsonschema.Parse(text, nil)
	if err != nil {
		t.Fatal(err)
	}

	_, err = ReadSchema(parsed)

	if err == nil || !strings.Contains(err.Error(), "is longer than") {
		t.Errorf("got %v", err)
	}
}
