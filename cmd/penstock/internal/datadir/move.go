package datadir

import (
	"os"

	"github.com/spf13/cobra"

	"github.com/penstockio/penstock/cmd/penstock/internal/server"
)

func moveCommand() *cobra.Command {
	command := &cobra.Command{
		Use:   "move FROM TO",
		Short: "Move the data directory of penstock sync into an object store, or back",
		Long: `Copies a data directory that nothing uses, and then empties the old place. A folder keeps its key for secrets
and its audit log. The pipeline goes on from its position.`,
		Example: "  penstock move ./state s3://state/shop\n  penstock move s3://state/shop ./state",
		Args:    cobra.ExactArgs(2),
	}
	configFile := command.Flags().String("config", "", "configuration `file` with which penstock sync is run")

	command.RunE = func(command *cobra.Command, args []string) error {
		s, err := server.LoadSettings(*configFile, os.Environ(), nil, server.KnownKeys())
		if err != nil {
			return err
		}
		return s.Move(command.Context(), args[0], args[1], command.ErrOrStderr())
	}
	return command
}
