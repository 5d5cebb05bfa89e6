package connectors

import (
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/penstockio/penstock/cmd/penstock/internal/client"
	"github.com/penstockio/penstock/cmd/penstock/internal/exit"
	"github.com/penstockio/penstock/internal/pipeline/pipelinefile"
	"github.com/penstockio/penstock/rest/api"
)

// cluster is a session with a worker group. It reads connectors and waits for them, which the commands of all groups need.
type cluster struct{ *client.Session }

// commandForConnectors returns a command whose arguments begin with the names of connectors.
func (c *cluster) commandForConnectors(use, short string, args cobra.PositionalArgs) *cobra.Command {
	return &cobra.Command{Use: use, Short: short, Args: args, ValidArgsFunction: c.completeConnectors()}
}

// completeConnectors offers the names of connectors.
func (c *cluster) completeConnectors() cobra.CompletionFunc {
	return c.CompleteRemote(c.namesWithParts)
}

// requirePenstock returns an error if the worker is one of Kafka Connect. feature is what the user has asked for.
func (c *cluster) requirePenstock(ctx context.Context, feature string) error {
	server, err := c.Worker.Server(ctx)
	if err == nil && server.Penstock == "" {
		return exit.Errorf(exit.Refused, "%s needs Penstock, but %s is Kafka Connect %s", feature, c.Worker.Base, server.Version)
	}
	return err
}

// namesOrAll returns the names, or those of all connectors if there are none.
func (c *cluster) namesOrAll(ctx context.Context, names []string) ([]string, error) {
	if len(names) > 0 {
		return names, nil
	}
	names, err := c.Worker.Connectors(ctx)
	slices.Sort(names)
	return names, err
}

// namesWithParts returns the names of all connectors, and of those to which the pipelines compile that are no connectors themselves.
func (c *cluster) namesWithParts(ctx context.Context) ([]string, error) {
	var listed map[string]api.Expanded
	var parts []string
	if err := c.Worker.Get(ctx, "/connectors?expand=info", &listed); err != nil {
		return nil, err
	}
	if err := c.Worker.Get(ctx, "/connectors?parts=true", &parts); err != nil {
		return nil, err
	}

	parts = slices.DeleteFunc(parts, func(name string) bool {
		pipeline, _, _ := strings.Cut(name, ".")
		return listed[pipeline].Info != nil && pipelinefile.IsClassOf(listed[pipeline].Info.Config)
	})
	names := slices.AppendSeq(parts, maps.Keys(listed))
	slices.Sort(names)
	return slices.Compact(names), nil
}

// readEach calls read for the named connectors, or for all. It goes on after those that do not exist, and returns their
// names. If none of the named ones exists, that is an error.
func readEach[T any](
	ctx context.Context, c *cluster, named []string, read func(context.Context, string) (T, error),
) (results []T, missing []string, err error) {
	names, err := c.namesOrAll(ctx, named)
	if err != nil {
		return nil, nil, err
	}
	return readNamed(ctx, names, len(named) > 0, read)
}

// readNamed is like readEach for a list of names. Unless a user has given those, a connector that is gone does not count as missing.
func readNamed[T any](
	ctx context.Context, names []string, areGiven bool, read func(context.Context, string) (T, error),
) (results []T, missing []string, err error) {
	results = []T{}
	for _, name := range names {
		result, err := read(ctx, name)
		switch {
		case err == nil:
			results = append(results, result)
		case exit.CodeOf(err) != exit.NotFound:
			return nil, nil, err
		case areGiven: // otherwise it has just been deleted
			missing = append(missing, name)
		}
	}

	if len(results) == 0 {
		err = missingError(missing)
	}
	return results, missing, err
}

// missingError returns the error for connectors that do not exist, or nil if there are no names.
func missingError(names []string) error {
	if len(names) == 0 {
		return nil
	}
	return exit.Errorf(exit.NotFound, "not found: %s; see penstock connector list", strings.Join(names, ", "))
}
