package testenv

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"
)

var (
	mu    sync.Mutex // guards stops
	stops []func()   // what StopAll calls
)

// Main runs the tests of a package and stops the servers that they share. Call it from TestMain.
func Main(m *testing.M) {
	killServersOnInterrupt()
	code := m.Run()
	StopAll()
	os.Exit(code)
}

// StopAll calls the functions that were given to OnStop, the last one first.
func StopAll() {
	mu.Lock()
	defer mu.Unlock()
	for i := len(stops) - 1; i >= 0; i-- {
		stops[i]()
	}
	stops = nil
}

// OnStop adds a function that StopAll calls.
func OnStop(f func()) {
	mu.Lock()
	stops = append(stops, f)
	mu.Unlock()
}

// NeedServers skips the test if it runs with go test -short, since it needs servers.
func NeedServers(t testing.TB) {
	t.Helper()
	if testing.Short() {
		t.Skip("go test -short leaves servers out")
	}
}

// Root returns the top folder of the project, which is the working folder or one above it.
func Root() string {
	dir, err := os.Getwd()
	if err != nil {
		panic(err) // the working folder was deleted
	}

	for {
		if _, err := os.Stat(filepath.Join(dir, "cmd", "penstock")); err == nil {
			return dir
		}
		parent := filepath.Dir(dir)
		if parent == dir {
			panic("run this within the folder of the project: there is no cmd/penstock above the working folder")
		}
		dir = parent
	}
}

// Cache returns the folder into which make deps puts what it downloads, except for packages of the operating system.
func Cache() string {
	if c := os.Getenv("PENSTOCK_CACHE"); c != "" {
		return c
	}
	if os.Geteuid() == 0 {
		return "/var/cache/penstock"
	}
	if c, err := os.UserCacheDir(); err == nil {
		return filepath.Join(c, "penstock")
	}
	return filepath.Join(os.TempDir(), "penstock-cache")
}

// TempDir creates a folder that StopAll removes. Other users can read it, since some servers run as nobody.
func TempDir(prefix string) string {
	dir, err := os.MkdirTemp("", prefix)
	if err != nil {
		panic(fmt.Sprintf("testenv: %v", err))
	}
	_ = os.Chmod(dir, 0o755)
	OnStop(func() { _ = os.RemoveAll(dir) })
	return dir
}

// Lookup returns the path of an installed program. It also looks in the sbin folders, and among the Debian
// packages that tools/deps.sh has unpacked.
func Lookup(name string) (string, error) {
	if p, err := exec.LookPath(name); err == nil {
		return p, nil
	}
	unpacked := filepath.Join(Cache(), "debian", "usr")
	for _, d := range []string{"/usr/sbin", "/usr/local/sbin", filepath.Join(unpacked, "bin"), filepath.Join(unpacked, "sbin")} {
		if p := filepath.Join(d, name); fileExists(p) {
			return p, nil
		}
	}
	return "", fmt.Errorf("%s is not installed: run make deps", name)
}

func fileExists(p string) bool { _, err := os.Stat(p); return err == nil }

// process is a server's process. It has a process group of its own, and writes its output to a file.
type process struct {
	cmd  *exec.Cmd
	log  string
	done chan struct{} // closed when the process has exited
}

// start starts a server and appends its output to a file.
func start(logFile string, cmd *exec.Cmd) (*process, error) {
	f, err := os.OpenFile(logFile, os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o644)
	if err != nil {
		return nil, err
	}
	defer f.Close()

	cmd.Stdout, cmd.Stderr = f, f
	if cmd.SysProcAttr == nil {
		cmd.SysProcAttr = &syscall.SysProcAttr{}
	}
	cmd.SysProcAttr.Setpgid = true
	cmd.Env = slices.DeleteFunc(cmd.Environ(), func(e string) bool { // variables for tests must not configure a server
		return strings.HasPrefix(e, "PENSTOCK_") && slices.Contains(os.Environ(), e)
	})
	if err := cmd.Start(); err != nil {
		return nil, err
	}
	p := &process{cmd: cmd, log: logFile, done: make(chan struct{})}
	liveProcesses.Store(p, true)
	go func() {
		_ = cmd.Wait()
		liveProcesses.Delete(p)
		close(p.done)
	}()
	return p, nil
}

// stop ends the process group: with SIGTERM, and after a grace period with SIGKILL.
func (p *process) stop(grace time.Duration) { p.end(-p.cmd.Process.Pid, grace) }

// stopAlone sends SIGTERM only to the process itself, as an init system does. Afterwards it kills what is
// left of the group.
func (p *process) stopAlone(grace time.Duration) { p.end(p.cmd.Process.Pid, grace) }

// end sends SIGTERM to a process, or to a process group if pid is negative. It kills the group when the process has ended
// or the grace period is over.
func (p *process) end(pid int, grace time.Duration) {
	_ = syscall.Kill(pid, syscall.SIGTERM)
	select {
	case <-p.done:
	case <-time.After(grace):
	}
	p.kill()
}

// kill ends the process group with SIGKILL.
func (p *process) kill() {
	_ = syscall.Kill(-p.cmd.Process.Pid, syscall.SIGKILL)
	<-p.done
}

// tail returns the end of the log.
func (p *process) tail() string {
	b, _ := os.ReadFile(p.log)
	if len(b) > 4000 {
		b = b[len(b)-4000:]
	}
	return string(b)
}

// await waits until ok returns true. It returns an error if the process or ctx ends before that.
func (p *process) await(ctx context.Context, what string, ok func() bool) error {
	tick := time.NewTicker(20 * time.Millisecond)
	defer tick.Stop()
	for !ok() {
		select {
		case <-p.done:
			return fmt.Errorf("%s ended while it started:\n%s", what, p.tail())
		case <-ctx.Done():
			return fmt.Errorf("%s was not ready in time:\n%s", what, p.tail())
		case <-tick.C:
		}
	}
	return nil
}

// startTimeout is how long a database, a search engine or a Kafka broker may take to start. On a busy machine that is
// minutes. A server that has ended is noticed at once.
const startTimeout = 5 * time.Minute

// Eventually polls ok until it returns true, and fails the test if that takes longer than d. what describes the
// condition in the failure message.
func Eventually(t testing.TB, d time.Duration, what string, ok func() bool) {
	t.Helper()
	deadline := time.Now().Add(d)
	for {
		isLastLook := time.Now().After(deadline) // before ok, whose answer is out of date if the machine stalls
		if ok() {
			return
		}
		if isLastLook {
			t.Fatalf("not within %v: %s", d, what)
		}
		time.Sleep(20 * time.Millisecond)
	}
}

// CatchesUp is like [Eventually] for work of unknown length, such as a backlog that has grown during a test. It fails only
// if the progress that look returns stays the same for longer than d.
func CatchesUp(t testing.TB, d time.Duration, what string, look func() (progress string, isDone bool)) {
	t.Helper()
	for progress, isDone := look(); !isDone; {
		last := progress
		Eventually(t, d, what, func() bool {
			progress, isDone = look()
			return isDone || progress != last
		})
	}
}

func trim(b []byte) string { return strings.TrimSpace(string(b)) }
