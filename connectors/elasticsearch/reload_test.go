package elasticsearch

import (
	"fmt"
	"strings"
	"testing"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/config"
)

// reloadConfig returns the configuration of the connector that does a reload.
func reloadConfig(url, topic, id string) map[string]string {
	return map[string]string{"connection.url": url, "topics": topic, "reload.id": id + "-" + topic[len(topic)-6:]}
}

func mustFinishReload(t *testing.T, settings map[string]string) {
	t.Helper()
	if err := finishReload(t.Context(), configOf(t, settings), nil); err != nil {
		t.Fatal(err)
	}
}

//tier:long It runs a hand-written connector with real servers.
func TestReloadReplacesAnIndexInOneStep(t *testing.T) {
	es, ix := realServer(t), index(t)
	do(t, es, "PUT", "/"+ix, `{
		"settings": {"analysis": {"analyzer": {"own": {"tokenizer": "standard"}}}, "number_of_replicas": 0},
		"mappings": {"properties": {"title": {"type": "text", "analyzer": "own"}, "qty": {"type": "integer"}}},
		"aliases": {"also-`+ix+`": {}}}`, 200)
	do(t, es, "PUT", "/"+ix+"/_doc/old", `{}`, 201)

	served := "old"
	for _, id := range []string{"first", "second"} {
		settings := reloadConfig(es.URL, ix, id)
		settings[config.FieldTypesKey] = ix + ":qty:double"
		r := newRun(t, ix, es.URL, settings)
		r.write(t, rowWith(t, id, "qty", connectapi.Float64Schema, 2.75))
		r.flush(t)
		if docs := documents(t, es, ix+"*"); len(docs) != 1 || docs[served] == nil {
			t.Fatalf("before the swap, a search finds %v", docs)
		}

		mustFinishReload(t, settings)
		mustFinishReload(t, settings)

		served = id
		for _, name := range []string{ix, "also-" + ix, ix + "-reload-*"} {
			if docs := documents(t, es, name); len(docs) != 1 || docs[served] == nil {
				t.Fatalf("after the swap, %s has %v", name, docs)
			}
		}
		contains(t, fmt.Sprint(do(t, es, "GET", "/"+ix, "", 200)), "analyzer:own", "qty:map[type:double]", "number_of_replicas:0")
	}
}

//tier:long It runs a hand-written connector with real servers.
func TestACancelledReloadDeletesOnlyItsOwnHiddenIndices(t *testing.T) {
	es, ix := realServer(t), index(t)
	swapped, cancelled := reloadConfig(es.URL, ix, "swapped"), reloadConfig(es.URL, ix, "cancelled")
	newRun(t, ix, es.URL, swapped).writeRow(t, 1)
	mustFinishReload(t, swapped)
	newRun(t, ix, es.URL, cancelled).writeRow(t, 1)
	definition, err := Sink.Definition()
	if err != nil {
		t.Fatal(err)
	}

	for _, settings := range []map[string]string{cancelled, cancelled, swapped} {
		if err := definition.Delete(t.Context(), settings, nil); err != nil {
			t.Fatal(err)
		}
	}

	left := do(t, es, "GET", "/"+ix+"*?expand_wildcards=all", "", 200)
	if len(left) != 1 || len(documents(t, es, ix)) != 1 {
		t.Errorf("the indices are %v", left)
	}
}

//tier:long It runs a hand-written connector with real servers.
func TestReloadKeepsAnIndexThatAUserHasPutBehindTheAlias(t *testing.T) {
	es, alias := realServer(t), index(t)
	do(t, es, "PUT", "/"+alias+"-v1", `{"aliases":{"`+alias+`":{"is_write_index":true}}}`, 200)
	do(t, es, "PUT", "/"+alias+"/_doc/old", `{}`, 201)
	settings := reloadConfig(es.URL, alias, "own")

	newRun(t, alias, es.URL, settings).writeRow(t, 1)
	mustFinishReload(t, settings)

	if docs := documents(t, es, alias); len(docs) != 1 || docs["a"] == nil || len(documents(t, es, alias+"-v1")) != 1 {
		t.Errorf("the alias has %v, or the old index is gone", docs)
	}
}

//tier:long It runs a hand-written connector with real servers.
func TestReloadRefusesToLoseTheDocumentsOfAnotherTopic(t *testing.T) {
	es, ix := realServer(t), index(t)
	other := newRun(t, "other", es.URL, map[string]string{"index.name.format": ix})
	other.history = "first"
	other.writeRow(t, 1)

	r := newRun(t, ix, es.URL, reloadConfig(es.URL, ix, "part"))
	err := r.Write(t.Context(), r.records(t, rec{key: text("a"), value: jsonValue(`{}`)}))

	contains(t, fmt.Sprint(err), "also has documents of topic other")
}

//tier:long It runs a hand-written connector with real servers.
func TestForcedReloadForgetsTheTopicsThatItLeavesOut(t *testing.T) {
	es, ix := realServer(t), index(t)
	other := newRun(t, "other", es.URL, map[string]string{"index.name.format": ix})
	other.history = "first"
	other.writeRow(t, 1)
	forced := reloadConfig(es.URL, ix, "forced")
	forced["reload.force"] = "true"

	newRun(t, ix, es.URL, forced).writeRow(t, 1)
	mustFinishReload(t, forced)

	if got := fmt.Sprint(do(t, es, "GET", "/"+ix+"/_mapping", "", 200)); strings.Contains(got, "other:") {
		t.Errorf("the new index still notes the topic: %s", got)
	}
}

//tier:long It runs a hand-written connector with real servers.
func TestReloadFromTheTopicDoesNotUndoOneFromASnapshot(t *testing.T) {
	es, ix := realServer(t), index(t)
	fromSnapshot := reloadConfig(es.URL, ix, "snapshot")
	fromSnapshot[connectapi.RebuildSourceKey] = "source"
	newRun(t, ix, es.URL, fromSnapshot).writeRow(t, 1)
	mustFinishReload(t, fromSnapshot)

	r := newRun(t, ix, es.URL, reloadConfig(es.URL, ix, "topic"))
	err := r.Write(t.Context(), r.records(t, rec{key: text("a"), value: jsonValue(`{}`)}))

	contains(t, fmt.Sprint(err), "was rebuilt from a snapshot")
}

func TestReloadDropsRecordsOnlyIfAskedTo(t *testing.T) {
	for maySkip, wantFailed := range map[string]int{"false": 2, "true": 0} {
		refusing := newFake(t, until(1, fault{item: refuse(400, "mapper_parsing_exception", nil)}))
		r := newRun(t, "orders", refusing.URL, map[string]string{
			"reload.id":               "1",
			"reload.skip.bad.records": maySkip,
			config.OnMalformedKey:     "warn",
			config.DropInvalidKey:     "true",
		})

		r.write(t, rec{key: text("refused"), value: jsonValue(`{}`)}, rec{value: jsonValue(`{"key":"missing"}`)})
		r.flush(t)

		if failed := r.host.failures(); len(failed) != wantFailed {
			t.Errorf("with reload.skip.bad.records=%s, these records have failed: %v", maySkip, failed)
		}
	}
}

//tier:long It runs a hand-written connector with real servers.
func TestReloadPutsAnEmptyIndexInPlaceOnlyByForce(t *testing.T) {
	es, ix := realServer(t), index(t)
	do(t, es, "PUT", "/"+ix, `{"settings":{"refresh_interval":-1}}`, 200)
	do(t, es, "PUT", "/"+ix+"/_doc/old", `{"qty":"many"}`, 201)
	settings := reloadConfig(es.URL, ix, "empty")
	settings["reload.skip.bad.records"], settings[config.OnMalformedKey], settings[config.FieldTypesKey] = "true", "warn", "qty:integer"
	r := newRun(t, ix, es.URL, settings)
	r.write(t, rowWith(t, "old", "qty", connectapi.StringSchema, "many"))
	r.flush(t)

	err := finishReload(t.Context(), configOf(t, settings), nil)

	contains(t, fmt.Sprint(err), "is empty", "has 1 document(s)", "force")
	if docs := documents(t, es, ix); len(docs) != 1 {
		t.Fatalf("the old index has %v", docs)
	}

	settings["reload.force"] = "true"
	mustFinishReload(t, settings)

	if docs := documents(t, es, ix); len(docs) != 0 {
		t.Errorf("after the swap, the index has %v", docs)
	}
}

//tier:long It runs a hand-written connector with real servers.
func TestReloadOfAnEmptyTableDoesNotLeaveTheOldDocuments(t *testing.T) {
	es, ix := realServer(t), index(t)
	do(t, es, "PUT", "/"+ix+"/_doc/old", `{}`, 201)
	settings := reloadConfig(es.URL, ix, "truncated")

	contains(t, fmt.Sprint(finishReload(t.Context(), configOf(t, settings), nil)), "is empty", "force")
	settings["reload.force"] = "true"
	mustFinishReload(t, settings)

	if docs := documents(t, es, ix); len(docs) != 0 {
		t.Errorf("after the swap, the index has %v", docs)
	}
}

//tier:long It runs a hand-written connector with real servers.
func TestReloadDoesNotPutAnIndexInPlaceThatWasDeletedMeanwhile(t *testing.T) {
	for name, lastCheck := range map[string]time.Time{"noticed": {}, "unnoticed": time.Now().Add(time.Hour)} {
		t.Run(name, func(t *testing.T) {
			es, ix := realServer(t), index(t)
			first, second := rec{key: text("a"), value: jsonValue(`{}`)}, rec{key: text("b"), value: jsonValue(`{}`)}
			settings := reloadConfig(es.URL, ix, "lost")
			sink, loader := newRun(t, ix, es.URL, nil), newRun(t, ix, es.URL, settings)
			for _, r := range []*run{sink, loader} {
				r.write(t, first)
				r.flush(t)
			}

			do(t, es, "DELETE", "/"+ix+loader.env.Set.ReloadSuffix(), "", 200)
			loader.indices.LastWrite, loader.indices.RoundStart = lastCheck, lastCheck
			loader.write(t, second)
			loader.flush(t)

			contains(t, fmt.Sprint(finishReload(t.Context(), configOf(t, settings), nil)), "was deleted or replaced")
		})
	}
}

//tier:long It runs a hand-written connector with real servers.
func TestReloadOfAMissingIndexFollowsItsTemplate(t *testing.T) {
	es, ix := realServer(t), index(t)
	template := `{"index_patterns":["` + ix + `"],"template":{"mappings":{"properties":{"sku":{"type":"keyword"}}}}}`
	do(t, es, "PUT", "/_index_template/"+ix, template, 200)
	settings := reloadConfig(es.URL, ix, "template")
	loader := newRun(t, ix, es.URL, settings)

	loader.write(t, rec{key: text("a"), value: jsonValue(`{"sku":"AB-1"}`)})
	loader.flush(t)
	mustFinishReload(t, settings)

	if countHits(t, es, ix, `{"term":{"sku":"AB-1"}}`) != 1 {
		t.Errorf("the index has the types %v", fieldTypes(t, es, ix+loader.env.Set.ReloadSuffix()))
	}
}

//tier:long It runs a hand-written connector with real servers.
func TestReloadDoesNotDropMostDocuments(t *testing.T) {
	es, ix := realServer(t), index(t)
	for id := range 4 {
		do(t, es, "PUT", fmt.Sprint("/", ix, "/_doc/", id), `{}`, 201)
	}
	settings := reloadConfig(es.URL, ix, "few")
	newRun(t, ix, es.URL, settings).writeRow(t, 1)

	contains(t, fmt.Sprint(finishReload(t.Context(), configOf(t, settings), nil)), "only 1 of the 4 documents")
}

//tier:long It runs a hand-written connector with real servers.
func TestASnapshotDoesNotReplaceAHistory(t *testing.T) {
	es, ix := realServer(t), index(t)
	for id := range 2 {
		do(t, es, "PUT", fmt.Sprint("/", ix, "/_doc/", id), `{}`, 201)
	}
	settings := reloadConfig(es.URL, ix, "history")
	settings["key.ignore"], settings[connectapi.RebuildSourceKey] = "true", "source"
	newRun(t, ix, es.URL, settings).writeRow(t, 1)

	err := finishReload(t.Context(), configOf(t, settings), nil)

	contains(t, fmt.Sprint(err), "only 1 of the 2 documents")
	if docs := documents(t, es, ix); len(docs) != 2 {
		t.Errorf("the index has %v", docs)
	}
}

// The sink itself has not seen the new topic, and upserts have no versions.
//
//tier:long It runs a hand-written connector with real servers.
func TestReloadFromARecreatedTopicDoesNotShrinkTheIndex(t *testing.T) {
	es, ix := realServer(t), index(t)
	first, second := rec{key: text("a"), value: jsonValue(`{}`)}, rec{key: text("b"), value: jsonValue(`{}`)}
	settings := reloadConfig(es.URL, ix, "recreated")
	for _, step := range []struct {
		history  string
		settings map[string]string
		records  []rec
	}{
		{"before", map[string]string{"write.method": "UPSERT"}, []rec{first, second}},
		{"after", settings, []rec{first}},
	} {
		r := newRun(t, ix, es.URL, step.settings)
		r.history = step.history
		r.write(t, step.records...)
		r.flush(t)
	}

	err := finishReload(t.Context(), configOf(t, settings), nil)

	contains(t, fmt.Sprint(err), "only 1 of the 2 documents", "created again")
	if docs := documents(t, es, ix); len(docs) != 2 {
		t.Errorf("the old index has %v", docs)
	}
}

//tier:long It runs a hand-written connector with real servers.
func TestReloadEndsTheDefaultsThatEarlierVersionsHaveMapped(t *testing.T) {
	es, ix := realServer(t), index(t)
	do(t, es, "PUT", "/"+ix, `{"mappings":{"properties":{
		"after": {"properties": {"ours": {"type": "integer", "null_value": 5, "meta": {"penstock": "from schema"}}}},
		"theirs": {"type": "integer", "null_value": 6}}}}`, 200)
	settings := reloadConfig(es.URL, ix, "nulls")

	mustFinishReload(t, settings)

	got := fmt.Sprint(do(t, es, "GET", "/"+ix+"/_mapping", "", 200))
	if strings.Contains(got, "null_value:5") || !strings.Contains(got, "null_value:6") {
		t.Errorf("the mapping is %s", got)
	}
}
