package testenv

import (
	"context"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/penstockio/penstock/rest/api"
)

// Penstock is a `penstock server` or a `penstock worker` in a process of its own.
type Penstock struct {
	Dir        string // holds data/, plugins/ and the file log
	REST       string // http://host:port
	Broker     string // host:port
	PluginPath string
	Args       []string
	Env        []string // KEY=VALUE, besides the variables of the test

	command []string // server or worker, with the flags that only this command has
	process *process
}

// NewPenstock returns a server with the named plugins that is not started yet. args are added to its command
// line. It is stopped when the test ends.
func NewPenstock(t testing.TB, plugins []string, args ...string) *Penstock {
	t.Helper()
	NeedServers(t)

	bin, err := Build(plugins...)
	if err != nil {
		t.Fatal(err)
	}

	dir := t.TempDir()
	s := &Penstock{
		Dir:        dir,
		REST:       "http://127.0.0.1:" + strconv.Itoa(FreePort()),
		Broker:     "127.0.0.1:" + strconv.Itoa(FreePort()),
		PluginPath: filepath.Join(dir, "plugins"),
		Args:       args,
	}

	s.command = []string{"server", "--data-dir", filepath.Join(dir, "data"), "--broker-listen", s.Broker}
	if err := os.Mkdir(s.PluginPath, 0o755); err != nil {
		t.Fatal(err)
	}
	for _, p := range plugins { // each server has its own folder, so that the test can add and remove plugins
		name := "penstock-connector-" + p
		if err := os.Link(filepath.Join(bin, "plugins", name), filepath.Join(s.PluginPath, name)); err != nil {
			t.Fatal(err)
		}
	}

	t.Cleanup(func() {
		if s.process != nil {
			s.process.stopAlone(30 * time.Second)
			if t.Failed() {
				t.Logf("the server's log ends with:\n%s", s.process.tail())
			}
		}
	})
	return s
}

// Start starts the server and waits until it is ready.
func (s *Penstock) Start(t testing.TB) {
	t.Helper()
	if err := s.TryStart(); err != nil {
		t.Fatal(err)
	}
}

// TryStart is like Start, but returns an error instead of failing the test.
func (s *Penstock) TryStart() error {
	bin, err := Build()
	if err != nil {
		return err
	}

	restAddress := strings.TrimPrefix(s.REST, "http://")
	args := slices.Concat(s.command, []string{"--plugin-path", s.PluginPath, "--rest-listen", restAddress}, s.Args)

	cmd := exec.Command(filepath.Join(bin, "penstock"), args...)
	cmd.Dir, cmd.Env = s.Dir, slices.Concat(os.Environ(), []string{"XDG_CACHE_HOME=" + filepath.Join(s.Dir, "cache")}, s.Env)
	if s.process, err = start(filepath.Join(s.Dir, "log"), cmd); err != nil {
		return err
	}

	ctx, cancel := context.WithTimeout(context.Background(), 60*time.Second)
	defer cancel()
	return s.process.await(ctx, "penstock "+s.command[0], func() bool { return s.Healthy() })
}

// Healthy reports whether /health says that the server works.
func (s *Penstock) Healthy() bool {
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	h, err := s.Client().Health(ctx)
	return err == nil && h.Status == "healthy"
}

// Client returns a client for the server's REST interface.
func (s *Penstock) Client() *api.Client {
	return &api.Client{Base: s.REST, HTTP: &http.Client{Timeout: 95 * time.Second}}
}

// PID returns the server's process id.
func (s *Penstock) PID() int { return s.process.cmd.Process.Pid }

// Kill ends the server with SIGKILL.
func (s *Penstock) Kill() { s.process.kill() }

// Signal sends the server a signal.
func (s *Penstock) Signal(sig syscall.Signal) { _ = syscall.Kill(s.process.cmd.Process.Pid, sig) }

// Stop ends the server with SIGTERM. It returns an error if the server did not end properly.
func (s *Penstock) Stop() error {
	s.process.stopAlone(40 * time.Second)
	if !s.process.cmd.ProcessState.Success() {
		return fmt.Errorf("penstock %s: %s\n%s", s.command[0], s.process.cmd.ProcessState, s.process.tail())
	}
	return nil
}

// Log returns the server's log.
func (s *Penstock) Log() string { b, _ := os.ReadFile(filepath.Join(s.Dir, "log")); return string(b) }

// Create creates a connector and waits until it and its tasks run.
func (s *Penstock) Create(t testing.TB, name string, cfg map[string]string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), 90*time.Second)
	defer cancel()
	if _, err := s.Client().Create(ctx, api.CreateRequest{Name: name, Config: cfg}); err != nil {
		t.Fatalf("creating %s: %v", name, err)
	}
	s.AwaitRunning(t, name)
}

// AwaitRunning waits until a connector and its tasks run. The test fails at once if a task has failed.
func (s *Penstock) AwaitRunning(t testing.TB, name string) {
	t.Helper()
	Eventually(t, 60*time.Second, "connector "+name+" and its tasks run", func() bool {
		st, err := s.Client().Status(context.Background(), name)
		if err != nil {
			return false
		}

		for _, task := range st.Tasks {
			if task.State == api.Failed {
				t.Fatalf("task %d of %s failed: %s", task.ID, name, task.Trace)
			}
			if task.State != api.Running {
				return false
			}
		}
		return st.Connector.State == api.Running && len(st.Tasks) > 0
	})
}

// AwaitRunningAgain waits until a connector and its tasks run. They may have failed before.
func (s *Penstock) AwaitRunningAgain(t testing.TB, name string) {
	t.Helper()
	Eventually(t, 60*time.Second, "connector "+name+" and its tasks run again", func() bool {
		st, err := s.Client().Status(context.Background(), name)
		if err != nil || st.Connector.State != api.Running || len(st.Tasks) == 0 {
			return false
		}

		for _, task := range st.Tasks {
			if task.State != api.Running {
				return false
			}
		}
		return true
	})
}
