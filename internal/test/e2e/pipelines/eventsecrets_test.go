package pipelines

import (
	"io"
	"net/http"
	"net/http/httptest"
	"os/exec"
	"strings"
	"testing"

	"github.com/penstockio/penstock/internal/test/tier"
	"github.com/penstockio/penstock/rest/api"
)

func TestOnlyAWebhookGetsTheKeyInItsURL(t *testing.T) {
	tier.In(t, tier.Full)
	const key = "hunter2-of-the-hook"
	hook := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Query().Get("key") != key {
			t.Errorf("the webhook has got the query %q", r.URL.RawQuery)
		}
		http.Error(w, key+" has expired", http.StatusUnprocessableEntity)
	}))
	t.Cleanup(hook.Close)
	db := newDatabase(t, postgres)
	db.exec("CREATE TABLE t (id INT PRIMARY KEY); INSERT INTO t VALUES (1)")
	s := startEventServer(db)
	s.file.Targets["copy"] = api.PipelineTarget{URL: "webhook+" + hook.URL + "/changes?v=1&key=" + key}

	s.apply()
	s.awaitState("t", api.TableFailed)

	const sink = "/connectors/shop.copy.sink"
	for _, path := range []string{"/pipelines/shop", "/pipelines/shop/status", sink, sink + "/tasks", sink + "/status"} {
		request, err := http.NewRequestWithContext(t.Context(), http.MethodGet, s.Client().Base+path, nil)
		must(t, err)
		response, err := http.DefaultClient.Do(request)
		must(t, err)
		text, _ := io.ReadAll(response.Body)
		if response.Body.Close(); response.StatusCode != http.StatusOK || strings.Contains(string(text), key) {
			t.Errorf("%s responds with %s: %s", path, response.Status, text)
		}
	}
	if result := s.apply(); result != "unchanged" {
		t.Errorf("the same pipeline is %s", result)
	}
}

func TestOnlyAWebhookGetsThePathOfItsURL(t *testing.T) {
	tier.In(t, tier.Full)
	const token = "s3cr3tT0kenXyZ0123456789"
	hook := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/services/T000/"+token {
			t.Errorf("the webhook has got the path %q", r.URL.Path)
		}
		http.Error(w, "the token "+token+" has expired", http.StatusUnprocessableEntity)
	}))
	t.Cleanup(hook.Close)
	db := newDatabase(t, postgres)
	db.exec("CREATE TABLE t (id INT PRIMARY KEY); INSERT INTO t VALUES (1)")
	s := startEventServer(db)
	s.file.Targets["copy"] = api.PipelineTarget{URL: "webhook+" + hook.URL + "/services/T000/" + token}

	s.apply()
	s.awaitState("t", api.TableFailed)

	const sink = "/connectors/shop.copy.sink"
	const parts = "/connectors?expand=info&expand=status&parts=true"
	for _, path := range []string{"/pipelines/shop", "/pipelines/shop/status", parts, sink + "/tasks"} {
		request, err := http.NewRequestWithContext(t.Context(), http.MethodGet, s.Client().Base+path, nil)
		must(t, err)
		response, err := http.DefaultClient.Do(request)
		must(t, err)
		text, _ := io.ReadAll(response.Body)
		if response.Body.Close(); response.StatusCode != http.StatusOK || strings.Contains(string(text), token) {
			t.Errorf("%s responds with %s: %s", path, response.Status, text)
		}
	}
	if files, _ := exec.CommandContext(t.Context(), "grep", "-rl", token, s.Dir).Output(); len(files) > 0 {
		t.Errorf("the path is in clear in %s", files)
	}

	s.file.Targets["copy"] = api.PipelineTarget{URL: "webhook+" + hook.URL + "/[hidden]"}
	if result := s.apply(); result != "unchanged" {
		t.Errorf("with its hidden path the pipeline is %s", result)
	}
}
