package pipelines

import (
	"fmt"
	"math"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/penstockio/penstock/cmd/penstock/internal/pipelineclient"
	"github.com/penstockio/penstock/rest/api"
)

// withLockedTable returns the status of a pipeline whose last table is paused, while a number of others stream.
func withLockedTable(others int) api.PipelineStatus {
	status := api.PipelineStatus{
		Name:     "p",
		State:    api.TablePaused,
		Targets:  []api.PipelineConnector{{Name: "copy"}},
		Counts:   map[string]int{api.TablePaused: 1, api.TableStreaming: others},
		Problems: []string{"paused in target copy: z"},
	}
	add := func(name string, state api.TableState) {
		status.Tables = append(status.Tables, api.PipelineTable{Name: name, Targets: map[string]api.TableState{"copy": state}})
	}

	for i := range others {
		add(fmt.Sprint("t", i), api.TableState{State: api.TableStreaming, LagMillis: int64(i)})
	}
	add("z", api.TableState{State: api.TablePaused, Cause: "it is locked", VisibleRows: api.RowsComplete})
	return status
}

func TestALongStatusListsItsProblemsAndCountsTheRest(t *testing.T) {
	table := tablesTable(withLockedTable(3000), maxListedTables)

	want := `3000 streaming in copy, with a lag of at most 3s (--all lists them)

Pipeline p has problems: 1 paused, 3000 streaming.
z in copy: it is locked
z in copy: readers still see the old rows
`
	if diff := cmp.Diff(want, table.Footer); diff != "" || len(table.Rows) != 1 || table.Rows[0][0] != "z" {
		t.Errorf("there are %d rows, and the footer differs:\n%s", len(table.Rows), diff)
	}
}

func TestAWholeStatusBeginsWithItsProblems(t *testing.T) {
	for others, limit := range map[int]int{2: maxListedTables, 3000: math.MaxInt} {
		rows := tablesTable(withLockedTable(others), limit).Rows

		if len(rows) != others+1 || rows[0][0] != "z" || rows[1][0] != "t0" {
			t.Errorf("%d tables give %d rows, which begin with %v", others+1, len(rows), rows[:2])
		}
	}
}

func TestTheNamesOfAStatusAreCompleteAndInTheirOrder(t *testing.T) {
	if rows := namesTable(withLockedTable(3000)).Rows; len(rows) != 3001 || rows[3000][0] != "z" {
		t.Errorf("there are %d names, of which the last is %v", len(rows), rows[len(rows)-1])
	}
}

func TestOnlyAUsersPauseIsCalledPaused(t *testing.T) {
	for isPaused, want := range map[bool]string{false: "has problems", true: "paused"} {
		status := withLockedTable(2)
		status.IsPaused = isPaused

		line, listed := describeState(status), pipelineclient.PipelinesTable(status).Rows[0][1]

		if !strings.Contains(line, want+": 1 paused, 2 streaming") || listed != want {
			t.Errorf("the status says %q and the list %q, want %q", line, listed, want)
		}
	}
}

func TestTheLineAboutAnOutageNamesTheServer(t *testing.T) {
	status := withLockedTable(0)
	status.Targets[0].URL, status.Targets[0].IsUnreachable, status.Targets[0].Problem = "iceberg+http://lake:8181", true, "status 503"

	if footer := tablesTable(status, maxListedTables).Footer; !strings.Contains(footer, "copy (iceberg+http://lake:8181): status 503\n") {
		t.Errorf("the footer is:\n%s", footer)
	}
}

func TestTablesThatAreNotReportedYetAreCalledStarting(t *testing.T) {
	for loading, want := range map[int]string{3: "Pipeline p is starting: 3 starting.", 4: "Pipeline p is loading: 1 loading, 3 starting."} {
		status := api.PipelineStatus{Name: "p", State: api.TableLoading, Counts: map[string]int{api.TableLoading: loading}, StartingTables: 3}

		if got := describeState(status); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestAStatusNamesAWaitingColumn(t *testing.T) {
	status := withLockedTable(1)
	status.Tables[0].WaitingColumns = []api.WaitingColumn{{Name: "city", Reason: "it is new"}}

	footer := tablesTable(status, maxListedTables).Footer

	if !strings.Contains(footer, "column city of table t0 waits") || !strings.Contains(footer, "penstock pipeline approve p t0 city\n") {
		t.Errorf("the footer is %s", footer)
	}
}
