package pipelines

import (
	"slices"
	"strings"
	"testing"

	"github.com/penstockio/penstock/rest/api"
)

func TestAPlanSaysWhenMergedTablesStayApart(t *testing.T) {
	merged := []api.PlannedColumn{{Name: "_shard"}, {Name: "id"}}
	plan := api.PipelinePlan{Tables: []api.PlannedTable{
		{Name: "all.users", Columns: merged},
		{Name: "tenant_1.logs"},
		{Name: "tenant_1.orders", Columns: merged},
		{Name: "tenant_2.logs"},
		{Name: "tenant_2.orders", Columns: merged},
	}}

	want := []string{"tenant_1.orders, tenant_2.orders stay 2 tables, since they are in different databases or schemas. " +
		"To merge them into one, write `to: all.orders`"}
	if got := describeRules(plan); !slices.Equal(got, want) {
		t.Errorf("the rules are described as %q, want %q", got, want)
	}
}

func TestAPlanNamesAndCountsWaitingColumns(t *testing.T) {
	plan := api.PipelinePlan{Tables: []api.PlannedTable{{
		Name:               "t",
		Columns:            []api.PlannedColumn{{Name: "Email", Rule: "wait"}},
		WaitingColumns:     []api.WaitingColumn{{Name: "Email", Reason: "it is new"}},
		MoreWaitingColumns: 200,
	}}}

	rules, waiting := describeRules(plan), describeWaitingColumns(plan)

	if !strings.Contains(rules[0], "Email waits") || !slices.Contains(waiting, "t: 200 more columns wait, 201 in all") {
		t.Errorf("the rules are described as %q, and the waiting columns as %q", rules, waiting)
	}
}
