package transform

import (
	"strings"
	"testing"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/format/jsonvalue"
)

// nullsAfter applies a chain to a value. It returns the JSON of all that the record then has.
func nullsAfter(t *testing.T, setup string, v connectapi.Value) string {
	t.Helper()
	chain := newChain(t, setup)
	r := &Record{Topic: "orders", Partition: connectapi.NoPartition, Value: v}
	r.AddHeader("h", valueOf(connectapi.StringSchema, `"[\"name\"]"`))
	if _, err := chain.Apply(t.Context(), r); err != nil {
		t.Fatal(setup, ": ", err)
	}

	var text []byte
	for _, part := range []connectapi.Value{r.Key, r.Value, r.Headers[len(r.Headers)-1].Value} {
		var err error
		if text, err = (jsonvalue.Format{}).Append(text, part); err != nil {
			t.Fatal(err)
		}
	}
	return string(text)
}

func TestEachTransformKeepsANullUnlessItIsToldToReplaceIt(t *testing.T) {
	const columns = "id:int32 name:string? state:state"
	const withNull = `{"id":1,"name":"n","state":null}`
	row := valueOf(structOf("Order", columns).MustBuild(), withNull)
	event := eventOf(eventSchemaOf(columns), "c", "null", withNull)

	zoned := fieldTypes["zoned"].Builder().Optional().Default("2020-01-01T00:00:00Z").MustBuild()
	times := connectapi.NewStruct("t.Value").Field("state", zoned).Optional().MustBuild()
	source := structOf("Source", "table:string").MustBuild()
	timesEvent := valueOf(connectapi.NewStruct("t.Envelope").Field("after", times).Field("source", source).MustBuild(),
		`{"after":{"state":null},"source":{"table":"t"}}`)

	for setup, v := range map[string]connectapi.Value{
		"Cast$Value; spec=id:int64":                                                                     row,
		"ExtractField$Value; field=state":                                                               row,
		"Flatten$Value":                                                                                 row,
		"HeaderFrom$Value; fields=state; headers=s; operation=copy":                                     row,
		"HeaderFrom$Value; fields=name; headers=n; operation=move":                                      row,
		"HeaderToValue; headers=h; fields=h; operation=copy":                                            row,
		"InsertField$Value; topic.field=from":                                                           row,
		"MaskField$Value; fields=name":                                                                  row,
		"ReplaceField$Value; exclude=name":                                                              row,
		"ReplaceField$Value; renames=state:status":                                                      row,
		"SetSchemaMetadata$Value; schema.name=Other":                                                    row,
		"TimestampConverter$Value; field=id; target.type=Timestamp":                                     valueOf(structOf("", "id:int64 state:state").MustBuild(), `{"id":1}`),
		"ValueToKey; fields=state":                                                                      row,
		"ExtractNewRecordState; delete.tombstone.handling.mode=rewrite":                                 event,
		"ExtractNewRecordState; drop.fields.header.name=h":                                              event,
		"TimezoneConverter; converted.timezone=+01:00":                                                  timesEvent,
		"EventRouter; route.by.field=name; table.field.event.key=state; table.field.event.payload=name": event,
	} {
		hasDefault := func(text string) bool { return strings.Contains(text, `"new"`) || strings.Contains(text, "2020") }

		if text := nullsAfter(t, setup, v); hasDefault(text) {
			t.Errorf("%s: got %s, want null", setup, text)
		}
		if text := nullsAfter(t, setup+"; replace.null.with.default=true", v); !hasDefault(text) {
			t.Errorf("%s: with the setting got %s, want the default", setup, text)
		}
	}
}
