package service

import (
	"context"
	"maps"
	"testing"

	"github.com/penstockio/penstock/worker/topics"
)

func TestOnlyAPipelineOfAnEarlierReleaseLeavesItsServerUnverified(t *testing.T) {
	const url = "postgres://a?sslmode=require&sslrootcert=ca.pem"
	simulate(t, func(w *world) {
		w.start(shopWith("sql://a", url))
		w.contains(w.record().Connectors["shop.a"], "sslmode=verify-ca")

		earlier := w.record()
		target := earlier.File.Targets["a"]
		target.URL, earlier.File.Targets = url, maps.Clone(earlier.File.Targets)
		earlier.File.Targets["a"] = target
		must(0, w.write(func(ctx context.Context, to *topics.ConfigWriter) error { return to.PutPipeline(ctx, earlier) }))
		result := must(w.apply(shopWith("sql://a", url)))

		w.contains(w.record().Connectors["shop.a"], "sslmode=require")
		w.contains(result.Warnings, "put sslmode=verify-ca into the URL")
		w.contains(w.status().Targets, "server-unverified")
	})
}
