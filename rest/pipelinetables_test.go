package rest

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/penstockio/penstock/rest/api"
	"github.com/penstockio/penstock/worker/browse"
)

// statusWith returns a pipeline with the target copy, whose tables are named t0, t1 and so on.
func statusWith(states ...api.TableState) api.PipelineStatus {
	status := api.PipelineStatus{Targets: []api.PipelineConnector{{Name: "copy"}, {Name: "empty"}}}
	for i, state := range states {
		table := api.PipelineTable{Name: fmt.Sprint("t", i), Targets: map[string]api.TableState{"copy": state}}
		status.Tables = append(status.Tables, table)
	}
	return status
}

func TestTablesWithProblemsAreListedFirst(t *testing.T) {
	status := statusWith(
		api.TableState{State: api.TableDropped, Verified: &api.LastVerified{IsWrong: true}},
		api.TableState{State: api.TableStreaming, LagMillis: 900, Rows: 1000},
		api.TableState{State: api.TableLoading, ExpectedRows: 50, IsWaiting: true},
		api.TableState{State: api.TableResyncing, Rows: 30, ExpectedRows: 20, Ranges: 2, ExpectedRanges: 3},
		api.TableState{State: api.TableStreaming, LagMillis: time.Hour.Milliseconds()},
		api.TableState{State: api.TableStreaming, Verified: &api.LastVerified{IsWrong: true}},
		api.TableState{State: api.TablePaused},
		api.TableState{State: api.TableFailed},
	)
	totals := api.LoadTotals{Tables: 2, Waiting: 1, Rows: 30, ExpectedRows: 80, Ranges: 2, ExpectedRanges: 3}

	for _, c := range []struct {
		show      string
		selection browse.Selection
		want      []string
		total     int
	}{
		{"all", browse.Selection{Limit: 50}, []string{"t7", "t6", "t5", "t4", "t3", "t2", "t1", "t0"}, 8},
		{"all", browse.Selection{Text: "COPY", Offset: 1, Limit: 2}, []string{"t6", "t5"}, 8},
		{"all", browse.Selection{Text: "t1", Limit: 50}, []string{"t1"}, 1},
		{"problems", browse.Selection{Limit: 50}, []string{"t7", "t6", "t5", "t4"}, 4},
		{"loads", browse.Selection{Limit: 50}, []string{"t3", "t2"}, 2},
	} {
		list := selectTables(status, c.selection, tableFilters[c.show])

		var names []string
		for _, item := range list.Items {
			names = append(names, item.Name)
		}
		if !slices.Equal(names, c.want) || list.Total != c.total {
			t.Errorf("%s with %+v: got %v of %d, want %v of %d", c.show, c.selection, names, list.Total, c.want, c.total)
		}
		if list.Troubled != 4 || list.Loads != totals || list.Pipeline.Tables != nil {
			t.Errorf("%s with %+v: %d tables are troubled, and the loads are %+v", c.show, c.selection, list.Troubled, list.Loads)
		}
	}
}

func TestATableIsBehindOnlyIfItLacksChangesAndNoUserHasPausedIt(t *testing.T) {
	status := statusWith(api.TableState{State: api.TableStreaming}, api.TableState{State: api.TableStreaming, LagMillis: 900})
	status.Targets[0].IsUnreachable = true

	down := selectTables(status, browse.Selection{Limit: 50}, api.TableInTarget.IsTroubled)
	status.IsPaused = true
	paused := selectTables(status, browse.Selection{Limit: 50}, api.TableInTarget.IsTroubled)

	if len(down.Items) != 1 || down.Items[0].Name != "t1" || !down.Items[0].IsBehind {
		t.Errorf("while the target is down, the troubled tables are %+v", down.Items)
	}
	if len(paused.Items) != 0 {
		t.Errorf("while the pipeline is paused, the troubled tables are %+v", paused.Items)
	}
}

func TestATableIsNotBehindBetweenTwoRoundsOfPolling(t *testing.T) {
	hour := time.Hour.Milliseconds()
	status := statusWith(
		api.TableState{State: api.TableStreaming, LagMillis: hour},
		api.TableState{State: api.TableStreaming, LagMillis: 2 * hour},
	)
	status.PollMillis = hour

	list := selectTables(status, browse.Selection{Limit: 50}, api.TableInTarget.IsTroubled)

	if len(list.Items) != 1 || list.Items[0].Name != "t1" {
		t.Errorf("the troubled tables are %+v", list.Items)
	}
}
