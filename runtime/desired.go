package runtime

import (
	"maps"

	"github.com/penstockio/penstock/runtime/plugins"
)

// ConnectorUnit is the task number that stands for the connector itself.
const ConnectorUnit = -1

// TargetState is what a user asked a connector to be.
type TargetState string

// The target states.
const (
	TargetStarted TargetState = "STARTED"
	TargetPaused  TargetState = "PAUSED"
	TargetStopped TargetState = "STOPPED"
)

// DesiredState is what should run of one connector on this worker.
type DesiredState struct {
	Config       map[string]string // of the connector, as the user wrote it
	Target       TargetState
	RunConnector bool // the connector itself runs here, not only tasks
	Tasks        map[int]TaskSpec

	// MembershipLost is set while this worker has lost its place in the group. Tasks that stop have hardly any time to
	// drain then, since others may run them already.
	MembershipLost bool
}

// TaskSpec is a task's configuration.
type TaskSpec struct {
	Connector map[string]string // the configuration that the connector had when the task's was committed
	Task      map[string]string

	// MustWait holds back the start of the task, because tasks of the connector's previous configuration have not
	// stopped everywhere. A task that already runs with this configuration goes on.
	MustWait bool
}

// hasWork reports whether anything of the connector should be here, in whatever state.
func (d DesiredState) hasWork() bool { return d.RunConnector || len(d.Tasks) > 0 }

// runsConnector reports whether the connector itself should be running here.
func (d DesiredState) runsConnector() bool { return d.RunConnector && d.Target == TargetStarted }

// wantsTask reports whether a task should be here, running or paused.
func (d DesiredState) wantsTask(id int) bool {
	_, ok := d.Tasks[id]
	return ok && d.Target != TargetStopped
}

func (d DesiredState) connectorClass() plugins.Selector { return plugins.SelectorOf(d.Config) }

func (s TaskSpec) connectorClass() plugins.Selector { return plugins.SelectorOf(s.Connector) }

// hasSameConfig reports whether a task with one of the specs need not be started again for the other one.
func (s TaskSpec) hasSameConfig(other TaskSpec) bool {
	return maps.Equal(s.Task, other.Task) && maps.Equal(s.Connector, other.Connector)
}
