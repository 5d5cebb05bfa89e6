package service

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/penstockio/penstock/runtime"
)

// produce adds records to the topic of orders, each in a batch of its own.
func (w *world) produce(count, bytes int) {
	for range count {
		must(w.client.ProduceSync(w.ctx, &kgo.Record{Topic: w.topicOf("orders"), Value: make([]byte, bytes)}).First())
	}
}

// commit stores how far a target has read the topic of orders.
func (w *world) commit(target string, offset int64) {
	var offsets kadm.Offsets
	offsets.AddOffset(w.topicOf("orders"), 0, offset, -1)
	w.equal("committing", w.config.Admin.CommitAllOffsets(w.ctx, groupOf("shop."+target), offsets), nil)
}

func (w *world) firstOffset() int64 {
	return must(w.config.Admin.ListStartOffsets(w.ctx, w.topicOf("orders")))[w.topicOf("orders")][0].Offset
}

func TestOnlyRecordsThatAllTargetsHaveAreDeleted(t *testing.T) {
	withShop(t, func(w *world) {
		w.produce(10, 100)
		w.commit("a", 10)
		w.commit("b", 4)

		time.Sleep(90 * time.Second)

		w.equal("first offset", w.firstOffset(), 4)
		w.equal("lag of b", (time.Duration(w.status().Targets[1].LagMillis) * time.Millisecond).Round(10*time.Second), 90*time.Second)
		w.equal("a keeps up", w.status().Targets[0].LagMillis < 30_000, true)
	})
}

// exceedBudget starts a pipeline whose target b reads nothing, and sends it 20 records that together exceed the budget.
func (w *world) exceedBudget(file string) {
	w.config.Backlog.Budget = 1 << 20
	w.restart()
	w.start(file)
	w.commit("a", 20)
	w.produce(20, 64<<10)
	time.Sleep(10 * time.Second)
}

func TestAtTheEndOfTheBudgetAMirrorLosesItsBacklog(t *testing.T) {
	simulate(t, func(w *world) {
		w.exceedBudget(shopFile)

		w.equal("records are given up", w.firstOffset() >= 15, true)
		w.equal("paused", w.happened("PAUSED"), "")
	})
}

func TestAtTheEndOfTheBudgetTheSourceWaitsForAHistory(t *testing.T) {
	simulate(t, func(w *world) {
		w.exceedBudget(shopWith("adopt: true", "mode: history"))

		w.equal("first offset", w.firstOffset(), 0)
		w.equal("paused", w.happened("PAUSED"), "shop.source")
		w.contains(w.status().Source.Problem, "budget for waiting changes is used up")
		w.equal("used", fmt.Sprintf("%.2f", w.gauges("penstock_pipeline_backlog_budget_used_ratio")), "[1.25]")
		w.equal("retention", retentionOf(must(w.config.Admin.DescribeTopicConfigs(w.ctx, w.topicOf("orders")))[0]).MaybeValue(), -1)

		w.restart()
		time.Sleep(time.Minute)
		w.equal("resumed by a new leader", w.happened("STARTED"), "")

		w.commit("b", 20)
		w.await("the source is resumed", func() bool { return w.connector("source").Target == runtime.TargetStarted })
	})
}

func TestOnAKafkaClusterTheRetentionIsTheBudget(t *testing.T) {
	simulate(t, func(w *world) {
		w.config.Info.BundledBroker = ""
		w.restart()
		w.start(shopFile)
		must(w.config.Admin.AlterTopicConfigs(w.ctx, []kadm.AlterConfig{{Name: retentionKey, Value: new("200000")}}, w.topicOf("orders")))
		w.produce(2, 100)
		w.commit("a", 2)
		w.commit("b", 1)

		time.Sleep(100 * time.Second)

		w.equal("used", fmt.Sprintf("%.1f", w.status().Backlog.UsedRatio), 0.5)
		w.equal("first offset", w.firstOffset(), 0)
	})
}

func TestHeldChangesAreCommittedBeforeKafkaDeletesThem(t *testing.T) {
	r, began := retentions{period: time.Hour}, time.Now()

	var minutes []int
	for minute := range 60 { // the change stays, as if a target were away
		if r.needsBarrier(float64(minute)/60, began.Add(time.Duration(minute)*time.Minute)) {
			minutes = append(minutes, minute)
		}
	}

	if !slices.Equal(minutes, []int{25, 37, 49}) {
		t.Errorf("barriers are sent after %v minutes", minutes)
	}
}
