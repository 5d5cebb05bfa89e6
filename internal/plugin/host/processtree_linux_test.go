package host_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/penstockio/penstock/connect-api/plugintest"
	"github.com/penstockio/penstock/internal/plugin/host"
)

// childCount is how many processes the test plugin starts. One of them clears its environment.
const childCount = 4

// startWithChildren starts a plugin that starts other processes, and returns their ids.
func startWithChildren(t *testing.T) (*host.Process, []int) {
	t.Helper()
	file := filepath.Join(t.TempDir(), "children")
	p := start(t, "PATH="+os.Getenv("PATH"), "TESTPLUGIN_CHILDREN="+file)
	return p, waitForChildren(t, file)
}

// waitForChildren returns the process ids that the test plugin writes into a file.
func waitForChildren(t *testing.T, file string) (pids []int) {
	t.Helper()
	eventually(t, "the plugin's children are there", func() bool {
		text, _ := os.ReadFile(file)
		pids = nil
		for _, line := range strings.Fields(string(text)) {
			pid, err := strconv.Atoi(line)
			if err != nil || !isSleep(pid) { // a child writes its id before it becomes that program
				return false
			}
			pids = append(pids, pid)
		}
		return len(pids) == childCount
	})

	t.Cleanup(func() {
		for _, pid := range pids {
			if isRunning(pid) && isSleep(pid) { // another process may have the id by now
				_ = syscall.Kill(pid, syscall.SIGKILL)
			}
		}
	})
	return pids
}

func isSleep(pid int) bool {
	command, _ := os.ReadFile("/proc/" + strconv.Itoa(pid) + "/cmdline")
	return strings.HasPrefix(string(command), "sleep\x00")
}

// hasClearedEnvironment reports whether a process is the child of the test plugin that has cleared its environment.
func hasClearedEnvironment(pid int) bool {
	environ, err := os.ReadFile("/proc/" + strconv.Itoa(pid) + "/environ")
	return err == nil && strings.HasPrefix(string(environ), "PATH=") && !strings.Contains(string(environ), "PENSTOCK")
}

func TestStopEndsAllThatThePluginHasStarted(t *testing.T) {
	p, children := startWithChildren(t)
	_, others := startWithChildren(t)
	stranger := exec.Command("setsid", "sleep", "1000")
	if err := stranger.Start(); err != nil {
		t.Fatal(err)
	}
	defer func() { _ = stranger.Process.Kill(); _ = stranger.Wait() }()

	if err := p.Stop(contextFor(t, time.Minute)); err != nil {
		t.Fatal(err)
	}

	eventually(t, "all children have ended", func() bool { return !slices.ContainsFunc(children, isRunning) })
	for _, pid := range append(others, stranger.Process.Pid) {
		if !isRunning(pid) {
			t.Errorf("process %d has ended, which the plugin had not started", pid)
		}
	}
}

func TestChildrenOfAKilledPluginEnd(t *testing.T) {
	p, children := startWithChildren(t)

	if err := syscall.Kill(p.PID(), syscall.SIGKILL); err != nil {
		t.Fatal(err)
	}
	<-p.Done()

	// One that has cleared its environment can't be found after the plugin's death.
	marked := slices.DeleteFunc(children, hasClearedEnvironment)
	if len(marked) < childCount-1 {
		t.Fatalf("%d children have cleared their environment", childCount-len(marked))
	}
	eventually(t, "all others have ended", func() bool { return !slices.ContainsFunc(marked, isRunning) })
}

func TestChildrenOfAPluginEndWithAKilledWorker(t *testing.T) {
	if file := os.Getenv("PENSTOCK_TEST_CHILDREN"); file != "" { // this process is the worker
		p := plugintest.Start(t, host.Options{
			Path: os.Getenv("PENSTOCK_TEST_PLUGIN"),
			Env:  []string{"PATH=" + os.Getenv("PATH"), "TESTPLUGIN_CHILDREN=" + file},
		})
		<-p.Done()
		return
	}
	file := filepath.Join(t.TempDir(), "children")
	worker := exec.Command(os.Args[0], "-test.run=^TestChildrenOfAPluginEndWithAKilledWorker$")
	worker.Env = append(os.Environ(), "PENSTOCK_TEST_CHILDREN="+file, "PENSTOCK_TEST_PLUGIN="+testPlugin(t))
	if err := worker.Start(); err != nil {
		t.Fatal(err)
	}
	children := waitForChildren(t, file)

	if err := worker.Process.Kill(); err != nil {
		t.Fatal(err)
	}
	_ = worker.Wait()

	eventually(t, "all with the worker's mark have ended", func() bool {
		return !slices.ContainsFunc(children, func(pid int) bool { return isRunning(pid) && !hasClearedEnvironment(pid) })
	})
}
