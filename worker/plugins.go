package worker

import (
	"sync/atomic"
	"time"

	"github.com/penstockio/penstock/internal/pipeline/control"
	"github.com/penstockio/penstock/runtime/plugins"
	"github.com/penstockio/penstock/worker/internal/group"
)

// Plugins are the plugins of one worker. They need no broker, so they can start before the worker exists.
type Plugins struct {
	registry *plugins.Registry
	member   atomic.Pointer[group.Member] // nil while the worker starts
}

// StartPlugins starts the plugins of [Options.ExpectedPipeline], and does not wait for them. The caller passes the result in
// [Options.Plugins], and closes it unless a worker has run with it.
func StartPlugins(cfg Config, opts Options) (*Plugins, error) {
	p, err := newPlugins(cfg, opts)
	if err == nil {
		p.registry.StartScan()
	}
	return p, err
}

func newPlugins(cfg Config, opts Options) (*Plugins, error) {
	registry, err := plugins.New(cfg.PluginPath, opts.Log.With("logger", "runtime"))
	if err != nil {
		return nil, err
	}
	registry.Inherit(cfg.PluginEnvironment)
	registry.SetHashFolder(hashFolder(cfg, opts))
	registry.SetJava(cfg.Java)
	registry.SetProgramDir(opts.ProgramDir)
	if opts.StartsOnlyNeededPlugins {
		registry.DescribeOnDemand()
		registry.KeepWarm()
	}

	p := &Plugins{registry: registry}
	if file := opts.ExpectedPipeline; file != nil {
		registry.SetLease(cfg.SessionTimeout, p.checkLease) // their processes may run tasks later
		registry.ExpectURLs(control.URLKinds(*file))
	}
	return p, nil
}

// useLeaseOf makes all plugins stop writing when a member loses its lease.
func (p *Plugins) useLeaseOf(member *group.Member, timeout time.Duration) {
	p.member.Store(member)
	p.registry.SetLease(timeout, member.Lease)
}

// checkLease is like [group.Member.Lease], but returns nil while the worker starts, when no task runs.
func (p *Plugins) checkLease() error {
	if member := p.member.Load(); member != nil {
		return member.Lease()
	}
	return nil
}

// Close stops the processes that run no connector. It may be called more than once.
func (p *Plugins) Close() {
	_ = p.registry.Close() // nothing is lost if a socket folder can't be removed
}
