package pipelineclient

import (
	"slices"
	"strings"

	"github.com/penstockio/penstock/cmd/penstock/internal/client"
	"github.com/penstockio/penstock/cmd/penstock/internal/exit"
	"github.com/penstockio/penstock/rest/api"
)

// Losses returns the losses that may concern the targets and the tables of the goal. The status with which the goal was reached
// has all of them, since a task reports its conditions before its barriers.
func (g *CatchUpGoal) Losses(status api.PipelineStatus) []api.Loss {
	if len(g.Targets)+len(g.Tables) == 0 {
		return status.Losses()
	}

	return status.LossesIn(func(table api.PipelineTable, target string) bool {
		isOfTarget := len(g.Targets) == 0 || slices.Contains(g.Targets, target)
		matches := func(pattern string) bool { return matchesPart(pattern, table) }
		return isOfTarget && (len(g.Tables) == 0 || slices.ContainsFunc(g.Tables, matches))
	})
}

// CheckLosses returns an error with [exit.Finding] if a pipeline has losses. It names them, and the command that acknowledges them.
func (s *Session) CheckLosses(pipeline string, losses []api.Loss) error {
	if len(losses) == 0 {
		return nil
	}

	advice := api.AcknowledgeAdvice(pipeline)
	if s.DataDir != "" {
		advice += " --data-dir " + ShellQuoted(s.DataDir)
	}
	lines := strings.Join(DescribeLosses(losses), "\n")
	return exit.Errorf(exit.Finding, "pipeline %s has missing or wrong data:\n%s\n%s", pipeline, lines, advice)
}

// CheckVerified returns an error with [exit.Finding] if the last verification of a table has found differences.
func CheckVerified(status api.PipelineStatus) error {
	var lines []string
	for _, table := range status.Tables {
		for _, target := range status.Targets {
			if table.Targets[target.Name].IsWrong() {
				lines = append(lines, "table "+table.Name+" in target "+target.Name)
			}
		}
	}
	if len(lines) == 0 {
		return nil
	}
	return exit.Errorf(exit.Finding, "verify has found differences in pipeline %s:\n%s\nRepeat it with --repair",
		status.Name, strings.Join(lines, "\n"))
}

// DescribeLosses returns a line for each loss.
func DescribeLosses(losses []api.Loss) (lines []string) {
	for _, loss := range losses {
		lines = append(lines, client.OneLine(loss.String()))
	}
	return lines
}
