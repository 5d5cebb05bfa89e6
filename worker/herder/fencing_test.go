package herder

import (
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/penstockio/penstock/internal/kafkatest"
	"github.com/penstockio/penstock/runtime"
	"github.com/penstockio/penstock/runtime/plugins"
)

// TestAStoppingLeaderBeginsNoFencing: each attempt would end at once and begin the next, until all tasks have stopped.
func TestAStoppingLeaderBeginsNoFencing(t *testing.T) {
	_, clients := kafkatest.NewCluster(t)
	h := startLeader(t.Context(), t, clients)
	createConnectors(t.Context(), t, h, map[string]string{}, "c")
	if err := h.writeTasks(t.Context(), "c", []map[string]string{{}}); err != nil {
		t.Fatal(err)
	}
	h.scheduler.taskGate.raiseStableOffset(h.cfg.Configs.Offset())
	h.loop.stop()
	<-h.loop.ended
	registry, err := plugins.New([]string{t.TempDir()}, discardLog)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = registry.Close() }()
	h.catalog.runtime = runtime.New(runtime.Config{}, registry, clients, nil, discardLog, prometheus.NewRegistry())
	h.fencer.exactlyOnce = true

	h.fenceBeforeStart("c")

	if h.fencing.inProgress["c"] {
		t.Error("fencing has begun")
	}
}
