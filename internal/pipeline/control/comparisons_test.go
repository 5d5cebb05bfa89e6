package control

import (
	"strings"
	"testing"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/pipeline/load"
	"github.com/penstockio/penstock/internal/pipeline/requests/comparisons"
	"github.com/penstockio/penstock/internal/pipeline/requests/plans"
	"github.com/penstockio/penstock/internal/pipeline/spec/streamspec"
	"github.com/penstockio/penstock/rest/api"
)

func TestTheWorkerNamesEachReasonForLoads(t *testing.T) {
	for name, c := range map[string]struct {
		file   api.Pipeline
		target api.PipelineTarget
		want   string
	}{
		"a mirror":           {},
		"soft deletes":       {target: api.PipelineTarget{Mode: "soft_delete"}},
		"the old way":        {target: api.PipelineTarget{Resyncs: "load"}, want: "the target has resyncs: load"},
		"change events":      {target: api.PipelineTarget{URL: "kafka://broker"}, want: "the target gets change events"},
		"a history":          {target: api.PipelineTarget{Mode: "history"}, want: comparisons.WhyHistory},
		"whole transactions": {target: api.PipelineTarget{Consistency: streamspec.Transactional}, want: comparisons.WhyTransactions},
		"a way back":         {file: api.Pipeline{IsWayBack: true}, want: comparisons.WhyTransactions},
		"the full schema":    {target: api.PipelineTarget{Schema: streamspec.FullSchema}, want: comparisons.WhyFullSchema},
		"polling":            {file: api.Pipeline{Source: api.PipelineSource{Changes: "poll"}}, want: "the pipeline reads no binlog or WAL"},
		"loads through topics": {
			file: api.Pipeline{Topics: "debezium"},
			want: "with topics: debezium, all rows have to pass through topics",
		},
	} {
		c.file.Targets = map[string]api.PipelineTarget{"copy": c.target}
		configs := map[string]map[string]string{"p.source": {"connector.class": "mysql"}, "p.other": {"connector.class": "jdbc"}}

		got := WhyOnlyLoads(c.file, "copy", configs, func(map[string]string) *connectapi.Capabilities {
			return &connectapi.Capabilities{LoadsRanges: true}
		})

		if got != c.want {
			t.Errorf("%s: the reason is %q, want %q", name, got, c.want)
		}
	}
}

func TestAPlanSaysWhyATargetOnlyLoadsATableThatItsSinkWouldCompare(t *testing.T) {
	const why = "the target has resyncs: load"
	f := Forecast{OnlyLoads: map[string]string{"copy": why}}
	for _, action := range []plans.Action{plans.ActionAdopt, plans.ActionResync} {
		planned := f.describeReplica("copy", plans.PlannedReplica{Action: action, Cause: "a cause", IsCompared: true}, false)

		if planned.IsCompared || !strings.HasPrefix(planned.Cause, "a cause") || !strings.HasSuffix(planned.Cause, ", since "+why) {
			t.Errorf("the plan is %+v", planned)
		}
	}
}

func TestATableIsLoadedIfComparisonsKeepLeavingItInNeedOfAResync(t *testing.T) {
	sink := connectapi.TableStatus{Loads: load.EncodeProgress(load.Progress{MayCompare: true})}

	if !(tableState{loads: maxComparisons}).mayCompare(sink) || (tableState{loads: maxComparisons + 1}).mayCompare(sink) {
		t.Errorf("a table should get %d comparisons in a row", maxComparisons)
	}
}
