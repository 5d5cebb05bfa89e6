package service

import (
	"testing"

	"github.com/penstockio/penstock/internal/pipeline/requests/erasures"
)

// reportErasure returns the unsearched places of a job that has found something in the target a, and the job's result.
func (w *world) reportErasure(plan forgetPlan, found erasures.Finding) ([]string, error) {
	j := &job{runner: &w.leader.jobRunner, pipeline: w.record()}
	err := j.report(w.ctx, plan, []*placeInTarget{{target: "a", findings: []erasures.Finding{found}}})
	return j.Erasure.Unsearched, err
}

func TestForgetFailsWhileARemovedTargetMayHaveTheRows(t *testing.T) {
	withShop(t, func(w *world) {
		withoutB := shopWith(`  b: {url: "sql://b", adopt: true}`, "")
		w.equal("with all targets", errorOf(w.reportErasure(forgetPlan{}, erasures.Finding{})), nil)

		must(w.apply(withoutB))
		must(w.apply(withoutB + "schema_changes: pause"))
		places, err := w.reportErasure(forgetPlan{}, erasures.Finding{})

		w.contains(places, "target b (sql://b): no longer in the pipeline's file")
		w.contains(err, "--accept-unsearched")
		w.equal("when accepted", errorOf(w.reportErasure(forgetPlan{AcceptsUnsearched: true}, erasures.Finding{})), nil)
	})
}

func TestForgetFailsWhileRowsHaveAnotherSpellingOfAKey(t *testing.T) {
	withShop(t, func(w *world) {
		places, err := w.reportErasure(forgetPlan{}, erasures.Finding{Table: "orders", SimilarRows: 2})

		w.contains(places, "orders in a: 2 rows have one of the keys in another letter case")
		w.contains(err, "--accept-unsearched")
	})
}
