package pipelineclient

import (
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/penstockio/penstock/internal/pipeline/spec/streamspec"
	"github.com/penstockio/penstock/rest/api"
)

// checkServers is like check for a pipeline with several servers. It waits for the others after one is given up.
func (g *CatchUpGoal) checkServers(status api.PipelineStatus, now time.Time) (isOver bool, problems []string) {
	isOver, awaitsRebuild, isChecked := true, false, false
	for _, source := range status.Sources {
		if len(g.Tables) > 0 && !MayConcern(g.Tables, source.Name) {
			continue
		}
		own := statusOfServer(status, source)

		// A part that waits for a rebuild has done its share. It would wait for good if another server is given up.
		for i := range own.Tables {
			own.Tables[i].Targets = maps.Clone(own.Tables[i].Targets)
			maps.DeleteFunc(own.Tables[i].Targets, func(_ string, state api.TableState) bool {
				isWaiting := state.IsWaiting && state.State == api.TableResyncing
				awaitsRebuild = awaitsRebuild || isWaiting
				return isWaiting
			})
		}

		hasEnded, found := g.Check(own, now)
		isOver, isChecked = isOver && hasEnded, true
		for _, problem := range found {
			if !slices.Contains(problems, problem) { // that of a target comes with each server
				problems = append(problems, problem)
			}
		}
	}
	return isChecked && isOver && (len(problems) > 0 || !awaitsRebuild), problems
}

// matchesPart is like matchesTable, but also takes a pattern such as orders@eu for the part of one server.
func matchesPart(pattern string, table api.PipelineTable) bool {
	suffix := streamspec.PartName("", table.Server)
	return matchesTable(strings.TrimSuffix(pattern, suffix), strings.TrimSuffix(table.Name, suffix))
}

// haveSourcesAnswered is like hasSourceAnswered for all servers whose tables a pattern could match.
func (g *CatchUpGoal) haveSourcesAnswered(status api.PipelineStatus, pattern string) bool {
	return g.hasSourceAnswered(status, time.Now()) && !slices.ContainsFunc(status.Sources, func(s api.PipelineConnector) bool {
		return MayConcern([]string{pattern}, s.Name) && !g.hasSourceAnswered(statusOfServer(status, s), time.Now())
	})
}

// statusOfServer returns a status as if one of several servers were the only source.
func statusOfServer(status api.PipelineStatus, source api.PipelineConnector) api.PipelineStatus {
	isOfOther := func(t api.PipelineTable) bool { return t.Server != source.Name }
	status.Source, status.Sources, status.Tables = source, nil, slices.DeleteFunc(slices.Clone(status.Tables), isOfOther)
	return status
}

// MayConcern reports whether one of some patterns could match a table of a server.
func MayConcern(patterns []string, server string) bool {
	return slices.ContainsFunc(patterns, func(pattern string) bool {
		_, named := streamspec.CutPartName(pattern)
		return named == "" || named == server
	})
}
