package cli

import (
	"context"
	"slices"

	"github.com/spf13/cobra"

	"github.com/penstockio/penstock/rest/api"
)

func (s *session) pluginCommand() *cobra.Command {
	return parentCommand("plugin", "Show the installed connectors, transforms and converters, and install or begin plugins",
		s.listPluginsCommand(),
		s.describePluginCommand(),
		s.installPluginCommand(),
		s.newPluginCommand(),
	)
}

func (s *session) listPluginsCommand() *cobra.Command {
	command := &cobra.Command{Use: "list", Short: "List the connector classes of a worker", Args: cobra.NoArgs}
	listsAll := command.Flags().Bool("all", false, "also list transforms, predicates and converters")

	return s.remote(command, func(ctx context.Context, _ []string) error {
		plugins, err := s.worker.Plugins(ctx)
		if err != nil {
			return err
		}
		if !*listsAll {
			plugins = slices.DeleteFunc(plugins, func(p api.PluginInfo) bool { return !isConnectorClass(p) && p.Error == "" })
		}

		t := newTable("CLASS", "TYPE", "VERSION")
		for _, p := range plugins {
			t.add(p.Class, p.Type, p.Version)
			if p.Error != "" {
				t.footer += "\n" + p.Class + ": " + p.Error + "\n"
			}
		}
		return s.print(plugins, t)
	})
}

func isConnectorClass(p api.PluginInfo) bool { return p.Type == "source" || p.Type == "sink" }

func (s *session) describePluginCommand() *cobra.Command {
	command := &cobra.Command{
		Use:               "describe CLASS [KEY]",
		Short:             "List the settings of a class, or explain one of them",
		Example:           "  penstock plugin describe mysql\n  penstock plugin describe mysql snapshot.mode",
		Args:              cobra.RangeArgs(1, 2),
		ValidArgsFunction: s.completeRemote(s.listClassNames),
	}

	return s.remote(command, func(ctx context.Context, args []string) error {
		keys, err := s.worker.PluginConfig(ctx, args[0])
		if err != nil {
			return err
		}
		if len(args) == 1 {
			t := newTable("KEY", "TYPE", "DEFAULT", "DOCUMENTATION")
			for _, key := range keys {
				t.add(key.Name, key.Type, describeDefault(key), summary(key.Documentation))
			}
			return s.print(keys, t)
		}

		for _, key := range keys {
			if key.Name == args[1] {
				t := newTable("KEY", "TYPE", "DEFAULT")
				t.add(key.Name, key.Type, describeDefault(key))
				t.footer = "\n" + key.Documentation + "\n"
				return s.print(key, t)
			}
		}
		return exitErrorf(exitNotFound, "class %s has no setting %s: leave the setting out to see all", args[0], args[1])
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

func (s *session) listClassNames(ctx context.Context) (names []string, err error) {
	plugins, err := s.worker.Plugins(ctx)
	for _, p := range plugins {
		names = append(names, p.Class)
	}
	return names, err
}
