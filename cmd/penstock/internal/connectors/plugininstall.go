package connectors

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/penstockio/penstock/cmd/penstock/internal/client"
	"github.com/penstockio/penstock/cmd/penstock/internal/exit"
	"github.com/penstockio/penstock/cmd/penstock/scaffold"
	"github.com/penstockio/penstock/internal/installation"
)

func (pc *pluginCommands) installPluginCommand() *cobra.Command {
	var names []string
	for _, plugin := range installation.Plugins {
		names = append(names, plugin.Name)
	}
	command := &cobra.Command{
		Use:       "install NAME...",
		Short:     "Build bundled plugins of this version with Go, and put them beside this program",
		Long:      "Build bundled plugins of this version with Go, and put them beside this program.\nThey are: " + strings.Join(names, ", "),
		Example:   "  penstock plugin install mysql iceberg",
		Args:      cobra.MinimumNArgs(1),
		ValidArgs: names,
	}
	sdk := command.Flags().String("sdk", "", "`folder` of Penstock's source code (default: "+sdkDefault+")")

	return pc.Local(command, func(ctx context.Context, args []string) error {
		for _, name := range args {
			if !slices.Contains(names, name) {
				return exit.UsageErrorf("there is no bundled plugin %q: choose from %s", name, strings.Join(names, ", "))
			}
		}
		source, err := findSource(*sdk)
		if err != nil {
			return err
		}

		var installed []client.Outcome
		for _, name := range args {
			file := installation.PathOf(name)
			pc.Notef("Building %s. The first time this takes some minutes.", name)
			if err := installation.Install(ctx, name, file, source, pc.Stderr); err != nil {
				return fmt.Errorf("installing %s: %w", file, err)
			}
			installed = append(installed, client.Outcome{Name: file, Result: "installed"})
		}
		return pc.PrintOutcomes(installed...)
	})
}

const sdkDefault = "the clone that this program was built in or you are in, or else Go downloads it"

// findSource returns the source code that plugins are built with. sdk is the folder that the user has named, or "".
func findSource(sdk string) (installation.Source, error) {
	build := installation.This()
	if sdk == "" && !build.IsDownloaded {
		sdk = scaffold.FindSDK()
	}

	switch {
	case sdk != "":
		return installation.Source{Dir: sdk}, nil
	case build.Query != "":
		return installation.Source{Query: build.Query}, nil
	}
	return installation.Source{}, exit.UsageErrorf(
		"a plugin is built with Penstock's source code, which was not found: give its folder with --sdk")
}
