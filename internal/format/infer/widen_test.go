package infer

import (
	"testing"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/format/jsonvalue"
)

func TestShapeGrowsOnlyWithNewMembersAndWiderTypes(t *testing.T) {
	var c Converter
	var known Shape

	for _, step := range []struct {
		text, want string
		isWider    bool
	}{
		{`{"a":1}`, `{"a":1}`, true},
		{`{"b":["x"]}`, `{"a":null,"b":["x"]}`, true},
		{`{"a":2,"b":[]}`, `{"a":2,"b":[]}`, false},
		{`{}`, `{"a":null,"b":null}`, false},
		{`{"a":0.5}`, `{"a":0.5,"b":null}`, true},
		{`{"a":3}`, `{"a":3.0,"b":null}`, false},
	} {
		v, wider, err := c.Widen(known, connectapi.NewValue(nil, []byte(step.text)))
		if err != nil {
			t.Fatalf("%s: %v", step.text, err)
		}

		got, err := jsonvalue.Format{}.Append(nil, v)
		if err != nil || string(got) != step.want || (wider != known) != step.isWider {
			t.Errorf("%s became %s, %v, with the schema %s; want %+v", step.text, got, err, v.Schema(), step)
		}
		known = wider
	}

	for _, text := range []string{`{"a":"x"}`, `{"a":[]}`, `[]`, `7`} {
		if _, _, err := c.Widen(known, connectapi.NewValue(nil, []byte(text))); err == nil {
			t.Errorf("%s fits an object with a number a", text)
		}
	}
}
