package service

import (
	"slices"
	"testing"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/pipeline/control"
	"github.com/penstockio/penstock/internal/pipeline/spec/streamspec"
	"github.com/penstockio/penstock/internal/pipeline/streamformat"
	"github.com/penstockio/penstock/rest/api"
)

func TestUndoingAPauseApprovesNoSchemaChange(t *testing.T) {
	withShop(t, func(w *world) {
		w.change(func() {
			w.replicas["a/orders"].State, w.replicas["a/orders"].Approval = connectapi.TablePaused, "drop-1"
		})
		must(w.leader.PausePipeline(w.ctx, "shop", everything))
		w.equal("paused", w.happened("PAUSED"), "shop.a, shop.b, shop.source")

		must(w.leader.ResumePipeline(w.ctx, "shop", everything))
		w.equal("resumed", w.happened("STARTED"), "shop.a, shop.b, shop.source")
		w.equal("approved by the first resume", w.connector("a").Config[control.ApprovedKey], "")

		must(w.leader.ResumePipeline(w.ctx, "shop", everything))
		w.equal("approved by the second resume", w.connector("a").Config[control.ApprovedKey], "drop-1")
		w.equal("applying the file again", must(w.apply(shopFile)).Result, "unchanged")
	})
}

func TestOnlyTheNamedTablesAreResumed(t *testing.T) {
	withShop(t, func(w *world) {
		w.change(func() {
			w.tables["items"].State, w.tables["orders"].State = connectapi.TablePaused, connectapi.TablePaused
		})

		must(w.leader.ResumePipeline(w.ctx, "shop", api.PipelineRequest{Tables: []string{"orders"}}))
		time.Sleep(time.Second)

		w.equal("items", w.status().Tables[0].Source.State, api.TablePaused)
		w.equal("orders", w.status().Tables[1].Source.State, api.TableStreaming)
	})
}

func TestAReplacedSourceGoesOnOnlyIfItIsAccepted(t *testing.T) {
	withShop(t, func(w *world) {
		accept := api.PipelineRequest{AcceptsReplacedSource: true}
		w.contains(errorOf(w.leader.ResumePipeline(w.ctx, "shop", accept)), "does not look restored")
		w.change(func() {
			w.conditions = map[string][]api.ConditionGroup{"shop.source": {{Code: streamformat.CodeSourceReplaced}}}
		})

		w.contains(errorOf(w.leader.ResumePipeline(w.ctx, "shop", everything)), "--accept-replaced-source")
		must(w.leader.ResumePipeline(w.ctx, "shop", accept))

		w.equal("signals", w.happened("signal"), streamformat.ActionResume)
	})
}

func TestAResyncLoadsAndSkipsOnlyWhatItNames(t *testing.T) {
	withShop(t, func(w *world) {
		resync := func(table, target string) error {
			request := api.PipelineRequest{Tables: []string{table}, Targets: []string{target}, SkipsWaiting: true}
			return errorOf(w.leader.ResyncPipeline(w.ctx, "shop", request))
		}
		w.produce(7, 10)

		w.contains(resync("order", "b"), "did you mean orders")
		w.contains(resync("orders", "c"), "has no target")
		w.equal("resync", resync("orders", "b"), nil)
		time.Sleep(2 * loadTime)

		w.equal("loads", w.loads(), "[a/items:1 a/orders:1 b/items:1 b/orders:2]")
		w.equal("skipped in a", w.connector("a").Config[streamspec.SkippedKey], "")
		w.contains(w.connector("b").Config[streamspec.SkippedKey], `"before":7`)
	})
}

func TestOnlyTargetsThatAdoptRenewTheirClaims(t *testing.T) {
	withShop(t, func(w *world) {
		claim := func(target string) int64 {
			return must(streamformat.ParseClaim(w.connector(target).Config[streamformat.ClaimKey])).Millis
		}
		first := claim("a")
		must(w.leader.PausePipeline(w.ctx, "shop", everything))

		w.contains(errorOf(w.leader.ResumePipeline(w.ctx, "shop", api.PipelineRequest{Adopts: true, Targets: []string{"a"}})), "may adopt")
		must(w.leader.ResumePipeline(w.ctx, "shop", api.PipelineRequest{Adopts: true}))

		w.equal("claim of a", claim("a"), first)
		w.equal("the claim of b is later", claim("b") > first, true)
		w.equal("paused", w.record().IsPaused, true)
		w.equal("applying the file again", must(w.apply(shopFile)).Result, "unchanged")
	})
}

//tier:race Its goroutines share state.

func TestAResyncDoesNotPassOverAServerThatIsDown(t *testing.T) {
	simulate(t, func(w *world) {
		w.locked(func() { w.failures = map[string]string{"shop.sources.us": "it is down"} })
		must(w.apply(`{name: shop, targets: {a: {url: "sql://a"}},
  sources: {eu: {url: "db://cdc:x@eu/shop"}, us: {url: "db://cdc:x@us/shop"}}}`))
		time.Sleep(time.Second)

		_, err := w.leader.ResyncPipeline(w.ctx, "shop", api.PipelineRequest{Tables: []string{"*"}})

		w.contains(err, "Server us has not listed its tables")
	})
}

func TestAColumnBeyondTheEndOfAReportCanBeApproved(t *testing.T) {
	withShop(t, func(w *world) {
		approve := func(table string) error {
			return errorOf(w.leader.ApproveColumns(w.ctx, "shop", api.PipelineRequest{Tables: []string{table}, Columns: []string{"z"}}))
		}
		w.change(func() {
			listed := []streamformat.WaitingColumn{{Name: "a"}}
			w.tables["items"].Columns = streamformat.ColumnReport{Waiting: listed}.Encode()
			w.tables["orders"].Columns = streamformat.ColumnReport{Waiting: listed, MoreWaiting: 200}.Encode()
		})

		w.equal("unlisted columns", w.status().Tables[1].MoreWaitingColumns, 200)
		w.contains(approve("items"), `No column "z" waits`)
		w.equal("approval", approve("orders"), nil)
		w.equal("signals", w.happened("signal"), streamformat.ActionApprove)
	})
}

func TestAResyncIntoAllTargetsEndsTheSourcesConditionAboutAColumn(t *testing.T) {
	withShop(t, func(w *world) {
		for code, subject := range map[string]connectapi.Subject{
			"value-replaced": {Table: w.status().Tables[1].Source.Table, Column: "price"},
			"invalid-text":   {Table: "db.embedded", Column: "name"},
			"cascade-missed": {Table: w.status().Tables[1].Source.Table},
		} {
			c := connectapi.Condition{Code: code, Subject: subject, Severity: connectapi.SeverityDataLoss}
			w.equal("storing", w.config.Statuses.PutCondition(w.ctx, "shop.source", 0, c), nil)
		}
		codesAfter := func(request api.PipelineRequest) (codes []string) {
			time.Sleep(2 * loadTime)
			must(w.leader.ResyncPipeline(w.ctx, "shop", request))
			for _, c := range w.config.Statuses.StoredConditions("shop.source") {
				codes = append(codes, c.Code)
			}
			return slices.Sorted(slices.Values(codes))
		}

		const all = "[cascade-missed invalid-text value-replaced]"
		w.equal("after a resync of one target", codesAfter(api.PipelineRequest{Targets: []string{"a"}}), all)
		w.equal("after a comparison", codesAfter(api.PipelineRequest{Compares: true}), all)
		w.equal("after a resync of orders", codesAfter(api.PipelineRequest{Tables: []string{"orders"}}), "[cascade-missed invalid-text]")
		w.equal("after a resync of all tables", codesAfter(everything), "[cascade-missed]")
	})
}
