package compat

import (
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/penstockio/penstock/internal/test/tier"
)

var (
	flagInHelp    = regexp.MustCompile(`^ +(?:(-\w), )?(--[\w.-]+)`)
	defaultInHelp = regexp.MustCompile(`\(default ([^()]+)\)$`)
)

func TestCommandsAndFlagsAreKept(t *testing.T) {
	tier.In(t, tier.Full)
	t.Parallel()
	current := facts{}
	addCommand(t, current, nil)

	expectKept(t, "commands.txt", current)
}

// addCommand adds what the help says about a command and all commands below it.
func addCommand(t *testing.T, current facts, command []string) {
	subject := strings.Join(slices.Concat([]string{"penstock"}, command), " ")
	current.add(subject)

	var section string
	_, help, _ := strings.Cut(penstock(t, slices.Concat(command, []string{"--help"})...), "Usage:\n")
	for _, line := range strings.Split(help, "\n") {
		if !strings.HasPrefix(line, " ") {
			section = line
			continue
		}

		switch section {
		case "Aliases:":
			for _, alias := range strings.Split(strings.TrimSpace(line), ", ")[1:] {
				current.add(subject + " has alias " + alias)
			}
		case "", "Examples:":
		case "Flags:", "Global Flags:":
			addFlag(current, subject, line)
		default: // a group of commands
			addCommand(t, current, slices.Concat(command, strings.Fields(line)[:1]))
		}
	}
}

func addFlag(current facts, command, line string) {
	names := flagInHelp.FindStringSubmatch(line)
	if names == nil || names[2] == "--help" {
		return
	}

	shorthand, name := names[1], names[2]
	current.add(command + " " + name)
	if value := defaultInHelp.FindStringSubmatch(line); value != nil {
		current[command+" "+name] = value[1]
	}
	if shorthand != "" {
		current[command+" "+shorthand] = name
	}
}
