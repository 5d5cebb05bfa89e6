package service

import (
	"slices"
	"strings"
	"testing"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/errs"
	"github.com/penstockio/penstock/internal/pipeline/control"
	"github.com/penstockio/penstock/internal/test/tier"
	"github.com/penstockio/penstock/rest/api"
)

// startCutover accepts that the targets do not have the full schema.
func (w *world) startCutover() {
	must(w.leader.StartCutover(w.ctx, "shop", api.CutoverRequest{AllowsMissing: true}))
}

func (w *world) awaitCutover() (report api.Cutover) {
	w.await("the cutover has ended", func() bool {
		report = must(w.leader.Cutover(w.ctx, "shop"))
		return report.State != api.CutoverRunning
	})
	return report
}

func TestACutoverIsFinishedWhereverTheLeaderCrashes(t *testing.T) {
	tier.In(t, tier.Full)
	crashAtEachStep(t, func(w *world) {
		w.await("the pipeline has ended", func() bool {
			if errs.KindOf(errorOf(w.leader.Cutover(w.ctx, "shop"))) == errs.NotFound { // a crash loses the first half
				w.equal("state before the cutover", w.status().State, api.TableStreaming)
				w.startCutover()
			}
			return w.record().HasEnded()
		})

		report := w.awaitCutover()
		w.equal("state", report.State, api.CutoverDone)
		w.equal("steps", len(report.Steps), 8)
		for _, target := range []string{"shop.a", "shop.b"} {
			requests := slices.Compact(strings.Split(w.happened(target), ", "))
			w.contains(requests, "validate set-sequences add-deferred hand-over]")
		}
		w.checkNothingIsLeft()
	})
}

func TestAFailureInTheFirstHalfLeavesThePipelineRunning(t *testing.T) {
	for problem, disturb := range map[string]func(*world){
		"still being written": func(w *world) { w.change(func() { w.activity.Changes++ }) },
		"task was restarted": func(w *world) {
			w.setFault(func(effect string) fault {
				if effect == "shop.b set-sequences" { // the last request before the pipeline stops
					w.activity.Task++
				}
				return noFault
			})
		},
		"orders is paused in target a": func(w *world) { w.change(func() { w.replicas["a/orders"].State = connectapi.TablePaused }) },
		"target b: injected":           func(w *world) { w.refuse("shop.b set-sequences") },
		"was changed meanwhile":        func(w *world) { must(w.apply(shopWith("sql://a", "sql://moved"))) },
		"canceled":                     func(w *world) { must(w.leader.CancelCutover(w.ctx, "shop")) },
	} {
		withShop(t, func(w *world) {
			w.startCutover()
			time.Sleep(control.QuietTime / 2)

			disturb(w)

			w.contains(w.awaitCutover().Problem, problem)
			w.equal("stopped", w.happened("STOPPED"), "")
			w.equal("stored cutover", w.record().Cutover, nil)
		})
	}
}

func TestACutoverWaitsForEveryTable(t *testing.T) {
	withShop(t, func(w *world) {
		w.change(func() { w.replicas["b/items"].isStuck = true })

		w.startCutover()
		time.Sleep(20 * time.Second)
		w.equal("step", must(w.leader.Cutover(w.ctx, "shop")).Step, "catch up")

		w.change(func() { w.replicas["b/items"].isStuck = false })
		w.equal("state", w.awaitCutover().State, api.CutoverDone)
	})
}

func TestAMissingIndexStopsACutoverUnlessItMayBeMissing(t *testing.T) {
	withShop(t, func(w *world) {
		gap := tablescan.SchemaGap{Omission: tablestream.Omission{Object: "the index by_day"}}
		w.change(func() { w.gaps = map[string][]tablescan.SchemaGap{"shop.b": {gap}} })

		must(w.leader.StartCutover(w.ctx, "shop", api.CutoverRequest{}))
		w.contains(w.awaitCutover().Problem, "b lacks the index by_day")
		w.contains(w.awaitCutover().Problem, "does not have schema: full")
		w.equal("stored cutover", w.record().Cutover, nil)

		must(w.leader.StartCutover(w.ctx, "shop", api.CutoverRequest{AllowsMissing: true}))
		w.equal("state", w.awaitCutover().State, api.CutoverDone)
		w.equal("missing objects", len(w.awaitCutover().Missing), 3)
	})
}

func TestATargetThatIsDownInTheSecondHalfKeepsNeitherTheSlotNorThePipeline(t *testing.T) {
	withShop(t, func(w *world) {
		w.refuse("shop.b add-deferred")

		w.startCutover()

		w.equal("state", w.awaitCutover().State, api.CutoverFailed)
		w.checkNothingIsLeft()
		w.contains(w.status().Problems, "its cutover is not finished")

		w.setFault(nil)
		w.await("the leader has finished the cutover", func() bool { return w.record().HasEnded() })
		w.contains(errorOf(w.apply(shopFile)), "was cut over")
		w.contains(errorOf(w.leader.ResyncPipeline(w.ctx, "shop", everything)), "was cut over")
	})
}

func TestAHalfDoneCutoverGoesOnWhateverItsStepsAreCalled(t *testing.T) {
	for _, stored := range [][]api.CutoverStep{
		{{Name: "stop the pipeline, and drop its slot"}, {Name: "add the last constraints"}}, // of an earlier release
		{{Key: "stop", Name: "halt"}, {Key: "add_deferred", Name: "complete the tables"}},
	} {
		withShop(t, func(w *world) {
			w.refuse("shop.a hand-over")
			w.startCutover()
			w.equal("state", w.awaitCutover().State, api.CutoverFailed)
			before, after := w.record(), w.record()
			after.Cutover = new(*before.Cutover)
			after.Cutover.Steps = stored
			w.equal("error", w.leader.cutovers.pipelines.store(w.ctx, before, after), nil)

			w.refuse("shop.a add-deferred")
			w.await("the leader has finished the cutover", func() bool { return w.record().HasEnded() })

			w.equal("steps", len(w.record().Cutover.Steps), len(stored)+1)
		})
	}
}
