package pipelines

import (
	"slices"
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
