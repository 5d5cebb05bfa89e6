package runtime

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

func TestConnectorRunsPausesStopsAndResumes(t *testing.T) {
	r := newTestRuntime(t)
	file := newSourceFile(t, "one", "two")
	cfg := fileSource(file)
	runner := r.NewRunner("src", r.callbacks())
	defer runner.Close()

	r.startAndWait(runner, cfg)
	if got := r.readLines(2); got[0] != "one" || got[1] != "two" {
		t.Fatalf("got %q", got)
	}

	runner.Set(r.desired(cfg, TargetPaused))
	r.waitForState(0, Paused)
	r.waitForState(ConnectorUnit, Paused)
	runner.Set(r.desired(cfg, TargetStarted))
	r.waitForState(0, Running)
	appendLines(t, file, "three")
	r.readLines(3)

	pid := runner.PID()
	runner.Set(DesiredState{Config: cfg, Target: TargetStopped, RunConnector: true})
	r.waitForState(ConnectorUnit, Stopped)
	r.waitUntil("the process is gone", func() bool { return syscall.Kill(pid, 0) == syscall.ESRCH })
	committed, _ := r.offsets.Committed(context.Background(), "src")
	if len(committed) != 1 || !strings.HasSuffix(string(committed[0].Offset), `"position":14}`) {
		t.Fatalf("after a clean stop the source offset is %v", committed)
	}

	appendLines(t, file, "four")
	runner.Set(r.desired(cfg, TargetStarted))
	r.waitForState(0, Running)
	if got := r.readLines(4); got[3] != "four" {
		t.Fatalf("after stop and start: %q", got)
	}
}

func TestSinkThatIsPausedWhileIdleWritesNothing(t *testing.T) {
	r := newTestRuntime(t)
	in, out := newSourceFile(t, "one"), filepath.Join(t.TempDir(), "out.txt")
	isWritten := func(line string) bool {
		text, _ := os.ReadFile(out)
		return strings.Contains(string(text), line)
	}
	source := r.NewRunner("src", r.callbacks())
	defer source.Close()
	r.startAndWait(source, fileSource(in))
	r.readLines(1)
	r.forgetReports()
	sink := r.NewRunner("snk", r.callbacks())
	defer sink.Close()
	r.startAndWait(sink, fileSink(out))
	r.waitUntil("the first line is written", func() bool { return isWritten("one") })

	sink.Set(r.desired(fileSink(out), TargetPaused))
	r.waitForState(0, Paused)
	appendLines(t, in, "two")
	r.readLines(2)
	time.Sleep(500 * time.Millisecond) // long enough for a sink that still reads to show

	if isWritten("two") {
		t.Error("the paused sink has written a line")
	}
	sink.Set(r.desired(fileSink(out), TargetStarted))
	r.waitUntil("the resumed sink writes the line", func() bool { return isWritten("two") })
}

// TestTaskThatMovesAwayLeavesNoMetrics: the time of its last record would look as if the task were stuck here.
func TestTaskThatMovesAwayLeavesNoMetrics(t *testing.T) {
	r := newTestRuntime(t)
	cfg := fileSource(newSourceFile(t, "one"))
	runner := r.NewRunner("src", r.callbacks())
	defer runner.Close()
	countSeries := func() int {
		series := make(chan prometheus.Metric, 10)
		r.metrics.lastRecord.Collect(series)
		return len(series)
	}

	r.startAndWait(runner, cfg)
	r.waitUntil("the task has metrics", func() bool { return countSeries() == 1 })
	runner.Set(DesiredState{Config: cfg, Target: TargetStarted})

	r.waitUntil("the metrics are gone", func() bool { return countSeries() == 0 })
}

// TestResumedConnectorMakesTaskConfigsInItsOldProcess pauses and stops connectors whose process lives on, because it
// has no tasks here or these still drain.
func TestResumedConnectorMakesTaskConfigsInItsOldProcess(t *testing.T) {
	r := newTestRuntime(t)
	cfg := fileSource(newSourceFile(t, "one"))
	runner := r.NewRunner("src", r.callbacks())
	defer runner.Close()
	withoutTasks := DesiredState{Config: cfg, Target: TargetStarted, RunConnector: true}
	runner.Set(withoutTasks)
	r.waitForState(ConnectorUnit, Running)

	paused := withoutTasks
	paused.Target = TargetPaused
	runner.Set(paused)
	r.waitForState(ConnectorUnit, Paused)
	runner.Set(withoutTasks)
	r.waitForState(ConnectorUnit, Running)

	r.startAndWait(runner, cfg)
	for range 20 { // in some of the rounds the connector is resumed while the task drains
		madeBefore := r.timesTaskConfigsMade()
		runner.Set(DesiredState{Config: cfg, Target: TargetStopped, RunConnector: true})
		r.waitForState(ConnectorUnit, Stopped)
		runner.Set(withoutTasks)
		r.waitForState(ConnectorUnit, Running)
		r.waitUntil("the task configurations are made again", func() bool { return r.timesTaskConfigsMade() > madeBefore })

		runner.Set(r.desired(cfg, TargetStarted))
		r.waitForState(0, Running)
	}
}

func TestDeadPluginProcessIsReportedAndStartedAgain(t *testing.T) {
	r := newTestRuntime(t)
	file := newSourceFile(t, "one")
	runner := r.NewRunner("src", r.callbacks())
	defer runner.Close()
	r.startAndWait(runner, fileSource(file))
	r.readLines(1)

	pid := runner.PID()
	if err := syscall.Kill(pid, syscall.SIGKILL); err != nil {
		t.Fatal(err)
	}
	killed := time.Now()
	r.waitForState(0, Failed)
	if took := time.Since(killed); took > 2*time.Second {
		t.Errorf("it took %v until the task was reported as failed", took)
	}
	if trace := r.status(0).Trace; !strings.Contains(trace, "signal: killed") || !strings.Contains(trace, "restarted in 1s") {
		t.Errorf("the reported reason is %q", trace)
	}

	r.waitForState(0, Running)
	r.waitForState(ConnectorUnit, Running)
	if newPID := runner.PID(); newPID == pid || newPID == 0 {
		t.Errorf("the new process has pid %d, the old one had %d", newPID, pid)
	}
	appendLines(t, file, "two")
	r.readLines(2)
}

func TestCloseLeavesNoProcess(t *testing.T) {
	r := newTestRuntime(t)
	runner := r.NewRunner("src", r.callbacks())
	r.startAndWait(runner, fileSource(newSourceFile(t, "one")))
	pid := runner.PID()

	runner.Close()

	if err := syscall.Kill(pid, 0); err != syscall.ESRCH {
		t.Fatalf("process %d: %v", pid, err)
	}
	if r.status(0).State != Unassigned || r.status(ConnectorUnit).State != Unassigned {
		t.Fatalf("the last statuses are %+v and %+v", r.status(0), r.status(ConnectorUnit))
	}
}

// TestRunnerSleepsWhileAFailedTaskIsPaused lets the retry of a task become due while its connector is paused. The loop
// must not wake up again and again for it.
func TestRunnerSleepsWhileAFailedTaskIsPaused(t *testing.T) {
	r := newTestRuntime(t)
	runner := r.newRunner("src", r.callbacks()) // without its loop
	spec := TaskSpec{Task: map[string]string{"file": "f"}}
	runner.tasks[0] = &task{spec: spec, phase: phaseFailed}
	paused := DesiredState{Target: TargetPaused, Tasks: map[int]TaskSpec{0: spec}}
	sleepWithRetryAt := func(next time.Time) time.Duration {
		runner.taskRetries[0] = retrySchedule{attempts: 1, next: next}
		reconciledAt := time.Now()
		runner.reconcile(paused)
		return runner.untilNextAttempt(reconciledAt)
	}

	if sleep := sleepWithRetryAt(time.Now().Add(time.Minute)); sleep > time.Minute {
		t.Errorf("with a retry in a minute the loop sleeps for %v", sleep)
	}
	if sleep := sleepWithRetryAt(time.Now().Add(-time.Minute)); sleep < time.Minute {
		t.Errorf("with a retry that was due the loop sleeps only for %v", sleep)
	}
}
