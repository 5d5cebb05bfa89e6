package testenv

import (
	"fmt"
	"os/exec"
	"path/filepath"
	"sync"
	"testing"
)

// installations maps the names of needs to functions that install them once.
var installations sync.Map

// Need installs something that a test needs beyond what make deps installs, such as "minio". tools/deps.sh lists the names.
func Need(t testing.TB, name string) {
	t.Helper()
	NeedServers(t)
	if err := Install(name); err != nil {
		t.Fatal(err)
	}
}

// Program installs a need as [Need] does, and returns the path of one of its programs.
func Program(t testing.TB, need, name string) string {
	t.Helper()
	Need(t, need)
	path, err := Lookup(name)
	if err != nil {
		t.Fatal(err)
	}
	return path
}

// Install is [Need] for callers that have no test, such as benchmarks.
func Install(name string) error {
	once, _ := installations.LoadOrStore(name, sync.OnceValue(func() error {
		out, err := exec.Command(filepath.Join(Root(), "tools", "deps.sh"), name).CombinedOutput()
		if err != nil {
			return fmt.Errorf("running tools/deps.sh %s: %w\n%s", name, err, out)
		}
		return nil
	}))
	return once.(func() error)()
}
