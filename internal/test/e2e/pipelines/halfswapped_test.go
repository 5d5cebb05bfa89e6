package pipelines

import (
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

// A search index is swapped in before its state is stored. If the pipeline is lost between the two, the index has other fields than
// its state says, as if a user had prepared it. The next owner must not keep those fields' types for good.
func TestAnAdoptedIndexThatWasHalfSwappedGetsTheTypesOfItsSource(t *testing.T) {
	tier.In(t, tier.Full)
	db := newDatabase(t, mariaDB)
	p := newPipeline(db, elasticsearch)
	search := p.targets[0]
	server, err := url.Parse(search.server.URL)
	must(t, err)

	var stopsAfterSwap, isStopped atomic.Bool
	forward := httputil.NewSingleHostReverseProxy(server)
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch {
		case isStopped.Load():
			w.WriteHeader(http.StatusServiceUnavailable)
		case stopsAfterSwap.Load() && r.URL.Path == "/_aliases" && movesAlias(r):
			forward.ServeHTTP(httptest.NewRecorder(), r)
			isStopped.Store(true)
			w.WriteHeader(http.StatusServiceUnavailable)
		default:
			forward.ServeHTTP(w, r)
		}
	}))
	defer proxy.Close()
	p.useFile(db, "name: "+db.name+"\nsource: {url: 'SOURCE'}\ntargets: {search: {url: '"+
		strings.Replace(search.url, search.server.URL, proxy.URL, 1)+"'}}")
	db.exec("CREATE TABLE half_swapped (id INT PRIMARY KEY, code INT, note TEXT)", "INSERT INTO half_swapped VALUES (1, 1, 'a')")
	p.once()

	stopsAfterSwap.Store(true)
	db.exec("ALTER TABLE half_swapped RENAME COLUMN note TO remark")
	p.start()
	testenv.Eventually(t, patience, "the index is swapped", isStopped.Load)
	p.kill()
	stopsAfterSwap.Store(false)
	isStopped.Store(false)

	db.exec("ALTER TABLE half_swapped MODIFY code VARCHAR(9)", "INSERT INTO half_swapped VALUES (2, 'two', 'b')")
	p.loseDataDirectory()
	p.adoptOnce()

	expectEqual(db, search)
}

// movesAlias reports whether a request for aliases gives the table's own name to an index. It leaves the body readable.
func movesAlias(r *http.Request) bool {
	dump, err := httputil.DumpRequest(r, true)
	return err == nil && strings.Contains(string(dump), `"alias":"half_swapped"`)
}
