package runtime

import (
	"context"
	"errors"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/host"
	"github.com/penstockio/penstock/internal/wait"
	"github.com/penstockio/penstock/runtime/plugins"
	"github.com/penstockio/penstock/runtime/providers"
)

// OpenScanner begins a session in which a table is read by the source task that runs here. See package tablescan.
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

// SinkReader is a plugin process that reads the replicas of a sink. It runs no task.
type SinkReader struct {
	process *host.Process
	class   string
	config  *providers.Resolved
}

// StartSinkReader starts the plugin of a sink, whose configuration may hold references.
func (e *environment) StartSinkReader(ctx context.Context, connector string, cfg map[string]string) (*SinkReader, error) {
	resolved, err := e.resolve(cfg)
	if err != nil {
		return nil, err
	}
	class, err := e.plugins.Find(ctx, plugins.SelectorOf(resolved.Values))
	if err != nil {
		return nil, resolved.HideInError(err)
	}

	process, err := e.startPlugin(ctx, class, OwnerOf(cfg).User, e.pluginLog(connector, class, resolved))
	if err != nil {
		return nil, resolved.HideInError(err)
	}
	return &SinkReader{process: process, class: class.Name, config: resolved}, nil
}

// OpenScanner begins a session in which one table is read. See package tablescan.
func (s *SinkReader) OpenScanner(ctx context.Context) (connectapi.Scanner, error) {
	scanner, err := s.process.OpenScanner(ctx, s.class, s.config.Values)
	if err != nil {
		return nil, s.config.HideInError(err)
	}
	return discreetScanner{scanner, s.config.HideInError}, nil
}

// HasEnded reports whether the process has died.
func (s *SinkReader) HasEnded() bool { return wait.IsClosed(s.process.Done()) }

// Stop ends the process and its sessions.
func (s *SinkReader) Stop() {
	ctx, cancel := context.WithTimeout(context.Background(), stopProcessTimeout)
	defer cancel()
	_ = s.process.Stop(ctx) // it has changed nothing
}

// discreetScanner hides secrets in the errors of a session.
type discreetScanner struct {
	connectapi.Scanner
	hide func(error) error
}

func (s discreetScanner) Scan(ctx context.Context, request []byte, send func([]byte) error) ([]byte, error) {
	result, err := s.Scanner.Scan(ctx, request, send)
	if err != nil {
		return nil, s.hide(err)
	}
	return result, nil
}
