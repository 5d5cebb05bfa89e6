package pipelineclient

import (
	"fmt"
	"strings"
	"testing"

	"github.com/penstockio/penstock/rest/api"
)

func TestAProblemOfManyTablesDoesNotBuryTheOthers(t *testing.T) {
	var plan api.PipelinePlan
	for i := range 1000 {
		replica := api.PlannedReplica{Table: fmt.Sprintf("s%d_t", i), Action: api.PlanPause}
		replica.Cause = fmt.Sprintf(`the target has a table %s for "s%d"."t"`, replica.Table, i)
		if i == 500 {
			replica.Cause = "its key is too long"
		}
		targets := map[string]api.PlannedReplica{"pg": replica}
		plan.Tables = append(plan.Tables, api.PlannedTable{Name: fmt.Sprintf("s%d.t", i), Targets: targets})
	}

	lines := DescribeProblems(plan, api.Pipeline{})

	const end = "s24.t and 974 more (see -o json) would be paused in pg for the same reason\n" +
		"s500.t would be paused in pg: its key is too long"
	if text := strings.Join(lines, "\n"); len(lines) != 7 || !strings.HasSuffix(text, end) {
		t.Errorf("got %d lines:\n%.2000s", len(lines), text)
	}
}
