package removal

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connect-api/topicrules"
	"github.com/penstockio/penstock/internal/format/truncation"
	"github.com/penstockio/penstock/runtime/transform"
)

var capabilities = &connectapi.Capabilities{AppendedTopics: connectapi.Derived{"{logs}"}, Removals: &connectapi.Removals{
	AppliesDeletes:     "deletes=true",
	LacksDeleteSetting: "deletes= and mode!=append",
	DeleteChoices:      "Set deletes",
	CanTruncate:        "mode=",
	StoresEvents:       "mode=append",
	TableMap:           connectapi.Derived{"{map}"},
	TableName:          connectapi.Derived{"{override.TOPIC|table}"},
}}

// Settings, each with a space after it.
const (
	newSink    = StampKey + "=true deletes=true "
	storedSink = "deletes=true "
	unwraps    = "transforms=u transforms.u.type=io.debezium.transforms.ExtractNewRecordState "
	lastPart   = `transforms=r transforms.r.type=RegexRouter transforms.r.regex=.*\.(.*) transforms.r.replacement=$1 `
)

func parse(t *testing.T, settings string) (*Policy, *transform.Chain) {
	config := map[string]string{}
	for pair := range strings.FieldsSeq(settings) {
		key, value, _ := strings.Cut(pair, "=")
		config[key] = value
	}
	chain, err := transform.New(config)
	if err != nil {
		t.Fatal(err)
	}
	return PolicyOf(capabilities, config, chain.Shape()), chain
}

// fakeInputs takes the inputs of a sink from its settings others and partitions.
type fakeInputs map[string]string

func (in fakeInputs) Topics() []string { return strings.Fields("p.shop.orders " + in["others"]) }

func (in fakeInputs) CountPartitions(context.Context, string) (int, error) {
	return 1 + len(in["partitions"]), nil
}

func event(op, database string) *transform.Record {
	before := map[string]string{"d": `{"id":1}`, "t": "null"}[op]
	text := fmt.Appendf(nil, `{"before":%s,"after":null,"source":{"connector":"mysql","name":"p","ts_ms":1,"db":%q,"table":"orders"},`+
		`"op":%q}`, before, database, op)
	return &transform.Record{Topic: "p.shop.orders", Origin: connectapi.Origin{Topic: "p.shop.orders"}, Value: connectapi.NewValue(nil, text)}
}

// outcome returns what a plugin with the toolkit makes of a record, or the message with which its task stops.
func outcome(t *testing.T, settings string, r *transform.Record) string {
	policy, chain := parse(t, settings)
	keep, err := NewGate(policy, chain, fakeInputs(policy.config)).Apply(t.Context(), r)
	if stop, isStopped := errors.AsType[*StopError](err); isStopped {
		return stop.Message
	}
	if err != nil {
		t.Fatal(err)
	}
	if !keep {
		return "left out"
	}

	c, err := table.NewReader(chain.Shape(), table.ReaderOptions{}).Read(&connectapi.Record{Key: r.Key, Value: r.Value})
	if err != nil {
		t.Fatal(err)
	}
	return fmt.Sprintf("%s %s, told %s", c.Op, r.Topic, policy.TaskConfig(policy.config)[connectapi.TruncateKey])
}

func TestATruncationStopsASinkIfItsSourceMayHaveMergedTopics(t *testing.T) {
	r := event("t", "shop")
	r.AddHeader(topicrules.RoutedHeader, connectapi.NewValue(connectapi.StringSchema, []byte("true")))

	if got := outcome(t, newSink, r); !strings.Contains(got, "may have the rows of other tables") {
		t.Errorf("the outcome is %q", got)
	}
}

func TestTruncationIsOnlyAppliedWhereTheUserOrTheFactsDecide(t *testing.T) {
	const applied, both = "truncate p.shop.orders, told true", "truncate.enabled=true to remove all rows of the sink's table, or set"
	for settings, want := range map[string]string{
		newSink:                              applied,
		newSink + unwraps:                    applied,
		newSink + lastPart:                   "truncate orders, told true",
		newSink + "table=t":                  applied,
		newSink + "others=p.shop.items":      applied,
		newSink + "truncate.enabled=false":   "left out",
		newSink + "mode=fixed":               "can't empty a table with its settings. Empty the sink's table yourself",
		newSink + "partitions=+":             "has 2 partitions",
		StampKey + "=true deletes=false":     "was not told to remove rows. Set " + both,
		storedSink:                           "created before sinks applied truncations by default. Set " + both,
		storedSink + unwraps:                 "created before",
		storedSink + "truncate.enabled=true": applied,

		"truncate.enabled=TRUE partitions=+ table=t others=x": applied,
		"truncate.enabled=true mode=fixed":                    "can't empty a table",

		newSink + "topic.override.p.shop.orders.deletes=false": "was not told to remove rows",
		newSink + "topic.override.p.shop.items.deletes=false":  applied,
		newSink + unwraps + "logs=x,p.shop.orders":             "was not told to remove rows",

		newSink + "others=p.shop.items table=t":                                "p.shop.orders and p.shop.items may feed the same table",
		newSink + "others=p.shop.items table=x_${topic}":                       applied,
		newSink + "others=p.eu.orders table=${source.table}":                   "the same table",
		newSink + "others=p.shop.Orders":                                       "the same table",
		newSink + "others=x map=x:t,p.shop.orders:t":                           "the same table",
		newSink + "others=x map=x=s,p.shop.orders=t table=t":                   applied,
		newSink + "others=x override.x=t override.p.shop.orders=t":             "the same table",
		newSink + "others=p.eu.orders " + lastPart:                             "the same table",
		newSink + unwraps + "transforms.u.route.by.field=region":               "chooses the table for each row",
		newSink + unwraps + "transforms.u.delete.tombstone.handling.mode=drop": "left out",

		"mode=append " + unwraps: "can't empty a table",
	} {
		if got := outcome(t, settings, event("t", "shop")); !strings.Contains(got, want) {
			t.Errorf("%s:\n got %s\nwant %s", settings, got, want)
		}
	}
}

func TestMarkerOfASourceCountsLikeItsEvent(t *testing.T) {
	for _, c := range []struct{ settings, database, want string }{
		{newSink, "shop", "truncate p.shop.orders, told true"},
		{newSink + unwraps, "shop", "truncate p.shop.orders, told true"},
		{storedSink, "shop", "table p.shop.orders of topic p.shop.orders was truncated, but the sink was created before"},
		{newSink, "shard2", "may have the rows of other tables too"},
	} {
		_, ofSource := parse(t, unwraps)
		r := event("t", c.database)
		if keep, err := ofSource.Apply(t.Context(), r); !keep || err != nil || !r.Value.IsNull() {
			t.Fatal(keep, err, r)
		}

		if got := outcome(t, c.settings, r); !strings.Contains(got, c.want) {
			t.Errorf("%+v: got %s", c, got)
		}
	}
}

func TestSinkThatStoresEventsGetsATruncationAsData(t *testing.T) {
	if got := outcome(t, "mode=append", event("t", "shop")); got != "truncate p.shop.orders, told " {
		t.Errorf("got %s", got)
	}
}

func TestSinkWithoutAPolicyGetsEventsButNoMarkers(t *testing.T) {
	for settings, want := range map[string]bool{"": true, unwraps: false} {
		_, chain := parse(t, settings)
		gate, marker := NewGate(nil, chain, nil), &transform.Record{Headers: []connectapi.Header{{Name: truncation.Header}}}

		keepsEvent, _ := gate.Apply(t.Context(), event("t", "shop"))
		keepsMarker, _ := gate.Apply(t.Context(), marker)

		if keepsEvent != want || keepsMarker {
			t.Errorf("%q: it keeps the event: %t, and the marker: %t", settings, keepsEvent, keepsMarker)
		}
	}
}

func TestSinkThatWasToldNothingStopsAtADelete(t *testing.T) {
	const stopped = "was not told what to do about deletes. Set deletes"
	for settings, want := range map[string]string{
		"":              stopped,
		unwraps:         stopped,
		"deletes=false": "delete p.shop.orders",
		"deletes=true":  "delete p.shop.orders",

		unwraps + "transforms.u.delete.tombstone.handling.mode=rewrite": "append p.shop.orders",
	} {
		if got := outcome(t, settings, event("d", "shop")); !strings.Contains(got, want) {
			t.Errorf("%s: got %s, want %s", settings, got, want)
		}
	}
}

func TestNoticesSayBeforehandWhatWillApply(t *testing.T) {
	for settings, want := range map[string]string{
		newSink:                            "truncate.enabled: a truncation in the source will empty",
		newSink + "table=t":                "truncate.enabled: the sink will stop if a table of its source is truncated, since the topics a and b",
		storedSink:                         "since the sink was created before",
		"truncate.enabled=false":           "deletes: the sink writes rows by their keys, and will stop at the first delete",
		"mode=append " + unwraps:           "will stop if a table",
		"mode=append":                      "",
		newSink + "truncate.enabled=true":  "",
		newSink + "truncate.enabled=false": "",
	} {
		policy, _ := parse(t, settings)

		got := ""
		for _, notice := range policy.Notices([]string{"a", "b"}) {
			got += notice.Key + ": " + notice.Text
		}

		if !strings.Contains(got, want) || want == "" && got != "" {
			t.Errorf("%s: got %q, want %q", settings, got, want)
		}
	}
}
