package rows

import (
	"testing"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/lake/internal/encoding"
	"github.com/penstockio/penstock/internal/format/jsonvalue"
)

func TestProjection(t *testing.T) {
	field := func(name string, s *connectapi.Schema) *connectapi.Builder {
		return connectapi.NewStruct("v").Field(name, s)
	}
	arrayOf := func(element *connectapi.Builder) *connectapi.Schema {
		return connectapi.NewArray(element.MustBuild()).MustBuild()
	}
	mapOf := func(values *connectapi.Schema) *connectapi.Schema {
		return connectapi.NewMap(connectapi.StringSchema, values).MustBuild()
	}
	int32s, int64s, floats := connectapi.Int32Schema, connectapi.Int64Schema, connectapi.Float64Schema
	seven := connectapi.NewSchema(connectapi.TypeInt32).Default(int32(7)).MustBuild()

	for name, c := range map[string]struct {
		from, to   *connectapi.Builder
		value      string
		want       string // empty: it is not possible
		needsOrder bool   // it drops a field, or gives one its default
	}{
		"fields in another order": {
			field("a", int32s).Field("b", connectapi.StringSchema),
			field("b", connectapi.OptionalStringSchema).Field("c", connectapi.OptionalInt32Schema).Field("a", int64s),
			`{"a":1,"b":"x"}`, `{"b":"x","c":null,"a":1}`, false,
		},
		"within an array": {
			field("a", arrayOf(field("x", int32s))), field("a", arrayOf(field("y", seven).Field("x", floats))),
			`{"a":[{"x":1},{"x":2}]}`, `{"a":[{"y":7,"x":1.0},{"y":7,"x":2.0}]}`, true,
		},
		"within a map": {
			field("a", mapOf(connectapi.Float32Schema)), field("a", mapOf(floats)), `{"a":{"k":0.5}}`, `{"a":{"k":0.5}}`, false,
		},
		"dropped field":         {field("a", int32s).Field("b", int32s), field("b", int32s), `{"a":1,"b":2}`, `{"b":2}`, true},
		"required now":          {field("a", connectapi.OptionalInt32Schema), field("a", seven), `{"a":1}`, `{"a":1}`, false},
		"exact integer":         {field("a", int64s), field("a", floats), `{"a":3}`, `{"a":3.0}`, false},
		"narrower integer":      {from: field("a", int64s), to: field("a", int32s)},
		"new required field":    {from: field("a", int32s), to: field("a", int32s).Field("b", int32s)},
		"another logical type":  {from: field("a", int32s), to: field("a", connectapi.NewDate().MustBuild())},
		"another decimal scale": {from: field("a", decimal(1, "5").MustBuild()), to: field("a", decimal(2, "5").MustBuild())},
	} {
		from, to := c.from.MustBuild(), c.to.MustBuild()

		project := projector{isOrderKnown: true, isAltered: new(bool)}.present(from, to)
		isLossless := projector{}.present(from, to) != nil

		if (project != nil) != (c.want != "") || isLossless != (c.want != "" && !c.needsOrder) {
			t.Errorf("%s: it is possible: %t, without loss: %t", name, project != nil, isLossless)
		}
		if project == nil {
			continue
		}
		encoded, err := new(jsonvalue.Parser).Parse(nil, from, []byte(c.value))
		if err != nil {
			t.Fatal(name, err)
		}
		in := connectapi.NewReader(encoded)
		got, err := jsonvalue.Format{}.Append(nil, connectapi.NewValue(to, project(nil, &in)))
		if err != nil || encoding.CheckEnd(&in) != nil || string(got) != c.want {
			t.Errorf("%s: got %s, %v, want %s", name, got, err, c.want)
		}
	}
}

func decimal(scale int, precision string) *connectapi.Builder {
	return connectapi.NewDecimal(scale).Parameter("connect.decimal.precision", precision)
}
