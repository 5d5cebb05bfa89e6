package runtime

import (
	"testing"

	"github.com/penstockio/penstock/internal/plugin/host"
)

// TestTaskThatIsWantedAgainWhileItStopsIsReplaced stops a task and wants it again, and then lets it end before the loop
// has reconciled. It must not stay as a task that has ended by itself.
func TestTaskThatIsWantedAgainWhileItStopsIsReplaced(t *testing.T) {
	r := newTestRuntime(t)
	runner := r.newRunner("src", r.callbacks()) // without its loop
	spec := TaskSpec{Task: map[string]string{"file": "f"}}
	stopping := &task{
		spec:    spec,
		phase:   phaseRunning,
		process: &host.Process{},
		cancel:  func(error) {},
		ended:   make(chan struct{}),
	}
	runner.tasks[0] = stopping

	runner.stopUnwantedTasks(DesiredState{Target: TargetStopped})
	runner.Set(DesiredState{Target: TargetStarted, Tasks: map[int]TaskSpec{0: spec}})
	runner.handleTaskEnd(stopping, nil)

	if _, exists := runner.tasks[0]; exists {
		t.Errorf("the old task stays in phase %d, so no new one is started", stopping.phase)
	}
}

func TestTaskIsOutdatedUntilItsSuccessorRuns(t *testing.T) {
	for _, cause := range []string{"restart", "change"} {
		t.Run(cause, func(t *testing.T) {
			r := newTestRuntime(t)
			runner := r.NewRunner("in", r.callbacks())
			defer runner.Close()
			cfg := fileSource(newSourceFile(t, "a"))
			r.startAndWait(runner, cfg)

			if cause == "change" {
				cfg = fileSource(newSourceFile(t, "b"))
			}
			heldBack := r.desired(cfg, TargetStarted)
			heldBack.Tasks[0] = TaskSpec{Connector: cfg, Task: heldBack.Tasks[0].Task, MustWait: true}
			runner.Set(heldBack)
			if cause == "restart" {
				if err := runner.RestartTask(t.Context(), 0); err != nil {
					t.Fatal(err)
				}
			}

			r.waitUntil("the task is outdated", func() bool { return r.status(0).IsOutdated })
			runner.Set(r.desired(cfg, TargetStarted))
			r.waitUntil("the new task runs", func() bool { return r.status(0).State == Running && !r.status(0).IsOutdated })
		})
	}
}
