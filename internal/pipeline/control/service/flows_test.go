package service

import (
	"context"
	"fmt"
	"hash/crc32"
	"maps"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/penstockio/penstock/internal/pipeline/control"
	"github.com/penstockio/penstock/internal/pipeline/spec/streamspec"
	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
	"github.com/penstockio/penstock/rest/api"
	"github.com/penstockio/penstock/runtime"
	"github.com/penstockio/penstock/worker/topics"
)

func TestATableThatNeedsALoadGetsOneBetweenTwoBarriers(t *testing.T) {
	withShop(t, func(w *world) {
		w.change(func() { w.replicas["a/orders"].NeedsLoad = true })

		w.awaitState(api.TableResyncing)
		w.awaitState(api.TableStreaming)
		time.Sleep(time.Minute)

		w.equal("signals", w.happened("signal"), "barrier, load, barrier")
		w.equal("loads", w.loads(), "[a/items:1 a/orders:2 b/items:1 b/orders:1]")
	})
}

func TestOnlyTheLeaderAsksForLoads(t *testing.T) {
	withShop(t, func(w *world) {
		w.change(func() { w.isFollower = true })
		time.Sleep(3 * time.Second)

		w.change(func() { w.replicas["a/orders"].NeedsLoad = true })
		time.Sleep(10 * time.Second)
		w.equal("signals of a follower", w.happened("signal"), "")

		w.change(func() { w.isFollower = false })
		w.awaitState(api.TableStreaming)
	})
}

func TestANewLeaderAsksForNoLoadThatItsOwnEditWouldInterrupt(t *testing.T) {
	withShop(t, func(w *world) {
		w.leader.kill()
		outdated := w.record() // as if it had been written for other plugins
		outdated.Connectors = maps.Clone(outdated.Connectors)
		outdated.Connectors["shop.source"] = maps.Clone(outdated.Connectors["shop.source"])
		outdated.Connectors["shop.source"][streamspec.OriginalsKey] = "true"
		put := func(ctx context.Context, writer *topics.ConfigWriter) error { return writer.PutPipeline(ctx, outdated) }
		w.equal("writing", w.write(put), nil)

		w.change(func() { w.replicas["a/orders"].NeedsLoad = true })
		w.setFault(func(effect string) fault {
			if effect == "signal load" {
				w.equal("the outdated setting at a load", w.connector("source").Config[streamspec.OriginalsKey], "")
			}
			return noFault
		})

		w.restart()
		time.Sleep(time.Minute)

		w.equal("loads", w.loads(), "[a/items:1 a/orders:2 b/items:1 b/orders:1]")
	})
}

func TestAWorkerAsksForRangesOnlyAroundALoad(t *testing.T) {
	withShop(t, func(w *world) {
		time.Sleep(2 * copiersLinger)
		idleSince := time.Now()
		time.Sleep(time.Minute)
		w.locked(func() { w.equal("asked without a load", w.askedForRangesAt.After(idleSince), false) })

		must(w.leader.ResyncPipeline(w.ctx, "shop", everything))
		time.Sleep(loadTime)
		w.locked(func() { w.equal("asked during a load", w.askedForRangesAt.After(idleSince), true) })
	})
}

func TestRefusedLoadsEndUntilAUserAsksAgain(t *testing.T) {
	withShop(t, func(w *world) {
		time.Sleep(time.Second)
		w.change(func() { w.replicas["a/orders"].NeedsLoad, w.replicas["a/orders"].refusesRows = true, true })
		time.Sleep(3 * time.Minute)

		w.contains(w.loads(), fmt.Sprintf("a/orders:%d ", 1+control.MaxLoads))
		w.contains(w.status().Tables[1].Targets["a"].Cause, "no further one begins")
		w.equal("counts", w.status().Counts, "map[failed:1 streaming:3]")
		w.equal("failing tables by target", w.gauges("penstock_pipeline_failing_tables"), "[1 0]")

		w.change(func() { w.replicas["a/orders"].refusesRows = false })
		must(w.leader.ResyncPipeline(w.ctx, "shop", everything))
		w.awaitState(api.TableStreaming)
	})
}

// gauges returns the values of a metric, in the order of their labels.
func (w *world) gauges(name string) (values []float64) {
	registry := prometheus.NewPedanticRegistry()
	registry.MustRegister(w.leader.PipelineCollector())
	for _, family := range must(registry.Gather()) {
		for _, series := range family.Metric {
			if family.GetName() == name {
				values = append(values, series.Gauge.GetValue())
			}
		}
	}
	return values
}

func TestAFailedTaskIsShownAndRestartedWithBackoff(t *testing.T) {
	withShop(t, func(w *world) {
		w.change(func() { w.failures = settings{"shop.b": "the disk is full"} })
		time.Sleep(2 * time.Minute)

		w.equal("state", w.status().State, api.TableFailed)
		w.equal("problem", w.status().Targets[1].Problem, "the disk is full")
		if restarts := strings.Count(w.happened("restart"), "shop.b"); restarts < 5 || restarts > 8 {
			w.Errorf("%d restarts in two minutes", restarts)
		}

		w.change(func() { w.failures = nil })
		w.awaitState(api.TableStreaming)
	})
}

func TestTheStatusIgnoresTheTablesOfAnEarlierTask(t *testing.T) {
	withShop(t, func(w *world) {
		time.Sleep(time.Second)
		current := w.advance("shop.a").tables
		earlier := current
		earlier.Config = "earlier"
		isListed := func(r runtime.TableReport, worker string) bool {
			w.equal("reporting", w.config.Statuses.PutTables(w.ctx, r, topics.Author{WorkerID: worker}), nil)
			return w.status().Targets[0].HasListed
		}

		w.equal("with an earlier configuration", isListed(earlier, "other"), false)
		w.equal("from an earlier worker", isListed(current, "earlier"), false)
		w.equal("from the present task", isListed(current, "other"), true)
	})
}

// randomFaults spoils one effect in eight. Each kind of effect has its own sequence, so that its faults do not depend on the order
// in which goroutines run.
func randomFaults(seed uint64) func(string) fault {
	sequences := map[string]*rand.Rand{}
	return func(effect string) fault {
		if sequences[effect] == nil {
			sequences[effect] = rand.New(rand.NewPCG(seed, uint64(crc32.ChecksumIEEE([]byte(effect)))))
		}
		if drawn := fault(sequences[effect].IntN(24)); drawn <= crashes {
			return drawn
		}
		return noFault
	}
}

func TestThePipelineConvergesAfterRandomRequestsAndFaults(t *testing.T) {
	tier.In(t, tier.Quick, tier.Seeds)
	first := testenv.Seed(t)
	for i := range uint64(8) {
		withShop(t, func(w *world) {
			random, second, isPaused := rand.New(rand.NewPCG(first, i)), "b", false
			retry := func(request func() error) { w.await("a request succeeds", func() bool { return request() == nil }) }
			w.setFault(randomFaults(first + i))

			for range 20 {
				switch random.IntN(4) {
				case 0:
					second = string(rune('b' + random.IntN(3)))
					retry(func() error { return errorOf(w.apply(shopWith(" b:", " "+second+":"))) })
				case 1:
					isPaused = true
					retry(func() error { return errorOf(w.leader.PausePipeline(w.ctx, "shop", everything)) })
				case 2:
					isPaused = false
					retry(func() error { return errorOf(w.leader.ResumePipeline(w.ctx, "shop", everything)) })
				case 3:
					w.change(func() { w.replicas["a/orders"].NeedsLoad = true })
				}
				time.Sleep(time.Duration(random.IntN(30)) * tick)
				w.equal("paused", w.status().IsPaused, isPaused)
			}

			w.setFault(nil)
			time.Sleep(time.Second) // until a crash that has begun is over
			retry(func() error { return errorOf(w.leader.ResumePipeline(w.ctx, "shop", everything)) })
			barrier := must(w.leader.SendBarrier(w.ctx, "shop")).Barrier
			w.await("all tables have the barrier", func() bool {
				hasCaughtUp, _ := control.HasCaughtUp(w.status(), barrier)
				return hasCaughtUp && len(w.record().Retired) == 0
			})
			w.equal("connectors", w.config.Configs.Names(), "[shop.a shop."+second+" shop.source]")
		})
	}
}
