package maintenance

import (
	"github.com/spf13/cobra"

	"github.com/penstockio/penstock/cmd/penstock/internal/client"
	"github.com/penstockio/penstock/cmd/penstock/internal/connectors"
)

// Commands returns the commands of this package, to be added to the root command.
func Commands() []*cobra.Command {
	s := &session{connectors.NewChecker(client.NewSession())}
	return []*cobra.Command{s.doctorCommand(), s.backupCommand()}
}

// session is what the commands of this package work with.
type session struct{ *connectors.Checker }
