package plugintest

import (
	"context"
	"fmt"
	"log/slog"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"github.com/penstockio/penstock/internal/plugin/host"
)

// Module is the import path of this module, with a slash at its end.
const Module = "github.com/penstockio/penstock/"

const startTimeout = 20 * time.Second

// builds contains the executables that this test binary has built, so that each package is built only once.
var builds struct {
	sync.Mutex
	dir         string            // that contains them; empty until the first build
	executables map[string]string // by folder and package
}

// Build builds a main package of this module, such as "connectors/cmd/penstock-connector-file", and returns the path of
// the executable.
func Build(t testing.TB, pkg string) string {
	t.Helper()
	return BuildIn(t, "", Module+pkg)
}

// BuildIn builds a main package like "go build pkg" does in a folder. The folder may belong to another module.
func BuildIn(t testing.TB, dir, pkg string) string {
	t.Helper()
	builds.Lock()
	defer builds.Unlock()
	if executable, isBuilt := builds.executables[dir+pkg]; isBuilt {
		return executable
	}
	if builds.dir == "" {
		buildDir, err := os.MkdirTemp("", "plugintest")
		if err != nil {
			t.Fatal(err)
		}
		builds.dir, builds.executables = buildDir, map[string]string{}
	}

	// The number keeps packages apart whose folders have the same name, such as "plugin".
	executable := filepath.Join(builds.dir, fmt.Sprintf("%s-%d", filepath.Base(pkg), len(builds.executables)))
	cmd := exec.Command("go", "build", "-trimpath", "-ldflags=-w", "-o", executable, pkg)
	cmd.Dir = dir
	cmd.Env = append(os.Environ(), "CGO_ENABLED=0")
	if output, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("building %s: %v\n%s", pkg, err, output)
	}
	builds.executables[dir+pkg] = executable
	return executable
}

// Main is the TestMain of packages that use Build. It runs the tests, and removes what was built. If the tests have
// passed, it also calls check, unless that is nil, and exits with the code that check returns.
func Main(m *testing.M, check func() int) {
	code := m.Run()
	if code == 0 && check != nil {
		code = check()
	}
	RemoveBuilds()
	os.Exit(code)
}

// RemoveBuilds removes what was built. It is for a TestMain that can't call [Main].
func RemoveBuilds() {
	if builds.dir != "" {
		_ = os.RemoveAll(builds.dir)
	}
}

// Start starts a plugin, and kills it when the test ends. Its output goes into the log of the test.
func Start(t testing.TB, opts host.Options) *host.Process {
	t.Helper()
	if opts.Log == nil {
		opts.Log = slog.New(slog.NewTextHandler(newTestLog(t), nil))
	}
	ctx, cancel := context.WithTimeout(context.Background(), startTimeout)
	defer cancel()
	process, err := host.Start(ctx, opts)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(process.Kill)
	return process
}

// testLog writes into the log of a test, and nothing after the test has ended, because that would panic.
type testLog struct {
	t testing.TB

	mu       sync.Mutex
	hasEnded bool
}

func newTestLog(t testing.TB) *testLog {
	l := &testLog{t: t}
	t.Cleanup(func() {
		l.mu.Lock()
		defer l.mu.Unlock()
		l.hasEnded = true
	})
	return l
}

func (l *testLog) Write(b []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if !l.hasEnded {
		l.t.Logf("plugin: %s", b)
	}
	return len(b), nil
}
