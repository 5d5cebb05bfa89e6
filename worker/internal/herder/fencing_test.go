package herder

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/penstockio/penstock/internal/test/kafkatest"
	"github.com/penstockio/penstock/runtime"
	"github.com/penstockio/penstock/runtime/kafka"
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
	h.catalog.runtime = runtimeWithoutPlugins(t, clients)
	h.fencer.exactlyOnce = true

	h.fenceBeforeStart("c")

	if h.fencing.inProgress["c"] {
		t.Error("fencing has begun")
	}
}

func TestOffsetsAreWrittenAgainAfterALateFencing(t *testing.T) {
	cases := map[string]struct {
		fencings     int
		isResumed    bool
		wantAttempts int
		wantError    string
	}{
		"by two workers":     {fencings: 2, wantAttempts: 3, wantError: "<nil>"},
		"without end":        {fencings: 100, wantAttempts: storeAttempts, wantError: "PRODUCER"},
		"by a task that ran": {fencings: 1, isResumed: true, wantAttempts: 1, wantError: "was changed meanwhile"},
	}
	for name, c := range cases {
		t.Run(name, func(t *testing.T) {
			_, clients := kafkatest.NewCluster(t, kfake.SeedTopics(1, "offsets"))
			h := startLeader(t.Context(), t, clients)
			h.catalog.runtime = runtimeWithoutPlugins(t, clients)
			createConnectors(t.Context(), t, h, map[string]string{}, "c")
			if err := h.Stop(t.Context(), "c"); err != nil {
				t.Fatal(err)
			}
			stopped, _ := h.cfg.Configs.Get("c")

			attempts := 0
			err := h.storeWhileStopped(t.Context(), "c", stopped.TasksOffset, func(ctx context.Context) error {
				attempts++
				writer := beginAsFirstTask(t, clients)
				if attempts <= c.fencings {
					beginAsFirstTask(t, clients)
				}
				if c.isResumed {
					if err := h.cfg.Configs.PutTargetState(ctx, "c", runtime.TargetStarted); err != nil {
						t.Fatal(err)
					}
				}
				return writer.ProduceSync(ctx, &kgo.Record{Topic: "offsets"}).FirstErr()
			})

			if attempts != c.wantAttempts || !strings.Contains(fmt.Sprint(err), c.wantError) {
				t.Errorf("got %v after %d attempts, want %s after %d", err, attempts, c.wantError, c.wantAttempts)
			}
		})
	}
}

// beginAsFirstTask begins a transaction with the id of task 0 of connector c, which fences its earlier holder.
func beginAsFirstTask(t *testing.T, clients *kafka.Clients) *kgo.Client {
	t.Helper()
	client, err := clients.Internal("test", kgo.TransactionalID("g-c-0"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(client.Close)
	if err := client.BeginTransaction(); err != nil {
		t.Fatal(err)
	}
	return client
}

func runtimeWithoutPlugins(t *testing.T, clients *kafka.Clients) *runtime.Runtime {
	t.Helper()
	registry, err := plugins.New([]string{t.TempDir()}, discardLog)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = registry.Close() })
	return runtime.New(runtime.Config{}, registry, clients, nil, discardLog, prometheus.NewRegistry())
}
