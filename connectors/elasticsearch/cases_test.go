package elasticsearch

import (
	"bytes"
	"cmp"
	"fmt"
	"io"
	"maps"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/penstockio/penstock/connectors/elasticsearch/internal/cluster"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/config"
	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

// TestVersionConflictsAreNeverSilent holds case C055: a key has a record at offset 9, and then one at a lower offset of
// another partition or topic, or the same one again.
//
//tier:long It runs a hand-written connector with real servers.
func TestVersionConflictsAreNeverSilent(t *testing.T) {
	tier.In(t, tier.Full)
	es, ix := realServer(t), index(t)
	cases := []struct {
		name      string
		settings  map[string]string
		topic     string
		partition int32
		offset    int64
		id        string
		stays     float64 // 1 after a conflict
	}{
		{name: "partition", topic: "c055", partition: 1, stays: 1},
		{name: "topic", topic: "other", stays: 1},
		{name: "replay", topic: "c055", offset: 9, stays: 1},
		{name: "upsert", settings: map[string]string{"write.method": "upsert"}, topic: "c055", partition: 1, stays: 2},
		{name: "no key", settings: map[string]string{"key.ignore": "true"}, topic: "c055", partition: 1, id: "c055+1+0", stays: 2},
	}
	for _, c := range cases {
		settings := map[string]string{"index.name.format": ix}
		maps.Copy(settings, c.settings)
		r := newRun(t, "c055", es.URL, settings)

		r.offset, r.history = 9, "of c055"
		r.write(t, rec{key: text(c.name), value: jsonValue(`{"v":1}`)})
		r.flush(t)
		r.topic, r.partition, r.offset, r.history = c.topic, c.partition, c.offset, "of "+c.topic
		r.write(t, rec{key: text(c.name), value: jsonValue(`{"v":2}`)})
		r.flush(t)
		r.awaitIdle(t)

		if got := documents(t, es, ix)[cmp.Or(c.id, c.name)]["v"]; got != c.stays || len(r.host.failures()) > 0 {
			t.Errorf("%s: v is %v, want %v; failed: %v", c.name, got, c.stays, r.host.failures())
		}
		if conflicts := r.host.value("version_conflicts"); conflicts != 2-c.stays {
			t.Errorf("%s: %v conflicts are counted", c.name, conflicts)
		}
		if c.stays == 1 {
			contains(t, r.host.text.String(), `WARN msg="a record was left out`,
				fmt.Sprintf("topic=%s partition=%d offset=%d", c.topic, c.partition, c.offset))
		}
	}
}

// awaitIdle waits until all records are done, and reports the metrics.
func (r *run) awaitIdle(t *testing.T) {
	t.Helper()
	testenv.Eventually(t, time.Minute, "all records are done", r.isIdle)
	r.sender.Report()
}

// TestTopicsWhoseNamesNoIndexMayHave holds case C057.
//
//tier:long It runs a hand-written connector with real servers.
func TestTopicsWhoseNamesNoIndexMayHave(t *testing.T) {
	es := realServer(t)
	longest := strings.Repeat("L", 249)

	for topic, ix := range map[string]string{"Orders.EU": "orders.eu", "_hidden": "hidden", longest: strings.ToLower(longest)} {
		settings := map[string]string{"connection.url": es.URL, "topics": topic, "behavior.on.null.values": "DELETE"}
		inserts := newRun(t, topic, es.URL, settings)
		settings["write.method"] = "UPSERT"
		updates := newRun(t, topic, es.URL, settings)

		inserts.write(t, rec{key: text("a"), value: jsonValue(`{"m":1}`)}, rec{key: text("b"), value: jsonValue(`{}`)}, rec{key: text("b")})
		inserts.flush(t)
		updates.write(t, rec{key: text("a"), value: jsonValue(`{"n":2}`)})
		updates.flush(t)

		if docs := fmt.Sprint(documents(t, es, ix)); docs != "map[a:map[m:1 n:2]]" {
			t.Errorf("index %s has %s", ix, docs)
		}
		if errs := findingsOf(t, settings); len(errs) > 0 {
			t.Errorf("topic %s: %v", topic, errs)
		}
		do(t, es, "DELETE", "/"+ix, "", 200)
	}
}

// TestIgnoredDocumentsGoByTheirStatus holds case C058, with two differences that are meant: a rejected item is not limited
// by max.retries, and a block is waited for. Only a missing privilege fails the task.
func TestIgnoredDocumentsGoByTheirStatus(t *testing.T) {
	malformed := []string{
		"document_parsing_exception", "mapper_parsing_exception", "illegal_argument_exception",
		"strict_dynamic_mapping_exception",
	}
	const rejected, denied, refusals = "es_rejected_execution_exception", "security_exception", 3

	for tolerance, wantFailed := range map[string]int{"none": 0, "all": len(malformed)} { // all: to the dead letter queue
		sent := map[string]int{} // by id, which names the error
		answer := func(_, id string, _ int) (int, string) {
			sent[id]++
			switch {
			case slices.Contains(malformed, id):
				return http.StatusBadRequest, id
			case id == rejected && sent[id] <= refusals:
				return http.StatusTooManyRequests, id
			case id == cluster.TypeBlocked && sent[id] <= refusals, id == denied:
				return http.StatusForbidden, id
			}
			return 0, ""
		}
		f := newFake(t, func(int) fault { return fault{item: answer} })
		r := newRun(t, "x", f.URL, map[string]string{
			config.OnMalformedKey:    "ignore",
			"errors.tolerance":       tolerance,
			"max.retries":            "1",
			"max.in.flight.requests": "1",
			"linger.ms":              "3600000",
		})

		for _, id := range append([]string{"good", cluster.TypeBlocked, rejected}, malformed...) {
			r.write(t, rec{key: text(id), value: jsonValue(`{}`)})
		}
		r.flush(t)
		r.awaitIdle(t)

		f.mu.Lock()
		sizes, written := fmt.Sprint(f.sizes), slices.Sorted(maps.Keys(f.docs))
		f.mu.Unlock()
		if sizes != "[7 2 2 2]" || !slices.Equal(written, []string{cluster.TypeBlocked, rejected, "good"}) {
			t.Errorf("the requests had %s items, and wrote %v", sizes, written)
		}
		if failed, counted := r.host.failures(), r.host.value("malformed"); len(failed) != wantFailed || counted != 4 {
			t.Errorf("errors.tolerance=%s: %v are counted, and these failed: %v", tolerance, counted, failed)
		}
		r.host.mu.Lock()
		contains(t, fmt.Sprint(r.host.reasons), "index x: status 403, "+cluster.TypeBlocked)
		r.host.mu.Unlock()

		r.write(t, rec{key: text(denied), value: jsonValue(`{}`)})
		contains(t, r.flushErr(t).Error(), denied, "privilege")
	}
}

//tier:long It runs a hand-written connector with real servers.
func TestTombstones(t *testing.T) {
	es, ix := realServer(t), index(t)

	for _, method := range []string{"INSERT", "UPSERT"} {
		r := newRun(t, ix, es.URL, map[string]string{"behavior.on.null.values": "DELETE", "write.method": method})
		known, back := text("known "+method), text("back "+method)

		r.write(t, rec{key: known, value: jsonValue(`{}`)}, rec{key: back, value: jsonValue(`{"old":1}`)})
		r.write(t, rec{key: known}, rec{key: text("unknown")}, rec{key: back}, rec{key: back, value: jsonValue(`{"new":1}`)})
		r.write(t, rec{}) // it is skipped, and its offset is committed
		r.flush(t)

		if failed := r.host.failures(); len(failed) > 0 {
			t.Errorf("%s: failed: %v", method, failed)
		}
	}

	if docs := fmt.Sprint(documents(t, es, ix)); docs != "map[back INSERT:map[new:1] back UPSERT:map[new:1]]" {
		t.Errorf("the index has %s", docs)
	}
}

// TestOlderRecordAfterADelete replays a record whose document was deleted. The server knows the version of the delete for
// index.gc_deletes. After that the document is back, until the replay reaches the tombstone.
//
//tier:long It runs a hand-written connector with real servers.
func TestOlderRecordAfterADelete(t *testing.T) {
	es, ix := realServer(t), index(t)
	do(t, es, "PUT", "/"+ix, `{"settings":{"index.gc_deletes":"1h"}}`, 200)
	insert, tombstone := rec{key: text("k"), value: jsonValue(`{}`)}, rec{key: text("k")}
	existsAfter := func(records ...rec) bool {
		r := newRun(t, ix, es.URL, map[string]string{"behavior.on.null.values": "DELETE"})
		defer r.close()
		r.write(t, records...)
		r.flush(t)
		return len(documents(t, es, ix)) > 0
	}

	if existsAfter(insert, tombstone) || existsAfter(insert) {
		t.Fatal("the document is there within index.gc_deletes")
	}

	do(t, es, "PUT", "/"+ix+"/_settings", `{"index.gc_deletes":"1ms"}`, 200)
	testenv.Eventually(t, time.Minute, "the server forgets the delete", func() bool { return existsAfter(insert) })

	if existsAfter(insert, tombstone) {
		t.Error("the document is there after the whole replay")
	}
}

func TestMappingRequestGolden(t *testing.T) {
	f := newFake(t, nil)
	var requests lockedBuffer
	f.Config.Handler = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodPut {
			body, _ := io.ReadAll(r.Body)
			fmt.Fprintf(&requests, "PUT %s\n%s\n", r.URL, bytes.TrimSpace(body))
		}
		f.serve(w, r)
	})
	r := newRun(t, "x", f.URL, map[string]string{"key.ignore": "true"}) // so that no key is noted

	r.write(t, rec{key: text("a"), value: allTypes(t)})

	golden(t, "mapping_request.golden", requests.String())
}
