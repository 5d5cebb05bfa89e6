package convert

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/runtime/schemas"
)

func TestJSONIsWrittenWithTheLatestSchema(t *testing.T) {
	r := newRegistry(t)
	cfg := map[string]string{"auto.register.schemas": "false", "use.latest.version": "true"}
	row := value(t, customer("id", "age", "secret"), map[string]any{"id": int32(7), "age": nil, "secret": int32(1)})

	for latest, want := range map[string]string{
		`{"properties":{"id":{"type":"number"},"age":{"type":"integer"}}}`:     `{"id":7}`,
		`{"properties":{"age":{"type":["integer","null"]}}}`:                   `{"age":null}`,
		`{"properties":{"n":{"type":"integer","default":3}},"required":["n"]}`: `{"n":3}`,
		`{"properties":{"n":{"type":["integer","null"]}},"required":["n"]}`:    `{"n":null}`,
		`{"properties":{"n":{"type":"integer"}},"required":["n"]}`:             "field n is missing",
		`{"properties":{"age":{"type":"integer"}},"required":["age"]}`:         "field age: null",
		`{"properties":{"id":{"type":"string"}}}`:                              "field id: 7 is no value",
		`{"properties":{"id":{"enum":[1,2]}}}`:                                 "field id: 7 is not among",
	} {
		schema := schemas.Schema{Type: schemas.JSON, Text: latest}
		_, err := r.Register(t.Context(), "customers-value", schema, schemas.RegisterOptions{AcceptIncompatible: true})
		if err != nil {
			t.Fatal(err)
		}
		c := registeredConverterFor(t, r, "JsonSchemaConverter", cfg)

		got, err := c.Encode(t.Context(), &kgo.Record{Topic: "customers"}, row)
		if err != nil {
			got = []byte(err.Error())
		}
		if !strings.Contains(string(got), want) {
			t.Errorf("%s: got %q, want %s", latest, got, want)
		}
	}
}

func TestClosedJSONObjectsCanGetAColumn(t *testing.T) {
	cfg := map[string]string{"object.additional.properties": "false"}
	c := registeredConverterFor(t, newRegistry(t), "JsonSchemaConverter", cfg)

	encode(t, c, customer("id").AsOptional(), map[string]any{"id": int32(7)})
	encode(t, c, customer("id", "age").AsOptional(), map[string]any{"id": int32(7), "age": nil})
}

func TestBase64DecimalsAreNotWrittenAsPlainStrings(t *testing.T) {
	var format jsonSchemaFormat
	row := connectapi.NewStruct("").Field("price", connectapi.NewDecimal(2).MustBuild()).MustBuild()
	_, own, err := format.newEncoder(row)
	if err != nil {
		t.Fatal(err)
	}

	_, err = format.newTranslator(own, schemas.Schema{Text: `{"properties":{"price":{"type":"string"}}}`}, nil)

	if err == nil || !strings.Contains(err.Error(), "field price: a decimal") {
		t.Errorf("got %v", err)
	}
}
