package jsonrow

import (
	"slices"
	"strings"
	"testing"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/format/jsonvalue"
	"github.com/penstockio/penstock/runtime/schemas/jsonschema"
)

var schemaFormat = jsonvalue.Format{IsJSONSchema: true}

// expand replaces the abbreviations in the schemas of this file.
var expand = strings.NewReplacer(
	"INT", `{"type":"integer"}`,
	"TEXT", `{"type":"string"}`,
	"HAS_A", `{"properties":{"a":{"type":"integer"}}}`,
	"HAS_B", `{"properties":{"b":{"type":"integer"}}}`,
	"DRAFT_2020", `"$schema":"https://json-schema.org/draft/2020-12/schema"`,
).Replace

var keptValues = []struct{ schema, value string }{
	{`{"type":"object","Properties":{"b":{}},"Default":1}`, `{"b":1}`},
	{`{"type":"object"}`, `{"a":"1","b":{"c":[2,null]},"d":null}`},
	{`{"type":"array"}`, `[1,"1",12345678901234567890123]`},
	{`true`, `"text"`},
	{`{"enum":[1,"a"]}`, `1`},
	{`{"properties":{"a":{},"b":true,"c":{"title":"C","default":1},"d":false}}`, `{"a":"x","b":[1],"c":{}}`},
	{`{"properties":{"id":INT},"oneOf":[HAS_A,HAS_B]}`, `{"id":1,"a":null,"b":2}`},
	{`{"properties":{"id":INT},"oneOf":[HAS_A,{"properties":{"a":TEXT}}]}`, `{"id":1,"a":"x"}`},
	{`{"properties":{"id":INT},"if":{"required":["id"]},"then":HAS_A}`, `{"id":1,"a":2}`},
	{`{"properties":{"id":INT},"dependencies":{"id":HAS_A}}`, `{"id":1,"a":2}`},
	{`{"properties":{"p":HAS_A},"anyOf":[{"properties":{"p":HAS_B}},{}]}`, `{"p":{"a":1,"b":2}}`},
	{`{"properties":{"a":INT,"b":INT},"anyOf":[{"required":["a"]},{"required":["b"]}]}`, `{"a":1,"b":2}`},
	{`{DRAFT_2020,"$defs":{"A":HAS_A},"$ref":"#/$defs/A","properties":{"b":INT}}`, `{"a":1,"b":2}`},
	{`{DRAFT_2020,"type":"array","prefixItems":[TEXT],"items":INT}`, `["a",1]`},
	{`{"allOf":[{"properties":{"p":HAS_A}},{"properties":{"p":HAS_B}},{"required":["p"]}]}`, `{"p":{"a":1,"b":2}}`},
	{`{"allOf":[HAS_A,{"oneOf":[HAS_B,{"required":["c"]}]}]}`, `{"a":1,"b":2}`},
	{`{"allOf":[INT,{"minimum":1}]}`, `1`},
	{`{"anyOf":[HAS_A,HAS_B,TEXT]}`, `{"a":1,"b":2}`},
	{`{"oneOf":[HAS_A,{"properties":{"a":TEXT}}]}`, `{"a":"x"}`},
	{`{"type":["number","integer"]}`, `9007199254740993`},
	{
		strings.Repeat(`{"oneOf":[HAS_A,{"properties":{"a":`, 40) + "TEXT" + strings.Repeat(`}}]}`, 40),
		strings.Repeat(`{"a":`, 40) + `"x"` + strings.Repeat(`}`, 40),
	},
}

func TestValuesAreKeptWhenReadAndWrittenBack(t *testing.T) {
	for _, tc := range keptValues {
		t.Run("", func(t *testing.T) {
			first := read(t, expand(tc.schema))
			text, err := SchemaText(first, Options{Format: schemaFormat})
			if err != nil {
				t.Fatal(err)
			}

			for _, s := range []*connectapi.Schema{first, read(t, text)} {
				got, err := schemaFormat.Append(nil, parse(t, s, tc.value))
				if err != nil || string(got) != tc.value {
					t.Errorf("%s: got %s (%v), want %s", tc.schema, got, err, tc.value)
				}
			}
		})
	}
}

func parse(t *testing.T, s *connectapi.Schema, text string) connectapi.Value {
	t.Helper()
	parser := jsonvalue.Parser{Format: schemaFormat}
	encoded, err := parser.Parse([]byte{}, s, []byte(text))
	if err != nil {
		t.Fatalf("%s: %v", text, err)
	}
	return connectapi.NewValue(s, encoded)
}

func TestConstantsChooseTheAlternative(t *testing.T) {
	for first, second := range map[string]string{`"card"`: `"bank"`, "1": "2", "true": "false"} {
		s := read(t, `{"oneOf":[{"properties":{"k":{"const":`+first+`}}},{"properties":{"k":{"const":`+second+`}}}]}`)

		r := parse(t, s, `{"k":`+second+`}`).Reader()

		if r.Union() {
			t.Errorf("%s is in the field for %s", second, first)
		}
	}
}

func TestJSONColumnsStayStrings(t *testing.T) {
	s := read(t, `{"type":"string","title":"io.debezium.data.Json"}`)

	if got := parse(t, s, `"[1]"`).Encoded(); !slices.Equal(got, []byte("[1]")) {
		t.Errorf("got %s", got)
	}
}

// FuzzDecoder checks that no schema or value causes a panic, and that a value that was read can be written.
func FuzzDecoder(f *testing.F) {
	for _, tc := range keptValues {
		f.Add(expand(tc.schema), tc.value)
	}
	f.Add(`{"type":"integer","connect.type":"int8","connect.index":1,"connect.parameters":{},"default":1}`, "1")

	f.Fuzz(func(t *testing.T, text, value string) {
		parsed, err := jsonschema.Parse(text, nil)
		if err != nil {
			return
		}
		s, properties, err := ReadSchemaAndProperties(parsed)
		if err != nil {
			return
		}

		parser := jsonvalue.Parser{Format: schemaFormat}
		_, _ = parser.Project(nil, s, properties, []byte(value))
		encoded, err := parser.Parse([]byte{}, s, []byte(value))
		if err != nil {
			return
		}

		if _, err := schemaFormat.Append(nil, connectapi.NewValue(s, encoded)); err != nil {
			t.Error(err)
		}
	})
}
