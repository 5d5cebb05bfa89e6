package elasticsearch

import (
	"maps"
	"slices"
	"testing"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/conditions"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/notes"
	"github.com/penstockio/penstock/internal/test/tier"
)

// TestRecordsOfARecreatedTopicAreNewer proves that documents of a topic that was deleted and created again replace those of
// the one before, although their offsets are lower, and that what comes again of either changes nothing.
//
//tier:long It runs a hand-written connector with real servers.
func TestRecordsOfARecreatedTopicAreNewer(t *testing.T) {
	es := realServer(t)
	ix := index(t)
	write := func(history string, offset int64, value string) *run {
		t.Helper()
		r := newRun(t, ix, es.URL, map[string]string{"behavior.on.null.values": "delete"})
		r.history, r.offset = history, offset
		r.write(t, rec{key: text("k"), value: jsonValue(`{"from":%q}`, value)})
		r.flush(t)
		return r
	}
	expect := func(value string) {
		t.Helper()
		if got := documents(t, es, ix)["k"]["from"]; got != value {
			t.Fatalf("the document is from %v, want %v", got, value)
		}
	}

	do(t, es, "PUT", "/"+ix, `{"mappings":{"_meta":{"owner":"somebody"}}}`, 200)
	write("", 500, "before topics had ids") // as of an earlier version, or of Confluent's connector
	expect("before topics had ids")

	write("first", 600, "the first topic")
	expect("the first topic")

	contains(t, write("second", 3, "the second topic").host.text.String(), "the topic was created again", "topic="+ix)
	expect("the second topic")

	write("second", 2, "a record that comes again")
	write("first", 700, "the first topic, again")
	expect("the second topic")

	r := write("second", 4, "the second topic, later")
	expect("the second topic, later")
	r.write(t, rec{key: text("k")})
	r.flush(t)
	if docs := documents(t, es, ix); len(docs) != 0 {
		t.Errorf("the document was not deleted: %v", docs)
	}

	meta := do(t, es, "GET", "/"+ix+"/_mapping", "", 200)[ix].(map[string]any)["mappings"].(map[string]any)["_meta"].(map[string]any)
	if meta["owner"] != "somebody" {
		t.Errorf("what others wrote into _meta is gone: %v", meta)
	}
}

// TestLostNotesOfHistoriesAreMended removes what the index notes: a task that meets a document of a later history fails, and
// the next one writes.
//
//tier:long It runs a hand-written connector with real servers.
func TestLostNotesOfHistoriesAreMended(t *testing.T) {
	tier.In(t, tier.Full)
	es := realServer(t)
	ix := index(t)
	for _, history := range []string{"first", "second"} {
		r := newRun(t, ix, es.URL, nil)
		r.history = history
		r.write(t, rec{key: text("k"), value: jsonValue(`{"from":%q}`, history)})
		r.flush(t)
	}
	do(t, es, "PUT", "/"+ix+"/_mapping", `{"_meta":{}}`, 200)

	later := func() *run {
		r := newRun(t, ix, es.URL, nil)
		r.history, r.offset = "second", 1
		r.write(t, rec{key: text("k"), value: jsonValue(`{"from":"second, later"}`)})
		return r
	}
	contains(t, later().flushErr(t).Error(), "later history of topic "+ix, "start again")
	later().flush(t)
	if got := documents(t, es, ix)["k"]["from"]; got != "second, later" {
		t.Errorf("the document is from %v", got)
	}
}

// TestIDsOfARecreatedTopic proves that documents whose ids are made of offsets are not replaced by those of another topic.
//
//tier:long It runs a hand-written connector with real servers.
func TestIDsOfARecreatedTopic(t *testing.T) {
	es := realServer(t)
	ix := index(t)
	for _, history := range []string{"first", "second", "second"} {
		r := newRun(t, ix, es.URL, map[string]string{"key.ignore": "true"})
		r.history = history
		r.write(t, rec{value: jsonValue(`{"from":%q}`, history)})
		r.flush(t)
	}
	ids := slices.Sorted(maps.Keys(documents(t, es, ix)))
	if want := []string{ix + "+0+0", ix + "+0+0+1"}; !slices.Equal(ids, want) {
		t.Errorf("ids %v, want %v", ids, want)
	}
}

//tier:long It runs a hand-written connector with real servers.
func TestRestoredTopicWithoutKeysGivesAWarning(t *testing.T) {
	tier.In(t, tier.Full)
	es, ix := realServer(t), index(t)
	var r *run
	for _, history := range []string{"id", "id/restored"} {
		r = newRun(t, ix, es.URL, map[string]string{"key.ignore": "true"})
		r.history = history
		r.write(t, rec{value: jsonValue(`{"n":1}`)})
		r.flush(t)
	}

	r.expectDataLoss(t, conditions.TopicRestored, conditions.SubjectOf(ix, ix), connectapi.ActionRebuild)
}

func TestTheHistoriesOfARestoredTopicAreNumberedByTheirAge(t *testing.T) {
	byAge := []string{"id", "id/1000001", "id/1000002"}

	for _, order := range [][]int{{0, 1, 2}, {2, 1, 0}, {2, 0, 1}, {1, 0, 2}, {1, 2, 0}} {
		known := map[string]int64{}
		for _, i := range order {
			known[byAge[i]] = notes.NumberOfNew(byAge[i], known)
		}

		if known[byAge[0]] != 0 || known[byAge[1]] <= 0 || known[byAge[2]] <= known[byAge[1]] {
			t.Errorf("met in the order %v, they have the numbers %v", order, known)
		}
	}
}
