package connectors

import (
	"strings"
	"testing"

	"github.com/penstockio/penstock/cmd/penstock/internal/exit"
	"github.com/penstockio/penstock/rest/api"
)

func TestWaitDoesNotTakeAnOldTaskForTheNewOne(t *testing.T) {
	status := api.StateInfo{
		Connector: api.ConnectorState{State: api.Running},
		Tasks:     []api.TaskState{{State: api.Running, IsOutdated: true}},
	}

	if err := healthyAgain.check([]api.StateInfo{status}); err == nil {
		t.Error("the goal counts as reached")
	}
}

func TestAConnectorThatHasLostDataIsNotHealthy(t *testing.T) {
	status := api.StateInfo{Name: "search", Connector: api.ConnectorState{State: api.Paused}}
	status.Conditions = []api.ConditionGroup{{Code: "topics-missing", Severity: "warning"}}
	if err := checkHealth([]api.StateInfo{status}, false); err != nil {
		t.Errorf("a warning gives the error %v", err)
	}

	remedy := &api.Remedy{Command: "penstock connector fix search target-lost"}
	status.Conditions = append(status.Conditions, api.ConditionGroup{Code: "target-lost", Severity: "data-loss", Remedy: remedy})
	err := checkHealth([]api.StateInfo{status}, false)

	if exit.CodeOf(err) != exit.Finding {
		t.Fatalf("the error is %v", err)
	}
	for _, want := range []string{remedy.Command, "penstock connector acknowledge search --code target-lost"} {
		if !strings.Contains(err.Error(), want) {
			t.Errorf("the error lacks %q: %v", want, err)
		}
	}
}
