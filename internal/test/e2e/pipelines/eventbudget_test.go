package pipelines

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/penstockio/penstock/internal/test/tier"
	"github.com/penstockio/penstock/rest/api"
)

// withOutages returns a target that leads to a webhook, and responds with 503 while isDown is set.
func (h *hook) withOutages(t *testing.T, isDown *atomic.Bool) api.PipelineTarget {
	address, err := url.Parse(strings.TrimPrefix(h.target.URL, "webhook+"))
	must(t, err)
	proxy := httputil.NewSingleHostReverseProxy(address)
	front := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if isDown.Load() {
			w.WriteHeader(http.StatusServiceUnavailable)
			return
		}
		proxy.ServeHTTP(w, r)
	}))
	t.Cleanup(front.Close)
	return api.PipelineTarget{URL: "webhook+" + front.URL, Secret: hookSecret}
}

func TestNoEventIsGivenUpInSilenceAtTheEndOfTheBudget(t *testing.T) {
	tier.In(t, tier.Chaos)
	var isDown atomic.Bool
	db, hook := newDatabase(t, postgres), startHook(t)
	insert := func(first, last int) { // a row has about 1,000 random bytes
		db.exec(fmt.Sprintf(`INSERT INTO blobs SELECT n, (SELECT string_agg(uuid_send(gen_random_uuid()), '')
			FROM generate_series(n, n + 61)) FROM generate_series(%d, %d) n`, first, last))
	}
	db.exec("CREATE TABLE blobs (id INT PRIMARY KEY, content BYTEA)")
	s, target := startEventServerWith(db, "PENSTOCK_PIPELINE_BACKLOG_BUDGET_BYTES=4000000"), hook.withOutages(t, &isDown)
	target.Config = map[string]string{"events.queue.bytes": "1048576"}
	s.file.Targets["copy"] = target
	s.apply()
	s.awaitBarrier()

	t.Log("The source waits for a webhook that is down, which then gets every change.")
	isDown.Store(true)
	insert(1, 6000)
	s.await("the source waits for the webhook", func(status api.PipelineStatus) bool {
		return strings.Contains(status.Source.Problem, "the budget for waiting changes is used up")
	})
	isDown.Store(false)
	s.awaitBarrier()

	inserts := map[string]bool{}
	for _, e := range hook.eventsOf("blobs") {
		if inserts[e.Source.ID] = true; e.Op != "c" {
			t.Fatalf("the webhook has got the operation %s", e.Op)
		}
	}
	if len(inserts) != 6000 {
		t.Fatalf("the webhook has got %d inserts, want 6000", len(inserts))
	}

	t.Log("A table that has failed loses its oldest changes. The status says so, and a resync makes up for a lost delete.")
	hook.refused.Store("blobs", true)
	insert(6001, 9000)
	s.awaitState("blobs", api.TableFailed)
	db.exec("DELETE FROM blobs WHERE id = 1")
	insert(9001, 20_000)
	s.awaitProblem("target copy has the condition changes-missing (public.blobs)")
	hook.refused.Clear()
	s.awaitBarrier()
	expectEqual(db, consumerOf("webhook", hook.eventsOf))
}
