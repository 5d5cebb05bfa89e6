package pipelines

import (
	"fmt"
	"strings"
	"testing"

	"github.com/penstockio/penstock/rest/api"
)

func TestAStatusExplainsEachCauseOnce(t *testing.T) {
	paused := api.TableState{State: api.TablePaused, Cause: "table a has no key"}
	status := api.PipelineStatus{
		Tables:  []api.PipelineTable{{Name: "a", Targets: map[string]api.TableState{"x": paused, "y": paused}}},
		Targets: []api.PipelineConnector{{Name: "x"}, {Name: "y"}},
		Source: api.PipelineConnector{Name: "source", Conditions: []api.ConditionGroup{
			{Code: "config", Severity: "warning", Message: "table a has no key, so it is paused"},
			{Code: "other", Severity: "warning", Message: "the binlog is kept for an hour"},
		}},
	}

	table := tablesTable(status, maxListedTables)

	printed := fmt.Sprint(table.Rows, table.Footer)
	for _, want := range []string{"has no key", "a in x, a in y: table a has no key", "the binlog is kept"} {
		if count := strings.Count(printed, want); count != 1 {
			t.Errorf("the status has %q %d times, want once:\n%s", want, count, printed)
		}
	}
}
