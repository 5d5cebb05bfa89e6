package runtime

import (
	"context"
	"os"
	"testing"
	"time"

	"github.com/penstockio/penstock/internal/test/tier"
)

// TestRestartWaitsForNewTaskConfigs restarts a connector while it makes its task configurations. These may be made from
// what was wrong before the restart, so it has to make them once more.
func TestRestartWaitsForNewTaskConfigs(t *testing.T) {
	r := newTestRuntime(t)
	runner := r.NewRunner("src", r.callbacks())
	defer runner.Close()
	runner.Set(r.desired(fileSource(newSourceFile(t)), TargetStarted))
	r.waitForState(ConnectorUnit, Running)
	ask(runner, r.timesTaskConfigsMade) // until the loop has handled the first ones
	madeBefore := r.timesTaskConfigsMade()

	runner.schedule(func() {
		runner.connector.forgetTaskConfigs()
		for len(runner.calls) == 0 { // the restart is the next call, right after the connector has begun
			time.Sleep(time.Millisecond)
		}
	})
	if err := runner.RestartConnector(context.Background()); err != nil {
		t.Fatal(err)
	}

	if made, _ := ask(runner, r.timesTaskConfigsMade); made != madeBefore+2 {
		t.Errorf("when the restart was done, the task configurations had been made %d times, want 2", made-madeBefore)
	}
}

// TestChangeOutsideMakesNewTaskConfigs runs a connector that reports a change as soon as it watches, and no other.
func TestChangeOutsideMakesNewTaskConfigs(t *testing.T) {
	tier.In(t, tier.Full)
	r := newTestRuntime(t)
	r.plugins = registryWith(t, "internal/plugin/testplugin")
	runner := r.NewRunner("numbers", r.callbacks())
	defer runner.Close()
	cfg := map[string]string{"name": "numbers", connectorClassKey: "numbers", "every.ms": "3600000"}

	r.startAndWait(runner, cfg)
	r.waitUntil("the task configurations are made again", func() bool { return r.timesTaskConfigsMade() >= 2 })

	// Meanwhile a connector that was made to watch anew after each change would report many.
	runner.Set(r.desired(cfg, TargetStarted))
	r.forgetStatuses()
	if err := runner.RestartTask(context.Background(), 0); err != nil {
		t.Fatal(err)
	}
	r.waitForState(0, Running)
	if made := r.timesTaskConfigsMade(); made != 2 {
		t.Errorf("after one change the task configurations were made %d times, want 2", made)
	}
}

func TestStatusShowsTheWarningsOfThePluginUntilTheyAreMended(t *testing.T) {
	tier.In(t, tier.Full)
	t.Parallel()
	r := newTestRuntime(t)
	r.plugins = registryWith(t, "internal/plugin/testplugin")
	runner := r.NewRunner("numbers", r.callbacks())
	defer runner.Close()
	cause := newSourceFile(t, "a line")
	cfg := map[string]string{"name": "numbers", connectorClassKey: "numbers", "every.ms": "3600000", "warn.if": cause}

	r.startAndWait(runner, cfg)
	r.waitUntil("the status has the warning", func() bool {
		status := r.status(ConnectorUnit)
		return status.State == Running && status.Warning == "warn.if: "+cause+" exists"
	})

	if err := os.Remove(cause); err != nil {
		t.Fatal(err)
	}
	r.waitUntil("the warning is gone", func() bool { return r.status(ConnectorUnit).Warning == "" })
}
