package cli

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/pipelinefile"
	"github.com/penstockio/penstock/rest/api"
)

// describeServers returns a line with the lag of each server, if a pipeline has several.
func describeServers(status api.PipelineStatus) (lines []string) {
	for _, source := range status.Sources {
		lag := (time.Duration(source.LagMillis) * time.Millisecond).Round(time.Second)
		lines = append(lines, fmt.Sprintf("server %s (%s): lag %s", source.Name, source.URL, lag))
	}
	return lines
}

// checkServers is like check for a pipeline with several servers. It waits for the others after one is given up.
func (g *catchUpGoal) checkServers(status api.PipelineStatus, now time.Time) (isOver bool, problems []string) {
	isOver, awaitsRebuild, isChecked := true, false, false
	for _, source := range status.Sources {
		if len(g.tables) > 0 && !mayConcern(g.tables, source.Name) {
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

		hasEnded, found := g.check(own, now)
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
	suffix := tablestream.PartName("", table.Server)
	return matchesTable(strings.TrimSuffix(pattern, suffix), strings.TrimSuffix(table.Name, suffix))
}

// haveSourcesAnswered is like hasSourceAnswered for all servers whose tables a pattern could match.
func (g *catchUpGoal) haveSourcesAnswered(status api.PipelineStatus, pattern string) bool {
	return g.hasSourceAnswered(status, time.Now()) && !slices.ContainsFunc(status.Sources, func(s api.PipelineConnector) bool {
		return mayConcern([]string{pattern}, s.Name) && !g.hasSourceAnswered(statusOfServer(status, s), time.Now())
	})
}

// statusOfServer returns a status as if one of several servers were the only source.
func statusOfServer(status api.PipelineStatus, source api.PipelineConnector) api.PipelineStatus {
	isOfOther := func(t api.PipelineTable) bool { return t.Server != source.Name }
	status.Source, status.Sources, status.Tables = source, nil, slices.DeleteFunc(slices.Clone(status.Tables), isOfOther)
	return status
}

// mayConcern reports whether one of some patterns could match a table of a server.
func mayConcern(patterns []string, server string) bool {
	return slices.ContainsFunc(patterns, func(pattern string) bool {
		_, named := tablestream.CutPartName(pattern)
		return named == "" || named == server
	})
}

// verifyServers verifies one server after another, since each may be read by another worker, and joins the reports.
func (s *session) verifyServers(ctx context.Context, name string, request api.VerifyRequest) (all api.Verification, _ error) {
	file, err := s.worker.Pipeline(ctx, name)
	if err != nil {
		return all, err
	}

	for _, request.Server = range pipelinefile.Servers(file) {
		if request.Server != "" && len(request.Tables) > 0 && !mayConcern(request.Tables, request.Server) {
			continue
		}
		report, err := s.worker.Verify(ctx, name, request)
		if err == nil {
			report, err = s.awaitVerification(ctx, report)
		}
		if err != nil || request.Server == "" {
			return report, err
		}

		report.Done, report.Total = all.Done+report.Done, all.Total+report.Total
		report.Tables = append(all.Tables, report.Tables...)
		if all = report; report.State != api.VerificationDone {
			break
		}
	}

	isRight := func(r api.TableVerification) bool {
		return r.Verdict == api.VerdictEqual || r.Verdict == api.VerdictRepaired
	}
	isInDoubt := func(r api.TableVerification) bool { return !isRight(r) && r.Verdict != api.VerdictSkipped }
	all.IsEqual = all.Done == all.Total && slices.ContainsFunc(all.Tables, isRight) &&
		!slices.ContainsFunc(all.Tables, isInDoubt)
	slices.SortStableFunc(all.Tables, func(a, b api.TableVerification) int { return cmp.Compare(a.Table, b.Table) })
	return all, nil
}
