package main

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/penstockio/penstock/internal/test/keypage"
)

// helpOfOneFlag matches a line and the further indented lines that continue it.
var helpOfOneFlag = regexp.MustCompile(`.*\n(?: {7}.*\n)*`)

// flagGroup has some flags that the page describes once.
type flagGroup struct {
	title string
	help  []string
}

// addFlagGroup describes those flags of a command whose names match a pattern.
func addFlagGroup(t *testing.T, page *keypage.Page, title, commandLine, names string) flagGroup {
	command, _, err := rootCommand().Find(strings.Fields(commandLine))
	if err != nil {
		t.Fatal(err)
	}

	name := regexp.MustCompile(`^ +(-\w, )?--(` + names + `) `)
	help := slices.DeleteFunc(flagHelpOf(command), func(help string) bool { return !name.MatchString(help) })
	fmt.Fprintf(page, "\n## %s\n\n```text\n%s```\n", title, strings.Join(help, ""))
	return flagGroup{strings.ToLower(title), help}
}

func TestPageListsTheCommands(t *testing.T) {
	var page keypage.Page
	shared := []flagGroup{
		addFlagGroup(t, &page, "Common flags", "access export", `\w+-file|output|context|timeout|url|user`),
		addFlagGroup(t, &page, "Socket flag", "access export", "data-dir"),
		addFlagGroup(t, &page, "Pipeline flags", "pipeline pause", "config|data-dir|log-level|plugin-path"),
		addFlagGroup(t, &page, "Broker flags", "topic list", "bootstrap-servers|security-protocol"),
	}

	for _, command := range rootCommand().Commands() {
		describeCommand(&page, command, shared)
	}

	page.Compare(t, "reference/commands.md", "go test ./cmd/penstock -run PageLists -update")
}

func flagHelpOf(command *cobra.Command) []string {
	return helpOfOneFlag.FindAllString(command.LocalFlags().FlagUsagesWrapped(120), -1)
}

// ownFlagHelp returns the help of a command's flags. If the command has all flags of a group, a link takes their place.
func ownFlagHelp(command *cobra.Command, shared []flagGroup) (text string, links []string) {
	own := flagHelpOf(command)
	for _, group := range shared {
		others := slices.DeleteFunc(slices.Clone(own), func(help string) bool {
			isSame := func(other string) bool { return slices.Equal(strings.Fields(help), strings.Fields(other)) }
			return slices.ContainsFunc(group.help, isSame)
		})
		if len(own)-len(others) == len(group.help) {
			own, links = others, append(links, fmt.Sprintf("[%s](#%s)", group.title, strings.ReplaceAll(group.title, " ", "-")))
		}
	}
	return strings.Join(own, ""), links
}

// describeCommand adds the help of a command and of all commands below it. Inherited flags appear once, at the command
// that declares them.
func describeCommand(page *keypage.Page, command *cobra.Command, shared []flagGroup) {
	if !command.IsAvailableCommand() {
		return
	}

	level := strings.Repeat("#", len(strings.Fields(command.CommandPath())))
	fmt.Fprintf(page, "\n%s %s\n\n%s.\n", level, command.CommandPath(), strings.TrimSuffix(command.Short, "."))

	var parts []string
	if !command.HasAvailableSubCommands() {
		parts = append(parts, command.UseLine())
	}
	flags, links := ownFlagHelp(command, shared)
	for _, part := range []string{command.Long, command.Example, flags} {
		if part != "" {
			parts = append(parts, strings.TrimRight(part, "\n"))
		}
	}
	if len(parts) > 0 {
		fmt.Fprintf(page, "\n```text\n%s\n```\n", strings.Join(parts, "\n\n"))
	}
	if links != nil {
		page.WriteString("\nIt takes the " + strings.Join(links, " and the ") + ".\n")
	}

	for _, child := range command.Commands() {
		describeCommand(page, child, shared)
	}
}
