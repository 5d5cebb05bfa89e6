// Command penstock runs a broker, a worker with its REST interface, or both in one process. It reads the configuration,
// and starts and stops these parts, which are in packages of their own. It also has tools for a stopped broker's data.
// The commands that talk to a running server are in package cli.
package main

import (
	"fmt"
	"os"
	"slices"
	"strings"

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
		Short: "Copies tables between databases, files and lakes, and keeps them up to date",
		Long: `Penstock copies tables between databases, files, lakes and search indexes, and
keeps the copies up to date.

  penstock copy postgres://app@db/shop ./export            copy once
  penstock sync postgres://app@db/shop iceberg:///lake     copy, then follow`,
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
	groupCommands(root)
	return root
}

// commandGroups has the sections of the help. The last one gets all commands that no other names.
var commandGroups = []struct{ title, commands string }{
	{"Copy tables:", "copy sync"},
	{"Check and manage pipelines:", "plan verify cutover pipeline"},
	{"Run and maintain a server:", "server broker worker doctor backup restore log tier"},
	{"Work with connectors:", "connector plugin dlq lake"},
	{"Work with topics and messages:", "topic group message mqtt bus"},
	{"Control access:", "user acl access request audit"},
	{"Other commands:", ""},
}

func groupCommands(root *cobra.Command) {
	for _, group := range commandGroups {
		root.AddGroup(&cobra.Group{ID: group.title, Title: group.title})
		for _, command := range root.Commands() {
			if slices.Contains(strings.Fields(group.commands), command.Name()) || command.GroupID+group.commands == "" {
				command.GroupID = group.title
			}
		}
	}

	last := commandGroups[len(commandGroups)-1].title
	root.SetHelpCommandGroupID(last)
	root.SetCompletionCommandGroupID(last)
}
