package connectors

import (
	"context"
	"errors"
	"os"

	"github.com/spf13/cobra"

	"github.com/penstockio/penstock/cmd/penstock/internal/client"
	"github.com/penstockio/penstock/cmd/penstock/internal/exit"
	"github.com/penstockio/penstock/cmd/penstock/scaffold"
)

func (pc *pluginCommands) newPluginCommand() *cobra.Command {
	command := &cobra.Command{
		Use:     "new NAME",
		Short:   "Write a Go module with a working connector and its test into the folder NAME",
		Example: "  penstock plugin new journal\n  penstock plugin new archive --type sink --sdk ~/src/penstock",
		Args:    cobra.ExactArgs(1),
	}
	flags := command.Flags()
	pluginType := flags.String("type", "source", "source or sink")
	sdk := flags.String("sdk", "", "folder of Penstock's source code (default: "+sdkDefault+")")
	types := cobra.FixedCompletions([]string{"source", "sink"}, cobra.ShellCompDirectiveNoFileComp)
	_ = command.RegisterFlagCompletionFunc("type", types)

	return pc.Local(command, func(_ context.Context, args []string) error {
		source, err := findSource(*sdk)
		if err != nil {
			return err
		}
		plugin := scaffold.Plugin{Name: args[0], Type: *pluginType, SDK: source.Dir, Version: source.Query}
		if err := plugin.Validate(); err != nil {
			return exit.UsageErrorf("%w", err)
		}

		err = plugin.Write(".")
		if errors.Is(err, os.ErrExist) {
			return exit.Errorf(exit.Refused, "./%s exists already: choose another name, or remove it", plugin.Name)
		}
		if err != nil {
			return err
		}

		if err := pc.PrintOutcomes(client.Outcome{Name: plugin.Name, Result: "created"}); err != nil {
			return err
		}
		if plugin.SDK == "" {
			pc.Notef("Next: cd %s && go mod tidy && go test\nThe guide is docs/connectors/writing-connectors.md in Penstock's repository", plugin.Name)
		} else {
			pc.Notef("Next: cd %s && go test\nThe guide is %s/docs/connectors/writing-connectors.md", plugin.Name, plugin.SDK)
		}
		return nil
	})
}
