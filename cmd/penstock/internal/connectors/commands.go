package connectors

import (
	"github.com/spf13/cobra"

	"github.com/penstockio/penstock/cmd/penstock/internal/client"
)

// Commands returns the commands of this package, to be added to the root command. At most one of them runs, so the commands of
// a group share the fields for their flags.
func Commands() []*cobra.Command {
	c := &cluster{client.NewSession()}
	checker := NewChecker(c.Session)

	return []*cobra.Command{
		(&connectorCommands{c, checker}).connectorCommand(),
		(&pluginCommands{c.Session}).pluginCommand(),
		(&deadLetterCommands{cluster: c}).dlqCommand(),
		(&lakeCommands{cluster: c}).lakeCommand(),
	}
}
