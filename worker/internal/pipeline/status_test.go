package pipeline

import (
	"testing"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/rest/api"
)

func TestAQueuedLoadShowsOnlyInItsTargets(t *testing.T) {
	const topic, cause = "shop.table.shop.t", "its load waits for a transaction"
	streaming := map[string]connectapi.TableStatus{topic: {Topic: topic, State: connectapi.TableStreaming}}

	for loadsFor, want := range map[string]string{
		"":                    api.TableStreaming,
		"search":              api.TableStreaming,
		"search,lake":         api.TableResyncing,
		connectapi.AllTargets: api.TableResyncing,
	} {
		source := connectapi.TableStatus{Topic: topic, State: connectapi.TableResyncing, Cause: cause, LoadsFor: loadsFor}

		got := describeInTarget(source, Side{Name: "lake", Tables: streaming}, topic, false)

		if got.State != want || (got.Cause == cause) != (want == api.TableResyncing) {
			t.Errorf("with a load for %q, the table is %s: %q", loadsFor, got.State, got.Cause)
		}
	}
}
