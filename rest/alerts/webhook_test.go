package alerts

import (
	"bytes"
	"encoding/json"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/penstockio/penstock/rest/api"
)

func TestAWebhookIsToldOfChangesWithinItsLimits(t *testing.T) {
	var status atomic.Int32
	calls := make(chan string, 1)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var n notification
		_ = json.NewDecoder(r.Body).Decode(&n)
		calls <- fmt.Sprintf("%d+ %d- %.20s", len(n.Firing), len(n.Resolved), n.Text)
		w.WriteHeader(int(status.Load()))
	}))
	defer server.Close()
	w := newMonitor(Config{Webhook: server.URL}).webhook

	a, b := api.Alert{ID: "a", Severity: api.Warning, Message: "<!all>"}, api.Alert{ID: "b", Message: "b"}
	silenced := api.Alert{ID: "s", SilencedUntil: time.Now().Add(time.Hour)}
	var many []api.Alert
	for i := range 150 {
		many = append(many, api.Alert{ID: fmt.Sprint(i), Message: strings.Repeat("x", 18)})
	}

	for _, step := range []struct {
		what   string
		second int64
		firing []api.Alert
		status int32
		want   string
	}{
		{"nothing fires", 0, nil, 200, ""},
		{"an alert begins", 15, []api.Alert{a, silenced}, 200, "1+ 0- warning: ‹!all›"},
		{"another one follows at once", 30, []api.Alert{a, b}, 200, ""},
		{"a minute later, the server fails", 75, []api.Alert{a, b}, 500, "1+ 0- : b"},
		{"it works again", 135, []api.Alert{a, b}, 200, "1+ 0- : b"},
		{"nothing changes", 200, []api.Alert{a, b}, 200, ""},
		{"one ends", 300, []api.Alert{a}, 200, "0+ 1- resolved: b"},
		{"it begins again within the hour", 400, []api.Alert{a, b}, 200, ""},
		{"the hour is over", 3800, []api.Alert{a, b}, 200, "1+ 0- : b"},
		{"many begin", 3900, many, 200, "100+ 2- : xxxxxxxxxxxxxxxxxx"},
		{"the rest follows", 4000, many, 200, "50+ 0- : xxxxxxxxxxxxxxxxxx"},
	} {
		status.Store(step.status)
		w.deliver(t.Context(), "node", step.firing, time.Unix(step.second, 0))

		got := ""
		if len(calls) > 0 {
			got = <-calls
		}
		if got != step.want || w.hasFailed != (step.status != 200) {
			t.Errorf("%s: got %q, want %q; failed: %v", step.what, got, step.want, w.hasFailed)
		}
	}
}

func TestTheLogDoesNotShowTheWebhook(t *testing.T) {
	var log bytes.Buffer
	m := New(Config{Webhook: "http://127.0.0.1:1/canary"}, prometheus.NewRegistry(), slog.New(slog.NewTextHandler(&log, nil)))

	m.webhook.deliver(t.Context(), "node", []api.Alert{{ID: "a"}}, time.Now())

	if text := log.String(); !strings.Contains(text, "refused") || strings.Contains(text, "canary") {
		t.Error(text)
	}
}
