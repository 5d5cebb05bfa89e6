package host

import (
	"log/slog"
	"os"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/penstockio/penstock/internal/plugin/descendants"
)

// processAttributes returns the attributes of a plugin's process. It has its own process group, so that
// signals from a terminal don't reach it, and it is killed when the worker ends.
func processAttributes() *syscall.SysProcAttr {
	return &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGKILL}
}

// processTree kills the processes that a plugin's process has started. See package descendants.
type processTree struct {
	mark  descendants.Mark
	below []*descendants.Process // see snapshot
}

// newProcessTree must be called before the plugin is started.
func newProcessTree(log *slog.Logger) *processTree {
	if err := descendants.StartGuard(); err != nil {
		log.Warn("processes that plugins start may stay behind if this worker is killed: their guard did not start",
			"error", err)
	}
	return &processTree{mark: descendants.NewMark()}
}

// environment returns variables that the plugin must have.
func (t *processTree) environment() []string {
	return []string{t.mark.Env()}
}

// snapshot remembers the processes that are below the plugin's process, for killSnapshot. It is called while
// the plugin still runs, since processes without the mark can't be found afterwards.
func (t *processTree) snapshot(pid int) {
	t.below = descendants.Below(pid)
}

// killAfterExit waits until the plugin's process has ended, and kills what it has started. cmd.Wait must be
// called after it: until then no other process or group can get the plugin's id.
func (t *processTree) killAfterExit(pid int) error {
	for unix.Waitid(unix.P_PID, pid, nil, unix.WEXITED|unix.WNOWAIT, nil) == unix.EINTR {
		continue
	}
	_ = syscall.Kill(-pid, syscall.SIGKILL) // fails if the group has no other processes
	return t.mark.Kill()
}

// killSnapshot kills the processes of the last snapshot.
func (t *processTree) killSnapshot(int) {
	for _, p := range t.below {
		p.Kill()
		p.Release()
	}
	t.below = nil
}

func terminate(p *os.Process) error {
	return p.Signal(syscall.SIGTERM)
}

func residentBytes(pid int) int { return descendants.ResidentBytes(pid) }
