package runtime

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/penstockio/penstock/internal/access"
	"github.com/penstockio/penstock/internal/test/tier"
	"github.com/penstockio/penstock/runtime/budget"
)

// withBudget sets the memory budget of each owner, and returns the registry that has the budgets' metrics.
func (r *testRuntime) withBudget(bytes int64) *prometheus.Registry {
	registry := prometheus.NewRegistry()
	r.cfg.UserMemory = budget.Config{Bytes: bytes, Tasks: 200}
	r.budgets = budget.New(r.cfg.UserMemory, registry)
	return registry
}

func ownedByEve(cfg map[string]string) map[string]string {
	cfg[OwnerKey] = FormatOwner(access.Identity{User: "eve"})
	return cfg
}

// usesOfMemory returns the uses to which something is charged.
func usesOfMemory(registry *prometheus.Registry) (uses []string) {
	families, _ := registry.Gather()
	for _, family := range families {
		for _, m := range family.Metric {
			if family.GetName() == "penstock_user_memory_bytes" && m.GetGauge().GetValue() != 0 {
				uses = append(uses, m.Label[0].GetValue())
			}
		}
	}
	return uses
}

func TestConnectorsAreChargedToTheirOwnerUntilTheyEnd(t *testing.T) {
	t.Parallel()
	r := newTestRuntime(t)
	registry := r.withBudget(256 << 20)
	isCharged := func(want ...string) func() bool {
		return func() bool { return slices.Equal(usesOfMemory(registry), want) }
	}

	cfg := ownedByEve(fileSource(newSourceFile(t, "one")))
	cfg["transforms"], cfg["transforms.a.type"], cfg["transforms.a.field"] = "a", "HoistField$Value", "line"
	source := r.NewRunner("src", r.callbacks())
	defer source.Close()
	r.startAndWait(source, cfg)
	r.readLines(1)
	r.waitUntil("the source is charged", isCharged("caches", "plugins", "tasks"))
	source.Close()
	r.waitUntil("nothing is charged", isCharged())

	r.forgetReports()
	out := filepath.Join(t.TempDir(), "out.txt")
	sink := r.NewRunner("snk", r.callbacks())
	defer sink.Close()
	r.startAndWait(sink, ownedByEve(fileSink(out)))
	r.waitUntil("the line is written", func() bool {
		text, _ := os.ReadFile(out)
		return strings.Contains(string(text), "one")
	})
	r.waitUntil("the sink is charged, but no records", isCharged("caches", "plugins", "schemas", "tasks"))
}

func TestPluginAboveTheBudgetIsKilledWithTheReason(t *testing.T) {
	t.Parallel()
	r := newTestRuntime(t)
	r.withBudget(1 << 20)
	runner := r.NewRunner("src", r.callbacks())
	defer runner.Close()

	runner.Set(r.desired(ownedByEve(fileSource(newSourceFile(t))), TargetStarted))

	r.waitUntil("the status has the reason", func() bool {
		return strings.Contains(r.status(ConnectorUnit).Trace, "max.memory.per.user is 1 MiB; this plugin process took the most")
	})
}

func TestValidationRefusesTransformsThatAreTooLargeForTheirOwner(t *testing.T) {
	tier.In(t, tier.Full)
	t.Parallel()
	r := newTestRuntime(t)
	r.withBudget(64 << 20)
	cfg := ownedByEve(fileSource(newSourceFile(t)))
	cfg["transforms"], cfg["transforms.a.type"], cfg["transforms.a.replacement"] = "a", "RegexRouter", "x"
	cfg["transforms.a.regex"] = strings.Repeat("$", 20_000)

	validation, err := r.Validate(t.Context(), cfg)
	if err != nil {
		t.Fatal(err)
	}

	if errors := fmt.Sprint(validation.item("transforms").Value.Errors); !strings.Contains(errors, "the limit is 16 MiB") {
		t.Errorf("the errors of transforms: %s", errors)
	}
}
