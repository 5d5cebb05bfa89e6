package runtime

import (
	"log/slog"
	"maps"
	"testing"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/test/tier"
)

func TestFindingsOfAValidationServeOnceForTheSameConfiguration(t *testing.T) {
	tier.In(t, tier.Full)
	t.Parallel()
	r := newTestRuntime(t)
	r.plugins = registryWith(t, "internal/plugin/testplugin")
	runner := r.NewRunner("numbers", r.callbacks())
	defer runner.Close()

	cfg := map[string]string{"name": "numbers", connectorClassKey: "numbers"}
	other := maps.Clone(cfg)
	other["count"] = "7"
	class, err := r.ClassOf(t.Context(), cfg)
	if err != nil {
		t.Fatal(err)
	}
	process, err := r.plugins.Start(t.Context(), class, slog.Default())
	if err != nil {
		t.Fatal(err)
	}
	defer process.Kill()

	earlier := []connectapi.Finding{{Key: "count", Warnings: []string{"count is odd"}}}
	usesEarlier := func(config map[string]string) bool {
		findings, isAnswered := runner.configFindings(t.Context(), process, class, config)
		if !isAnswered {
			t.Fatal("the plugin has not responded")
		}
		return len(findings) == 1 && findings[0].Key == "count"
	}

	r.validated.remember(process, cfg, earlier)
	if !usesEarlier(cfg) {
		t.Error("the plugin has validated the same configuration again")
	}
	if usesEarlier(cfg) {
		t.Error("the findings were used twice")
	}
	r.validated.remember(process, cfg, earlier)
	if usesEarlier(other) {
		t.Error("the findings were used for another configuration")
	}
}
