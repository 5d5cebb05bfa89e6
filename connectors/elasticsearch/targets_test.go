package elasticsearch

import (
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"runtime"
	"strings"
	"testing"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/config"
	"github.com/penstockio/penstock/internal/test/tier"
)

//tier:long It runs a hand-written connector with real servers.
func TestDataStreamTakesEachRecordOnce(t *testing.T) {
	es, topic := realServer(t), index(t)
	stream := "logs-shop-" + topic
	do(t, es, "PUT", "/_index_template/"+topic, `{"index_patterns":["`+stream+`"],"data_stream":{},"priority":500}`, 200)
	do(t, es, "PUT", "/"+stream+"/_create/first", `{"@timestamp":1}`, 201)
	settings := map[string]string{
		"data.stream.type":            "LOGS",
		"data.stream.dataset":         "Shop",
		"data.stream.timestamp.field": "missing,event.at",
		"key.ignore":                  "true",
	}

	var r *run
	for range 2 {
		r = newRun(t, topic, es.URL, settings)
		r.write(t,
			rec{value: jsonValue(`{"missing":null,"event":{"at":"2020-01-02"}}`)},
			rec{value: jsonValue(`{"@timestamp":"2021-01-02"}`)},
			rec{value: jsonValue(` { }`)},
			rowWith(t, "", "small", connectapi.Int8Schema, int8(1)))
		r.flush(t)
	}

	docs := documents(t, es, stream)
	if len(docs) != 5 || len(r.host.failures()) > 0 || r.Meter.Count("version_conflicts") != 4 {
		t.Fatalf("documents %v, failed %v", docs, r.host.failures())
	}
	for offset, want := range []any{"2020-01-02", "2021-01-02", 1.7e12, 1.7e12} {
		if got := docs[fmt.Sprint(topic, "+0+", offset)]["@timestamp"]; got != want {
			t.Errorf("record %d has the timestamp %v, want %v", offset, got, want)
		}
	}
	contains(t, fmt.Sprint(do(t, es, "GET", "/"+stream+"/_mapping", "", 200)), "small:map[meta:map[penstock:from schema] type:byte]")
}

//tier:long It runs a hand-written connector with real servers.
func TestExternalResourcesAreNeverCreated(t *testing.T) {
	es, alias := realServer(t), index(t)
	settings := map[string]string{
		"connection.url":          es.URL,
		"external.resource.usage": "alias_index",
		config.ResourceMappingKey: "orders:" + alias,
	}

	contains(t, findingsOf(t, settings)[config.ResourceMappingKey], "no index, alias or data stream "+alias)
	early := newRun(t, "orders", es.URL, settings)
	if err := early.Write(t.Context(), early.records(t, rec{key: text("a"), value: jsonValue(`{}`)})); err == nil {
		t.Fatal("a missing alias was written")
	}

	do(t, es, "PUT", "/"+alias+"-1", `{"aliases":{"`+alias+`":{}}}`, 200)
	do(t, es, "PUT", "/"+alias+"-2", `{"aliases":{"`+alias+`":{"is_write_index":true}}}`, 200)
	r := newRun(t, "orders", es.URL, settings)
	r.writeRow(t, 1)

	if errs := findingsOf(t, settings); len(errs) > 0 || len(documents(t, es, alias+"-2")) != 1 {
		t.Errorf("the document is missing, or there are errors: %v", errs)
	}
	if fields := fieldTypes(t, es, alias+"-1"); len(fields) > 0 {
		t.Errorf("an index that is not written got fields: %v", fields)
	}
}

//tier:long It runs a hand-written connector with real servers.
func TestVersionsDecideWhichRecordStays(t *testing.T) {
	es, ix := realServer(t), index(t)
	cases := map[string]struct {
		settings map[string]string
		stays    string
	}{
		"field":  {map[string]string{"external.version.field": "source.lsn"}, "first"},
		"header": {map[string]string{"external.version.header": "v", "external.version.type": "EXTERNAL_GTE"}, "same"},
		"none":   {map[string]string{"external.version.type": "NONE"}, "older"},
	}
	for id, c := range cases {
		r := newRun(t, ix, es.URL, c.settings)
		write := func(name, version string) {
			value := jsonValue(`{"name":%q,"source":{"lsn":%s}}`, name, version)
			r.write(t, rec{key: text(id), value: value, headers: map[string]string{"v": version}})
		}

		write("first", "7")
		write("same", "7")
		r.offset = 0
		write("older", "6")
		r.flush(t)

		if got := documents(t, es, ix)[id]["name"]; got != c.stays {
			t.Errorf("%s: the record %q stays, want %q", id, got, c.stays)
		}
		if id != "none" {
			contains(t, r.host.text.String(), "a record was left out", "topic="+ix, "partition=0 offset=")
		}
	}
}

//tier:long It runs a hand-written connector with real servers.
func TestRoutingByAFieldOfTheKey(t *testing.T) {
	es, ix := realServer(t), index(t)
	do(t, es, "PUT", "/"+ix, `{"mappings":{"_routing":{"required":true}}}`, 200)
	r := newRun(t, ix, es.URL, map[string]string{"routing.field": "shop", "behavior.on.null.values": "DELETE"})

	r.write(t,
		rec{key: jsonValue(`{"shop":1,"id":1}`), value: jsonValue(`{}`)},
		rec{key: jsonValue(`{"shop":2,"id":1}`), value: jsonValue(`{}`)},
		rec{key: jsonValue(`{"shop":2,"id":1}`)},
		rec{key: text("plain"), value: jsonValue(`{"shop":"north"}`)},
		rec{key: text("plain")})
	r.flush(t)

	if countHits(t, es, ix, `{"terms":{"_routing":["1","north"]}}`) != 2 || len(documents(t, es, ix)) != 2 {
		t.Errorf("documents: %v", documents(t, es, ix))
	}
	contains(t, fmt.Sprint(r.host.failures()), "map[4:", "routing.field")
}

//tier:long It runs a hand-written connector with real servers.
func TestGeneratedIDsGiveADocumentForEachRecord(t *testing.T) {
	es, ix := realServer(t), index(t)
	r := newRun(t, ix, es.URL, map[string]string{"use.autogenerated.ids": "true"})

	r.write(t, rec{key: text("a"), value: jsonValue(`{}`)}, rec{key: text("a"), value: jsonValue(`{}`)}, rec{value: jsonValue(`{}`)})
	r.flush(t)

	if docs := documents(t, es, ix); len(docs) != 3 {
		t.Errorf("documents: %v", docs)
	}
}

func TestOnlyRejectedDocumentsWithGeneratedIDsAreSentAgain(t *testing.T) {
	isFirst := func(_, _ string, n int) bool { return n == 0 }
	f := newFake(t, until(1, fault{item: refuse(429, "es_rejected_execution_exception", isFirst)}))
	r := newRun(t, "x", f.URL, map[string]string{"use.autogenerated.ids": "true", "linger.ms": "3600000"})

	r.write(t, rec{value: jsonValue(`{}`)}, rec{value: jsonValue(`{}`)}, rec{value: jsonValue(`{}`)})
	r.flush(t)

	f.mu.Lock()
	defer f.mu.Unlock()
	if sizes := fmt.Sprint(f.sizes); sizes != "[3 1]" {
		t.Errorf("the requests had %s items", sizes)
	}
}

//tier:long It runs a hand-written connector with real servers.
func TestRequestsGoThroughTheProxy(t *testing.T) {
	es, ix := realServer(t), index(t)
	target, _ := url.Parse(es.URL)
	forward := httputil.NewSingleHostReverseProxy(target)
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Proxy-Authorization") != "Basic dXNlcjpzZWNyZXQ=" { // user:secret
			w.WriteHeader(http.StatusProxyAuthRequired)
			return
		}
		forward.ServeHTTP(w, r)
	}))
	defer proxy.Close()
	settings := map[string]string{
		"connection.url": "http://search.invalid:9200",
		"proxy.host":     "127.0.0.1",
		"proxy.port":     strings.TrimPrefix(proxy.URL, "http://127.0.0.1:"),
	}

	contains(t, findingsOf(t, settings)["proxy.username"], "proxy refuses")
	maps.Copy(settings, map[string]string{"proxy.username": "user", "proxy.password": "secret"})
	newRun(t, ix, "", settings).writeRow(t, 1)

	if docs := documents(t, es, ix); len(docs) != 1 {
		t.Errorf("documents: %v", docs)
	}
}

// heap returns the bytes that are in use after a collection.
func heap() int64 {
	var stats runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&stats)
	return int64(stats.HeapAlloc)
}

// A real server takes minutes and gigabytes for so many indices.
func TestMemoryIsBoundedWithManyIndices(t *testing.T) {
	tier.In(t, tier.Oracle)
	r := newRun(t, "", newFake(t, nil).URL, nil)
	before := heap()

	for i := range 10_000 {
		r.topic, r.history = fmt.Sprint("table", i), "first"
		r.write(t, rowWith(t, "a", r.topic, connectapi.Int32Schema, int32(1)))
	}
	r.flush(t)

	grown := heap() - before
	t.Logf("10,000 indices with a schema each take %d MB", grown>>20)
	if grown > 64<<20 || r.Meter.Count("documents") != 10_000 {
		t.Errorf("the heap grew by %d MB for %d documents", grown>>20, r.Meter.Count("documents"))
	}
}
