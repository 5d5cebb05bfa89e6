package service

import (
	"maps"
	"testing"

	"github.com/penstockio/penstock/internal/pipeline/spec/streamspec"
	"github.com/penstockio/penstock/rest/api"
)

var shopSettings = settings{
	"name": "shop", "connector.class": "pipeline", "source.url": "db://cdc:hunter2@db/shop",
	"targets.a.url": "sql://a", "targets.b.url": "sql://b",
}

func shopSettingsWith(name, value string) settings {
	changed := maps.Clone(shopSettings)
	changed[name] = value
	return changed
}

func (w *world) maskSecret() string { return w.connector("source").Config[streamspec.SecretKey] }

func TestOnlyAPipelineWithTheSameSourceSucceedsADeletedConnector(t *testing.T) {
	simulate(t, func(w *world) {
		must(w.leader.PutPipelineSettings(w.ctx, shopSettings))
		first, secret := w.record().ID, w.maskSecret()

		must(w.leader.DeleteConnectorPipeline(w.ctx, "shop"))
		w.restart()
		must(w.leader.PutPipelineSettings(w.ctx, shopSettingsWith("source.url", "db://other:password@db/shop")))
		second := w.record().ID
		must(w.leader.DeleteConnectorPipeline(w.ctx, "shop"))
		must(w.leader.PutPipelineSettings(w.ctx, shopSettings))
		w.equal("predecessors", w.connector("a").Config["replica.predecessors"], "shop/"+first+"/a,shop/"+second+"/a")
		w.equal("secret", w.maskSecret(), secret)

		must(w.leader.DeleteConnectorPipeline(w.ctx, "shop"))
		must(w.leader.PutPipelineSettings(w.ctx, shopSettingsWith("source.url", "db://cdc:hunter2@staging/shop")))
		w.equal("predecessors with another source", w.record().Predecessors, "[]")
		w.equal("has the secret with another source", w.maskSecret() == secret, false)
	})
}

func TestDeletingAPipelineForgetsItsPredecessors(t *testing.T) {
	simulate(t, func(w *world) {
		for _, isConnectorDeletedFirst := range []bool{true, false} {
			must(w.leader.PutPipelineSettings(w.ctx, shopSettings))
			must(w.leader.DeleteConnectorPipeline(w.ctx, "shop"))
			if !isConnectorDeletedFirst {
				must(w.leader.PutPipelineSettings(w.ctx, shopSettings))
			}

			must(w.leader.DeletePipeline(w.ctx, "shop", everything))

			w.equal("former pipelines", w.config.Configs.FormerPipelineNames(), "[]")
		}
	})
}

func TestNeitherResumeNorPatchAcceptsTheRulesOfABackup(t *testing.T) {
	simulate(t, func(w *world) {
		must(w.leader.CreateConnectorPipeline(w.ctx, shopSettings, api.Paused))
		restored := w.record()
		restored.AwaitsFile = true
		w.equal("restoring", w.leader.editor.store(w.ctx, w.record(), restored), nil)

		must(w.leader.PatchPipelineSettings(w.ctx, "shop", api.Patch{"tasks.max": new("1")}))
		w.contains(w.leader.SetPipelineState(w.ctx, "shop", api.Running), "comes from a backup")

		must(w.leader.PutPipelineSettings(w.ctx, shopSettings))
		w.equal("resuming", w.leader.SetPipelineState(w.ctx, "shop", api.Running), nil)
	})
}

func TestPipelineOfAFileIsNoConnector(t *testing.T) {
	withShop(t, func(w *world) {
		w.equal("connectors", w.leader.ConnectorPipelines(w.ctx), "[]")
		w.contains(errorOf(w.leader.PutPipelineSettings(w.ctx, shopSettings)), "was not created as a connector")
		w.contains(errorOf(w.leader.DeleteConnectorPipeline(w.ctx, "shop")), "Connector shop not found")
	})
}
