package pipelineclient

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"github.com/penstockio/penstock/cmd/penstock/internal/client"
	"github.com/penstockio/penstock/cmd/penstock/internal/exit"
	"github.com/penstockio/penstock/internal/access/localsocket"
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
	DataDir     string // as the user has named it: a folder, or the URL of an object store
	Folder      string // where the server has its files and its socket
	RESTAddress string // "": it has none

	// Expect may be called before Run with a pipeline that will be applied. The server then starts its plugins early.
	Expect func(file api.Pipeline)

	Run     func(ctx context.Context) error // returns when the server has stopped
	Started <-chan struct{}                 // closed when it holds its data directory and has opened its socket

	// StatusChanged returns a channel that is closed when a task next reports its state or its tables. The server must be healthy.
	StatusChanged func() <-chan struct{}

	// RunOnCopy is like Run for a server that only makes plans. It copies the data directory into an empty folder, and uses that.
	RunOnCopy func(ctx context.Context, folder string) error

	// IsCopy is set once the server runs on a copy, and so changes nothing.
	IsCopy bool

	// Store is nil unless DataDir is the URL of an object store.
	Store StateStore

	// FreeSpace deletes the files that only deleted topics have used. The server must be healthy.
	FreeSpace func(ctx context.Context) error

	// Release lets its pipelines run. Until then a command can change one without its earlier form having sent anything.
	Release func()
}

// StateStore is an object store with a data directory.
type StateStore interface {
	// LiveRun describes the run that uses the store, and is "" if none does. That can take 40 seconds to find out.
	LiveRun(ctx context.Context) (string, error)

	// IsAway reports whether the running server can't reach the store. The server itself decides how long it waits for that.
	IsAway() bool

	// EmptyAtEnd has the server empty the store when it has stopped.
	EmptyAtEnd()
}

// WithServerOnCopy is like WithServer, but the server runs no pipeline. Any server writes to its data directory, so this one gets a
// temporary copy.
func (s *Session) WithServerOnCopy(ctx context.Context, server PreparedServer, run func(context.Context) error) error {
	if !signal.Ignored(syscall.SIGHUP) { // a closed terminal must not leave the copy behind
		var stop context.CancelFunc
		ctx, stop = signal.NotifyContext(ctx, syscall.SIGHUP)
		defer stop()
	}

	if server.Store == nil { // the server of a store has a temporary folder anyway
		folder, err := os.MkdirTemp("", "penstock-plan-")
		if err != nil {
			return fmt.Errorf("making a temporary folder: %w. Set TMPDIR to a folder that you may write to", err)
		}
		defer os.RemoveAll(folder)
		server.Folder = folder
	}

	server.IsCopy = true
	server.Run = func(ctx context.Context) error { return server.RunOnCopy(ctx, server.Folder) }
	return s.WithServer(ctx, server, run)
}

// WithServer starts a server, calls run when that is ready, and stops it. The context of run also ends if the server fails.
func (s *Session) WithServer(ctx context.Context, server PreparedServer, run func(context.Context) error) (err error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	serverCtx, stopServer := context.WithCancel(context.WithoutCancel(ctx))
	ended := make(chan error, 1)
	go func() {
		ended <- server.Run(serverCtx)
		cancel()
	}()

	s.Worker, s.OwnServer = client.NewSocketClient(server.Folder), &server
	s.Worker.HTTP.Timeout, s.DataDir = s.Timeout, server.DataDir
	defer func() {
		s.Worker.HTTP.CloseIdleConnections()
		stopServer()
		if serverErr := <-ended; serverErr != nil && errors.Is(err, context.Canceled) {
			if _, hasCode := errors.AsType[*exit.Error](serverErr); !hasCode {
				serverErr = exit.Errorf(exit.Finding, "%w", serverErr)
			}
			err = serverErr
		} else if serverErr != nil {
			err = errors.Join(err, serverErr)
		}
	}()

	select {
	case <-server.Started:
	case <-ctx.Done():
		return ctx.Err()
	}
	if _, err := os.Stat(localsocket.Path(server.Folder)); err != nil {
		return fmt.Errorf("the data directory must be on a file system that can have a Unix socket: %w", err)
	}
	if err := s.awaitHealth(ctx); err != nil {
		return err
	}
	return run(ctx)
}

func (s *Session) awaitHealth(ctx context.Context) error {
	const limit = 5 * time.Minute // after a kill, the broker may have much to recover
	for began := time.Now(); ; {
		_, err := s.Worker.Health(ctx)
		if err == nil || time.Since(began) > limit {
			return err
		}
		if !wait.Sleep(ctx, min(2*time.Millisecond+time.Since(began)/20, time.Second)) {
			return ctx.Err()
		}
	}
}

// AwaitStartup waits while the server of another process is still starting, since a server opens its socket before it is ready.
// It leaves all errors to the next request.
func (s *Session) AwaitStartup(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, 30*time.Second)
	defer cancel()

	for {
		_, err := s.Worker.Health(ctx)
		refusal, isRefused := errors.AsType[*api.Error](err)
		if !isRefused || refusal.ErrorCode != http.StatusServiceUnavailable || !wait.Sleep(ctx, 20*time.Millisecond) {
			return
		}
	}
}

// TidyAfterDeletion frees the disk space of a deleted pipeline if the server is the command's own, which ends before its broker
// would get to that. It also says if the whole data directory may go.
func (s *Session) TidyAfterDeletion(ctx context.Context) {
	if s.OwnServer == nil {
		return
	}
	if err := s.OwnServer.FreeSpace(ctx); err != nil {
		s.Notef("Warning: the disk space of its topics is freed only when Penstock next runs in this data directory: %v", err)
	}

	pipelines, pipelinesErr := s.Worker.Pipelines(ctx)
	connectors, connectorsErr := s.Worker.Connectors(ctx)
	switch {
	case errors.Join(pipelinesErr, connectorsErr) != nil || len(pipelines)+len(connectors) > 0:
	case s.OwnServer.Store != nil:
		s.OwnServer.Store.EmptyAtEnd()
	default:
		s.Notef("No pipeline or connector is left in %s. Unless you keep something else there, such as topics or users, "+
			"you can remove the folder.", s.OwnServer.DataDir)
	}
}

// IsServed reports whether a server listens on the socket in a data directory.
func IsServed(ctx context.Context, dataDir string) bool {
	conn, err := localsocket.Dial(ctx, dataDir)
	return err == nil && conn.Close() == nil
}
