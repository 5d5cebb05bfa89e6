package api

import "testing"

func TestHealthFollowsFromTheStates(t *testing.T) {
	running, failed := TaskState{State: Running}, TaskState{ID: 1, State: Failed, Trace: "no table\nat line 1"}
	for _, c := range []struct {
		connector State
		tasks     []TaskState
		health    Condition
		reason    string
	}{
		{Running, []TaskState{running}, Healthy, ""},
		{Running, nil, Idle, "the connector has no tasks"},
		{Running, []TaskState{failed}, Unhealthy, "no table"},
		{Running, []TaskState{running, failed}, Degraded, "task 1: no table"},
		{Paused, []TaskState{failed}, Unhealthy, "no table"},
		{Failed, []TaskState{running}, Unhealthy, ""},
		{Running, []TaskState{{State: Running, WaitingFor: "MySQL"}}, Stalled, "waits for MySQL"},
		{Running, []TaskState{{State: Failed, IsOutdated: true}}, Starting, ""},
		{Running, []TaskState{{State: Unassigned}}, Starting, ""},
		{Stopped, nil, IsStopped, ""},
	} {
		got := StateInfo{Connector: ConnectorState{State: c.connector}, Tasks: c.tasks}.Health()
		if got.Health != c.health || got.Reason != c.reason {
			t.Errorf("%s with %+v: got %+v", c.connector, c.tasks, got)
		}
	}
}
