package client

import (
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/penstockio/penstock/cmd/penstock/internal/exit"
)

// ListAdvice tells the user how to list the tables of a source.
const ListAdvice = "penstock plan SOURCE any.db lists the tables, and changes nothing. Add --changes poll if the user has only SELECT"

// commandAdvice is like copyAdvice for the commands of similar programs.
var commandAdvice = []struct{ commands, advice string }{
	{"run cp export import load dump convert transfer ingest", "To copy tables once, run penstock copy SOURCE TARGET --tables NAMES"},
	{"replicate stream mirror cdc follow migrate", "To keep tables up to date, run penstock sync SOURCE TARGET"},
	{"tables list ls discover describe inspect schema conns test", ListAdvice},
	{"query sql exec", "To print the result of a query, run penstock copy SOURCE - --query 'SELECT …'"},
}

// adviseOnCommand replaces cobra's guess at an unknown command, if a similar program has that command.
func adviseOnCommand(err error) error {
	for _, entry := range commandAdvice {
		for name := range strings.FieldsSeq(entry.commands) {
			if unknown := fmt.Sprintf(`unknown command %q for "penstock"`, name); strings.HasPrefix(err.Error(), unknown) {
				return errors.New(unknown + ". " + entry.advice)
			}
		}
	}
	return err
}

// Execute runs the command that the arguments name, prints its error, and returns the exit code. For a command without a
// [Session] that is 1, unless the error is an [exit.Error].
func Execute(root *cobra.Command) int {
	hasStarted := false
	beforeRun(root, func() { hasStarted = true })

	command, err := root.ExecuteC()
	if err == nil {
		return int(exit.OK)
	}

	root.PrintErrln("penstock: " + Printable(adviseOnCommand(err).Error()))
	if !hasStarted {
		root.PrintErrf("See %s --help.\n", command.CommandPath())
		return int(exit.Usage)
	}
	if failure, ok := errors.AsType[*exit.Error](err); ok {
		return int(failure.Code)
	}
	return 1
}

// beforeRun has a command and its descendants call f after cobra has accepted their arguments and flags.
func beforeRun(command *cobra.Command, f func()) {
	if run := command.RunE; run != nil {
		command.RunE = func(command *cobra.Command, args []string) error {
			f()
			return run(command, args)
		}
	}
	for _, child := range command.Commands() {
		beforeRun(child, f)
	}
}
