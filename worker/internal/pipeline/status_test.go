package pipeline

import (
	"testing"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/pipeline/load"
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

func TestTheProgressOfALoadDoesNotRunBackwards(t *testing.T) {
	const topic = "p.table.shop.t"
	side := func(rows int64) Side {
		table := connectapi.TableStatus{Topic: topic, State: connectapi.TableLoading}
		if rows >= 0 {
			table.Loads = load.EncodeProgress(load.Progress{Rows: rows})
		}
		return Side{Name: "copy", IsRunning: true, Tables: map[string]connectapi.TableStatus{topic: table}}
	}

	var s State
	for _, step := range []struct{ source, sink, want int64 }{{900, 100, 900}, {500, 200, 900}, {-1, 300, 900}, {-1, -1, 0}, {10, 0, 10}} {
		f := Flow{Source: side(step.source), Targets: []Side{side(step.sink)}}
		s, _ = Step(s, f, time.Now())

		if got := Tables(f, s, Lags{}, time.Now())[0].Targets["copy"].Rows; got != step.want {
			t.Errorf("%+v: the status has %d rows", step, got)
		}
	}
}
