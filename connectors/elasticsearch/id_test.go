package elasticsearch

import (
	"testing"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/action"
)

func TestIDsOfCompositeKeys(t *testing.T) {
	optionalString := connectapi.StringSchema.AsOptional()
	pair := func(a, b any) connectapi.Value {
		schema := connectapi.NewStruct("k").Field("a", optionalString).Field("b", optionalString).MustBuild()
		return structOf(t, schema, map[string]any{"a": a, "b": b})
	}
	mixed := connectapi.NewStruct("k").Field("n", connectapi.Int64Schema).Field("day", connectapi.NewDate().MustBuild()).MustBuild()

	cases := []struct {
		key      connectapi.Value
		settings map[string]string
		id, fail string
	}{
		{key: structOf(t, mixed, map[string]any{"n": int64(-7), "day": int32(1)}), id: "-7|1970-01-02"},
		{key: pair("x|", "y"), id: `x\||y`},
		{key: pair("x", "|y"), id: `x|\|y`},
		{key: pair(`x\`, ""), id: `x\\|`},
		{key: pair("x|", nil), settings: map[string]string{"key.fields": "a"}, id: "x|"},
		{key: pair("x", "y"), settings: map[string]string{"key.fields": "b,a", "key.separator": "_"}, id: "y_x"},
		{key: pair("x", "y"), settings: map[string]string{"key.fields": "c"}, fail: "no field c"},
		{key: pair("x", nil), fail: "field b of the key is null"},
		{key: jsonValue(` {"z": 9007199254740993, "a": "\u0041", "b": true}`), id: "9007199254740993|A|true"},
		{key: jsonValue(`{"a":[1]}`), fail: "field a of the key"},
		{key: jsonValue(`{}`), fail: "empty"},
	}
	for i, c := range cases {
		id, err := action.NewTranscoder(settingsOf(t, c.settings)).Keys.ID(c.key)

		if id != c.id || (err != nil) != (c.fail != "") {
			t.Errorf("case %d: the id is %q, want %q; error: %v", i, id, c.id, err)
		} else if err != nil {
			contains(t, err.Error(), c.fail)
		}
	}
}
