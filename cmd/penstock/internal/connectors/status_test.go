package connectors

import (
	"testing"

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
