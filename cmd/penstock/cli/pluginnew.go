package cli

import (
	"cmp"
	"context"
	"errors"
	"os"

	"github.com/spf13/cobra"

	"github.com/penstockio/penstock/cmd/penstock/scaffold"
)

func (s *session) newPluginCommand() *cobra.Command {
	command := &cobra.Command{
		Use:     "new NAME",
		Short:   "Write a Go module with a working connector and its test into the folder NAME",
		Example: "  penstock plugin new journal\n  penstock plugin new archive --type sink --sdk ~/src/penstock",
		Args:    cobra.ExactArgs(1),
	}
	flags := command.Flags()
	pluginType := flags.String("type", "source", "source or sink")
	sdk := flags.String("sdk", "", "folder of Penstock's source code (default: the one that this program is in, or you are)")
	types := cobra.FixedCompletions([]string{"source", "sink"}, cobra.ShellCompDirectiveNoFileComp)
	_ = command.RegisterFlagCompletionFunc("type", types)

	return s.local(command, func(_ context.Context, args []string) error {
		plugin := scaffold.Plugin{Name: args[0], Type: *pluginType, SDK: cmp.Or(*sdk, scaffold.FindSDK())}
		if plugin.SDK == "" {
			return usageErrorf("a plugin is built with Penstock's source code, which was not found: give its folder with --sdk")
		}
		if err := plugin.Validate(); err != nil {
			return usageErrorf("%w", err)
		}

		err := plugin.Write(".")
		if errors.Is(err, os.ErrExist) {
			return exitErrorf(exitRefused, "./%s exists already: choose another name, or remove it", plugin.Name)
		}
		if err != nil {
			return err
		}

		if err := s.printOutcomes(outcome{Name: plugin.Name, Result: "created"}); err != nil {
			return err
		}
		s.notef("Next: cd %s && go test\nThe guide is %s/docs/writing-connectors.md", plugin.Name, plugin.SDK)
		return nil
	})
}
