// Command penstock runs a broker, a worker with its REST interface, or both in one process. It reads the configuration,
// and starts and stops these parts, which are in packages of their own. It also has tools for a stopped broker's data.
// The commands that talk to a running server are in package cli.
package main

import (
	"fmt"
	"os"

	"github.com/spf13/cobra"

	"github.com/penstockio/penstock/cmd/penstock/cli"
	"github.com/penstockio/penstock/internal/installation"
)

// version and buildCommit take precedence over Go's build information. make sets them with -ldflags "-X main.version=…",
// since Go records no commit with -buildvcs=false, or if git refuses to read the repository.
var version, buildCommit string

func main() {
	installation.Stamp.Version, installation.Stamp.Commit = version, buildCommit
	os.Exit(cli.Execute(rootCommand()))
}

func rootCommand() *cobra.Command {
	root := &cobra.Command{
		Use:   "penstock",
		Short: "Moves changes from databases into search engines and data lakes",
		Long: "Penstock runs connectors: rows changed in MySQL appear in Elasticsearch and in a data lake.\n" +
			"`penstock server` is all of it on one machine; " +
			"put plugin binaries into plugin.path and POST connectors to /connectors.",
		SilenceUsage:  true,
		SilenceErrors: true,
	}

	root.AddCommand(
		nodeCommand("server", "Run broker, worker and REST API in one process", serverParts),
		nodeCommand("broker", "Run the broker alone", brokerParts),
		nodeCommand("worker", "Run a worker that uses a Kafka cluster or a penstock broker", workerParts),
		logCommand(),
		restoreCommand(),
		tierCommand(),
		&cobra.Command{
			Use:   "version",
			Short: "Print version and build",
			Args:  cobra.NoArgs,
			Run: func(*cobra.Command, []string) {
				build := installation.This()
				fmt.Printf("penstock %s (commit %s)\n", build.Version, build.Commit)
			},
		},
	)
	root.AddCommand(cli.Commands()...)
	root.AddCommand(cli.PipelineCommands(localServer{})...)
	return root
}
