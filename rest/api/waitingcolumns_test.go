package api

import (
	"slices"
	"strings"
	"testing"
)

func TestAllWaitingColumnsAreCounted(t *testing.T) {
	table := PipelineTable{
		Name:               "t",
		Targets:            map[string]TableState{"copy": {}},
		WaitingColumns:     slices.Repeat([]WaitingColumn{{Name: "c"}}, 75),
		MoreWaitingColumns: 225,
	}

	ofTable, ofPipeline := table.DescribeWaitingColumns("p"), PipelineStatus{Tables: []PipelineTable{table, table}}.DescribeWaitingColumns()

	if got := ofTable[75:]; !slices.Equal(got, []string{"225 more columns of table t wait"}) {
		t.Errorf("the sentences of the table end with %q", got)
	}
	if got := ofPipeline[10:]; len(got) != 1 || !strings.HasPrefix(got[0], "590 more columns wait") {
		t.Errorf("the sentences of the pipeline end with %q", got)
	}
}

func TestTheAdvisedApprovalTakesNoNameForAFlag(t *testing.T) {
	for column, want := range map[string]string{"x": "approve p t x", "-x": "approve p -- t '-x'"} {
		if got := (WaitingColumn{Name: column}).describe("p", "t"); !strings.HasSuffix(got, want) {
			t.Errorf("got %q, want the end %q", got, want)
		}
	}
}
