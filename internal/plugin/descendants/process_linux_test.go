package descendants

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"testing"
)

// TestBelowFindsProcessesWithStrangeNames uses a name that looks like the end of the name in /proc/PID/stat.
func TestBelowFindsProcessesWithStrangeNames(t *testing.T) {
	sleep, err := exec.LookPath("sleep")
	if err != nil {
		t.Fatal(err)
	}
	program, err := os.ReadFile(sleep)
	if err != nil {
		t.Fatal(err)
	}
	path := filepath.Join(t.TempDir(), "a) S 1 b")
	if err := os.WriteFile(path, program, 0o700); err != nil {
		t.Fatal(err)
	}
	cmd := exec.Command(path, "1000")
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	defer func() {
		_ = cmd.Process.Kill()
		_ = cmd.Wait()
	}()

	below := Below(os.Getpid())

	if !slices.ContainsFunc(below, func(p *Process) bool { return p.pid == cmd.Process.Pid }) {
		t.Errorf("process %d is not among the %d that were found", cmd.Process.Pid, len(below))
	}
	for _, p := range below {
		p.Release()
	}
}
