package connectors

import (
	"github.com/spf13/cobra"

	"github.com/penstockio/penstock/cmd/penstock/internal/client"
)

// Commands returns the commands of this package, to be added to the root command.
func Commands() []*cobra.Command {
	s := NewSession()
	return []*cobra.Command{s.connectorCommand(), s.pluginCommand(), s.dlqCommand(), s.lakeCommand()}
}

// Session is what a command for connectors works with.
type Session struct {
	*client.Session

	passwordKeys map[string][]string // by connector class, as far as the worker was asked
}

// NewSession returns a session for commands that read or change connectors.
func NewSession() *Session {
	return &Session{Session: client.NewSession(), passwordKeys: map[string][]string{}}
}
