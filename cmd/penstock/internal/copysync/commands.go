package copysync

import (
	"github.com/spf13/cobra"

	"github.com/penstockio/penstock/cmd/penstock/internal/pipelineclient"
)

// Commands returns the commands of this package, to be added to the root command.
func Commands(server pipelineclient.LocalServer) []*cobra.Command {
	s := &session{pipelineclient.NewSession(server)}
	return []*cobra.Command{s.copyCommand(), s.syncCommand()}
}

// session is what the commands of this package work with.
type session struct{ *pipelineclient.Session }
