package meilisearch

import (
	"encoding/json"
	"net/http"
	"testing"

	"github.com/penstockio/penstock/connect-api/tabletarget"
	"github.com/penstockio/penstock/internal/test/testenv"
)

const masterKey = "the-master-key-of-the-tests"

// startServer starts an empty Meilisearch, which ends with the test.
func startServer(t *testing.T) Config {
	t.Helper()
	return Config{URL: "http://" + testenv.StartMeilisearch(t, masterKey), APIKey: masterKey}
}

// read decodes the response for a path, without the target's code.
func read(t *testing.T, cfg Config, path string, result any) {
	t.Helper()
	request, _ := http.NewRequest(http.MethodGet, cfg.URL+path, nil)
	request.Header.Set("Authorization", "Bearer "+masterKey)
	response, err := http.DefaultClient.Do(request)
	must(t, err)
	defer response.Body.Close()
	must(t, json.NewDecoder(response.Body).Decode(result))
}

func readDocuments(t *testing.T, cfg Config, index string) []tabletarget.Fields {
	t.Helper()
	var page struct{ Results []tabletarget.Fields }
	read(t, cfg, "/indexes/"+index+"/documents?limit=1000000", &page)
	return page.Results
}

// startTarget returns a target on a new server, which has some empty tables.
func startTarget(t *testing.T, tables ...tabletarget.Table) (target, Config) {
	t.Helper()
	cfg := startServer(t)
	opened, err := open(t.Context(), cfg)
	must(t, err)
	t.Cleanup(func() { opened.Close() })

	for _, table := range tables {
		must(t, opened.Create(t.Context(), table))
	}
	return opened.(target), cfg
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
