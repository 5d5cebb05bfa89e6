package worker

import (
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/penstockio/penstock/connect-api/plugintest"
	"github.com/penstockio/penstock/internal/access"
	"github.com/penstockio/penstock/internal/access/accesstest"
	"github.com/penstockio/penstock/internal/test/tier"
	"github.com/penstockio/penstock/rest/api"
)

// countingServer counts its requests, and responds to each with an empty JSON array.
func countingServer(t *testing.T) (url string, requests *atomic.Int32) {
	requests = &atomic.Int32{}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		requests.Add(1)
		_, _ = w.Write([]byte("[]"))
	}))
	t.Cleanup(server.Close)
	return server.URL, requests
}

func TestTenantsCallOnlyListedHosts(t *testing.T) {
	tier.In(t, tier.Full)
	w := startSecuredWorker(t)
	listed, listedCalls := countingServer(t)
	unlisted, unlistedCalls := countingServer(t)
	accesstest.Allow(t, w.store, "User:shop", access.Plugin, "http-*", access.Describe)
	w.check(os.Link(plugintest.Build(t, "connectors/cmd/penstock-connector-http"), w.path("plugins/http")))
	w.stop()
	w.start(w.path("data"), nil)
	w.check(w.put(w.shop, "earlier", "http-sink", "topics", "shop.b", "http.url", unlisted))
	w.stop()

	w.start(w.path("data"), map[string]string{"tenant.http.allowed": strings.TrimPrefix(listed, "http://")})

	w.awaitTask("earlier", api.Failed, "tenant.http.allowed")
	for class, settings := range map[string][]string{
		"http-sink":   {"topics", "shop.a", "http.url", unlisted + "/${key}"},
		"http-source": {"manifest", `streams: [{name: shop.a, url: "` + unlisted + `"}]`},
		"file-sink":   {"topics", "shop.a", "value.converter", "AvroConverter", "value.converter.schema.registry.url", unlisted},
	} {
		if err := w.put(w.shop, "refused", class, settings...); err == nil || !strings.Contains(err.Error(), "tenant.http.allowed") {
			t.Errorf("%s with an unlisted host got %v", class, err)
		}
	}
	w.check(w.put(w.shop, "allowed", "http-sink", "topics", "shop.a", "http.url", listed))
	w.produce("shop.a")
	w.await("the listed host is called", func() bool { return listedCalls.Load() > 0 })
	if n := unlistedCalls.Load(); n > 0 {
		t.Errorf("the unlisted host got %d requests", n)
	}

	w.check(w.put(w.admin, "unrestricted", "http-sink", "topics", "shop.a", "http.url", unlisted))
	w.await("the connector of a super user calls any host", func() bool { return unlistedCalls.Load() > 0 })
}

func TestTheModelsOfTenantsMustBeOnListedHosts(t *testing.T) {
	tier.In(t, tier.Oracle)
	w := startSecuredWorker(t)
	listed, listedCalls := countingServer(t)
	unlisted, unlistedCalls := countingServer(t)
	accesstest.Allow(t, w.store, "User:shop", access.Plugin, "*", access.Describe)
	w.check(os.Link(plugintest.Build(t, "connectors/cmd/penstock-connector-postgres"), w.path("plugins/postgres")))
	w.stop()
	w.start(w.path("data"), map[string]string{"tenant.http.allowed": strings.TrimPrefix(listed, "http://")})

	for url, want := range map[string]string{unlisted: "tenant.http.allowed", listed: "one embedding for each text"} {
		plan, err := w.PlanPipeline(w.shop, api.Pipeline{
			Name:   "shop",
			Source: api.PipelineSource{URL: strings.Replace(listed, "http://", "postgres://me@", 1) + "/shop"},
			Models: map[string]api.Model{"small": {URL: url, Model: "m"}},
			Tables: []api.TableRule{{Match: "t", Vectors: map[string]api.VectorRule{"v": {Model: "small", Text: "row.a"}}}},
		})
		if err != nil || len(plan.Problems) != 1 || !strings.Contains(plan.Problems[0].Message, want) {
			t.Errorf("the plan has the problems %v and the error %v, want %q", plan.Problems, err, want)
		}
	}

	if listedCalls.Load() != 1 || unlistedCalls.Load() != 0 {
		t.Errorf("the listed host got %d requests, and the other %d", listedCalls.Load(), unlistedCalls.Load())
	}
}
