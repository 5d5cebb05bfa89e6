package herder

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/penstockio/penstock/internal/test/kafkatest"
	"github.com/penstockio/penstock/runtime"
	"github.com/penstockio/penstock/runtime/kafka"
	"github.com/penstockio/penstock/worker/internal/assign"
	"github.com/penstockio/penstock/worker/internal/group"
	"github.com/penstockio/penstock/worker/topics"
)

// TestHealthReportsALoopThatHangs has so many functions waiting for the loop that no more can be posted.
func TestHealthReportsALoopThatHangs(t *testing.T) {
	_, clients := kafkatest.NewCluster(t)
	h := startLeader(t.Context(), t, clients)
	offsets, err := topics.OpenOffsets(t.Context(), clients, kafka.TopicSpec{Name: "offsets", Partitions: 1}, discardLog)
	if err != nil {
		t.Fatal(err)
	}
	defer offsets.Close()
	h.cfg.Offsets = offsets

	hangs, release := make(chan struct{}), make(chan struct{})
	defer close(release)
	h.loop.post(func() {
		close(hangs)
		<-release
	})
	<-hangs
	for range cap(h.loop.events) {
		h.loop.post(func() {})
	}

	ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
	defer cancel()
	if _, err := h.Health(ctx); err == nil || !strings.Contains(err.Error(), "the worker hangs") {
		t.Errorf("the health is %v", err)
	}
}

// TestNewWeightAsksForARebalance changes the weight of a connector's tasks while the connector runs elsewhere, and back
// while it runs here.
func TestNewWeightAsksForARebalance(t *testing.T) {
	_, clients := kafkatest.NewCluster(t)
	h := startLeader(t.Context(), t, clients)
	unit := assign.Unit{Connector: "c", Task: runtime.ConnectorUnit}
	rebalances := 0
	rebalancesAfterWeight := func(weight string, runsHere bool) int {
		createConnectors(t.Context(), t, h, map[string]string{runtime.TaskWeightKey: weight}, "c")
		before := rebalances
		done := make(chan struct{})
		h.loop.post(func() {
			defer close(done)
			h.scheduler.rebalance = func() { rebalances++ }
			h.scheduler.units = unitSet{unit: runsHere}
			h.runners.closing[nil] = "c" // so that no runner is started
			defer delete(h.runners.closing, nil)
			h.applyChange(topics.Change{Connector: "c", Kind: topics.ConnectorConfigured})
		})
		<-done
		return rebalances - before
	}

	rebalancesAfterWeight("5", true)
	rebalancesAfterWeight("1", false)

	if n := rebalancesAfterWeight("5", true); n != 1 {
		t.Errorf("after another weight there were %d rebalances, want 1", n)
	}
	if n := rebalancesAfterWeight("5", true); n != 0 {
		t.Errorf("after the same weight there were %d rebalances, want none", n)
	}
}

// A later tombstone could erase the state of a connector that has been created again.
func TestObsoleteStatesAreDeletedBeforeTheNextRebalance(t *testing.T) {
	_, clients := kafkatest.NewCluster(t)
	h := startLeader(t.Context(), t, clients)
	if err := h.cfg.Statuses.PutConnector(t.Context(), "deleted", topics.Status{State: "RUNNING"}); err != nil {
		t.Fatal(err)
	}

	began := time.Now()
	h.OnAssigned(t.Context(), group.Assignment{IsLeader: true, Generation: 1})

	hasGivenUp := time.Since(began) >= flushTimeout
	if _, exists := h.cfg.Statuses.Connector("deleted"); exists && !hasGivenUp {
		t.Error("the rebalance has ended before the state was deleted")
	}
}

//tier:race Its goroutines share state.
