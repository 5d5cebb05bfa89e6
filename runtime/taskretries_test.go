package runtime

import (
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/penstockio/penstock/internal/test/tier"
)

// startRetryingSink starts a sink with one record, whose writes fail with a transient error.
func startRetryingSink(r *testRuntime, retryTimeout string) (*Runner, map[string]string) {
	source := r.NewRunner("src", r.callbacks())
	r.startAndWait(source, fileSource(newSourceFile(r.t, "one")))
	r.readLines(1)
	source.Close()
	r.forgetReports()

	r.plugins = registryWith(r.t, "internal/plugin/testplugin")
	r.cfg.DrainTimeout = 200 * time.Millisecond
	cfg := map[string]string{
		"name":                 "snk",
		connectorClassKey:      "files",
		"topics":               "lines",
		"dir":                  r.t.TempDir(),
		"needs":                filepath.Join(r.t.TempDir(), "missing-file"),
		"errors.tolerance":     "all",
		"errors.retry.timeout": retryTimeout,
		restartAttemptsKey:     "0",
	}
	runner := r.NewRunner("snk", r.callbacks())
	r.t.Cleanup(runner.Close)
	r.start(runner, cfg)
	return runner, cfg
}

func TestRetryingSinkShowsItsErrorAndCanBePausedAndStopped(t *testing.T) {
	tier.In(t, tier.Full)
	t.Parallel()
	r := newTestRuntime(t)

	runner, cfg := startRetryingSink(r, "0")
	r.waitUntil("the running task shows the error", func() bool {
		status := r.status(0)
		return status.State == Running && strings.Contains(fmt.Sprint(status), "missing-file")
	})

	runner.Set(r.desired(cfg, TargetPaused))
	r.waitForState(0, Paused)

	runner.Set(r.desired(cfg, TargetStopped))
	runner.WaitDrained()
}

func TestSinkFailsWhenItsTimeForRetriesIsOver(t *testing.T) {
	tier.In(t, tier.Full)
	t.Parallel()
	r := newTestRuntime(t)

	startRetryingSink(r, "200")

	r.waitForState(0, Failed)
	if trace := r.status(0).Trace; !strings.Contains(trace, "200ms (errors.retry.timeout)") {
		t.Errorf("the task failed with %s", trace)
	}
}

func TestSourceSkipsNothingWhenItsWaitForTheRegistryIsOver(t *testing.T) {
	tier.In(t, tier.Full)
	t.Parallel()
	r := newTestRuntime(t)
	registry := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(http.StatusServiceUnavailable)
	}))
	defer registry.Close()
	cfg := fileSource(newSourceFile(t, "one"))
	maps.Copy(cfg, map[string]string{
		"value.converter":                     "io.confluent.connect.avro.AvroConverter",
		"value.converter.schema.registry.url": registry.URL,
		"errors.tolerance":                    "all",
		"errors.retry.timeout":                "200",
		restartAttemptsKey:                    "0",
	})
	runner := r.NewRunner("src", r.callbacks())
	defer runner.Close()

	r.start(runner, cfg)

	r.waitForState(0, Failed)
	if trace := r.status(0).Trace; !strings.Contains(trace, "200ms (errors.retry.timeout)") {
		t.Errorf("the task failed with %s", trace)
	}
	if committed, _ := r.offsets.Committed(t.Context(), "src"); len(committed) > 0 {
		t.Errorf("the task has committed %v", committed)
	}
}
