package pipelines

import (
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/penstockio/penstock/internal/test/tier"
)

func TestALoadReadsTheSourceOnceForASlowSearchServerAndALake(t *testing.T) {
	tier.In(t, tier.Full)
	const rows = 500
	db := newDatabase(t, mariaDB)
	db.exec("CREATE TABLE a (id INT PRIMARY KEY, note TEXT)", "INSERT INTO a SELECT seq, 'x' FROM "+db.series(rows),
		"CREATE TABLE b AS SELECT * FROM a", "ALTER TABLE b ADD PRIMARY KEY (id)")
	p := newPipeline(db, elasticsearch, iceberg)

	// The server is empty, so the first table creates the index of states.
	behind, err := url.Parse(p.targets[0].server.URL)
	must(t, err)
	slow := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if createsIndex := r.Method == http.MethodPut && strings.Count(r.URL.Path, "/") == 1; createsIndex {
			time.Sleep(2 * time.Second)
		}
		httputil.NewSingleHostReverseProxy(behind).ServeHTTP(w, r)
	}))
	defer slow.Close()
	p.targets[0].url = elasticsearch + "+" + slow.URL
	p.useFile(db, "name: shared\nsource: {url: 'SOURCE'}\ntables: [{match: '*'}]\ntargets: {search: {url: 'TARGET0'}, lake: {url: 'TARGET1'}}")
	p.args = append(p.args, "--log-level", "info")

	first := p.countLoadedRows()
	expectEqual(db, p.targets...)
	p.editFile("match: '*'", "match: '*', mask: {note: hash}")
	afterEdit := p.countLoadedRows()

	for _, table := range []string{db.namespace + ".a", db.namespace + ".b"} {
		if first[table] != rows || afterEdit[table] != rows {
			t.Errorf("of table %s, the first load has read %d rows, and the one after an edit %d", table, first[table], afterEdit[table])
		}
	}
}
