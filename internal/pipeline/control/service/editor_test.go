package service

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/penstockio/penstock/internal/access"
	"github.com/penstockio/penstock/internal/access/accesstest"
	"github.com/penstockio/penstock/internal/pipeline/pipelinefile"
	"github.com/penstockio/penstock/rest/api"
	"github.com/penstockio/penstock/runtime"
	"github.com/penstockio/penstock/worker/topics"
)

func shopWith(pairs ...string) string { return strings.NewReplacer(pairs...).Replace(shopFile) }

func TestApplyingAFileChangesOnlyWhatDiffers(t *testing.T) {
	withShop(t, func(w *world) {
		source := w.connector("source").Config

		w.equal("the same file", must(w.apply(shopFile)).Result, "unchanged")
		w.equal("another file", must(w.apply(shopWith("sql://a", "sql://moved"))).Result, "updated")

		w.equal("validated", w.happened("validate"), "shop.a")
		w.equal("host", w.connector("a").Config["host"], "moved")
		w.equal("source", w.connector("source").Config, source)
		w.equal("the password is shown", strings.Contains(must(w.leader.Pipeline(w.ctx, "shop")).Source.URL, "hunter2"), false)
	})
}

func TestColumnsCanBeHiddenWhileATargetIsUnreachable(t *testing.T) {
	withShop(t, func(w *world) {
		w.refuse("validate shop.a")

		for _, keys := range []string{`"columns":["id","a"]`, `"columns":["id"]`, `"exclude":["a"]`, `"mask":{"a":"hash"}`} {
			w.equal(keys, errorOf(w.apply(shopFile+`tables: [{match: "*", `+keys+"}]")), nil)
			w.contains(w.connector("a").Config["replica.hiding"], keys)
		}
	})
}

func TestARenamedTargetGetsAWarning(t *testing.T) {
	withShop(t, func(w *world) {
		const warning = "it looks like target b under a new name"
		renamed := shopWith(" b:", " c:")

		w.contains(must(w.apply(renamed)).Warnings, "c: "+warning)

		w.equal("warnings for the same file", must(w.apply(renamed)).Warnings, "[]")
		w.equal("warnings for another database", must(w.apply(shopWith(" b:", " d:", "sql://b", "sql://d"))).Warnings, "[]")
	})
}

func TestARefusedFileStoresNothing(t *testing.T) {
	withShop(t, func(w *world) {
		w.putConnector("shop.c", settings{"name": "shop.c"})
		before := w.record()

		w.contains(errorOf(w.apply(shopWith("sql://a", "sql://moved", "sql://b", "sql://nowhere"))), "target b can't be used")
		w.contains(errorOf(w.apply(shopWith("adopt: true", "mode: history"))), "mode")
		w.contains(errorOf(w.apply(shopWith(" b:", " c:"))), "Connector shop.c already exists")
		w.contains(errorOf(w.leader.CreatePipeline(w.ctx, must(pipelinefile.Parse([]byte(shopFile))))), "already exists")

		w.equal("record", w.record(), before)
	})
}

func (w *world) putConnector(name string, config settings) {
	w.equal("writing "+name, w.write(func(ctx context.Context, writer *topics.ConfigWriter) error {
		return writer.PutConnector(ctx, name, config, new(runtime.TargetPaused))
	}), nil)
}

func TestEditsOfItsConnectorsAreRefusedOrUndone(t *testing.T) {
	withShop(t, func(w *world) {
		w.contains(RefuseIfInPipeline(w.ctx, w.config.Configs, "shop.a"), "belongs to pipeline shop")

		w.putConnector("shop.a", settings{"name": "shop.a"})

		w.await("the edit is undone", func() bool {
			return w.connector("a").Config["host"] == "a" && w.connector("a").Target == runtime.TargetStarted
		})
	})
}

func TestAUserNeedsTheACLsOfAllConnectors(t *testing.T) {
	withShop(t, func(w *world) {
		users, _ := accesstest.NewStore(access.Config{SuperUsers: []string{"admin"}})
		accesstest.PutUser(w, users, access.User{Name: "ada"})
		w.locked(func() { w.caller = users.NewSession(access.Origin{}, access.Identity{User: "ada"}) })
		allow := func(name string, op access.Operation) {
			accesstest.Allow(w, users, "User:ada", access.Connector, name, op)
		}

		allow("shop.source", access.Alter)
		allow("shop.a", access.Alter)
		w.equal("listed", len(w.leader.Pipelines(w.ctx)), 0)
		w.contains(errorOf(w.leader.PausePipeline(w.ctx, "shop", everything)), "not found")

		allow("shop.b", access.Describe)
		w.equal("listed", len(w.leader.Pipelines(w.ctx)), 1)
		w.contains(errorOf(w.leader.PausePipeline(w.ctx, "shop", everything)), "shop.b")

		allow("shop.b", access.Alter)
		w.contains(errorOf(w.apply(shopFile)), "shop.a")
		w.contains(errorOf(w.leader.DeletePipeline(w.ctx, "shop", everything)), "shop.a")
		w.contains(errorOf(w.leader.StartCutover(w.ctx, "shop", api.CutoverRequest{})), "shop.a")
		w.equal("pausing", errorOf(w.leader.PausePipeline(w.ctx, "shop", everything)), nil)
	})
}

func TestATargetIsReplacedWhereverTheLeaderCrashes(t *testing.T) {
	crashAtEachStep(t, func(w *world) {
		w.produce(3, 10)

		w.await("the file is applied", func() bool { return errorOf(w.apply(shopWith(" b:", " c:"))) == nil })
		w.await("b is removed", func() bool { return len(w.record().Retired) == 0 })
		w.awaitState(api.TableStreaming)

		w.equal("connectors", w.config.Configs.Names(), "[shop.a shop.c shop.source]")
		w.equal("loads", w.loads(), "[a/items:1 a/orders:1 b/items:1 b/orders:1 c/items:1 c/orders:1]")
		w.equal("first offset of c", must(w.config.Admin.FetchOffsets(w.ctx, groupOf("shop.c")))[w.topicOf("orders")][0].At, 3)
	})
}

func TestADeletionIsFinishedWhereverTheLeaderCrashes(t *testing.T) {
	crashAtEachStep(t, func(w *world) {
		w.commit("a", 0)

		w.await("the deletion has begun", func() bool {
			return errorOf(w.leader.DeletePipeline(w.ctx, "shop", everything)) == nil || w.record().IsDeleting || w.record().ID == ""
		})
		w.await("the record is gone", func() bool { return w.record().ID == "" })

		w.checkNothingIsLeft()
		w.equal("groups", must(w.config.Admin.ListGroups(w.ctx)).Groups(), "[]")
		w.equal("requests to a target", w.happened("shop.a"), "")
	})
}

func TestADeletionNamesTheSlotThatItLeavesAndKeepsOtherTopics(t *testing.T) {
	withShop(t, func(w *world) {
		must(w.config.Admin.CreateTopic(w.ctx, 1, 1, nil, "shop.other"))
		w.refuse("clean up shop.source")

		result := must(w.leader.DeletePipeline(w.ctx, "shop", everything))
		time.Sleep(time.Second)

		w.contains(result.Warnings, "could not finish cleaning up its source, where it used the slot shop")
		w.equal("topics", must(w.config.Admin.ListTopics(w.ctx)).Names(), "[configs shop.other statuses]")
	})
}
