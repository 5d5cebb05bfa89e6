package connectors

import (
	"context"
	"slices"

	"github.com/spf13/cobra"

	"github.com/penstockio/penstock/cmd/penstock/internal/client"
	"github.com/penstockio/penstock/cmd/penstock/internal/exit"
	"github.com/penstockio/penstock/rest/api"
)

// pluginCommands has the commands that show, install and begin plugins.
type pluginCommands struct{ *client.Session }

func (pc *pluginCommands) pluginCommand() *cobra.Command {
	return client.ParentCommand("plugin", "Show the installed connectors, transforms and converters, and install or begin plugins",
		pc.listPluginsCommand(),
		pc.describePluginCommand(),
		pc.installPluginCommand(),
		pc.newPluginCommand(),
	)
}

func (pc *pluginCommands) listPluginsCommand() *cobra.Command {
	command := &cobra.Command{Use: "list", Short: "List the connector classes of a worker", Args: cobra.NoArgs}
	listsAll := command.Flags().Bool("all", false, "also list transforms, predicates and converters")

	return pc.Remote(command, func(ctx context.Context, _ []string) error {
		plugins, err := pc.Worker.Plugins(ctx)
		if err != nil {
			return err
		}
		if !*listsAll {
			plugins = slices.DeleteFunc(plugins, func(p api.PluginInfo) bool { return !IsConnectorClass(p) && p.Error == "" })
		}

		t := client.NewTable("CLASS", "TYPE", "VERSION")
		for _, p := range plugins {
			t.Add(p.Class, p.Type, p.Version)
			if p.Error != "" {
				t.Footer += "\n" + p.Class + ": " + p.Error + "\n"
			}
		}
		return pc.Print(plugins, t)
	})
}

// IsConnectorClass reports whether a plugin is a source or a sink.
func IsConnectorClass(p api.PluginInfo) bool { return p.Type == "source" || p.Type == "sink" }

func (pc *pluginCommands) describePluginCommand() *cobra.Command {
	command := &cobra.Command{
		Use:               "describe CLASS [KEY]",
		Short:             "List the settings of a class, or explain one of them",
		Example:           "  penstock plugin describe mysql\n  penstock plugin describe mysql snapshot.mode",
		Args:              cobra.RangeArgs(1, 2),
		ValidArgsFunction: pc.CompleteRemote(pc.listClassNames),
	}

	return pc.Remote(command, func(ctx context.Context, args []string) error {
		keys, err := pc.Worker.PluginConfig(ctx, args[0])
		if err != nil {
			return err
		}
		if len(args) == 1 {
			t := client.NewTable("KEY", "TYPE", "DEFAULT", "DOCUMENTATION")
			for _, key := range keys {
				t.Add(key.Name, key.Type, describeDefault(key), client.Summary(key.Documentation))
			}
			return pc.Print(keys, t)
		}

		for _, key := range keys {
			if key.Name == args[1] {
				t := client.NewTable("KEY", "TYPE", "DEFAULT")
				t.Add(key.Name, key.Type, describeDefault(key))
				t.Footer = "\n" + key.Documentation + "\n"
				return pc.Print(key, t)
			}
		}
		return exit.Errorf(exit.NotFound, "class %s has no setting %s: leave the setting out to see all", args[0], args[1])
	})
}

func describeDefault(key api.ConfigKey) string {
	switch {
	case key.Required:
		return "(required)"
	case key.DefaultValue == nil:
		return ""
	}
	return *key.DefaultValue
}

func (pc *pluginCommands) listClassNames(ctx context.Context) (names []string, err error) {
	plugins, err := pc.Worker.Plugins(ctx)
	for _, p := range plugins {
		names = append(names, p.Class)
	}
	return names, err
}
