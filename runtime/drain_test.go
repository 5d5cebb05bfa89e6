package runtime

import (
	"errors"
	"path/filepath"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/penstockio/penstock/internal/test/tier"
	"github.com/penstockio/penstock/internal/wait"
)

// startStuckSource starts a source whose task can't drain: it has a row that it may not write, since the worker's lease
// is not sure.
func startStuckSource(r *testRuntime) (*Runner, map[string]string) {
	r.cfg.OffsetCommitInterval = time.Hour // a periodic commit would check the lease without having a row
	var isLeaseLost atomic.Bool
	hasChecked := wait.NewSignal()
	r.cfg.CheckLease = func() error {
		if !isLeaseLost.Load() {
			return nil
		}
		hasChecked.Set()
		return errors.New("the coordinator is silent")
	}
	file := newSourceFile(r.t, "one")
	cfg := fileSource(file)
	runner := r.NewRunner("src", r.callbacks())
	r.startAndWait(runner, cfg)
	r.readLines(1)

	isLeaseLost.Store(true)
	appendLines(r.t, file, "two")
	r.waitUntil("the task checks the lease", func() bool { return len(hasChecked) > 0 })
	return runner, cfg
}

// startStuckSink starts a sink whose task can't drain: the broker does not answer when it commits.
func startStuckSink(r *testRuntime) (*Runner, map[string]string) {
	source := r.NewRunner("src", r.callbacks())
	r.startAndWait(source, fileSource(newSourceFile(r.t, "one")))
	r.readLines(1)
	source.Close()
	r.forgetReports()

	hasCommitted := r.holdBack(kmsg.OffsetCommit)
	cfg := fileSink(filepath.Join(r.t.TempDir(), "out.txt"))
	runner := r.NewRunner("snk", r.callbacks())
	r.startAndWait(runner, cfg)
	r.waitUntil("the sink commits", func() bool { return len(hasCommitted) > 0 })
	return runner, cfg
}

// holdBack keeps the cluster from answering requests of one kind until the test ends. The signal is set by the first
// request.
func (r *testRuntime) holdBack(key kmsg.Key) wait.Signal {
	hasCome := wait.NewSignal()
	testEnded := make(chan struct{})
	r.t.Cleanup(func() { close(testEnded) })

	r.cluster.ControlKey(int16(key), func(kmsg.Request) (kmsg.Response, error, bool) {
		r.cluster.KeepControl()
		hasCome.Set()
		r.cluster.SleepControl(func() { <-testEnded })
		return nil, nil, false
	})
	return hasCome
}

// waitDrained fails the test if the runner's tasks have not stopped after 20 s. The client gives up a request only
// after 40 s.
func waitDrained(t *testing.T, runner *Runner) {
	t.Helper()
	drained := make(chan struct{})
	go func() {
		defer close(drained)
		runner.WaitDrained()
	}()

	select {
	case <-drained:
	case <-time.After(20 * time.Second):
		t.Fatal("the task still drains after 20 s")
	}
}

func TestStuckTaskIsCutOffAfterTheDrainTimeout(t *testing.T) {
	tier.In(t, tier.Full)
	for name, startStuck := range map[string]func(*testRuntime) (*Runner, map[string]string){
		"source": startStuckSource,
		"sink":   startStuckSink,
	} {
		t.Run(name, func(t *testing.T) {
			r := newTestRuntime(t)
			r.cfg.DrainTimeout = 3 * time.Second
			runner, cfg := startStuck(r)
			defer runner.Close()

			start := time.Now()
			runner.Set(DesiredState{Config: cfg, Target: TargetStarted})
			waitDrained(t, runner)

			if took := time.Since(start); took < r.cfg.DrainTimeout {
				t.Errorf("the task had only %v to drain, not %v", took, r.cfg.DrainTimeout)
			}
		})
	}
}

func TestNobodyWaitsForEverForATaskThatIgnoresItsEnd(t *testing.T) {
	for name, stop := range map[string]func(*Runner){
		"stopped": func(runner *Runner) { runner.Set(DesiredState{}) },
		"closed":  func(runner *Runner) { runner.cancel() },
	} {
		t.Run(name, func(t *testing.T) {
			r := newTestRuntime(t)
			isBusy, mayGoOn := wait.NewSignal(), make(chan struct{})
			r.cfg.DrainTimeout, r.stopGrace = 0, 10*time.Millisecond
			r.cfg.CheckLease = func() error {
				isBusy.Set()
				<-mayGoOn
				return nil
			}
			runner := r.NewRunner("src", r.callbacks())
			defer runner.Close()
			defer close(mayGoOn)
			r.start(runner, fileSource(newSourceFile(t, "one")))
			<-isBusy

			stop(runner)

			waitDrained(t, runner)
		})
	}
}

func TestStuckTaskIsCutOffAtOnceWhenMembershipIsLost(t *testing.T) {
	for name, startStuck := range map[string]func(*testRuntime) (*Runner, map[string]string){
		"source": startStuckSource,
		"sink":   startStuckSink,
	} {
		t.Run(name, func(t *testing.T) {
			r := newTestRuntime(t)
			r.cfg.DrainTimeout = 10 * time.Minute
			runner, cfg := startStuck(r)
			defer runner.Close()

			runner.Set(DesiredState{Config: cfg, Target: TargetStarted, MembershipLost: true})
			waitDrained(t, runner)
		})
	}
}

// TestSinkStopsWhileItWaitsToJoinItsGroup lets the coordinator not answer a JoinGroup request, as it does while it
// waits for another member.
func TestSinkStopsWhileItWaitsToJoinItsGroup(t *testing.T) {
	r := newTestRuntime(t)
	r.cfg.DrainTimeout = time.Second
	cfg := fileSink(filepath.Join(t.TempDir(), "out.txt"))
	runner := r.NewRunner("snk", r.callbacks())
	defer runner.Close()
	r.startAndWait(runner, cfg)

	hasJoined := r.holdBack(kmsg.JoinGroup)
	r.cluster.ControlKey(int16(kmsg.Heartbeat), func(req kmsg.Request) (kmsg.Response, error, bool) {
		r.cluster.KeepControl()
		resp := req.ResponseKind().(*kmsg.HeartbeatResponse)
		resp.ErrorCode = kerr.RebalanceInProgress.Code
		return resp, nil, true
	})
	r.waitUntil("the sink joins its group again", func() bool { return len(hasJoined) > 0 })

	runner.Set(DesiredState{Config: cfg, Target: TargetStarted})
	waitDrained(t, runner)
}

func TestCloseCutsOffAStuckTaskAtOnceWhenMembershipIsLost(t *testing.T) {
	r := newTestRuntime(t)
	r.cfg.DrainTimeout = 20 * time.Second
	runner, cfg := startStuckSource(r)
	desired := r.desired(cfg, TargetStarted)
	desired.MembershipLost = true
	runner.Set(desired)

	start := time.Now()
	runner.Close()

	if took := time.Since(start); took >= r.cfg.DrainTimeout {
		t.Errorf("the task had %v to drain", took)
	}
}
