package control

import (
	"testing"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/pipeline/load"
	"github.com/penstockio/penstock/internal/pipeline/streamformat"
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

// statusOf returns the status of a pipeline with one table, and the table's state in the target. A side without a state has not
// reported the table.
func statusOf(source, sink connectapi.TableStatus, ofSource ...api.ConditionGroup) (api.PipelineStatus, api.TableState) {
	side := func(table connectapi.TableStatus) Side {
		if table.Topic = "p.table.shop.t"; table.State == "" {
			return Side{Name: "copy"}
		}
		return Side{Name: "copy", Tables: map[string]connectapi.TableStatus{table.Topic: table}}
	}

	status := api.PipelineStatus{
		Source:  api.PipelineConnector{HasListed: source.State != "", Conditions: ofSource},
		Targets: []api.PipelineConnector{{Name: "copy"}},
		Tables:  Tables(Flow{Source: side(source), Targets: []Side{side(sink)}}, State{}, Lags{}, time.Now()),
	}
	Summarize(&status)
	if len(status.Tables) == 0 {
		return status, api.TableState{}
	}
	return status, status.Tables[0].Targets["copy"]
}

func TestAnUnreportedTableIsStartingUnlessItHasItsFirstLoad(t *testing.T) {
	type table = connectapi.TableStatus

	for name, c := range map[string]struct {
		source         table
		startingTables int
	}{
		"only the source": {table{State: connectapi.TableStreaming}, 1},
		"a resync":        {table{State: connectapi.TableResyncing, LoadsFor: "copy"}, 1},
		"another target":  {table{State: connectapi.TableLoading, LoadsFor: "lake"}, 1},
		"the first load":  {table{State: connectapi.TableLoading, LoadsFor: "*"}, 0},
	} {
		status, state := statusOf(c.source, table{})

		if status.State != api.TableLoading || state.State != api.TableLoading || status.Problems != nil {
			t.Errorf("%s: the pipeline is %s with the problems %q, and the table %s", name, status.State, status.Problems, state.State)
		}
		if status.StartingTables != c.startingTables || state.IsBeingLoaded() != (c.startingTables == 0) {
			t.Errorf("%s: %d tables are starting, and the table is %+v", name, status.StartingTables, state)
		}
	}
}

func TestAHaltedTableOffersOnlyARequestThatCanHelp(t *testing.T) {
	type table = connectapi.TableStatus
	streaming, paused := table{State: connectapi.TableStreaming}, table{State: connectapi.TablePaused}
	givenUp := load.EncodeProgress(load.Progress{State: connectapi.TableFailed, Remedy: connectapi.RemedyResync})

	for name, c := range map[string]struct {
		source, sink table
		want         string
	}{
		"a lock in the target":    {streaming, table{State: connectapi.TablePaused, FailedAttempts: 2}, ""},
		"a schema change":         {streaming, table{State: connectapi.TablePaused, Approval: "a"}, api.TableRemedyResume},
		"a refused row":           {streaming, table{State: connectapi.TableFailed, Remedy: "skip_waiting"}, api.TableRemedySkipWaiting},
		"a pause in the source":   {paused, streaming, api.TableRemedyResume},
		"a failure in the source": {table{State: connectapi.TableFailed}, streaming, ""},
		"a load that is given up": {table{State: connectapi.TableResyncing, Loads: givenUp}, streaming, api.TableRemedyResync},
	} {
		c.sink.VisibleRows = connectapi.RowsComplete

		if _, got := statusOf(c.source, c.sink); got.Remedy != c.want || got.VisibleRows != api.RowsComplete {
			t.Errorf("%s: the state is %+v", name, got)
		}
	}

	if _, got := statusOf(paused, streaming, api.ConditionGroup{Code: streamformat.CodeSourceReplaced}); got.Remedy != "" {
		t.Errorf("a table of a replaced source offers %s", got.Remedy)
	}
}
