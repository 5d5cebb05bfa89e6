package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/rest/api"
)

const defaultWithin = 10 * time.Minute

func addWithinFlag(command *cobra.Command) *time.Duration {
	within := command.Flags().Duration("within",
		defaultWithin, "exit with 6 if the targets have not caught up after this time")
	command.PreRunE = func(*cobra.Command, []string) error {
		if *within < time.Second {
			return usageErrorf("--within must be at least 1s")
		}
		return nil
	}
	return within
}

func (s *session) pipelineWaitCommand() *cobra.Command {
	command := &cobra.Command{
		Use:   "wait NAME [TABLE...]",
		Short: "Wait until readers of the targets see all that the source has committed by now",
		Long: `Waits until readers of the targets see all that the source had committed when the command began. Lakes commit and
search indexes refresh for that. It exits with 1 if a table has failed or is paused, and with 6 if the time is up.`,
		Example: "  penstock pipeline wait shop --within 10m\n  penstock pipeline wait shop orders 'order_*' --target lake",
		Args:    cobra.MinimumNArgs(1),
	}
	within := addWithinFlag(command)
	targets := command.Flags().StringSlice("target", nil, "only for these targets")

	return s.forPipelines(command, func(ctx context.Context, args []string) error {
		goal := newCatchUpGoal()
		goal.targets, goal.tables = *targets, args[1:]
		if err := s.waitFor(ctx, args[0], goal, time.Now().Add(*within)); err != nil {
			return err
		}
		return s.printOutcomes(outcome{args[0], "caught up"})
	})
}

// waitFor is like reach with a deadline.
func (s *session) waitFor(ctx context.Context, name string, goal *catchUpGoal, deadline time.Time) error {
	ctx, cancel := context.WithDeadline(ctx, deadline)
	defer cancel()

	if _, err := s.worker.Pipeline(ctx, name); err != nil { // a wrong address or login should not take until the deadline
		return err
	}
	goal.hasDeadline = true
	status, err := s.reach(ctx, name, goal)
	switch {
	case status.State == api.PipelineCutOver:
		return exitErrorf(exitRefused, "pipeline %s was cut over, so it no longer reads its source", name)
	case err != nil && errors.Is(ctx.Err(), context.DeadlineExceeded):
		return goal.timeoutError(name, status)
	}
	return err
}

// narrow returns a status with only the targets and the tables that the goal names.
func (g *catchUpGoal) narrow(status api.PipelineStatus) (api.PipelineStatus, error) {
	for _, name := range g.targets {
		if !slices.ContainsFunc(status.Targets, func(t api.PipelineConnector) bool { return t.Name == name }) {
			return status, usageErrorf("pipeline %s has no target %q", status.Name, name)
		}
	}
	if len(g.targets) > 0 {
		isOther := func(t api.PipelineConnector) bool { return !slices.Contains(g.targets, t.Name) }
		status.Targets = slices.DeleteFunc(slices.Clone(status.Targets), isOther)
	}
	if len(g.tables) == 0 {
		return status, nil
	}

	var tables []api.PipelineTable
	isUsed, keepsOne := map[string]bool{}, map[string]bool{}
	for _, table := range status.Tables {
		isSelected := false
		for _, target := range status.Targets {
			_, isKept := table.Targets[target.Name]
			for _, pattern := range g.tables {
				if isKept && matchesPart(pattern, table) {
					isSelected, isUsed[pattern], keepsOne[target.Name] = true, true, true
				}
			}
		}
		if isSelected {
			tables = append(tables, table)
		}
	}

	if i := slices.IndexFunc(g.tables, func(pattern string) bool { return !isUsed[pattern] }); i >= 0 {
		// A table that was created just before the command is listed only with the barrier.
		if g.barrier == 0 || !g.haveSourcesAnswered(status, g.tables[i]) {
			return status, nil
		}
		return status, usageErrorf("%q matches no table in the targets of pipeline %s", g.tables[i], status.Name)
	}
	status.Tables = tables
	status.Targets = slices.DeleteFunc(slices.Clone(status.Targets), func(t api.PipelineConnector) bool {
		return !keepsOne[t.Name]
	})
	return status, nil
}

// matchesTable reports whether a pattern matches the name in a status, which may begin with a namespace.
func matchesTable(pattern, name string) bool {
	namespace, table, hasNamespace := strings.Cut(name, ".")
	if !hasNamespace {
		namespace, table = "", name
	}
	return tablestream.Matches(pattern, tablestream.Name{Namespace: namespace, Table: table})
}

// timeoutError names what has not reached the goal. A table that has failed counts more than the time, even if it is
// still retried.
func (g *catchUpGoal) timeoutError(name string, status api.PipelineStatus) error {
	const maxListed = 20
	status, _ = g.narrow(status) // a mistake would have ended the wait

	var lines []string
	for _, c := range append([]api.PipelineConnector{status.Source}, status.Targets...) {
		if c.Problem != "" {
			lines = append(lines, c.Name+": "+c.Problem)
		}
	}

	code := exitTimedOut
	for _, table := range status.Tables {
		for _, target := range status.Targets {
			state, isKept := table.Targets[target.Name]
			line := fmt.Sprintf("table %s in target %s (%s): %s",
				table.Name, target.Name, state.State, cmp.Or(state.Cause, "it is behind"))
			switch {
			case !isKept || table.Source == nil || state.State == api.TableDropped:
			case (state.State == api.TableFailed || state.State == api.TablePaused) && !target.IsUnreachable:
				code, lines = exitFinding, slices.Insert(lines, 0, line)
			case state.State != api.TableStreaming || state.Barrier < g.barrier:
				lines = append(lines, line)
			}
		}
	}

	if more := len(lines) - maxListed; more > 0 {
		lines = append(lines[:maxListed], fmt.Sprintf("and %d more; see penstock pipeline status", more))
	}
	reasons := cmp.Or(strings.Join(lines, "\n"), "the source has not responded")
	return exitErrorf(code, "pipeline %s %w in time:\n%s", name, errNotCaughtUp, reasons)
}
