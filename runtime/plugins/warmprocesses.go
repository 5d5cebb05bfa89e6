package plugins

import (
	"context"
	"log/slog"
	"slices"
	"time"

	"github.com/penstockio/penstock/internal/plugin/host"
	"github.com/penstockio/penstock/internal/wait"
)

// A plugin is needed three times before a new connector runs: to describe its classes, to validate the configuration,
// and to run the connector. Starting it each time would take much of a short run. So a process that has only answered a
// call can be kept for a moment warm, and the next caller takes that in the place of a new one.

// warmProcess is a process that nobody uses.
type warmProcess struct {
	process *host.Process
	classes []*ConnectorClass // a file that has changed has other ones, so an outdated process is not taken
	taken   chan struct{}
}

// KeepWarm makes [Registry.Release] keep processes. It must be called before the first scan.
func (r *Registry) KeepWarm() { r.warmTime = 5 * time.Second }

// Release stops a process that runs no task and no call, or keeps it warm for some of its classes. The process
// must have been started without a list of hosts.
func (r *Registry) Release(ctx context.Context, process *host.Process, classes ...*ConnectorClass) {
	if !r.keepWarm(&warmProcess{process: process, classes: classes, taken: make(chan struct{})}) {
		_ = process.Stop(ctx) // it has nothing to store
	}
}

// keepWarm reports whether the registry has taken a process over.
func (r *Registry) keepWarm(s *warmProcess) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.warmTime == 0 || r.isClosed {
		return false
	}

	r.warm = append(r.warm, s)
	expired := time.After(r.warmTime)
	r.warmKeeper.Go(func() {
		select {
		case <-s.taken:
		case <-expired:
		case <-r.ctx.Done():
		}
		if r.removeWarm(func(other *warmProcess) bool { return other == s }) != nil {
			_ = s.process.Stop(context.Background()) // it has nothing to store
		}
	})
	return true
}

// TakeWarm returns a warm process that has a class, or nil. Its output goes to log from now on, and the caller stops it.
func (r *Registry) TakeWarm(c *ConnectorClass, log *slog.Logger) *host.Process {
	s := r.removeWarm(func(s *warmProcess) bool { return slices.Contains(s.classes, c) && !wait.IsClosed(s.process.Done()) })
	if s == nil {
		return nil
	}

	close(s.taken)
	s.process.SetLog(log)
	return s.process
}

// removeWarm returns the first warm process that is wanted, or nil. Its process then belongs to the caller.
func (r *Registry) removeWarm(isWanted func(*warmProcess) bool) *warmProcess {
	r.mu.Lock()
	defer r.mu.Unlock()

	at := slices.IndexFunc(r.warm, isWanted)
	if at < 0 {
		return nil
	}
	s := r.warm[at]
	r.warm = slices.Delete(r.warm, at, at+1)
	return s
}

// isWorthKeepingWarm reports whether a process that starts now to describe a plugin could run a connector that somebody needs. For
// that it must stop writing when this worker loses its lease. The Java host is told its connector's class when it starts.
func (r *Registry) isWorthKeepingWarm(plugin ConnectorClass) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return !plugin.IsJava && r.checkLease != nil && r.isNeeded(pluginName(plugin.Path))
}
