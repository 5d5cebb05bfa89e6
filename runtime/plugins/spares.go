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
// call can be kept for a moment as a spare, and the next caller takes that in the place of a new one.

// spare is a process that nobody uses.
type spare struct {
	process *host.Process
	classes []*ConnectorClass // a file that has changed has other ones, so an outdated process is not taken
	taken   chan struct{}
}

// KeepSpares makes [Registry.Release] keep processes. It must be called before the first scan.
func (r *Registry) KeepSpares() { r.spareTime = 5 * time.Second }

// Release stops a process that runs no task and no call, or keeps it as a spare for some of its classes. The process
// must have been started without a list of hosts.
func (r *Registry) Release(ctx context.Context, process *host.Process, classes ...*ConnectorClass) {
	if !r.keepSpare(&spare{process: process, classes: classes, taken: make(chan struct{})}) {
		_ = process.Stop(ctx) // it has nothing to store
	}
}

// keepSpare reports whether the registry has taken a process over.
func (r *Registry) keepSpare(s *spare) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.spareTime == 0 || r.isClosed {
		return false
	}

	r.spares = append(r.spares, s)
	expired := time.After(r.spareTime)
	r.spareKeeper.Go(func() {
		select {
		case <-s.taken:
		case <-expired:
		case <-r.ctx.Done():
		}
		if r.removeSpare(func(other *spare) bool { return other == s }) != nil {
			_ = s.process.Stop(context.Background()) // it has nothing to store
		}
	})
	return true
}

// TakeSpare returns a spare process that has a class, or nil. Its output goes to log from now on, and the caller stops it.
func (r *Registry) TakeSpare(c *ConnectorClass, log *slog.Logger) *host.Process {
	s := r.removeSpare(func(s *spare) bool { return slices.Contains(s.classes, c) && !wait.IsClosed(s.process.Done()) })
	if s == nil {
		return nil
	}

	close(s.taken)
	s.process.SetLog(log)
	return s.process
}

// removeSpare returns the first spare that is wanted, or nil. Its process then belongs to the caller.
func (r *Registry) removeSpare(isWanted func(*spare) bool) *spare {
	r.mu.Lock()
	defer r.mu.Unlock()

	at := slices.IndexFunc(r.spares, isWanted)
	if at < 0 {
		return nil
	}
	s := r.spares[at]
	r.spares = slices.Delete(r.spares, at, at+1)
	return s
}

// isUsefulAsSpare reports whether a process that starts now to describe a plugin could run a connector that somebody needs. For
// that it must stop writing when this worker loses its lease. The Java host is told its connector's class when it starts.
func (r *Registry) isUsefulAsSpare(plugin ConnectorClass) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return !plugin.IsJava && r.checkLease != nil && r.isNeeded(pluginName(plugin.Path))
}
