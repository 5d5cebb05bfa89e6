package main

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/penstockio/penstock/internal/keypage"
)

var (
	// helpOfOneFlag matches a line and the further indented lines that continue it.
	helpOfOneFlag  = regexp.MustCompile(`.*\n(?: {7}.*\n)*`)
	commonFlagName = regexp.MustCompile(`^ +(-o, )?--(\w+-file|output|context|timeout|url|user) `)
)

func TestPageListsTheCommands(t *testing.T) {
	var page keypage.Page
	client, _, err := rootCommand().Find([]string{"access", "export"})
	if err != nil {
		t.Fatal(err)
	}
	shared := slices.DeleteFunc(flagHelpOf(client), func(help string) bool { return !commonFlagName.MatchString(help) })
	fmt.Fprintf(&page, "\n## Common flags\n\n```text\n%s```\n", strings.Join(shared, ""))

	for _, command := range rootCommand().Commands() {
		describeCommand(&page, command, shared)
	}

	page.Compare(t, "commands.md", "go test ./cmd/penstock -run PageLists -update")
}

func flagHelpOf(command *cobra.Command) []string {
	return helpOfOneFlag.FindAllString(command.LocalFlags().FlagUsagesWrapped(120), -1)
}

// ownFlagHelp returns the help of a command's flags. It leaves out the shared flags if the command has all of them, with the same help.
func ownFlagHelp(command *cobra.Command, shared []string) (text string, hasShared bool) {
	all := flagHelpOf(command)
	own := slices.DeleteFunc(slices.Clone(all), func(help string) bool {
		return slices.ContainsFunc(shared, func(other string) bool { return slices.Equal(strings.Fields(help), strings.Fields(other)) })
	})

	if len(all)-len(own) < len(shared) {
		return strings.Join(all, ""), false
	}
	return strings.Join(own, ""), true
}

// describeCommand adds the help of a command and of all commands below it. Inherited flags appear once, at the command
// that declares them.
func describeCommand(page *keypage.Page, command *cobra.Command, shared []string) {
	if !command.IsAvailableCommand() {
		return
	}

	level := strings.Repeat("#", len(strings.Fields(command.CommandPath())))
	fmt.Fprintf(page, "\n%s %s\n\n%s.\n", level, command.CommandPath(), strings.TrimSuffix(command.Short, "."))

	var parts []string
	if !command.HasAvailableSubCommands() {
		parts = append(parts, command.UseLine())
	}
	flags, hasShared := ownFlagHelp(command, shared)
	for _, part := range []string{command.Long, command.Example, flags} {
		if part != "" {
			parts = append(parts, strings.TrimRight(part, "\n"))
		}
	}
	if len(parts) > 0 {
		fmt.Fprintf(page, "\n```text\n%s\n```\n", strings.Join(parts, "\n\n"))
	}
	if hasShared {
		page.WriteString("\nIt takes the [common flags](#common-flags).\n")
	}

	for _, child := range command.Commands() {
		describeCommand(page, child, shared)
	}
}
