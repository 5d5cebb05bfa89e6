package verify

import (
	"maps"
	"testing"

	"github.com/penstockio/penstock/internal/pipeline/control"
	"github.com/penstockio/penstock/rest/api"
)

// withLargeDocument is a pipeline whose source leaves a document out.
type withLargeDocument struct{ *fake }

func (p withLargeDocument) Observe() (control.Flow, <-chan struct{}) {
	flow, changed := p.fake.Observe()
	source := flow.Source.Tables["t"]
	source.LeftOutRows, source.Cause = 1, "id=7 is too large"
	flow.Source.Tables = maps.Clone(flow.Source.Tables)
	flow.Source.Tables["t"] = source
	return flow, changed
}

func TestADocumentThatIsTooLargeCountsAsMissing(t *testing.T) {
	for _, repairs := range []bool{false, true} {
		f := newFake(5)

		report := Run(t.Context(), withLargeDocument{f}, testKey, api.VerifyRequest{Repairs: repairs})

		isNamed := report.Missing == 1 && report.LeftOutRows == 1 && report.Cause == "id=7 is too large"
		if report.Verdict != api.VerdictDiffers || !isNamed || f.loads > 0 {
			t.Errorf("after %d loads, the report is %+v", f.loads, report)
		}
	}
}
