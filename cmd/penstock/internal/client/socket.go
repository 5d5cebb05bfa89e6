package client

import (
	"cmp"
	"context"
	"net"
	"net/http"
	"os"

	"github.com/spf13/cobra"

	"github.com/penstockio/penstock/cmd/penstock/internal/exit"
	"github.com/penstockio/penstock/internal/access/localsocket"
	"github.com/penstockio/penstock/rest/api"
)

// The data directory of a server, unless its configuration names another one.
const (
	DataDirVariable = "PENSTOCK_DATA_DIR"
	DefaultDataDir  = "penstock-data"
)

// Administrative makes run the action of a command for users, rules or backups. It goes through the local
// socket of a server, where it needs no login, if there is one and the user names no other server.
func (s *Session) Administrative(command *cobra.Command, run Action) *cobra.Command {
	dataDir := AddDataDirFlag(command)
	s.AddServerFlags(command)
	return s.Local(command, func(ctx context.Context, args []string) error {
		return s.RunAdministrative(command, *dataDir, func() error { return run(ctx, args) })
	})
}

// AddDataDirFlag adds --data-dir, and returns where its value is stored.
func AddDataDirFlag(command *cobra.Command) *string {
	return command.Flags().String("data-dir", "",
		"data `folder` of a server on this machine, whose socket needs no authentication (default: $"+DataDirVariable+" or ./"+DefaultDataDir+")")
}

// RunAdministrative chooses a socket or a server, and calls run. dataDir is the value of the flag.
func (s *Session) RunAdministrative(command *cobra.Command, dataDir string, run func() error) error {
	dir, err := s.ChooseSocket(dataDir)
	if err != nil {
		return err
	}
	if dir == "" || dataDir == "" && IsStoreURL(dir) {
		return s.RunRemote(command, run)
	}
	if err := RefuseStoreURL(dir); err != nil {
		return err
	}

	s.Worker = NewSocketClient(dir)
	s.Worker.HTTP.Timeout = s.Timeout
	defer s.Worker.HTTP.CloseIdleConnections()
	return run()
}

// NamesServer reports whether the flags of the command name a server, a context or a login.
func (s *Session) NamesServer() bool {
	return s.ContextName != "" || s.Given != Target{} || s.login != Target{}
}

// ChooseSocket returns the data directory whose socket is to be used, or "". given is the value of the flag.
func (s *Session) ChooseSocket(given string) (dataDir string, err error) {
	if given != "" && s.NamesServer() {
		return "", exit.UsageErrorf("--data-dir goes neither with the address of a server nor with a login")
	}
	if given != "" {
		return given, nil
	}

	file, err := ReadContexts()
	if err != nil || s.NamesServer() || cmp.Or(os.Getenv(ContextVariable), os.Getenv(URLVariable), file.Current) != "" {
		return "", err
	}
	dataDir = cmp.Or(os.Getenv(DataDirVariable), DefaultDataDir)
	if info, _ := os.Stat(localsocket.Path(dataDir)); info == nil && !IsStoreURL(dataDir) {
		return "", nil
	}
	return dataDir, nil
}

// NewSocketClient returns a client of the socket in a data directory.
func NewSocketClient(dataDir string) *api.Client {
	dial := func(ctx context.Context, _, _ string) (net.Conn, error) {
		conn, err := localsocket.Dial(ctx, dataDir)
		if err != nil {
			return nil, exit.Errorf(exit.Unreachable, "%s does not respond: %w: start the server, and run this as the owner of the folder",
				localsocket.Path(dataDir), err)
		}
		return conn, nil
	}
	return &api.Client{Base: "http://localhost", HTTP: &http.Client{Transport: &http.Transport{DialContext: dial}}}
}
