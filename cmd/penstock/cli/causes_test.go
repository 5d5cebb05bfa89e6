package cli

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/penstockio/penstock/rest/api"
)

func TestACauseIsPrintedOnceUntilItsProblemHasEnded(t *testing.T) {
	var out strings.Builder
	shown := newProgress(&out, &printedCauses{})
	show := func(state api.TableState) {
		table := api.PipelineTable{Name: "a", Targets: map[string]api.TableState{"x": state, "y": state}}
		shown.update(api.PipelineStatus{Tables: []api.PipelineTable{table}}, time.Time{})
	}
	paused := api.TableState{State: api.TablePaused, Cause: "it has no key"}

	show(paused)
	show(paused)
	show(api.TableState{State: api.TableStreaming})
	show(paused)

	if want := strings.Repeat("a in x: paused: it has no key\na in y: paused (see above)\n", 2); out.String() != want {
		t.Errorf("got:\n%swant:\n%s", out.String(), want)
	}
}

func TestAStatusExplainsEachCauseOnce(t *testing.T) {
	paused := api.TableState{State: api.TablePaused, Cause: "table a has no key"}
	status := api.PipelineStatus{
		Tables: []api.PipelineTable{{Name: "a", Targets: map[string]api.TableState{"x": paused, "y": paused}}},
		Source: api.PipelineConnector{Name: "source", Conditions: []api.ConditionGroup{
			{Code: "config", Severity: "warning", Message: "table a has no key, so it is paused"},
			{Code: "other", Severity: "warning", Message: "the binlog is kept for an hour"},
		}},
	}

	table := tablesTable(status)

	printed := fmt.Sprint(table.rows, table.footer)
	for _, want := range []string{"has no key", "a in x, a in y: table a has no key", "the binlog is kept"} {
		if count := strings.Count(printed, want); count != 1 {
			t.Errorf("the status has %q %d times, want once:\n%s", want, count, printed)
		}
	}
}
