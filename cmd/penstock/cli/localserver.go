package cli

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/penstockio/penstock/access/localsocket"
	"github.com/penstockio/penstock/internal/wait"
	"github.com/penstockio/penstock/rest/api"
)

// LocalServer is a server that a command can run in its own process. The command talks to it through its socket,
// as to any other.
type LocalServer interface {
	// AddFlags adds the flags that configure it, except for --data-dir.
	AddFlags(command *cobra.Command, canListen bool)

	// Prepare reads its configuration. Unless it listens, it opens no TCP port.
	Prepare(command *cobra.Command, listens bool) (PreparedServer, error)
}

// PreparedServer is a server that has not started yet.
type PreparedServer struct {
	DataDir     string
	RESTAddress string // "": it has none

	// Expect may be called before Run with a pipeline that will be applied. The server then starts its plugins early.
	Expect func(file api.Pipeline)

	Run     func(ctx context.Context) error // returns when the server has stopped
	Started <-chan struct{}                 // closed when it holds its data directory and has opened its socket

	// StatusChanged returns a channel that is closed when a task next reports its state or its tables. The server must be healthy.
	StatusChanged func() <-chan struct{}

	// RunOnCopy is like Run for a server that only makes plans. It copies the data directory into an empty folder, and uses that.
	RunOnCopy func(ctx context.Context, folder string) error

	// Release lets its pipelines run. Until then a command can change one without its earlier form having sent anything.
	Release func()
}

// PipelineCommands returns the commands copy, plan, sync, verify, cutover and pipeline, to be added to the root command.
func PipelineCommands(server LocalServer) []*cobra.Command {
	s := &session{format: tableFormat, timeout: defaultTimeout, server: server, noted: map[string]bool{}}
	s.passwordOrigins = map[string]string{}
	return []*cobra.Command{s.copyCommand(), s.planCommand(), s.syncCommand(), s.verifyCommand(), s.cutoverCommand(), s.pipelineCommand()}
}

// withServer starts a server, calls run when that is ready, and stops it. The context of run also ends if the server fails.
func (s *session) withServer(ctx context.Context, server PreparedServer, run func(context.Context) error) (err error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	serverCtx, stopServer := context.WithCancel(context.WithoutCancel(ctx))
	ended := make(chan error, 1)
	go func() {
		ended <- server.Run(serverCtx)
		cancel()
	}()

	s.worker, s.ownServer = newSocketClient(server.DataDir), &server
	s.worker.HTTP.Timeout = s.timeout
	defer func() {
		s.worker.HTTP.CloseIdleConnections()
		stopServer()
		if serverErr := <-ended; serverErr != nil && errors.Is(err, context.Canceled) {
			err = exitErrorf(exitFinding, "%w", serverErr)
		} else if serverErr != nil {
			err = errors.Join(err, serverErr)
		}
	}()

	select {
	case <-server.Started:
	case <-ctx.Done():
		return ctx.Err()
	}
	if _, err := os.Stat(localsocket.Path(server.DataDir)); err != nil {
		return fmt.Errorf("the data directory must be on a file system that can have a Unix socket: %w", err)
	}
	if err := s.awaitHealth(ctx); err != nil {
		return err
	}
	return run(ctx)
}

func (s *session) awaitHealth(ctx context.Context) error {
	const limit = 5 * time.Minute // after a kill, the broker may have much to recover
	for began := time.Now(); ; {
		_, err := s.worker.Health(ctx)
		if err == nil || time.Since(began) > limit {
			return err
		}
		if !wait.Sleep(ctx, min(2*time.Millisecond+time.Since(began)/20, time.Second)) {
			return ctx.Err()
		}
	}
}

// forPipelines makes run the action of a command that talks to a server, or to the socket in a data directory. If nothing runs
// there, it starts a server for the time of the command.
func (s *session) forPipelines(command *cobra.Command, run action) *cobra.Command {
	given := command.Flags().String("data-dir", "",
		"data `folder` of penstock sync or of a server; if none runs there, this command "+
			"starts one (default: $"+dataDirVariable+" or ./"+defaultDataDir+", if one runs there)")
	s.addServerFlags(command)
	s.server.AddFlags(command, false)

	return s.local(command, func(ctx context.Context, args []string) error {
		dir, err := s.chooseSocket(*given)
		if err != nil {
			return err
		}
		if dir == "" || isServed(ctx, dir) {
			return s.runAdministrative(command, *given, func() error { return run(ctx, args) })
		}

		if !isFolder(dir) && command.Name() != "apply" && command.Name() != "preview" {
			return exitErrorf(exitNotFound, "the data directory %s does not exist", dir)
		}
		server, err := s.server.Prepare(command, false)
		if err != nil {
			return err
		}
		return s.withServer(ctx, server, func(ctx context.Context) (err error) {
			if slices.Contains([]string{"list", "status", "apply"}, command.Name()) { // they need no stored login
				_, err = s.restorePasswords(ctx)
			} else {
				err = s.requirePasswords(ctx)
			}
			if err != nil {
				return err
			}
			return run(ctx, args)
		})
	})
}

func isServed(ctx context.Context, dataDir string) bool {
	conn, err := localsocket.Dial(ctx, dataDir)
	return err == nil && conn.Close() == nil
}
