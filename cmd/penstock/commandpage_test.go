package main

import (
	"fmt"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/penstockio/penstock/internal/keypage"
)

func TestPageListsTheCommands(t *testing.T) {
	var page keypage.Page
	for _, command := range rootCommand().Commands() {
		describeCommand(&page, command)
	}

	page.Compare(t, "commands.md", "go test ./cmd/penstock -run PageLists -update")
}

// describeCommand adds the help of a command and of all commands below it. Inherited flags appear once, at the command
// that declares them.
func describeCommand(page *keypage.Page, command *cobra.Command) {
	if !command.IsAvailableCommand() {
		return
	}

	level := strings.Repeat("#", len(strings.Fields(command.CommandPath())))
	fmt.Fprintf(page, "\n%s %s\n\n%s.\n", level, command.CommandPath(), strings.TrimSuffix(command.Short, "."))

	var parts []string
	if !command.HasAvailableSubCommands() {
		parts = append(parts, command.UseLine())
	}
	for _, part := range []string{command.Long, command.Example, command.LocalFlags().FlagUsagesWrapped(120)} {
		if part != "" {
			parts = append(parts, strings.TrimRight(part, "\n"))
		}
	}
	if len(parts) > 0 {
		fmt.Fprintf(page, "\n```text\n%s\n```\n", strings.Join(parts, "\n\n"))
	}

	for _, child := range command.Commands() {
		describeCommand(page, child)
	}
}
