package protorow

import (
	"strings"
	"testing"

	connectapi "github.com/penstockio/penstock/connect-api"
)

func TestNumbersContinueThoseOfTheEarlierSchema(t *testing.T) {
	number := connectapi.Int32Schema
	point := connectapi.NewStruct("geo.Point").Field("x", number).Field("y", number).MustBuild()
	points := connectapi.NewMap(connectapi.StringSchema, point).MustBuild()
	unnamedOf := func(field string) *connectapi.Schema {
		return connectapi.NewStruct("").Field(field, number).MustBuild()
	}
	row := func() *connectapi.Builder { return connectapi.NewStruct("Row") }

	for _, tc := range []struct {
		name    string
		earlier string
		schema  *connectapi.Schema
		want    []string // lines of the new schema
	}{
		{
			"reserved numbers and names stay", `message Row { reserved 7, 3 to 5; reserved "old", "b"; int32 a = 2; int32 gone = 1; }`,
			row().Field("b", number).Field("a", number).MustBuild(),
			[]string{"reserved 7;", "reserved 3 to 5;", "reserved 1;", `reserved "old";`, "int32 b = 8;", "int32 a = 2;"},
		},
		{
			"numbers up to the largest are reserved", `message Row { reserved 100 to max; int32 a = 2; }`,
			row().Field("b", number).Field("a", number).MustBuild(),
			[]string{"reserved 100 to max;", "int32 b = 3;", "int32 a = 2;"},
		},
		{
			"Protobuf keeps some numbers for itself", `message Row { int32 a = 18999; }`,
			row().Field("a", number).Field("b", number).MustBuild(),
			[]string{"int32 a = 18999;", "int32 b = 20000;"},
		},
		{
			"a new field shares its message with others", `message Row { Point p = 1; message Point { int32 y = 1; int32 x = 2; } }`,
			row().Field("first", point).Field("p", point).Field("all", points).MustBuild(),
			[]string{"Point first = 2 ", "Point p = 1 ", "map<string, Point> all = 3 ", "int32 x = 2;", "int32 y = 1;"},
		},
		{
			"structs without names are found by their fields",
			`message Row { ConnectDefault1 a = 1; ConnectDefault2 b = 2; message ConnectDefault1 { int32 x = 5; } message ConnectDefault2 { int32 y = 6; } }`,
			row().Field("new", unnamedOf("z")).Field("b", unnamedOf("y")).MustBuild(),
			[]string{"reserved 1;", "ConnectDefault1 new = 3 ", "ConnectDefault2 b = 2 ", "int32 z = 1;", "int32 y = 6;"},
		},
		{
			"a message with another name is another one", `message Other { int32 a = 2; }`,
			row().Field("b", number).Field("a", number).MustBuild(),
			[]string{"int32 b = 1;", "int32 a = 2;"},
		},
	} {
		t.Run(tc.name, func(t *testing.T) {
			encoder, err := NewEncoder(tc.schema, Options{Earlier: parse(t, `syntax = "proto3"; `+tc.earlier)})
			if err != nil {
				t.Fatal(err)
			}

			text := encoder.SchemaText()
			for _, want := range tc.want {
				if !strings.Contains(text, " "+want) {
					t.Errorf("there is no %q in\n%s", want, text)
				}
			}
			again, err := NewEncoder(tc.schema, Options{Earlier: parse(t, text)})
			if err != nil {
				t.Fatal(err)
			}
			if again.SchemaText() != text {
				t.Errorf("the schema changes although the rows have not:\n%s\n%s", text, again.SchemaText())
			}
		})
	}
}

func TestNewFieldNeedsANumber(t *testing.T) {
	earlier := parse(t, `syntax = "proto3"; message Row { reserved 2 to max; int32 a = 1; }`)
	s := connectapi.NewStruct("Row").Field("a", connectapi.Int32Schema).Field("b", connectapi.Int32Schema).MustBuild()
	if _, err := NewEncoder(s, Options{Earlier: earlier}); err == nil || !strings.Contains(err.Error(), "field b") {
		t.Errorf("got %v", err)
	}
}
