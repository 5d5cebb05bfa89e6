package cli

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
)

// completionTimeout is how long a shell waits for names from a server.
const completionTimeout = 3 * time.Second

// lister returns the names that an argument can have.
type lister func(ctx context.Context) ([]string, error)

// complete offers the names that fit what the user has typed, except those that are arguments already.
func complete(list lister) cobra.CompletionFunc {
	return func(command *cobra.Command, args []string, typed string) ([]string, cobra.ShellCompDirective) {
		ctx, cancel := context.WithTimeout(command.Context(), completionTimeout)
		defer cancel()

		names, _ := list(ctx) // a shell has no place for an error
		names = slices.DeleteFunc(names, func(name string) bool {
			return !strings.HasPrefix(name, typed) || slices.Contains(args, name) || name != oneLine(name)
		})
		return names, cobra.ShellCompDirectiveNoFileComp
	}
}

// completeRemote is like complete, for names that a server knows.
func (s *session) completeRemote(list lister) cobra.CompletionFunc {
	return complete(func(ctx context.Context) ([]string, error) {
		if err := s.chooseServers(); err != nil {
			return nil, err
		}
		return list(ctx)
	})
}

// completeConnectors offers the names of connectors.
func (s *session) completeConnectors() cobra.CompletionFunc {
	return s.completeRemote(func(ctx context.Context) ([]string, error) { return s.worker.Connectors(ctx) })
}
