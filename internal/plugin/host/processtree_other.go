//go:build !linux

package host

import (
	"log/slog"
	"os"
	"syscall"
)

// processAttributes returns the attributes of a plugin's process, which has its own process group. When the
// worker ends, the plugin notices that by itself.
func processAttributes() *syscall.SysProcAttr {
	return &syscall.SysProcAttr{Setpgid: true}
}

// processTree kills the processes in the plugin's process group. On Linux it finds others, too. Here only
// killSnapshot does anything; processtree_linux.go explains the methods.
type processTree struct{}

func newProcessTree(*slog.Logger) *processTree {
	return &processTree{}
}

func (*processTree) environment() []string {
	return nil
}

func (*processTree) snapshot(int) {}

func (*processTree) killAfterExit(int) error {
	return nil
}

func (*processTree) killSnapshot(pid int) {
	_ = syscall.Kill(-pid, syscall.SIGKILL)
}

func terminate(p *os.Process) error {
	return p.Signal(syscall.SIGTERM)
}

func residentBytes(int) int { return 0 }
