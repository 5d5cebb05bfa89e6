package elasticsearch

import (
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/tidwall/gjson"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/cluster"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/conditions"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/document"
	"github.com/penstockio/penstock/internal/format/changeevent"
)

const placeholder = "__debezium_unavailable_value"

//tier:long It runs a hand-written connector with real servers.
func TestStatusWarnsOfValuesThatTheSourceHasLeftOut(t *testing.T) {
	for schema, value := range map[*connectapi.Schema]any{connectapi.StringSchema: placeholder, connectapi.BytesSchema: []byte(placeholder)} {
		sink := newRun(t, index(t), realServer(t).URL, nil)

		sink.write(t, rowWith(t, "a", "body", schema, value))
		sink.flush(t)

		sink.expectDataLoss(t, table.CodeUnavailable, conditions.SubjectOf(sink.topic, ""), connectapi.ActionRebuildFromSnapshot)
	}
}

//tier:long It runs a hand-written connector with real servers.
func TestUpsertKeepsValuesThatTheSourceHasLeftOut(t *testing.T) {
	es, ix := realServer(t), index(t)
	sink := newRun(t, ix, es.URL, map[string]string{"write.method": "UPSERT"})
	sink.write(t, rowWith(t, "a", "body", connectapi.StringSchema, "long text"))

	sink.write(t, rowWith(t, "a", "body", connectapi.StringSchema, placeholder))
	sink.write(t, rowWith(t, "a", "body", connectapi.StringSchema, fmt.Sprintf("%x", placeholder)))
	sink.flush(t)

	if got := fmt.Sprint(documents(t, es, ix)["a"]); !strings.Contains(got, "long text") || sink.warning() != "" {
		t.Errorf("the document is %s, and the warnings are %v", got, sink.warning())
	}

	sink.write(t, rowWith(t, "new", "body", connectapi.StringSchema, placeholder))
	sink.flush(t)
	sink.expectDataLoss(t, table.CodeUnavailable, conditions.SubjectOf(sink.topic, ""), connectapi.ActionRebuildFromSnapshot)
}

func TestPlaceholdersAreRemovedFromObjectsButNotFromLongerArrays(t *testing.T) {
	inFull := strings.NewReplacer("?", `"`+placeholder+`"`).Replace

	got := document.LeftOut{Placeholders: changeevent.PlaceholdersOf(placeholder)}.AppendWithout(nil, gjson.Parse(inFull(`{"a":?,"b\"":{"c":?},"d":[?,1],"e":1.50,"f":?,`+
		`"k":[{"key":?,"value":?}],"l":"{\"`+placeholder+`\":\"`+placeholder+`\"}",`+
		`"g":[?],"h":{?:?},"i":["b68a35a7-17ad-35b3-af2a-ae46edb4545a"],`+
		`"j":[95,95,100,101,98,101,122,105,117,109,95,117,110,97,118,97,105,108,97,98,108,101,95,118,97,108,117,101]}`)))

	if want := inFull(`{"b\"":{},"d":[?,1],"e":1.50}`); string(got) != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

// lacking returns a record without a schema. lacks is the header that lists the fields which are left out, or empty.
func lacking(id, value, lacks string) rec {
	r := rec{key: text(id), value: jsonValue("%s", value)}
	if lacks != "" {
		r.headers = map[string]string{changeevent.UnavailableHeader: lacks}
	}
	return r
}

func wantDocuments(t *testing.T, sink *run, want string) {
	t.Helper()
	sink.flush(t)
	if got, _ := json.Marshal(documents(t, realServer(t), sink.topic)); string(got) != want {
		t.Errorf(" got %.500s\nwant %.500s", got, want)
	}
}

//tier:long It runs a hand-written connector with real servers.
func TestLeftOutValuesAreKeptInBatchesAndReplays(t *testing.T) {
	changes := []rec{
		lacking("a", `{"body":"gone","n":1,"size":null}`, `["size"]`),
		lacking("b", `{"body":"new","n":1,"size":2}`, ""),
		lacking("a", `{"body":"newer","n":2,"size":0}`, `["size"]`),
		lacking("b", `{"body":"gone","n":2,"size":null}`, ""), // this null is real
		lacking("a", `{"body":"gone","n":3,"size":null}`, `["body","size"]`),
		lacking("e", `{"after":{"n":1,"size":null},"op":"u","source":{}}`, `["size"]`),
	}
	const want = `{"a":{"body":"newer","n":3,"size":7},"b":{"body":"new","n":2,"size":null},` +
		`"e":{"after":{"n":1,"size":5},"op":"u","source":{}}}`

	for _, method := range []string{"INSERT", "UPSERT"} {
		settings := map[string]string{"write.method": method, "unavailable.value.placeholder": "gone"}
		sink := newRun(t, index(t), realServer(t).URL, settings)
		sink.write(t, lacking("a", `{"body":"long","n":0,"size":7}`, ""), lacking("e", `{"after":{"size":5},"op":"c","source":{}}`, ""))
		sink.flush(t)

		sink.write(t, changes[:3]...)
		sink.flush(t)
		sink.offset = 2 // the replay has some changes that are new
		sink.write(t, changes...)
		wantDocuments(t, sink, want)

		if method == "INSERT" { // even half a replay changes nothing
			sink.offset = 2
			sink.write(t, changes[:2]...)
			wantDocuments(t, sink, want)
		}
		if activity := sink.host.activity.String(); strings.Contains(activity, "left out") {
			t.Errorf("%s: got the activity %q", method, activity)
		}
	}
}

//tier:long It runs a hand-written connector with real servers.
func TestDocumentWhoseKeyChangesGetsNoValuesOfAnotherOne(t *testing.T) {
	sink := newRun(t, index(t), realServer(t).URL, map[string]string{"behavior.on.null.values": "DELETE", "linger.ms": "60000"})
	sink.write(t, lacking("a", `{"body":"first"}`, ""), lacking("b", `{"body":"second"}`, ""))
	sink.flush(t)

	sink.write(t, rec{key: text("b")}, rec{key: text("a")}, lacking("b", `{"body":null}`, `["body"]`))

	wantDocuments(t, sink, `{"b":{"body":null}}`)
	sink.awaitWarning(t, "no earlier ones to keep")
}

//tier:long It runs a hand-written connector with real servers.
func TestStoredValuesMayBeLargerThanAnAnswerAndARequest(t *testing.T) {
	es, ix := realServer(t), index(t)
	do(t, es, "PUT", "/"+ix, `{"settings":{"number_of_shards":3},"mappings":{"dynamic":false}}`, http.StatusOK)
	sink := newRun(t, ix, es.URL, map[string]string{"routing.field": "shop", "max.in.flight.requests": "1", "linger.ms": "60000"})
	large := strings.Repeat("x", cluster.MaxIndexReply/2)
	write := func(n int, body string) {
		for _, id := range []string{"a", "b"} {
			sink.write(t, lacking(id, fmt.Sprintf(`{"shop":"shop %s","n":%d,"body":%q}`, id, n, body), ""))
		}
		sink.flush(t)
	}
	write(1, large)

	write(2, placeholder)

	for _, id := range []string{"a", "b"} {
		got := do(t, es, "GET", "/"+ix+"/_source/"+id+"?routing=shop+"+id, "", http.StatusOK)
		if got["n"] != 2.0 || got["body"] != large {
			t.Errorf("document %s is %.100v", id, fmt.Sprint(got))
		}
	}
}
