package searchtarget

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"testing"

	"github.com/tidwall/gjson"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/test/tier"
)

// putTemplate creates an index template for the indices of a table.
func putTemplate(t *testing.T, name, template string) {
	t.Helper()
	ask(t, "PUT", "/_index_template/"+name, `{"index_patterns":["other_`+name+`","`+name+`*"],"template":`+template+`}`)
}

// expectMapping checks some parts of the mapping, which are given as pairs of a path and a value.
func (f *fixture) expectMapping(pairs ...string) {
	f.t.Helper()
	var all map[string]json.RawMessage
	must(f.t, json.Unmarshal(ask(f.t, "GET", "/"+f.table.Name.Table+"_*/_mapping?expand_wildcards=all", ""), &all))
	if len(all) != 1 {
		f.t.Fatalf("the table has %d indices", len(all))
	}

	for _, index := range all {
		for i := 0; i < len(pairs); i += 2 {
			if got := gjson.GetBytes(index, "mappings.properties."+pairs[i]).String(); got != pairs[i+1] {
				f.t.Errorf("%s is %q, want %q, in %s", pairs[i], got, pairs[i+1], index)
			}
		}
	}
}

func (f *fixture) addColumn(name string, s *connectapi.Schema) {
	f.t.Helper()
	f.alter(f.table, func(columns []replica.Column) []replica.Column {
		c := replica.Column{ID: name, Name: name, Type: table.TypeOf(s)}
		c.Native, _ = f.ColumnType(c)
		return append(columns, c)
	})
}

func TestOnlyAMatchingTemplateCostsAProbe(t *testing.T) {
	const present = `{"places_replica.0123456789ab":{"settings":{"index.uuid":"u","index.default_pipeline":"enrich","index.sort.field":"gone",
		"index.blocks.write":"true","index.lifecycle.name":"logs","index.lifecycle.rollover_alias":"places"}}}`

	for patterns, want := range map[string]struct{ requests, fieldType string }{
		"[logs-*-*, place]":   {"sorted, index", "text"},
		"[logs-*-*, places*]": {"sorted, probe, deletion, sorted, index", "geo_point"},
	} {
		var requests []string
		var probe, created string
		mock := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			body, _ := io.ReadAll(r.Body)
			switch path := r.URL.Path[1:]; {
			case path == "_cat/templates":
				fmt.Fprintf(w, `[{"index_patterns":%q}]`, patterns)
			case path == "places":
				fmt.Fprint(w, present)
			case bytes.Contains(body, []byte("index.sort.field")):
				requests = append(requests, "sorted")
				http.Error(w, `{"error":{"type":"illegal_argument_exception","reason":"unknown index sort field:[gone]"}}`, http.StatusBadRequest)
			case bytes.Contains(body, []byte(retiredAlias("places"))):
				requests, probe = append(requests, "probe"), path
			case r.Method == http.MethodPut:
				requests, created = append(requests, "index"), string(body)
			case r.Method == http.MethodDelete && path == probe:
				requests = append(requests, "deletion")
			case probe != "" && (path == retiredAlias("places") || path == probe+"/_mapping"):
				fmt.Fprintf(w, `{%q:{"mappings":{"properties":{"at":{"type":"geo_point"}}}}}`, probe)
			default:
				fmt.Fprint(w, "{}")
			}
		}))
		column := replica.Column{Name: "at", Native: "text", Type: table.TypeOf(connectapi.StringSchema)}

		_, err := connect(t, mock.URL).stage(t.Context(), &replica.Table{Name: replica.Name{Table: "places"}, Columns: []replica.Column{column}}, 0)
		mock.Close()

		must(t, err)
		const settings = `{"index.default_pipeline":"enrich","index.hidden":true,"index.mapping.total_fields.limit":10000}`
		hasField := gjson.Get(created, "mappings.properties.at.type").Str == want.fieldType
		if strings.Join(requests, ", ") != want.requests || !hasField || gjson.Get(created, "settings").Raw != settings {
			t.Errorf("with a template for %s, the requests are %q and the index is %s", patterns, requests, created)
		}
	}
}

func TestATemplateDecidesTheFieldsThatItNames(t *testing.T) {
	tier.In(t, tier.Full)
	const text = `{"mappings":{"properties":{"c1":{"type":"geo_point"},"early":{"type":"keyword"}}}}`
	withoutList := func(w http.ResponseWriter, r *http.Request) {
		if address, _ := url.Parse(server(t).URL); strings.HasPrefix(r.URL.Path, "/_cat/") {
			w.WriteHeader(http.StatusForbidden)
		} else {
			httputil.NewSingleHostReverseProxy(address).ServeHTTP(w, r)
		}
	}

	for name, prepare := range map[string]func(f *fixture){
		"composed": func(*fixture) { putTemplate(t, "composed", text) },
		"legacy":   func(*fixture) { ask(t, "PUT", "/_template/legacy", `{"index_patterns":["legacy*"],`+text[1:]) },
		"unlisted": func(f *fixture) {
			putTemplate(t, "unlisted", text)
			proxy := httptest.NewServer(http.HandlerFunc(withoutList))
			t.Cleanup(proxy.Close)
			f.Target = connect(t, proxy.URL)
		},
	} {
		f := newFixture(t, name, connectapi.StringSchema, connectapi.StringSchema)
		prepare(f)
		const near = `{"geo_distance":{"distance":"1km","c1":"59.9,10.7"}}`
		rows := [][]any{{"oslo", "59.9,10.7"}, {"rome", "41.9,12.5"}}

		must(t, f.Create(t.Context(), f.next()))
		must(t, f.write(replica.Upsert, rows...))
		f.addColumn("early", connectapi.OptionalStringSchema)
		f.expectHits(near, "oslo")
		f.expectScanned(rows)

		f.stageRow("bergen", "59.9,10.7")
		must(t, f.Swap(t.Context(), f.next()))
		f.expectHits(near, "bergen")
		f.expectMapping("c0.type", "text", "early", `{"type":"keyword"}`)
	}
}

func TestATemplateMeetsRulesEmbeddedRowsAndLaterColumns(t *testing.T) {
	tier.In(t, tier.Full)
	putTemplate(t, "mixed", `{"mappings":{"properties":{"c1":{"type":"ip"},"c2":{"type":"text","analyzer":"simple"},
		"c3":{"type":"nested","properties":{"v":{"type":"keyword"}}},"c5.v":{"type":"ip"},"c4":{"type":"long","index":false,"doc_values":false}}}}`)
	withSubfield := withParameters(connectapi.StringSchema, map[string]string{tablestream.MappingParameter: `{"fields.raw.type":"keyword"}`})
	rows := connectapi.NewArray(embedding(connectapi.StringSchema)).MustBuild()
	f := newFixture(t, "mixed", connectapi.StringSchema, mappedAs(connectapi.StringSchema, "keyword"), withSubfield, rows, connectapi.Int64Schema, rows)

	must(t, f.Create(t.Context(), f.next()))
	putTemplate(t, "mixed", `{"mappings":{"properties":{"late":{"type":"ip"}}}}`)
	f.addColumn("late", connectapi.OptionalStringSchema)

	f.expectMapping("c0.type", "text", "c1.type", "keyword", "c2.analyzer", "simple", "c2.fields.raw.type", "keyword",
		"c3.type", "nested", "c3.properties.v", `{"type":"keyword"}`, "c5.type", "", "c5.properties.v.type", "ip", "late.type", "ip")
	if count, err := f.RangeRows(t.Context(), &f.table, 4); count != 0 || err != nil {
		t.Errorf("a field without an index is searched for ranges: %v", err)
	}
}

func TestATemplateThatNeedsAnotherFormPausesTheTable(t *testing.T) {
	tier.In(t, tier.Full)
	for fieldType, schema := range map[string]*connectapi.Schema{"geo_point": geometrySchema, "object": jsonSchema, "binary": bytesOfLength("16")} {
		name := "as_" + fieldType
		putTemplate(t, name, `{"mappings":{"properties":{"c1":{"type":"`+fieldType+`"}}}}`)
		f := newFixture(t, name, connectapi.StringSchema, schema)

		expectObstacle(t, f.Create(t.Context(), f.next()), "{type: "+fieldType+"}")

		c := &f.table.Columns[1]
		c.Type, c.Native = table.TypeOf(mappedAs(schema, fieldType)), ""
		c.Native, _ = f.ColumnType(*c)
		must(t, f.Create(t.Context(), f.next()))
	}
}

func TestARebuildKeepsTheSettingsOfAUser(t *testing.T) {
	tier.In(t, tier.Full)
	ask(t, "PUT", "/_ingest/pipeline/enrich", `{"processors":[]}`)
	ask(t, "PUT", "/tuned", `{"settings":{"sort.field":"c1","similarity.flat.type":"boolean"},"mappings":{"properties":{"c1":{"type":"long"}}}}`)
	f := newFixture(t, "tuned", connectapi.StringSchema, connectapi.Int64Schema)
	rebuild := func() {
		f.stageRow("1")
		must(t, f.Swap(t.Context(), f.next()))
	}
	rebuild()
	want := map[string]any{
		"index.default_pipeline": "enrich", "index.final_pipeline": "enrich", "index.priority": "7",
		"index.translog.flush_threshold_size": "1gb", "index.mapping.total_fields.limit": "20000",
	}
	settings, err := json.Marshal(want)
	must(t, err)
	ask(t, "PUT", "/tuned/_settings", string(settings))
	want["index.similarity.flat.type"] = "boolean"

	for _, want["index.sort.field"] = range []any{"c1", nil} {
		rebuild()
		for name, value := range want {
			if got := f.setting(name); got != value {
				t.Errorf("%s is %v, want %v", name, got, value)
			}
		}
		f.table.Columns = f.table.Columns[:1] // the next index can't be sorted
	}
}
