package contexts

import (
	"github.com/spf13/cobra"

	"github.com/penstockio/penstock/cmd/penstock/internal/client"
)

// Commands returns the commands of this package, to be added to the root command.
func Commands() []*cobra.Command {
	s := &session{client.NewSession()}
	return []*cobra.Command{s.contextCommand()}
}

// session is what the commands of this package work with.
type session struct{ *client.Session }
