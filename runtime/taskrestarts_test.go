package runtime

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	connectapi "github.com/penstockio/penstock/connect-api"
)

func TestTaskWithPermanentErrorStaysFailedUntilItIsRestarted(t *testing.T) {
	r := newTestRuntime(t)
	file := newSourceFile(t, "one")
	broken := fileSource(file)
	broken["transforms"] = "x"
	broken["transforms.x.type"] = "ExtractField$Value"
	broken["transforms.x.field"] = "nope"
	runner := r.NewRunner("src", r.callbacks())
	defer runner.Close()

	r.start(runner, broken)
	r.waitForState(0, Failed)
	if trace := r.status(0).Trace; !strings.Contains(trace, "transform x") || !strings.Contains(trace, "nope") {
		t.Fatalf("the reported reason is %q", trace)
	}
	if r.status(ConnectorUnit).State != Running {
		t.Fatalf("the connector is %+v", r.status(ConnectorUnit))
	}

	r.forgetStatuses()
	if err := runner.RestartTask(context.Background(), 0); err != nil {
		t.Fatal(err)
	}
	r.waitForState(0, Failed)

	runner.Set(r.desired(fileSource(file), TargetStarted)) // a new configuration mends it
	r.waitForState(0, Running)
	r.readLines(1)
}

// TestFailedTaskIsStartedAgainByItself runs a sink whose folder is missing. The task is tried again as often as
// allowed, and runs when the folder is there.
func TestFailedTaskIsStartedAgainByItself(t *testing.T) {
	r := newTestRuntime(t)
	dir := filepath.Join(t.TempDir(), "later")
	cfg := fileSink(filepath.Join(dir, "out.txt"))
	cfg[restartDelayKey], cfg[restartMaxDelayKey], cfg[restartAttemptsKey] = "20", "40", "3"
	r.taskConfigs = []map[string]string{{"file": cfg["file"]}}

	// The folder appears when the task has failed after a user's restart, and earlier attempts don't count.
	callbacks, hasGivenUp := r.callbacks(), false
	note := callbacks.Status
	callbacks.Status = func(status Status) {
		if status.Task == 0 && status.State == Failed {
			if hasGivenUp && status.Attempts < 3 {
				if err := os.MkdirAll(dir, 0o700); err != nil {
					t.Error(err)
				}
			}
			hasGivenUp = hasGivenUp || status.NextRestart == 0
		}
		note(status)
	}
	runner := r.NewRunner("snk", callbacks)
	defer runner.Close()

	runner.Set(r.desired(cfg, TargetStarted))
	r.waitUntil("a first automatic restart is announced", func() bool { return r.status(0).Attempts >= 1 })
	r.waitUntil("the runner gives up", func() bool {
		status := r.status(0)
		return status.State == Failed && status.Attempts == 3 && status.NextRestart == 0
	})
	if trace := r.status(0).Trace; !strings.Contains(trace, dir) || !strings.Contains(trace, restartAttemptsKey) {
		t.Errorf("the reported reason is %q", trace)
	}

	if err := runner.RestartTask(context.Background(), 0); err != nil {
		t.Fatal(err)
	}
	r.waitForState(0, Running)
	if status := r.status(0); status.Attempts != 0 || status.NextRestart != 0 {
		t.Errorf("the status of the running task is %+v", status)
	}
}

func TestPermanentErrors(t *testing.T) {
	var unknownTransform error = &permanentError{errors.New("unknown transform")}
	for _, c := range []struct {
		name string
		err  error
		want bool
	}{
		{"of the system", errors.New("no space left"), false},
		{"not connected", connectapi.NotConnectedError(errors.New("refused")), false},
		{"of the configuration, from a plugin", connectapi.ConfigError("database.user", errors.New("lacks a grant")), false},
		{"of a record", fmt.Errorf("writing: %w", connectapi.DataError(errors.New("too long"))), true},
		{"of the configuration, from the runtime", fmt.Errorf("starting: %w", unknownTransform), true},
	} {
		if got := isPermanent(c.err); got != c.want {
			t.Errorf("%s: got %v, want %v", c.name, got, c.want)
		}
	}
}

func TestAnOutageDoesNotUseUpTheRestarts(t *testing.T) {
	runner := &Runner{rt: &supervisor{environment: &environment{}}, taskRetries: map[int]retrySchedule{}}
	failed := &task{spec: TaskSpec{Connector: map[string]string{restartAttemptsKey: "2"}}}

	for range 5 {
		runner.planRestart(failed, fmt.Errorf("starting: %w", connectapi.NotConnectedError(errors.New("refused"))))
	}
	next := runner.planRestart(failed, errors.New("the login is refused"))

	if runner.taskRetries[0].next.IsZero() || !strings.Contains(next, "restart 1 of 2") {
		t.Errorf("what happens next: %s", next)
	}
}

func TestRestartsAlwaysPause(t *testing.T) {
	for _, delay := range []string{"1", "99", "9223372036854775807"} {
		p := newRestartPolicy(map[string]string{restartDelayKey: delay, restartMaxDelayKey: delay}, nil)
		if min(p.firstDelay, p.maxDelay).Milliseconds() < 100 {
			t.Errorf("with %s, the policy is %+v", delay, p)
		}
	}
}
