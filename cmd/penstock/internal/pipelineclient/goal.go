package pipelineclient

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/penstockio/penstock/cmd/penstock/internal/exit"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/rest/api"
)

// narrow returns a status with only the targets and the tables that the goal names.
func (g *CatchUpGoal) narrow(status api.PipelineStatus) (api.PipelineStatus, error) {
	for _, name := range g.Targets {
		if !slices.ContainsFunc(status.Targets, func(t api.PipelineConnector) bool { return t.Name == name }) {
			return status, exit.UsageErrorf("pipeline %s has no target %q", status.Name, name)
		}
	}
	if len(g.Targets) > 0 {
		isOther := func(t api.PipelineConnector) bool { return !slices.Contains(g.Targets, t.Name) }
		status.Targets = slices.DeleteFunc(slices.Clone(status.Targets), isOther)
	}
	if len(g.Tables) == 0 {
		return status, nil
	}

	var tables []api.PipelineTable
	isUsed, keepsOne := map[string]bool{}, map[string]bool{}
	for _, table := range status.Tables {
		isSelected := false
		for _, target := range status.Targets {
			_, isKept := table.Targets[target.Name]
			for _, pattern := range g.Tables {
				if isKept && matchesPart(pattern, table) {
					isSelected, isUsed[pattern], keepsOne[target.Name] = true, true, true
				}
			}
		}
		if isSelected {
			tables = append(tables, table)
		}
	}

	if i := slices.IndexFunc(g.Tables, func(pattern string) bool { return !isUsed[pattern] }); i >= 0 {
		// A table that was created just before the command is listed only with the barrier.
		if g.Barrier == 0 || !g.haveSourcesAnswered(status, g.Tables[i]) {
			return status, nil
		}
		return status, exit.UsageErrorf("%q matches no table in the targets of pipeline %s", g.Tables[i], status.Name)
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

// TimeoutError names what has not reached the goal. A table that has failed counts more than the time, even if it is
// still retried.
func (g *CatchUpGoal) TimeoutError(name string, status api.PipelineStatus) error {
	const maxListed = 20
	status, _ = g.narrow(status) // a mistake would have ended the wait

	var lines []string
	for _, c := range append([]api.PipelineConnector{status.Source}, status.Targets...) {
		if c.Problem != "" {
			lines = append(lines, c.Name+": "+c.Problem)
		}
	}

	code := exit.TimedOut
	for _, table := range status.Tables {
		for _, target := range status.Targets {
			state, isKept := table.Targets[target.Name]
			line := fmt.Sprintf("table %s in target %s (%s): %s",
				table.Name, target.Name, state.State, cmp.Or(state.Cause, "it is behind"))
			switch {
			case !isKept || table.Source == nil || state.State == api.TableDropped:
			case (state.State == api.TableFailed || state.State == api.TablePaused) && !target.IsUnreachable:
				code, lines = exit.Finding, slices.Insert(lines, 0, line)
			case state.State != api.TableStreaming || state.Barrier < g.Barrier:
				lines = append(lines, line)
			}
		}
	}

	if more := len(lines) - maxListed; more > 0 {
		lines = append(lines[:maxListed], fmt.Sprintf("and %d more; see penstock pipeline status", more))
	}
	reasons := cmp.Or(strings.Join(lines, "\n"), "the source has not responded")
	return exit.Errorf(code, "pipeline %s %w in time:\n%s", name, ErrNotCaughtUp, reasons)
}
