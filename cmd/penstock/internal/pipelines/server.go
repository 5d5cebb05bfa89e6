package pipelines

import (
	"context"
	"slices"

	"github.com/spf13/cobra"

	"github.com/penstockio/penstock/cmd/penstock/internal/client"
	"github.com/penstockio/penstock/cmd/penstock/internal/exit"
	"github.com/penstockio/penstock/cmd/penstock/internal/pipelineclient"
)

// forPipelines makes run the action of a command that talks to a server, or to the socket in a data directory. If nothing runs
// there, it starts a server for the time of the command, unless another server takes the directory first.
func (s *session) forPipelines(command *cobra.Command, run client.Action) *cobra.Command {
	given := command.Flags().String("data-dir", "",
		"data `folder` or URL of penstock sync, or the folder of a server; if none runs there, this command "+
			"starts one (default: $"+client.DataDirVariable+" or ./"+client.DefaultDataDir+", if one runs there)")
	s.AddServerFlags(command)
	s.Server.AddFlags(command, false)

	return s.Local(command, func(ctx context.Context, args []string) error {
		dir, err := s.ChooseSocket(*given)
		if err != nil {
			return err
		}
		s.DataDir = dir

		withRunningServer := func() error {
			return s.RunAdministrative(command, *given, func() error {
				if dir != "" {
					s.AwaitStartup(ctx)
				}
				return run(ctx, args)
			})
		}
		if dir == "" || pipelineclient.IsServed(ctx, dir) {
			return withRunningServer()
		}

		isInStore := client.IsStoreURL(dir)
		if !isInStore && !client.IsFolder(dir) && command.Name() != "apply" && command.Name() != "preview" {
			return exit.Errorf(exit.NotFound, "the data directory %s does not exist", dir)
		}
		server, err := s.Server.Prepare(command, false)
		if err != nil {
			return err
		}
		withServer := s.WithServer
		if isInStore && slices.Contains([]string{"list", "status", "preview", "versions"}, command.Name()) { // they only read
			withServer = s.WithServerOnCopy
		}
		hasStarted := false
		err = withServer(ctx, server, func(ctx context.Context) (err error) {
			hasStarted = true
			if slices.Contains([]string{"list", "status", "apply"}, command.Name()) { // they need no stored login
				_, err = s.RestorePasswords(ctx)
			} else {
				err = s.RequirePasswords(ctx)
			}
			if err != nil {
				return err
			}
			return run(ctx, args)
		})
		if !hasStarted && pipelineclient.IsServed(ctx, dir) { // another server was starting, and has taken the data directory
			s.OwnServer = nil
			return withRunningServer()
		}
		return err
	})
}
