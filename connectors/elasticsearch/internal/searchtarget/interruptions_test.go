package searchtarget

import (
	"context"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/internal/test/tier"
)

func TestCanceledStepWaitsForTheRequestOnItsWay(t *testing.T) {
	tier.In(t, tier.Full)
	behind, err := url.Parse(server(t).URL)
	must(t, err)
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	var isAwaited atomic.Bool
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method != http.MethodPut || !strings.HasPrefix(r.URL.Path, "/canceled"+infix) {
			httputil.NewSingleHostReverseProxy(behind).ServeHTTP(w, r)
			return
		}

		_, _ = io.Copy(io.Discard, r.Body) // only then does the server notice a client that leaves
		cancel()
		time.Sleep(100 * time.Millisecond)
		isAwaited.Store(r.Context().Err() == nil)
	}))
	defer proxy.Close()
	f := newFixture(t, "canceled", connectapi.StringSchema)

	err = connect(t, proxy.URL).Stage(ctx, f.next())

	if err == nil || !isAwaited.Load() {
		t.Errorf("got %v, want a step that waits for its request to create an index, and then stops", err)
	}
}

func TestLateRequestOfAKilledTaskGivesNoAliasASecondIndex(t *testing.T) {
	tier.In(t, tier.Full)
	f := newFixture(t, "late", connectapi.StringSchema)
	must(t, f.Create(t.Context(), f.next()))
	f.stageRow("1")

	for _, alias := range []string{"late", stagingAlias("late")} {
		found, err := f.resolve(t.Context(), alias)
		must(t, err)
		definition := found[found.own()]
		definition.Settings = nil
		err = f.createIndex(t.Context(), newIndexName("late"), definition)
		if err == nil || !strings.Contains(err.Error(), "write index") {
			t.Errorf("got %v for a second index of alias %s, want a refusal", err, alias)
		}
	}

	must(t, f.Swap(t.Context(), f.next()))
	must(t, f.write(replica.Upsert, []any{"2"}))
	expectIDs(t, "late", "1", "2")
}

func TestLoadRepairsAliasesWithTwoIndices(t *testing.T) {
	tier.In(t, tier.Full)
	for range 2 {
		ask(t, "PUT", "/"+newIndexName("twice"), `{"aliases":{"twice":{}}}`)
		ask(t, "PUT", "/"+newIndexName("twice"), `{"aliases":{"`+stagingAlias("twice")+`":{"is_hidden":true}}}`)
	}
	f := newFixture(t, "twice", connectapi.StringSchema)

	f.stageRow("1")
	must(t, f.Swap(t.Context(), f.next()))

	expectIDs(t, "twice", "1")
	if left, err := f.resolve(t.Context(), "twice*"); err != nil || len(left) != 1 {
		t.Errorf("got the indices %v and %v, want one", left, err)
	}
}
