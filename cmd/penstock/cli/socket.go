package cli

import (
	"cmp"
	"context"
	"net"
	"net/http"
	"os"

	"github.com/spf13/cobra"

	"github.com/penstockio/penstock/access/localsocket"
	"github.com/penstockio/penstock/rest/api"
)

// The data directory of a server, unless its configuration names another one.
const (
	dataDirVariable = "PENSTOCK_DATA_DIR"
	defaultDataDir  = "penstock-data"
)

// administrative makes run the action of a command for users, rules or backups. It goes through the local
// socket of a server, where it needs no login, if there is one and the user names no other server.
func (s *session) administrative(command *cobra.Command, run action) *cobra.Command {
	dataDir := addDataDirFlag(command)
	s.addServerFlags(command)
	return s.local(command, func(ctx context.Context, args []string) error {
		return s.runAdministrative(command, *dataDir, func() error { return run(ctx, args) })
	})
}

func addDataDirFlag(command *cobra.Command) *string {
	return command.Flags().String("data-dir", "",
		"data `folder` of a server on this machine, whose socket needs no authentication (default: $"+dataDirVariable+" or ./"+defaultDataDir+")")
}

// runAdministrative chooses a socket or a server, and calls run. dataDir is the value of the flag.
func (s *session) runAdministrative(command *cobra.Command, dataDir string, run func() error) error {
	dir, err := s.chooseSocket(dataDir)
	if err != nil {
		return err
	}
	if dir == "" {
		return s.runRemote(command, run)
	}

	s.worker = newSocketClient(dir)
	s.worker.HTTP.Timeout = s.timeout
	defer s.worker.HTTP.CloseIdleConnections()
	return run()
}

// namesServer reports whether the flags of the command name a server, a context or a login.
func (s *session) namesServer() bool {
	return s.contextName != "" || s.given != target{} || s.login != target{}
}

// chooseSocket returns the data directory whose socket is to be used, or "". given is the value of the flag.
func (s *session) chooseSocket(given string) (dataDir string, err error) {
	if given != "" && s.namesServer() {
		return "", usageErrorf("--data-dir goes neither with the address of a server nor with a login")
	}
	if given != "" {
		return given, nil
	}

	file, err := readContexts()
	if err != nil || s.namesServer() || cmp.Or(os.Getenv(contextVariable), os.Getenv(urlVariable), file.Current) != "" {
		return "", err
	}
	dataDir = cmp.Or(os.Getenv(dataDirVariable), defaultDataDir)
	if info, _ := os.Stat(localsocket.Path(dataDir)); info == nil {
		return "", nil
	}
	return dataDir, nil
}

func newSocketClient(dataDir string) *api.Client {
	dial := func(ctx context.Context, _, _ string) (net.Conn, error) {
		conn, err := localsocket.Dial(ctx, dataDir)
		if err != nil {
			return nil, exitErrorf(exitUnreachable, "%s does not respond: %w: start the server, and run this as the owner of the folder",
				localsocket.Path(dataDir), err)
		}
		return conn, nil
	}
	return &api.Client{Base: "http://localhost", HTTP: &http.Client{Transport: &http.Transport{DialContext: dial}}}
}
