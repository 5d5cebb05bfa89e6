package connectors

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/penstockio/penstock/cmd/penstock/internal/client"
	"github.com/penstockio/penstock/cmd/penstock/internal/exit"
	"github.com/penstockio/penstock/rest/api"
)

// maxListedSubjects is how many subjects of a condition a status names. The output in JSON has more.
const maxListedSubjects = 10

// listConditions returns a paragraph with the conditions of a connector, or "" if it has none.
func listConditions(status api.StateInfo) string {
	if len(status.Conditions) == 0 {
		return ""
	}

	var text strings.Builder
	fmt.Fprintf(&text, "\nWarnings for %s:\n", status.Name)
	for _, c := range status.Conditions {
		fmt.Fprintf(&text, "- %s%s\n", originOf(c), client.OneLine(c.Message))
		for _, line := range describeCondition(status.Name, c) {
			fmt.Fprintf(&text, "  %s\n", client.OneLine(line))
		}
	}
	return text.String()
}

// describeLosses returns a line for each code of a connector's conditions of data loss, with the commands that end them.
func describeLosses(status api.StateInfo) (lines []string) {
	for _, c := range status.Conditions {
		if !c.IsDataLoss() {
			continue
		}

		line := status.Name + " has the condition " + c.Code + ", so data is missing or wrong. "
		if c.Remedy != nil && c.Remedy.Command != "" {
			line += "To fix that, run " + c.Remedy.Command + ". "
		}
		lines = append(lines, line+acknowledgeAdvice(status.Name, c))
	}
	return slices.Compact(lines)
}

func acknowledgeAdvice(connector string, c api.ConditionGroup) string {
	return "When that is dealt with, run penstock connector acknowledge " + connector + " --code " + c.Code
}

// originOf returns what stands before the message of a condition.
func originOf(c api.ConditionGroup) string {
	switch {
	case len(c.Tasks) == 1:
		return fmt.Sprintf("task %d: ", c.Tasks[0])
	case len(c.Tasks) > 1:
		return fmt.Sprintf("%d tasks: ", len(c.Tasks))
	case c.StoredAt != "":
		return "at " + c.StoredAt + ": "
	}
	return ""
}

// describeCondition returns the lines that follow the message of a condition.
func describeCondition(connector string, c api.ConditionGroup) []string {
	lines := []string{fmt.Sprintf("Condition: %s (%s)", c.Code, c.Severity)}
	if c.Count > 0 {
		lines[0] += fmt.Sprintf(", count %d", c.Count)
	}

	if len(c.Subjects) > 1 {
		var names []string
		for _, subject := range c.Subjects[:min(len(c.Subjects), maxListedSubjects)] {
			names = append(names, subject.String())
		}
		if more := len(c.Subjects) - len(names); more > 0 {
			names = append(names, fmt.Sprintf("and %d more", more))
		}
		lines = append(lines, "It concerns: "+strings.Join(names, "; "))
	}

	if c.Remedy != nil {
		for _, statement := range c.Remedy.Statements {
			lines = append(lines, "Run in the connector's system: "+statement)
		}
		if c.Remedy.Command != "" {
			lines = append(lines, "To "+describeRemedy(c.Remedy)+", run "+c.Remedy.Command)
		}
	}
	if c.StoredAt != "" {
		lines = append(lines, acknowledgeAdvice(connector, c))
	}
	return lines
}

// describeRemedy returns what a remedy does, as words that follow "to".
func describeRemedy(r *api.Remedy) string {
	switch r.Action {
	case api.RemedyRebuild:
		return "rebuild the target"
	case api.RemedyRebuildFromSnapshot:
		return "rebuild the target from a snapshot"
	case api.RemedyResync:
		names := strings.Join(slices.Concat(r.Resync.Tables, r.Resync.Topics), ", ")
		if r.Resync.Replace {
			return "truncate and resync " + cmp.Or(names, "all tables") + " in all sinks"
		}
		return "resync " + names
	case api.RemedyConfigure:
		var settings []string
		for _, key := range slices.Sorted(maps.Keys(r.Settings)) {
			settings = append(settings, key+"="+r.Settings[key])
		}
		return "set " + strings.Join(settings, ", ")
	}
	return r.Action
}

func (cc *connectorCommands) fixCommand() *cobra.Command {
	command := cc.commandForConnectors("fix CONNECTOR CODE",
		"Carry out the remedy of a condition in the status: a rebuild, a resync or a change of settings", cobra.ExactArgs(2))
	command.Example = "  penstock connector fix search target-lost --wait 1h"
	limit := addWaitFlag(command)
	cc.AddYesFlag(command)

	return cc.Remote(command, func(ctx context.Context, args []string) error {
		if err := cc.requirePenstock(ctx, "connector fix"); err != nil {
			return err
		}
		name, code := args[0], args[1]
		status, err := cc.readStatus(ctx, name)
		if err != nil {
			return err
		}

		remedy, err := findRemedy(status, code)
		if err != nil {
			return err
		}
		if err := cc.Confirm(ctx, client.OneLine(describeRemedy(remedy))+" for "+name+" at "+cc.Worker.Base); err != nil {
			return err
		}
		return cc.applyRemedy(ctx, name, remedy, *limit)
	})
}

// findRemedy returns the remedy of the most severe condition with a code that the worker can carry out.
func findRemedy(status api.StateInfo, code string) (*api.Remedy, error) {
	err := exit.Errorf(exit.NotFound, "%s has no condition %q; penstock connector status shows the codes", status.Name, code)
	for _, c := range status.Conditions {
		if c.Code != code {
			continue
		}
		if c.Remedy != nil && c.Remedy.Command != "" {
			return c.Remedy, nil
		}
		err = exit.Errorf(exit.Refused, "the worker can't fix that for %s: %s", status.Name, client.OneLine(c.Message))
	}
	return nil, err
}

// applyRemedy makes the request that a remedy stands for, so it needs the same permissions as that.
func (cc *connectorCommands) applyRemedy(ctx context.Context, name string, remedy *api.Remedy, limit time.Duration) error {
	switch remedy.Action {
	case api.RemedyRebuild, api.RemedyRebuildFromSnapshot:
		var request api.ReloadRequest
		if remedy.Action == api.RemedyRebuildFromSnapshot {
			request.FromSnapshot = api.AutoSource
		}
		info, err := cc.Worker.StartReload(ctx, name, request)
		if err != nil {
			return err
		}

		cc.NoteWarnings(info.Warnings)
		cc.Notef("The rebuild has begun. To see how far it is: penstock connector reload %s --status", name)
		if limit > 0 {
			_, err = cc.awaitReload(ctx, name, limit)
		}
		return err

	case api.RemedyResync:
		info, err := cc.Worker.Resync(ctx, name, *remedy.Resync)
		if err != nil {
			return err
		}
		cc.Notef("Connector %s has got the signal %s. Its status shows the progress.", info.Source, info.Signal)
		return cc.awaitSignal(ctx, info.Source, info.Signal, limit)

	case api.RemedyConfigure:
		patch := api.Patch{}
		for key, value := range remedy.Settings {
			patch[key] = &value
		}
		info, err := cc.Worker.PatchConfig(ctx, name, patch)
		if err != nil {
			return err
		}

		cc.NoteWarnings(info.Warnings)
		cc.Notef("The configuration of %s is changed.", name)
		return cc.await(ctx, []string{name}, healthyAgain, limit)
	}
	return exit.Errorf(exit.Refused, "this version of penstock does not know the remedy %q: use that of the worker", remedy.Action)
}

func (cc *connectorCommands) acknowledgeCommand() *cobra.Command {
	command := cc.commandForConnectors("acknowledge CONNECTOR...",
		"Remove the warnings about missing or wrong data; tasks that still show some are restarted", cobra.MinimumNArgs(1))
	code := command.Flags().String("code", "", "remove only the conditions with this code")

	return cc.Remote(command, func(ctx context.Context, names []string) error {
		if err := cc.requirePenstock(ctx, "connector acknowledge"); err != nil {
			return err
		}

		return cc.ChangeEach(names, "acknowledged", func(name string) error {
			if command.Flags().Changed("code") {
				return cc.Worker.AcknowledgeConditions(ctx, name, *code)
			}
			return cc.Worker.AcknowledgeWarnings(ctx, name)
		})
	})
}
