package rest

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/penstockio/penstock/internal/access"
	"github.com/penstockio/penstock/internal/access/accesstest"
	"github.com/penstockio/penstock/internal/peer"
	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/rest/alerts"
)

var alertsKey = peer.Default.NewKey(time.Now())

// newAlertingServer returns a server on which an alert of the node fires, and one of each of the connectors a and b. It also
// returns their ids by connector.
func newAlertingServer(t *testing.T, cfg Config) (s *Server, ids map[string]string) {
	monitor := alerts.New(alerts.Config{Speed: 100}, prometheus.NewRegistry(), cfg.Log)
	skips := prometheus.NewGaugeVec(
		prometheus.GaugeOpts{Name: "penstock_task_last_skip_timestamp_seconds"}, []string{"connector", "outcome"})
	refusing := prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: "penstock_store_refusing"}, func() float64 { return 1 })
	skips.WithLabelValues("a", "dropped").SetToCurrentTime()
	skips.WithLabelValues("b", "dropped").SetToCurrentTime()
	monitor.Registerer().MustRegister(skips, refusing)

	ctx, stop := context.WithCancel(t.Context())
	var running sync.WaitGroup
	running.Go(func() { monitor.Run(ctx, "node") })
	testenv.Eventually(t, 30*time.Second, "three alerts fire", func() bool { return len(monitor.Firing()) == 3 })
	stop()
	running.Wait()

	ids = map[string]string{}
	for _, alert := range monitor.Firing() {
		ids[alert.Connector] = alert.ID
	}
	cfg.Alerts.Monitor = monitor
	return New(cfg, &fakeWorker{isReady: true, sessionKey: alertsKey}), ids
}

func silenceFor(d time.Duration) string {
	return fmt.Sprintf(`{"until":%q}`, time.Now().Add(d).Format(time.RFC3339))
}

func TestCallersSeeAndSilenceOnlyTheirOwnAlerts(t *testing.T) {
	t.Parallel()
	cfg := newSecuredConfig(t)
	s, ids := newAlertingServer(t, cfg)
	silence := func(user, method, connector, body string, status int) {
		t.Helper()
		expectAnswer(t, s, requestAs(user, method+" /api/v1/alerts/"+ids[connector]+"/silence", body), status, "")
	}
	count := func(user, text string) int {
		return strings.Count(expectAnswer(t, s, requestAs(user, "GET /api/v1/alerts", ""), 200, "").Body.String(), text)
	}

	expectAnswer(t, s, requestAs("shop", "GET /api/v1/alerts", ""), 200, `"firing":[]`)
	accesstest.Allow(t, cfg.Security.Access, "User:shop", access.Connector, "a", access.Describe)
	if count("shop", `"id"`) != 1 || count("shop", ids["a"]) != 1 || count("admin", `"id"`) != 3 {
		t.Error("callers see other alerts than theirs")
	}

	silence("shop", "PUT", "a", silenceFor(time.Hour), 403)
	silence("shop", "PUT", "b", silenceFor(time.Hour), 404)
	silence("shop", "DELETE", "", "", 404)
	accesstest.Allow(t, cfg.Security.Access, "User:shop", access.Connector, "a", access.Alter)
	silence("shop", "PUT", "a", silenceFor(time.Hour), 204)
	silence("admin", "PUT", "", silenceFor(time.Hour), 204)
	silence("admin", "DELETE", "", "", 204)
	for _, body := range []string{silenceFor(-time.Hour), silenceFor(1000 * time.Hour), `{}`, `{"until":"soon"}`} {
		silence("admin", "PUT", "b", body, 400)
	}
	if count("admin", "silenced_until") != 1 || count("shop", "silenced_until") != 1 {
		t.Error("other alerts than that of connector a are silenced")
	}
}

func TestAlertsOfOtherWorkersAreListedAndSilenced(t *testing.T) {
	t.Parallel()
	otherConfig := newSecuredConfig(t)
	other, ids := newAlertingServer(t, otherConfig)
	serveUntilCleanup(t, other)
	cfg := newSecuredConfig(t)
	cfg.Alerts.Workers = func() []string { return []string{otherConfig.WorkerID, "127.0.0.1:1"} }
	s := New(cfg, &fakeWorker{isReady: true, sessionKey: alertsKey})

	expectAnswer(t, s, requestAs("admin", "PUT /api/v1/alerts/"+ids["a"]+"/silence", silenceFor(time.Hour)), 204, "")

	expectAnswer(t, s, requestAs("admin", "GET /api/v1/alerts", ""), 200, "silenced_until")
	expectAnswer(t, s, requestAs("admin", "GET /api/v1/alerts", ""), 200, "the alerts of worker 127.0.0.1:1 are missing")
	expectAnswer(t, s, requestAs("shop", "GET /api/v1/alerts", ""), 200, `"firing":[],"warnings":["the alerts of some`)
	expectAnswer(t, s, requestAs("admin", "GET /api/v1/alerts?local=true", ""), 200, `"firing":[]`)
}
