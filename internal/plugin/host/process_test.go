package host_test

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/plugintest"
	"github.com/penstockio/penstock/internal/plugin/host"
)

// writeScript writes an executable shell script.
func writeScript(t *testing.T, text string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "plugin")
	if err := os.WriteFile(path, []byte("#!/bin/sh\n"+text), 0o700); err != nil {
		t.Fatal(err)
	}
	return path
}

func TestStartErrorsSayWhatIsWrong(t *testing.T) {
	notExecutable := filepath.Join(t.TempDir(), "p")
	if err := os.WriteFile(notExecutable, []byte("x"), 0o600); err != nil {
		t.Fatal(err)
	}

	for _, c := range []struct {
		name       string
		path       string
		env        string
		wantReason host.StartReason
		wantTexts  []string
	}{
		{
			name:       "missing file",
			path:       "/nowhere/plugin",
			wantReason: host.NotExecutable,
			wantTexts:  []string{"/nowhere/plugin", "cannot be run", "no such file"},
		},
		{
			name:       "not executable",
			path:       notExecutable,
			wantReason: host.NotExecutable,
			wantTexts:  []string{"permission denied"},
		},
		{
			name:       "exits",
			path:       testPlugin(t),
			env:        "TESTPLUGIN_START=exit",
			wantReason: host.ExitedAtOnce,
			wantTexts:  []string{"exit status 3", "cannot find libfoo.so"},
		},
		{
			name:       "prints something else",
			path:       writeScript(t, "echo hello world; sleep 300"),
			wantReason: host.PrintedFirst,
			wantTexts:  []string{`"hello world"`, "stdout"},
		},
		{
			name:       "hangs",
			path:       testPlugin(t),
			env:        "TESTPLUGIN_START=hang",
			wantReason: host.NoHandshake,
			wantTexts:  []string{"no handshake within 1s"},
		},
		{
			name:       "closes stdout and hangs",
			path:       writeScript(t, "exec 1>&-; sleep 300"),
			wantReason: host.NoHandshake,
			wantTexts:  []string{"no handshake within 1s"},
		},
		{
			name:       "other version",
			path:       writeScript(t, "echo '1|7|unix|/tmp/x|grpc|'; sleep 300"),
			wantReason: host.WrongVersion,
			wantTexts:  []string{"version 7", "version 1"},
		},
		{
			name:       "not gRPC",
			path:       writeScript(t, "echo '1|1|unix|/tmp/x|netrpc|'; sleep 300"),
			wantReason: host.NotSupported,
			wantTexts:  []string{"not one of gRPC"},
		},
		{
			name:       "no server",
			path:       writeScript(t, "echo '1|1|unix|/tmp/nothing-listens-here|grpc|'; sleep 300"),
			wantReason: host.NotReachable,
			wantTexts:  []string{"does not respond"},
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			socketDir := t.TempDir()
			startTimeout := time.Hour // it must not be waited for
			switch c.wantReason {
			case host.NoHandshake:
				startTimeout = time.Second
			case host.NotReachable:
				startTimeout = 4 * time.Second // the handshake has to come before it ends
			}

			ctx := contextFor(t, time.Minute)
			_, err := host.Start(ctx, host.Options{
				Path:         c.path,
				Env:          []string{"PATH=" + os.Getenv("PATH"), c.env},
				Dir:          socketDir,
				StartTimeout: startTimeout,
				Log:          slog.New(slog.DiscardHandler),
			})

			var startErr *host.StartError
			if !errors.As(err, &startErr) || startErr.Reason != c.wantReason {
				t.Fatalf("got %v", err)
			}
			for _, text := range c.wantTexts {
				if !strings.Contains(err.Error(), text) {
					t.Errorf("%q does not contain %q", err, text)
				}
			}
			if ctx.Err() != nil {
				t.Error("it took until its context ended")
			}
			if left, _ := os.ReadDir(socketDir); len(left) != 0 {
				t.Errorf("%d files are left in the folder for sockets", len(left))
			}
		})
	}
}

func TestStartEndsWithItsContext(t *testing.T) {
	_, err := host.Start(contextFor(t, 200*time.Millisecond), host.Options{
		Path: testPlugin(t),
		Env:  []string{"TESTPLUGIN_START=hang"},
	})

	if !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("got %v", err)
	}
}

func TestPluginSeesOnlyItsEnvironment(t *testing.T) {
	t.Setenv("HOST_SECRET", "do not show")
	p := start(t, "DECLARED=yes")

	environ, err := os.ReadFile("/proc/" + strconv.Itoa(p.PID()) + "/environ")
	if err != nil {
		t.Fatal(err)
	}

	if strings.Contains(string(environ), "HOST_SECRET") || !strings.Contains(string(environ), "DECLARED=yes") {
		t.Errorf("the environment is %q", environ)
	}
}

func TestStopEndsTheProcess(t *testing.T) {
	p := start(t)
	ctx := contextFor(t, time.Minute)

	results := make(chan error, 4)
	for range cap(results) { // concurrent calls wait for the first one
		go func() { results <- p.Stop(ctx) }()
	}
	for range cap(results) {
		if err := <-results; err != nil {
			t.Error(err)
		}
	}

	if syscall.Kill(p.PID(), 0) == nil {
		t.Error("the process still runs")
	}
	if _, err := p.Describe(ctx); err == nil {
		t.Error("a call of a stopped process has succeeded")
	}
	if stderr := p.Stderr(); !strings.Contains(stderr, "printed in main") {
		t.Errorf("its last output is %q", stderr)
	}
}

func TestPanicFailsOnlyOneTask(t *testing.T) {
	p := start(t)
	other := openNumbers(t, p, map[string]string{"every.ms": "20", "batch": "1"})
	panicking := openNumbers(t, p, map[string]string{"panic.at": "2", "batch": "1"})

	rows, err := readUntilError(t, panicking)

	var e *connectapi.Error
	if rows != 2 || !errors.As(err, &e) || e.Kind != connectapi.System || !strings.Contains(err.Error(), "panicked: as it was told") {
		t.Fatalf("after %d rows: %v", rows, err)
	}
	if !strings.Contains(e.Trace, "numbersTask") {
		t.Errorf("the trace is %s", e.Trace)
	}
	readNumbers(t, other, 3)
}

func TestDeathOfTheProcessIsReportedWithItsLastLines(t *testing.T) {
	p := start(t)
	s := openNumbers(t, p, map[string]string{"die.at": "2", "batch": "1", "every.ms": "50"})

	_, err := readUntilError(t, s)

	var exit *host.ExitError
	if !errors.As(err, &exit) || exit.Status != "exit status 2" || !strings.Contains(exit.Stderr, "died as it was told") {
		t.Fatalf("the task has failed with %v", err)
	}
	<-p.Done()
	if !errors.As(p.Err(), &exit) {
		t.Errorf("Err returns %v", p.Err())
	}
	if _, err := p.Describe(contextFor(t, time.Minute)); !errors.As(err, &exit) {
		t.Errorf("a call of a dead process returns %v", err)
	}
}

func TestHangingTaskDoesNotHangTheWorker(t *testing.T) {
	p := start(t)
	s := openNumbers(t, p, map[string]string{"hang.at": "2", "batch": "1"})
	readNumbers(t, s, 2)
	expectNoBatch(t, s)

	stoppedAt := time.Now()
	s.Close()
	if err := p.Stop(contextFor(t, time.Minute)); err != nil && !strings.Contains(err.Error(), "was killed") {
		t.Error(err)
	}

	if elapsed := time.Since(stoppedAt); elapsed > 25*time.Second { // less than the default AnswerTimeout
		t.Errorf("stopping took %v", elapsed)
	}
	if syscall.Kill(p.PID(), 0) == nil {
		t.Error("the process still runs")
	}
}

func TestCallsOfASuspendedProcessEndWithTheirContext(t *testing.T) {
	p := plugintest.Start(t, host.Options{Path: testPlugin(t), StopTimeout: 300 * time.Millisecond})
	if err := syscall.Kill(p.PID(), syscall.SIGSTOP); err != nil {
		t.Fatal(err)
	}

	eventually(t, "a call times out", func() bool { // the signal takes a moment to arrive
		_, err := p.Describe(contextFor(t, 300*time.Millisecond))
		return errors.Is(err, context.DeadlineExceeded)
	})
	_, err := p.OpenSource(contextFor(t, 300*time.Millisecond), host.SourceOptions{Connector: "numbers"})
	if !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("opening a task returns %v", err)
	}

	stoppedAt := time.Now()
	if err := p.Stop(contextFor(t, time.Minute)); err == nil || !strings.Contains(err.Error(), "killed") {
		t.Errorf("Stop returns %v", err)
	}
	if elapsed := time.Since(stoppedAt); elapsed > 25*time.Second { // less than the default AnswerTimeout
		t.Errorf("stopping took %v", elapsed)
	}
}

func TestProcessThatDoesNotAnswerIsKilled(t *testing.T) {
	opts := host.Options{Path: testPlugin(t), AnswerTimeout: 2 * time.Second}
	suspended, healthy := plugintest.Start(t, opts), plugintest.Start(t, opts)
	s, _ := openFiles(t, suspended, map[string]string{"dir": t.TempDir()}, 0)

	if err := syscall.Kill(suspended.PID(), syscall.SIGSTOP); err != nil {
		t.Fatal(err)
	}
	_, err := s.Recv(contextFor(t, time.Minute))

	var exit *host.ExitError
	if !errors.As(err, &exit) || !strings.Contains(exit.Status, "had not responded for 2s") {
		t.Errorf("the task has failed with %v", err)
	}
	if err := healthy.Err(); err != nil {
		t.Errorf("a process that answers was killed, too: %v", err)
	}
}

func TestPluginEndsWithAKilledWorker(t *testing.T) {
	if addr := os.Getenv("PENSTOCK_TEST_HOST"); addr != "" {
		runWorker(t, addr)
		return
	}
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	worker := exec.Command(os.Args[0], "-test.run=^TestPluginEndsWithAKilledWorker$")
	worker.Env = append(os.Environ(),
		"PENSTOCK_TEST_HOST="+listener.Addr().String(),
		"PENSTOCK_TEST_PLUGIN="+testPlugin(t))
	if err := worker.Start(); err != nil {
		t.Fatal(err)
	}
	defer func() { _ = worker.Wait() }()
	pluginPID := receivePID(t, listener)

	if err := worker.Process.Kill(); err != nil {
		t.Fatal(err)
	}

	eventually(t, "the plugin has ended", func() bool { return !isRunning(pluginPID) })
}

// runWorker is what the killed process does: it runs a task, sends the plugin's process id, and waits.
func runWorker(t *testing.T, addr string) {
	p, err := host.Start(context.Background(), host.Options{Path: os.Getenv("PENSTOCK_TEST_PLUGIN")})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := p.OpenSource(context.Background(), host.SourceOptions{Connector: "numbers"}); err != nil {
		t.Fatal(err)
	}
	conn, err := net.Dial("tcp", addr)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := conn.Write([]byte(strconv.Itoa(p.PID()))); err != nil {
		t.Fatal(err)
	}
	<-p.Done()
}

func receivePID(t *testing.T, listener net.Listener) int {
	t.Helper()
	conn, err := listener.Accept()
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	buffer := make([]byte, 32)
	n, err := conn.Read(buffer)
	if err != nil {
		t.Fatal(err)
	}
	pid, err := strconv.Atoi(string(buffer[:n]))
	if err != nil {
		t.Fatal(err)
	}
	return pid
}
