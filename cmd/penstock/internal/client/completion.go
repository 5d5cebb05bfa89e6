package client

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
)

// completionTimeout is how long a shell waits for names from a server.
const completionTimeout = 3 * time.Second

// Lister returns the names that an argument can have.
type Lister func(ctx context.Context) ([]string, error)

// Complete offers the names that fit what the user has typed, except those that are arguments already.
func Complete(list Lister) cobra.CompletionFunc {
	return func(command *cobra.Command, args []string, typed string) ([]string, cobra.ShellCompDirective) {
		ctx, cancel := context.WithTimeout(command.Context(), completionTimeout)
		defer cancel()

		names, _ := list(ctx) // a shell has no place for an error
		names = slices.DeleteFunc(names, func(name string) bool {
			return !strings.HasPrefix(name, typed) || slices.Contains(args, name) || name != OneLine(name)
		})
		return names, cobra.ShellCompDirectiveNoFileComp
	}
}

// CompleteRemote is like complete, for names that a server knows.
func (s *Session) CompleteRemote(list Lister) cobra.CompletionFunc {
	return Complete(func(ctx context.Context) ([]string, error) {
		if err := s.ChooseServers(); err != nil {
			return nil, err
		}
		return list(ctx)
	})
}
