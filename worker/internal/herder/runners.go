package herder

import (
	"github.com/penstockio/penstock/runtime"
	"github.com/penstockio/penstock/worker/internal/assign"
	"github.com/penstockio/penstock/worker/topics"
)

// unitSet is a set of connectors and tasks.
type unitSet map[assign.Unit]bool

func (s unitSet) hasConnector(name string) bool {
	return s[assign.Unit{Connector: name, Task: runtime.ConnectorUnit}]
}

func (s unitSet) hasTask(connector string, task int) bool {
	return s[assign.Unit{Connector: connector, Task: int32(task)}]
}

// hasAnyOf reports whether the set has a connector or one of its tasks.
func (s unitSet) hasAnyOf(connector string) bool {
	for unit := range s {
		if unit.Connector == connector {
			return true
		}
	}
	return false
}

// runnerSet has the runners of this worker: one for each connector of which something runs here, or has run here. A
// runner is closed only when its connector is deleted or the worker stops. That takes as long as the tasks need to
// stop. Meanwhile another connector of the same name may have been created.
type runnerSet struct {
	active  map[string]*runtime.Runner // by connector
	closing map[*runtime.Runner]string // with the name of the connector
}

func newRunnerSet() runnerSet {
	return runnerSet{active: map[string]*runtime.Runner{}, closing: map[*runtime.Runner]string{}}
}

func (s runnerSet) areClosing() bool { return len(s.closing) > 0 }

// isClosing reports whether an earlier connector of this name is still shutting down.
func (s runnerSet) isClosing(connector string) bool {
	for _, name := range s.closing {
		if name == connector {
			return true
		}
	}
	return false
}

// of returns the runners of some connectors, also those that are closing.
func (s runnerSet) of(connectors map[string]bool) []*runtime.Runner {
	var runners []*runtime.Runner
	for name := range connectors {
		if runner := s.active[name]; runner != nil {
			runners = append(runners, runner)
		}
	}
	for runner, name := range s.closing {
		if connectors[name] {
			runners = append(runners, runner)
		}
	}
	return runners
}

// updateRunner gives the runner of a connector its desired state. It starts a runner if there is none and something
// should run.
func (s *scheduler) updateRunner(name string) {
	desired := s.computeDesiredState(name)
	if s.hasWaitingTask(name) {
		s.taskGate.noteWaiting(name)
	}

	runner := s.runners.active[name]
	if runner == nil {
		hasWork := desired.RunConnector || len(desired.Tasks) > 0
		if !hasWork || s.loop.isStopping() || s.runners.isClosing(name) {
			return // if a runner is closing, runnerClosed calls updateRunner again
		}
		runner = s.runtime.NewRunner(name, runtime.Callbacks{
			Status:            s.statusWriter.put,
			StoreCondition:    s.statusWriter.putCondition,
			ResolveConditions: s.statusWriter.resolve,
			Tables:            s.statusWriter.putTables,
			TaskConfigs:       s.publisher.tasksGenerated,
		})
		s.runners.active[name] = runner
	}
	runner.Set(desired)
}

// hasWaitingTask reports whether a task of a connector waits here for a rebalance. One that also awaits fencing is not
// in the desired state, but needs the rebalance all the same: the leader fences only after it.
func (s *scheduler) hasWaitingTask(name string) bool {
	connector, _ := s.configs.Get(name)
	for task := range connector.Tasks {
		if s.units.hasTask(name, task) {
			return s.taskGate.holdsBack(connector)
		}
	}
	return false
}

// computeDesiredState returns what should run of a connector here. That follows from its configuration, from what is
// assigned to this worker, and from whether its tasks have to wait.
func (s *scheduler) computeDesiredState(name string) runtime.DesiredState {
	connector, exists := s.configs.Get(name)
	state, _ := s.membership.get()
	desired := runtime.DesiredState{
		Config:         connector.Config,
		Target:         connector.Target,
		Tasks:          map[int]runtime.TaskSpec{},
		MembershipLost: state == rejoining || state == outOfGroup,
	}
	if !exists || s.runsNothing {
		return desired
	}

	desired.RunConnector = s.units.hasConnector(name)

	// A task with the earlier configuration of a pipeline could send a column that the present one hides.
	if (s.holdsPipelines || awaitsNewTasks(connector)) && s.configs.PipelineOf(name) != "" {
		return desired
	}

	mustWait := s.taskGate.holdsBack(connector)
	for task, config := range connector.Tasks {
		if !s.units.hasTask(name, task) || s.fencer.awaitsFencing(connector) {
			continue
		}
		desired.Tasks[task] = runtime.TaskSpec{Connector: connector.AppliedConfig, Task: config, MustWait: mustWait}
	}
	return desired
}

// releasePipelines lets the tasks of pipelines start when a channel is closed. It may be nil.
func (s *scheduler) releasePipelines(released <-chan struct{}) {
	select {
	case <-s.loop.ctx.Done():
	case <-released:
		s.loop.post(func() {
			s.holdsPipelines = false
			for _, name := range s.configs.Names() {
				s.updateRunner(name)
			}
		})
	}
}

// deleted stops what runs here of a deleted connector. The worker to which the connector itself was assigned also
// deletes its states.
func (s *scheduler) deleted(name string) {
	s.publisher.generated.forget(name)
	s.taskGate.tasksChanged(name)

	ranConnector := s.units.hasConnector(name)
	runner := s.runners.active[name]
	if runner == nil {
		if ranConnector {
			s.statusWriter.deleteConnector(name)
		}
		return
	}
	s.closeRunner(name, func() {
		if ranConnector {
			s.statusWriter.deleteConnector(name)
		}
	})
}

// stopRunners closes all runners because the worker stops.
func (s *scheduler) stopRunners() {
	for name := range s.runners.active {
		s.closeRunner(name, func() {})
	}
}

// closeRunner closes the runner of a connector on another goroutine, and calls closed there when everything has
// stopped.
func (s *scheduler) closeRunner(name string, closed func()) {
	runner := s.runners.active[name]
	delete(s.runners.active, name)
	s.runners.closing[runner] = name

	go func() {
		runner.Close()
		closed()
		s.loop.events <- func() { s.runnerClosed(runner, name) } // the loop runs until all runners are closed
	}()
}

// runnerClosed is called when a runner has been closed. It starts a connector that was created in the meantime with
// the same name.
func (s *scheduler) runnerClosed(runner *runtime.Runner, name string) {
	delete(s.runners.closing, runner)
	if !s.runners.isClosing(name) && !s.loop.isStopping() {
		s.updateRunner(name)
	}
}

// restartHere restarts this worker's part of a connector, as every worker was asked to do.
func (s *scheduler) restartHere(change topics.Change) {
	name := change.Connector
	runner := s.runners.active[name]
	if runner == nil || !s.units.hasAnyOf(name) {
		return
	}
	go func() {
		err := runner.Restart(s.loop.ctx, change.IncludeTasks, change.OnlyFailed)
		if err != nil && !s.loop.isStopping() {
			s.log.Warn("restarting a connector failed", "connector", name, "error", err)
		}
	}()
}
