// Command penstock copies tables, runs servers and manages them. Its commands are in the packages below internal:
//
//	copysync       copy, sync
//	pipelines      plan, verify, cutover, pipeline
//	server         server, broker, worker
//	maintenance    doctor, backup
//	datadir        restore, log, tier
//	connectors     connector, plugin, dlq, lake
//	topics         topic, group, message, mqtt, bus
//	accesscontrol  user, acl, access, request, audit
//	contexts       context
//
// Packages client, pipelineclient and exit have what these share.
package main

import (
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/penstockio/penstock/cmd/penstock/internal/accesscontrol"
	"github.com/penstockio/penstock/cmd/penstock/internal/client"
	"github.com/penstockio/penstock/cmd/penstock/internal/connectors"
	"github.com/penstockio/penstock/cmd/penstock/internal/contexts"
	"github.com/penstockio/penstock/cmd/penstock/internal/copysync"
	"github.com/penstockio/penstock/cmd/penstock/internal/datadir"
	"github.com/penstockio/penstock/cmd/penstock/internal/maintenance"
	"github.com/penstockio/penstock/cmd/penstock/internal/pipelines"
	"github.com/penstockio/penstock/cmd/penstock/internal/server"
	"github.com/penstockio/penstock/cmd/penstock/internal/topics"
	"github.com/penstockio/penstock/internal/installation"
)

// version and buildCommit take precedence over Go's build information. make sets them with -ldflags "-X main.version=…",
// since Go records no commit with -buildvcs=false, or if git refuses to read the repository.
var version, buildCommit string

func main() {
	installation.Stamp.Version, installation.Stamp.Commit = version, buildCommit
	os.Args = copysync.SpellStdin(os.Args)
	os.Exit(client.Execute(rootCommand()))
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

	root.AddCommand(slices.Concat(
		copysync.Commands(server.LocalServer{}),
		pipelines.Commands(server.LocalServer{}),
		server.Commands(),
		maintenance.Commands(),
		datadir.Commands(),
		connectors.Commands(),
		topics.Commands(),
		accesscontrol.Commands(),
		contexts.Commands(),
	)...)
	root.AddCommand(versionCommand())
	groupCommands(root)
	return root
}

func versionCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "version",
		Short: "Print version and build",
		Args:  cobra.NoArgs,
		Run: func(*cobra.Command, []string) {
			build := installation.This()
			fmt.Printf("penstock %s (commit %s)\n", build.Version, build.Commit)
		},
	}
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
