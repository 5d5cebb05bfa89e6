package datadir

import "github.com/spf13/cobra"

// Commands returns the commands of this package, to be added to the root command.
func Commands() []*cobra.Command {
	return []*cobra.Command{logCommand(), moveCommand(), restoreCommand(), tierCommand()}
}
