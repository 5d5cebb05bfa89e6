package runtime

import (
	"maps"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/runtime/convert"
)

func TestRemedyForAReplacedNullWorksWithTheWorkersConverter(t *testing.T) {
	worker := map[string]string{
		"key.converter":                        "StringConverter",
		"header.converter":                     convert.SimpleHeader,
		"value.converter":                      "JsonConverter",
		"value.converter.schemas.enable":       "false",
		"value.converter.basic.auth.user.info": "user:secret",
	}
	null := connectapi.NewValue(connectapi.OptionalStringSchema.Builder().Default("new").MustBuild(), nil)
	encode := func(connector map[string]string) (string, []connectapi.Condition) {
		c, err := newConverters(connector, worker, convert.Options{})
		if err != nil {
			t.Fatal(err)
		}
		text, err := c.value.Encode(t.Context(), &kgo.Record{Topic: "t"}, null)
		if err != nil {
			t.Fatal(err)
		}
		return string(text), c.conditions()
	}

	text, conditions := encode(nil)

	want := map[string]string{
		"value.converter":                           "JsonConverter",
		"value.converter.schemas.enable":            "false",
		"value.converter.replace.null.with.default": "false",
	}
	if text != `"new"` || len(conditions) != 1 || !maps.Equal(conditions[0].Remedy.Settings, want) {
		t.Fatalf("got %s and %+v", text, conditions)
	}
	if text, conditions := encode(want); text != "null" || len(conditions) > 0 {
		t.Errorf("after the remedy got %s and %+v", text, conditions)
	}
}
