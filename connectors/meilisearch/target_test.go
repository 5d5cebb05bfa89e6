package meilisearch

import (
	"context"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"slices"
	"strings"
	"testing"

	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connect-api/tabletarget"
	"github.com/penstockio/penstock/connect-api/tabletarget/targettest"
	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

var notes = tabletarget.Table{Name: "notes"}

func rowOf(key, value string) tabletarget.Row {
	return tabletarget.Row{Key: key, Fields: tabletarget.Fields{"value": json.RawMessage(value)}}
}

func TestTargetConforms(t *testing.T) {
	tier.In(t, tier.Full)
	runConformance(t, 5)
}

func TestTargetConformsInALongRun(t *testing.T) {
	tier.In(t, tier.Oracle)
	runConformance(t, 150)
}

func runConformance(t *testing.T, steps int) {
	cfg := startServer(t)
	targettest.Run(t, targettest.System{
		Open:   func(ctx context.Context) (tabletarget.Target, error) { return Sink.Open(ctx, cfg) },
		Traits: Sink.Traits,
		Steps:  steps,
		Read:   func(t *testing.T, table string) []tabletarget.Fields { return readDocuments(t, cfg, table) },
	})
}

func TestEachKeyGetsItsOwnDocument(t *testing.T) {
	tier.In(t, tier.Full)
	target, _ := startTarget(t, notes)
	keys := []string{"", idOf(""), "1", "01", "-1", "a", "A", "a\n", "a,b", "..", "ü", "fetch", "delete", "delete-batch"}
	keys = append(keys, strings.Repeat("k", maxPlainIDBytes), strings.Repeat("k", 600))
	var rows []tabletarget.Row
	for i, key := range keys {
		rows = append(rows, rowOf(key, fmt.Sprint(i)))
	}

	must(t, target.Put(t.Context(), notes, rows))
	found, err := target.Get(t.Context(), notes, keys)

	must(t, err)
	for i, key := range keys {
		if got := string(found[key]["value"]); got != fmt.Sprint(i) {
			t.Errorf("the key %q has the value %q, want %d", key, got, i)
		}
	}
}

func TestScanMissesNoDocumentWhileOthersAreDeleted(t *testing.T) {
	tier.In(t, tier.Full)
	target, _ := startTarget(t, notes)
	var rows []tabletarget.Row
	for i := range pageRows + 10 {
		rows = append(rows, rowOf(fmt.Sprint(i), fmt.Sprint(i)))
	}
	must(t, target.Put(t.Context(), notes, rows))

	var read []string
	must(t, target.Scan(t.Context(), notes, func(row tabletarget.Fields) error {
		if read = append(read, string(row["value"])); len(read) == 20 {
			return target.Delete(t.Context(), notes, read)
		}
		return nil
	}))

	if distinct := slices.Compact(slices.Sorted(slices.Values(read))); len(read) != len(rows) || len(distinct) != len(rows) {
		t.Errorf("the scan has returned %d documents, of which %d differ, want %d", len(read), len(distinct), len(rows))
	}
}

func TestScanReturnsExactNumbersFromAllPages(t *testing.T) {
	tier.In(t, tier.Full)
	target, _ := startTarget(t, notes)
	want := []string{"9007199254740993", "12345678901234567890.123456789", `{"a":[1e-300,0.12345678901234567890]}`}
	for random := rand.New(rand.NewPCG(testenv.Seed(t), 0)); len(want) < pageRows+10; {
		want = append(want, fmt.Sprint(random.Float64()*1000))
	}
	var rows []tabletarget.Row
	for i, value := range want {
		rows = append(rows, rowOf(fmt.Sprint(i), value))
	}
	must(t, target.Put(t.Context(), notes, rows))

	var got []string
	must(t, target.Scan(t.Context(), notes, func(row tabletarget.Fields) error {
		got = append(got, string(row["value"]))
		return nil
	}))

	if len(got) != len(want) {
		t.Errorf("got %d rows, want %d", len(got), len(want))
	}
	for _, value := range want {
		if !slices.Contains(got, value) {
			t.Errorf("%s is missing", value)
		}
	}
}

func TestOriginalDoesNotHideAChangedValue(t *testing.T) {
	document, _ := documentOf(nil, rowOf("1", "0.12345678901234567890"))
	originals, _ := json.Marshal(document[exactField])

	for _, changed := range []string{"0.123456789", `"text"`, "[]", ""} {
		row := fieldsOf(tabletarget.Fields{"value": json.RawMessage(changed), exactField: originals})
		if string(row["value"]) != changed {
			t.Errorf("%s is read as %s", changed, row["value"])
		}
	}
}

func TestANullIsAFieldOfItsDocument(t *testing.T) {
	tier.In(t, tier.Full)
	notes := tabletarget.Table{Name: "notes", Columns: []tabletarget.Column{
		{Name: "value", Type: &table.Type{Kind: table.JSON}}, {Name: "text", Type: &table.Type{Kind: table.String}},
	}}
	target, cfg := startTarget(t, notes)
	must(t, target.client.write(t.Context(), http.MethodPut, "/indexes/notes/settings/filterable-attributes", []string{"value", "text"}))

	must(t, target.Put(t.Context(), notes, []tabletarget.Row{{Key: "sql"}, rowOf("json", "null")}))

	var found struct{ Hits []any }
	if read(t, cfg, "/indexes/notes/search?filter="+url.PathEscape("text IS NULL AND value IS NULL"), &found); len(found.Hits) != 2 {
		t.Errorf("the filter finds %v", found.Hits)
	}
	rows, err := target.Get(t.Context(), notes, []string{"sql", "json"})
	if err != nil || rows["sql"]["value"] != nil || string(rows["json"]["value"]) != "null" {
		t.Errorf("the two kinds of null are read as %s: %v", rows, err)
	}
}

func TestWriteFailsWithItsTask(t *testing.T) {
	tier.In(t, tier.Full)
	target, _ := startTarget(t, notes)

	err := target.Create(t.Context(), notes) // the server accepts the request

	if !hasCode(err, "index_already_exists") {
		t.Errorf("got %v, want the task's error", err)
	}
}

func TestStateIncludesAWriteThatIsStillQueued(t *testing.T) {
	tier.In(t, tier.Full)
	target, _ := startTarget(t)
	documents := []map[string]any{{idField: "notes", "state": "717565756564"}}
	must(t, target.client.send(t.Context(), http.MethodPost, documentsPath(stateIndex), documents, &struct{}{}))

	state, err := target.State(t.Context(), "notes")

	if err != nil || string(state) != "queued" {
		t.Errorf("got %q and %v", state, err)
	}
}

func TestSwapKeepsTheSettings(t *testing.T) {
	tier.In(t, tier.Full)
	staging := tabletarget.Table{Name: "penstock_new_notes"}
	target, cfg := startTarget(t, notes, staging)
	const setting = "/indexes/notes/settings/sortable-attributes"
	must(t, target.client.write(t.Context(), http.MethodPut, setting, []string{"value"}))
	must(t, target.Put(t.Context(), staging, []tabletarget.Row{rowOf("1", "1")}))

	must(t, target.Swap(t.Context(), staging, notes.Name))

	var sortable []string
	read(t, cfg, setting, &sortable)
	if documents := readDocuments(t, cfg, notes.Name); len(documents) != 1 || !slices.Equal(sortable, []string{"value"}) {
		t.Errorf("the index has %s, and can be sorted by %v", documents, sortable)
	}
}

func TestOpenChecksTheCertificateAndTheKey(t *testing.T) {
	tier.In(t, tier.Full)
	cfg := startServer(t)
	address, _ := url.Parse(cfg.URL)
	proxy := httptest.NewTLSServer(httputil.NewSingleHostReverseProxy(address))
	defer proxy.Close()
	cfg.URL, cfg.TLSMode = proxy.URL, "verify-full"

	if _, err := open(t.Context(), cfg); !strings.Contains(fmt.Sprint(err), "certificate") {
		t.Errorf("with an unknown authority: %v", err)
	}

	cfg.TLSCA = string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: proxy.Certificate().Raw}))
	opened, err := open(t.Context(), cfg)
	must(t, err)
	opened.Close()

	cfg.APIKey = "wrong-secret"
	_, err = open(t.Context(), cfg)
	if text := fmt.Sprint(err); !strings.Contains(text, "API key") || strings.Contains(text, "wrong-secret") {
		t.Errorf("with a wrong key: %v", err)
	}
}
