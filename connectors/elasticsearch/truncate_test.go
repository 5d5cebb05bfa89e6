package elasticsearch

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/test/tier"
)

// withSearch adds searches to a fake, with two documents on a page.
func withSearch(f *fake, index string) http.Handler {
	var hits []map[string]any
	var total int
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !strings.Contains(r.URL.Path, "_search") {
			f.serve(w, r)
			return
		}

		f.mu.Lock()
		defer f.mu.Unlock()
		if strings.HasSuffix(r.URL.Path, "_search") {
			hits, total = nil, len(f.docs)
			for id := range f.docs {
				hits = append(hits, map[string]any{"_index": index, "_id": id, "_version": f.versions[id]})
			}
		}
		page := hits[:min(2, len(hits))]
		hits = hits[len(page):]
		_ = json.NewEncoder(w).Encode(map[string]any{
			"_scroll_id": "s",
			"hits":       map[string]any{"total": map[string]any{"value": total}, "hits": page},
		})
	})
}

// checkTruncation writes records with a truncation twice, as after a crash. ids returns those that the index has.
func checkTruncation(t *testing.T, url, index string, count int, settings map[string]string, ids func() []string) {
	var records []rec
	document := func(id any) rec { return rec{key: text(fmt.Sprint(id)), value: jsonValue(`{"n":1}`)} }
	for id := range count {
		records = append(records, document(id))
	}
	truncation := rec{value: jsonValue(`{"before":null,"after":null,"source":{"connector":"c","db":"d","ts_ms":1},"op":"t"}`)}
	records = append(records, truncation, document(count-1), document("new"))
	settings["truncate.enabled"] = "true"

	for range 2 {
		r := newRun(t, index, url, settings)
		r.write(t, records...)
		r.flush(t)

		r.conflicts.WarnOfUnsettled(map[connectapi.TopicPartition]bool{r.tp(): true}, 0)
		if got := ids(); !slices.Equal(got, []string{fmt.Sprint(count - 1), "new"}) || len(r.host.failures()) > 0 {
			t.Fatalf("the index has %.200v, and the failures are %v", got, r.host.failures())
		}
		if log := r.host.text.String(); strings.Contains(log, "out-of-order") {
			t.Errorf("the task warns: %s", log)
		}
	}
}

func TestTruncationDeletesTheEarlierDocumentsAlsoWhenItComesAgain(t *testing.T) {
	for _, versionType := range []string{"EXTERNAL", "NONE"} {
		f := newFake(t, nil)
		server := httptest.NewServer(withSearch(f, "x"))
		t.Cleanup(server.Close)

		checkTruncation(t, server.URL, "x", 5, map[string]string{"external.version.type": versionType}, func() []string {
			f.mu.Lock()
			defer f.mu.Unlock()
			return slices.Sorted(maps.Keys(f.docs))
		})
	}
}

//tier:long It runs a hand-written connector with real servers.
func TestTruncationEmptiesARealIndex(t *testing.T) {
	tier.In(t, tier.Full)
	es := realServer(t)

	for _, method := range []string{"INSERT", "UPSERT"} {
		ix := index(t) + strings.ToLower(method)
		checkTruncation(t, es.URL, ix, 2500, map[string]string{"write.method": method}, func() []string {
			return slices.Sorted(maps.Keys(documents(t, es, ix)))
		})
	}
}
