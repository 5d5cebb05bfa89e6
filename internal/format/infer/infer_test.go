package infer

import (
	"strings"
	"testing"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/format/jsonvalue"
)

func TestValuesKeepTheirContent(t *testing.T) {
	for text, want := range map[string]string{
		`{"b":1,"a":"x","c":1.5,"d":true}`:         `{"a":"x","b":1,"c":1.5,"d":true}`,
		`{"a":1,"null":null,"empty":[],"none":{}}`: `{"a":1}`,
		`{"a":[1,2.5,null]}`:                       `{"a":[1.0,2.5,null]}`,
		`{"a":[{"x":1},{"y":"z"},{}]}`:             `{"a":[{"x":1,"y":null},{"x":null,"y":"z"},{"x":null,"y":null}]}`,
		`{"a":[[1],[]]}`:                           `{"a":[[1],[]]}`,
		`{"n":9223372036854775807}`:                `{"n":9223372036854775807}`,
		`""`:                                       `""`,
		`{}`:                                       `null`,
	} {
		var c Converter
		v, err := c.Convert(connectapi.NewValue(nil, []byte(text)))
		if err != nil {
			t.Fatalf("%s: %v", text, err)
		}

		got, err := jsonvalue.Format{}.Append(nil, v)
		if err != nil || string(got) != want {
			t.Errorf("%s became %s, %v; want %s", text, got, err, want)
		}
	}
}

func TestValuesThatNoColumnHoldsAreRefused(t *testing.T) {
	for text, want := range map[string]string{
		`{"a":[1,"x"]}`:                `member "a": an array has elements of the types int64 and string`,
		`{"a":[1,[]]}`:                 "beside empty ones",
		`{"a":9223372036854775808}`:    `member "a": a number is too large`,
		`{"a":[9007199254740993,0.5]}`: "too large",
		`{"a":-0.01e-400}`:             "stored as 0",
		`{"a":1e999}`:                  "too large",
		`{"a":`:                        "as JSON",
		strings.Repeat("[", 200) + "1" + strings.Repeat("]", 200): "nested more than",
	} {
		var c Converter
		_, err := c.Convert(connectapi.NewValue(nil, []byte(text)))
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%.40s: got error %v, want %q", text, err, want)
		}
	}
}

func TestValuesOfOneShapeShareTheirSchema(t *testing.T) {
	var c Converter
	schemaOf := func(text string) *connectapi.Schema {
		v, err := c.Convert(connectapi.NewValue(nil, []byte(text)))
		if err != nil {
			t.Fatal(err)
		}
		return v.Schema()
	}

	first := schemaOf(`{"a":1,"b":["x"]}`)

	if schemaOf(`{"b":["y","z"],"a":2,"c":null}`) != first {
		t.Error("a value of the same shape got another schema")
	}
	if schemaOf(`{"a":1.5,"b":["x"]}`) == first {
		t.Error("a value of another shape got the same schema")
	}
}
