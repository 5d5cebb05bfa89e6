package sandbox

import (
	"fmt"
	"net/netip"
	"os/exec"
	"slices"
	"strings"

	"github.com/penstockio/penstock/internal/grants"
)

// Policy says what the connectors of tenants may use. A nil policy allows everything. It is safe for concurrent use.
type Policy struct {
	Granted []grants.Resource

	// DataPaths are the data directory, its copies, the audit log, and the files with the worker's configuration and credentials.
	DataPaths []string

	// Listeners returns the addresses that the worker's process listens on. It may be nil.
	Listeners func() []netip.AddrPort
}

// Exceptions are the paths that one plugin needs, even if they lie within a denied folder. A path may end with *.
type Exceptions struct {
	Readable []string
	Writable []string
}

// Process is a plugin's process.
type Process interface {
	KillFor(reason error)
	Done() <-chan struct{}
}

func (p *Policy) denies(r grants.Resource) bool { return p != nil && !slices.Contains(p.Granted, r) }

func (p *Policy) denied() []grants.Resource {
	return slices.DeleteFunc(grants.All(), func(r grants.Resource) bool { return !p.denies(r) })
}

// DeniesAny reports whether there is a resource that is not granted.
func (p *Policy) DeniesAny() bool { return len(p.denied()) > 0 }

// Launch starts a command under the policy. The process is killed when it tries to use a resource that is not granted.
func (p *Policy) Launch(cmd *exec.Cmd, process Process, exceptions Exceptions) error {
	for _, variable := range cmd.Env {
		if folder, isTemporary := strings.CutPrefix(variable, "TMPDIR="); isTemporary {
			exceptions.Writable = append(slices.Clip(exceptions.Writable), folder)
		}
	}
	files := p.newFileRules(exceptions, cmd.Env)

	if p.denies(grants.CloudIdentity) {
		cmd.Env = withoutIdentity(cmd.Env)
	}
	cmd.Env = append(cmd.Env, grants.DeniedVariable+"="+grants.Join(p.denied()))
	return launch(cmd, process, p, files)
}

// unavailable returns the error for a system on which the calls of a plugin can't be checked (I2).
func unavailable(cause error) error {
	return fmt.Errorf("this worker can't confine a tenant's connector: %w. Run the worker on Linux 5.5 or later, where it may "+
		"use seccomp and read the memory of its child processes, or trust all tenants with %s=%s",
		cause, grants.Key, grants.Join(grants.All()))
}
