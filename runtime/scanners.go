package runtime

import (
	"context"
	"errors"
	"maps"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/plugin/host"
	"github.com/penstockio/penstock/internal/wait"
	"github.com/penstockio/penstock/runtime/plugins"
	"github.com/penstockio/penstock/runtime/providers"
)

// OpenScanner begins a session in which a table is read by the source task that runs here. See package requests/reads.
func (r *Runner) OpenScanner(ctx context.Context) (connectapi.Scanner, error) {
	process, _ := ask(r, func() pluginProcess { return r.process })
	if process.running == nil {
		return nil, errors.New("the source's plugin does not run")
	}

	scanner, err := process.running.OpenScanner(ctx, process.class.Name, nil)
	if err != nil {
		return nil, err
	}
	hide := func(err error) error {
		if hidden := r.logFilter.Hide(err.Error()); hidden != err.Error() {
			return &connectapi.Error{Kind: connectapi.KindOf(err), Err: errors.New(hidden)}
		}
		return err
	}
	return discreetScanner{scanner, hide}, nil
}

// ErrNoProcess is the error of [Runner.OpenSession] while the connector's plugin does not run on this worker.
var ErrNoProcess = errors.New("the connector's plugin does not run")

// OpenSession is like [SinkReader.OpenScanner], but in the process that the connector has anyway.
func (r *Runner) OpenSession(ctx context.Context, cfg map[string]string) (connectapi.Scanner, error) {
	process, _ := ask(r, func() pluginProcess { return r.process })
	if process.running == nil {
		return nil, ErrNoProcess
	}

	resolved, err := r.rt.resolve(cfg)
	if err != nil {
		return nil, err
	}
	r.logFilter.Add(resolved, process.class.Config)
	return (&SinkReader{process: process.running, class: process.class.Name, config: resolved}).OpenScanner(ctx)
}

// HurryOffsets has the offsets of a source stored without delay for the next seconds, because a load waits for them.
func (r *Runner) HurryOffsets() { r.hurriedAt.Store(new(time.Now())) }

func (r *Runner) isHurried() bool {
	const hurryTime = 2 * time.Second
	at := r.hurriedAt.Load()
	return at != nil && time.Since(*at) < hurryTime
}

// SinkReader is a plugin process for sessions that read or load tables. It runs no task, and may also be that of a source.
type SinkReader struct {
	process *host.Process
	class   string
	config  *providers.Resolved

	origin *readerOrigin // nil if the process belongs to a runner
}

type readerOrigin struct {
	startedAt time.Time
	resolve   func() (*providers.Resolved, error)
	release   func(context.Context) // nil if the process has the limits of a tenant
}

// StartSinkReader starts the plugin of a sink or of a source, whose configuration may hold references.
func (e *environment) StartSinkReader(ctx context.Context, connector string, cfg map[string]string) (*SinkReader, error) {
	resolved, err := e.resolve(cfg)
	if err != nil {
		return nil, err
	}
	class, err := e.plugins.Find(ctx, plugins.SelectorOf(resolved.Values))
	if err != nil {
		return nil, resolved.HideInError(err)
	}

	process, err := e.startPlugin(ctx, class, cfg, e.pluginLog(connector, class, resolved))
	if err != nil {
		return nil, resolved.HideInError(err)
	}

	origin := &readerOrigin{startedAt: time.Now(), resolve: func() (*providers.Resolved, error) { return e.resolve(cfg) }}
	if OwnerOf(cfg).User == "" {
		origin.release = func(ctx context.Context) { e.plugins.Release(ctx, process, class) }
	}
	return &SinkReader{process: process, class: class.Name, config: resolved, origin: origin}, nil
}

// OpenScanner begins a session in which one table is read. See package requests/reads.
func (s *SinkReader) OpenScanner(ctx context.Context) (connectapi.Scanner, error) {
	scanner, err := s.process.OpenScanner(ctx, s.class, s.config.Values)
	if err != nil {
		return nil, s.config.HideInError(err)
	}
	return discreetScanner{scanner, s.config.HideInError}, nil
}

// HasEnded reports whether the process has died.
func (s *SinkReader) HasEnded() bool { return wait.IsClosed(s.process.Done()) }

// HasOldSecrets reports whether a reference in the configuration has another value now, such as a password that was rotated. Some
// providers make new credentials at each call, so it reports false in the first minute.
func (s *SinkReader) HasOldSecrets() bool {
	if s.origin == nil || time.Since(s.origin.startedAt) < time.Minute {
		return false
	}
	resolved, err := s.origin.resolve()
	return err == nil && !maps.Equal(resolved.Values, s.config.Values)
}

// Stop ends the process and its sessions.
func (s *SinkReader) Stop() {
	ctx, cancel := context.WithTimeout(context.Background(), stopProcessTimeout)
	defer cancel()
	_ = s.process.Stop(ctx) // what its sessions have not committed is loaded again
}

// Release is like Stop for a process whose sessions are closed. A short run keeps it for the next caller that needs the plugin.
func (s *SinkReader) Release() {
	if s.origin == nil || s.origin.release == nil {
		s.Stop()
		return
	}

	ctx, cancel := context.WithTimeout(context.Background(), stopProcessTimeout)
	defer cancel()
	s.origin.release(ctx)
}

// discreetScanner hides secrets in the errors of a session.
type discreetScanner struct {
	connectapi.Scanner
	hide func(error) error
}

// Hide returns an error without the secrets of the session's configuration.
func (s discreetScanner) Hide(err error) error { return s.hide(err) }

func (s discreetScanner) Scan(ctx context.Context, request []byte, send func([]byte) error) ([]byte, error) {
	result, err := s.Scanner.Scan(ctx, request, send)
	if err != nil {
		return nil, s.hide(err)
	}
	return result, nil
}
