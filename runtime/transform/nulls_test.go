package transform

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/jsonvalue"
	"github.com/penstockio/penstock/runtime/internal/nulls"
)

// nullsAfter applies a chain to a value. It returns the JSON of all that the record then has, and the conditions about nulls.
func nullsAfter(t *testing.T, setup string, v connectapi.Value) (string, []connectapi.Condition) {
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
	return string(text), slices.DeleteFunc(chain.Conditions(), func(c connectapi.Condition) bool { return c.Code != nulls.Code })
}

func TestEachTransformReportsANullThatItReplaces(t *testing.T) {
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
		const setting = "transforms.t0.replace.null.with.default"

		text, conditions := nullsAfter(t, setup, v)
		if !hasDefault(text) || len(conditions) != 1 {
			t.Errorf("%s: got %s with the conditions %v, want the default and one condition", setup, text, conditions)
			continue
		}
		c, want := conditions[0], connectapi.Subject{Topic: "orders", Column: "state", Setting: setting}
		if c.Subject != want || c.Remedy.Settings[setting] != "false" || !strings.Contains(c.Message, setting+"=false") {
			t.Errorf("%s: got %+v", setup, c)
		}

		text, conditions = nullsAfter(t, setup+"; replace.null.with.default=false", v)
		if hasDefault(text) || len(conditions) > 0 {
			t.Errorf("%s: with the setting got %s and the conditions %v, want null and none", setup, text, conditions)
		}
	}
}

func TestNullsThatAreNotReplacedAreNotReported(t *testing.T) {
	for setup, v := range map[string]connectapi.Value{
		"ReplaceField$Value; exclude=id":          valueOf(orderSchema, `{"id":1,"name":null,"state":"new","count":7}`),
		"ReplaceField$Value; exclude=state,count": valueOf(orderSchema, `{"id":1}`),
		"ExtractNewRecordState; add.fields=op":    eventOf(eventSchema, "c", "null", `{"id":1}`),
	} {
		if _, conditions := nullsAfter(t, setup, v); len(conditions) > 0 {
			t.Errorf("%s: got %v", setup, conditions)
		}
	}
}

func TestReplacedNullsAreReportedOnceForEachColumnUpToALimit(t *testing.T) {
	chain, v := newChain(t, "ReplaceField$Value; renames=id:n"), valueOf(orderSchema, `{"id":1}`)
	apply := func(topic string) {
		if _, err := chain.Apply(t.Context(), &Record{Topic: topic, Value: v}); err != nil {
			t.Fatal(err)
		}
	}

	apply("a")
	apply("a")
	if got := chain.Conditions(); len(got) != 2 {
		t.Errorf("got %v, want conditions for state and count", got)
	}

	for i := range 100 {
		apply(fmt.Sprint("topic", i))
	}
	if got := len(chain.Conditions()); got != nulls.MaxColumns {
		t.Errorf("got %d conditions", got)
	}
}
