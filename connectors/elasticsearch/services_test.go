package elasticsearch

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"sync/atomic"
	"testing"
)

// asServerless returns the address of a stand-in for Elastic Serverless: a real server without statistics and index.uuid.
func asServerless(t *testing.T, address string) string {
	target, err := url.Parse(address)
	if err != nil {
		t.Fatal(err)
	}
	proxy := httputil.NewSingleHostReverseProxy(target)

	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if strings.Contains(r.URL.Path, "/_stats") {
			w.WriteHeader(http.StatusGone)
			_, _ = io.WriteString(w, `{"error":{"type":"api_not_available_exception","reason":"not in serverless mode"}}`)
			return
		}
		r.URL.Path, r.URL.RawPath = strings.ReplaceAll(r.URL.Path, "index.uuid", "index.not_shown"), ""
		proxy.ServeHTTP(w, r)
	}))
	t.Cleanup(server.Close)
	return server.URL
}

//tier:long It runs a hand-written connector with real servers.
func TestReloadOnServerlessCountsAndSwaps(t *testing.T) {
	es, ix := realServer(t), index(t)
	for id := range 4 {
		do(t, es, "PUT", fmt.Sprint("/", ix, "/_doc/old", id), `{}`, 201)
	}
	serverless := asServerless(t, es.URL)
	settings := reloadConfig(serverless, ix, "few")
	r := newRun(t, ix, serverless, settings)

	r.writeRow(t, 1)
	contains(t, fmt.Sprint(finishReload(t.Context(), configOf(t, settings), nil)), "only 1 of the 4 documents")

	r.write(t, rec{key: text("a"), value: jsonValue(`{}`)}, rec{key: text("b"), value: jsonValue(`{}`)})
	r.flush(t)
	mustFinishReload(t, settings)
	if docs := documents(t, es, ix); docs["b"] == nil || docs["old0"] != nil {
		t.Errorf("after the swap, the index has %v", docs)
	}
}

// The stand-in responds as a data stream with a failure store does, of which the real server of the tests lacks the module.
func TestDocumentInTheFailureStoreFailsOnlyItsRecord(t *testing.T) {
	f := newFake(t, nil)
	var bulks atomic.Int32
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/_bulk" {
			f.serve(w, r)
			return
		}

		bulks.Add(1)
		mark := ""
		if strings.Contains(r.URL.Query().Get("filter_path"), "items.*.failure_store") {
			mark = `,"failure_store":"used"`
		}
		_, _ = io.WriteString(w, `{"errors":false,"items":[{"create":{"_id":"t+0+0","status":201}},
			{"create":{"_id":"YEvOTPo","status":201`+mark+`}},{"create":{"_id":"t+0+2","status":201}}]}`)
	}))
	defer server.Close()
	r := newRun(t, "t", server.URL, map[string]string{
		"data.stream.type": "LOGS", "data.stream.dataset": "shop", "key.ignore": "true",
		"max.in.flight.requests": "1", "linger.ms": "60000",
	})

	r.write(t, rec{value: jsonValue(`{"n":1}`)}, rec{value: jsonValue(`{"n":"one"}`)}, rec{value: jsonValue(`{"n":3}`)})
	r.flush(t)

	failures := r.host.failures()
	if len(failures) != 1 || bulks.Load() != 1 {
		t.Fatalf("%d requests were sent, and these records have failed: %v", bulks.Load(), failures)
	}
	contains(t, fmt.Sprint(failures[1]), "document YEvOTPo", "failure store")
}
