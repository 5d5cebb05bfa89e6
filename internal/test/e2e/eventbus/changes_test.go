package eventbus

import (
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/penstockio/penstock/internal/test/testenv"
)

func textReachesASink(t *testing.T, s server, bus string) {
	out := filepath.Join(t.TempDir(), "out")
	s.putRule(t, bus, "all", `{"type": ["order"]}`,
		`{"file": {"sink": {"connector.class": "file-sink", "file": "`+out+`"}, "transform": {"template": "Hello <$.data>"}}}`)

	s.publish(t, bus, event("1", "order", `"Ann"`))

	testenv.Eventually(t, patience, "the sink has the text", func() bool {
		text, _ := os.ReadFile(out)
		return strings.Contains(string(text), "Hello Ann")
	})
}

func changedWebhookIsCalledAtOnce(t *testing.T, s server, bus string) {
	busy, other := newReceiver(t, func(w http.ResponseWriter, _ *http.Request) int {
		w.Header().Set("Retry-After", "86400")
		return http.StatusTooManyRequests
	}), newReceiver(t, nil)
	s.putRule(t, bus, "all", `{"type": ["order"]}`, `{"hook": `+busy.target()+`}`)
	s.publish(t, bus, event("1", "order", "1"))
	testenv.Eventually(t, patience, "the webhook is paused", func() bool {
		status, err := s.Client().BusRule(t.Context(), bus, "all")
		return err == nil && status.States["hook"].Retrying == 1
	})

	s.putRule(t, bus, "all", `{"type": ["order"]}`, `{"hook": `+other.target()+`}`)
	s.publish(t, bus, event("2", "order", "2"))

	other.await(t, 1)
}

func headersDoNotChangeWhatAServiceHasSigned(t *testing.T, s server, bus string) {
	hook := newReceiver(t, nil)
	s.expect(t, 204, "PUT", "/buses/"+bus, `{"webhooks": {
		"lab": {"scheme": "gitlab", "secrets": ["one"]}, "own": {"scheme": "token", "secrets": ["two"]}}}`)
	s.putRule(t, bus, "all", `{"penstockwebhook": [{"exists": true}]}`, `{"hook": `+hook.target()+`}`)

	path := "/buses/" + bus + "/webhooks/"
	s.expect(t, 202, "POST", path+"lab", `{"object_kind": "push"}`, binary("x", "X-Gitlab-Token", "one", "X-Gitlab-Event-Uuid", "a")...)
	s.expect(t, 202, "POST", path+"own", `{}`, binary("b", "X-Webhook-Token", "two", "ce-penstockwebhook", "lab")...)

	calls := hook.await(t, 2)
	if calls["a"].Get("Ce-Type") != "com.gitlab.push" || calls["b"].Get("Ce-Penstockwebhook") != "own" {
		t.Errorf("the webhook got %v", calls)
	}
}

func applyAsksBeforeItDropsEvents(t *testing.T, s server, bus string) {
	down := newReceiver(t, func(http.ResponseWriter, *http.Request) int { return http.StatusServiceUnavailable })
	s.putRule(t, bus, "all", `{"type": ["order"]}`, `{"old": `+down.target()+`}`)
	s.publish(t, bus, event("1", "order", "1"))
	testenv.Eventually(t, patience, "the event waits", func() bool { return len(down.all()) > 0 })
	bin, err := testenv.Build()
	must(t, err)

	apply := exec.Command(filepath.Join(bin, "penstock"), "bus", "apply", "-f", "-", "--url", s.REST)
	apply.Stdin = strings.NewReader(`{"name": "` + bus + `", "rules": [
		{"name": "all", "pattern": {"type": ["order"]}, "targets": {"new": ` + down.target() + `}}]}`)
	output, err := apply.CombinedOutput()

	if err == nil || !strings.Contains(string(output), "wait for target old") {
		t.Errorf("got %s, %v", output, err)
	}
}
