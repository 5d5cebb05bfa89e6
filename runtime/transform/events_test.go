package transform

import (
	"slices"
	"testing"

	connectapi "github.com/penstockio/penstock/connect-api"
)

func TestEventPatternsFilterAndShapeRecords(t *testing.T) {
	chain, err := New(map[string]string{
		"transforms":                 "drop,shape",
		"transforms.drop.type":       "org.apache.kafka.connect.transforms.Filter",
		"transforms.drop.predicate":  "large",
		"transforms.drop.negate":     "true",
		"transforms.shape.type":      "ShapeEvent",
		"transforms.shape.template":  `{"sum": <total>, "from": "<$.source>"}`,
		"transforms.shape.variables": "total=$.data.total",
		"predicates":                 "large",
		"predicates.large.type":      "EventPattern",
		"predicates.large.pattern":   `{"data": {"total": [{"numeric": [">", 100]}]}}`,
	})
	if err != nil {
		t.Fatal(err)
	}
	row, err := connectapi.Encode(connectapi.NewStruct("order").Field("total", connectapi.Int32Schema).MustBuild(),
		map[string]any{"total": int32(101)})
	if err != nil {
		t.Fatal(err)
	}
	text := func(s string) connectapi.Value { return connectapi.NewValue(connectapi.StringSchema, []byte(s)) }
	cloudEvent := Record{Value: text(`{"total": 102}`)}
	for name, value := range map[string]string{"ce_specversion": "1.0", "ce_id": "1", "ce_source": "/shop", "ce_type": "order"} {
		cloudEvent.AddHeader(name, text(value))
	}

	for want, r := range map[string]Record{
		`{"sum": 101, "from": "/topics/t"}`: {Topic: "t", Value: row},
		`{"sum": 102, "from": "/shop"}`:     cloudEvent,
		"":                                  {Topic: "t", Value: connectapi.NewValue(nil, []byte(`{"total": 1}`))},
	} {
		keep, err := chain.Apply(t.Context(), &r)
		if err != nil || keep != (want != "") || keep && string(r.Value.Encoded()) != want {
			t.Errorf("got %s, %v, %v; want %s", r.Value.Encoded(), keep, err, want)
		}
	}
}

func TestOnlyAShortKeyIsTheSubjectOfItsEvent(t *testing.T) {
	chain := newChain(t, "ShapeEvent; path=$.subject")
	schema := connectapi.NewStruct("key").Field("ids", connectapi.NewArray(connectapi.Int32Schema).MustBuild()).MustBuild()

	for ids, want := range map[int]string{2: `"{\"ids\":[7,7]}"`, 1000: "", 50_000: "", 100_000: ""} {
		key, err := connectapi.Encode(schema, map[string]any{"ids": slices.Repeat([]any{int32(7)}, ids)})
		if err != nil {
			t.Fatal(err)
		}
		r := Record{Topic: "t", Key: key, Value: connectapi.NewValue(nil, []byte("{}"))}

		if _, err := chain.Apply(t.Context(), &r); err != nil || string(r.Value.Encoded()) != want {
			t.Errorf("%d ids: got %.100s, %v; want %s", ids, r.Value.Encoded(), err, want)
		}
	}
}
