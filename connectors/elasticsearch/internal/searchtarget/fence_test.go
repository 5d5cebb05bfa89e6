package searchtarget

import (
	"errors"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"sync"
	"testing"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/replica/replicatest"
	"github.com/penstockio/penstock/internal/test/tier"
)

func TestDelayedWriteOfAReplacedTaskChangesNothing(t *testing.T) {
	tier.In(t, tier.Full)
	behind, err := url.Parse(server(t).URL)
	must(t, err)
	var first sync.Once
	arrived, released := make(chan struct{}), make(chan struct{})
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if strings.HasSuffix(r.URL.Path, "/_bulk") {
			first.Do(func() { close(arrived) })
			<-released
		}
		httputil.NewSingleHostReverseProxy(behind).ServeHTTP(w, r)
	}))
	defer proxy.Close()
	later := newFixture(t, "delayed", connectapi.StringSchema, connectapi.StringSchema)
	must(t, later.Create(t.Context(), later.next()))
	earlier := &fixture{Target: connect(t, proxy.URL), t: t, table: later.table, revision: later.revision}

	ended := make(chan error)
	go func() { ended <- earlier.write(replica.Upsert, []any{"1", "old"}, []any{"2", "old"}) }()
	<-arrived
	newer := errors.Join(
		later.write(replica.Upsert, []any{"1", "new"}, []any{"2", "old"}),
		later.write(replica.Delete, []any{"2"}))
	close(released)

	if err := <-ended; err == nil || newer != nil {
		t.Fatalf("the earlier task has ended with %v, and the later one with %v", err, newer)
	}
	expectIDs(t, "delayed", "1")
	expectRow(t, "delayed", "", replicatest.Row{"c0": "1", "c1": "new"})
}

func TestTaskTakesItsIndexBackFromOneThatHasStoredNothing(t *testing.T) {
	tier.In(t, tier.Full)
	f := newFixture(t, "disputed", connectapi.StringSchema)
	must(t, f.Create(t.Context(), f.next()))
	must(t, f.write(replica.Upsert, []any{"1"}))
	other := connect(t, server(t).URL)
	claimed, err := other.readSlot(t.Context(), "disputed")
	must(t, err)
	_, err = other.takeOver(t.Context(), claimed, "disputed")
	must(t, err)

	must(t, f.write(replica.Upsert, []any{"2"}))

	expectIDs(t, "disputed", "1", "2")
	if aliases := string(ask(t, "GET", "/disputed", "")); strings.Count(aliases, infix+"w") != 1 {
		t.Errorf("the index should have the alias of one task: %s", aliases)
	}
}
