package replicas

import (
	"context"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"testing"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/internal/tier"
)

func TestCanceledStepWaitsForTheRequestOnItsWay(t *testing.T) {
	tier.In(t, tier.Full)
	behind, err := url.Parse(server(t).URL)
	must(t, err)
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodPut && strings.HasPrefix(r.URL.Path, "/canceled"+infix) {
			cancel()
			time.Sleep(100 * time.Millisecond)
		}
		httputil.NewSingleHostReverseProxy(behind).ServeHTTP(w, r.WithContext(t.Context()))
	}))
	defer proxy.Close()
	f := newFixture(t, "canceled", connectapi.StringSchema)

	if err := connect(t, proxy.URL).Stage(ctx, f.next()); err == nil {
		t.Error("the step has gone on after it was canceled")
	}

	if _, err := f.resolveOwn(t.Context(), stagingAlias("canceled")); err != nil {
		t.Errorf("the step has returned before the server had created its index: %v", err)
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
		if err := f.createIndex(t.Context(), newIndexName("late"), definition); err == nil {
			t.Errorf("alias %s has got a second index", alias)
		}
	}

	must(t, f.Swap(t.Context(), f.next()))
	must(t, f.write(replica.Upsert, []any{"2"}))
	expectIDs(t, "late", "1", "2")
}

func TestLoadRepairsAStagingAliasWithTwoIndices(t *testing.T) {
	tier.In(t, tier.Full)
	for range 2 {
		ask(t, "PUT", "/"+newIndexName("twice"), `{"aliases":{"`+stagingAlias("twice")+`":{"is_hidden":true}}}`)
	}
	f := newFixture(t, "twice", connectapi.StringSchema)

	f.stageRow("1")
	must(t, f.Swap(t.Context(), f.next()))

	expectIDs(t, "twice*", "1")
}
