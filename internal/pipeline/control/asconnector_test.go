package control

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/penstockio/penstock/rest/api"
)

func TestConnectorFailsForEachProblemButLag(t *testing.T) {
	setTable := func(state api.TableState) func(*api.PipelineStatus) {
		return func(s *api.PipelineStatus) { s.Tables[0].Targets["b"] = state }
	}
	setAll := func(s *api.PipelineStatus, state api.State) {
		s.IsPaused, s.Source.State, s.Targets[0].State, s.Targets[1].State = true, state, state, state
	}
	pauseTable := setTable(api.TableState{State: api.TablePaused, Cause: "a column was dropped"})

	for name, c := range map[string]struct {
		change       func(*api.PipelineStatus)
		isStopped    bool
		states, text string
	}{
		"a load": {change: setTable(api.TableState{State: api.TableLoading}), states: "RUNNING [RUNNING RUNNING RUNNING]"},
		"lag": {
			change: setTable(api.TableState{State: api.TableStreaming, LagMillis: time.Hour.Milliseconds()}),
			states: "RUNNING [RUNNING RUNNING RUNNING]", text: "target b is 1h0m0s behind",
		},
		"a source that waits for a target": {
			change: func(s *api.PipelineStatus) { s.Source.State = api.Paused },
			states: "RUNNING [RUNNING RUNNING RUNNING]",
		},
		"a paused table": {change: pauseTable, states: "FAILED [RUNNING RUNNING FAILED]", text: "table orders: a column was dropped"},
		"an unreachable target": {
			change: func(s *api.PipelineStatus) {
				s.Targets[0].IsUnreachable, s.Targets[0].Problem = true, "it waits for db:5432"
			},
			states: "FAILED [RUNNING FAILED RUNNING]", text: "db:5432",
		},
		"a long failure": {
			change: func(s *api.PipelineStatus) {
				s.Source.State, s.Source.Problem = api.Failed, strings.Repeat("x", 400)+"the remedy"
			},
			states: "FAILED [FAILED RUNNING RUNNING]", text: "the remedy",
		},
		"a loss": {
			change: func(s *api.PipelineStatus) {
				s.Targets[1].Conditions = []api.ConditionGroup{{Code: "gap", Severity: "data-loss", Message: "changes are missing"}}
			},
			states: "FAILED [RUNNING RUNNING FAILED]", text: "changes are missing",
		},
		"a pause with a problem": {
			change: func(s *api.PipelineStatus) { setAll(s, api.Paused); pauseTable(s) },
			states: "PAUSED [PAUSED PAUSED FAILED]",
		},
		"a stop": {change: func(s *api.PipelineStatus) { setAll(s, api.Stopped) }, isStopped: true, states: "STOPPED []"},
	} {
		side := func(name string) api.PipelineConnector {
			return api.PipelineConnector{Name: name, Connector: "shop." + name, State: api.Running, HasListed: true}
		}
		status := api.PipelineStatus{Name: "shop", Source: side("source"), Targets: []api.PipelineConnector{side("a"), side("b")}}
		status.Tables = []api.PipelineTable{{Name: "orders", Targets: map[string]api.TableState{"b": {State: api.TableStreaming}}}}
		c.change(&status)
		Summarize(&status)

		got := AsConnector(status, c.isStopped, func(string) string { return "worker" })

		var tasks []api.State
		for _, task := range got.Tasks {
			tasks = append(tasks, task.State)
		}
		if states := fmt.Sprint(got.Connector.State, " ", tasks); states != c.states {
			t.Errorf("%s: got %s, want %s", name, states, c.states)
		}
		if text := got.Connector.Trace + strings.Join(got.Warnings, ""); !strings.Contains(text, c.text) {
			t.Errorf("%s: got %q, want %q", name, text, c.text)
		}
	}
}
