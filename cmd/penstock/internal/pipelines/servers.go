package pipelines

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/penstockio/penstock/cmd/penstock/internal/pipelineclient"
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

// verifyServers verifies one server after another, since each may be read by another worker, and joins the reports.
func (s *session) verifyServers(ctx context.Context, name string, request api.VerifyRequest) (all api.Verification, _ error) {
	file, err := s.Worker.Pipeline(ctx, name)
	if err != nil {
		return all, err
	}

	for _, request.Server = range pipelinefile.Servers(file) {
		if request.Server != "" && len(request.Tables) > 0 && !pipelineclient.MayConcern(request.Tables, request.Server) {
			continue
		}
		report, err := s.Worker.Verify(ctx, name, request)
		if err == nil {
			report, err = s.awaitVerification(ctx, report)
		}
		if err != nil || request.Server == "" {
			return report, err
		}

		report.Done, report.Total = all.Done+report.Done, all.Total+report.Total
		report.Tables = append(all.Tables, report.Tables...)
		report.Losses = append(all.Losses, slices.DeleteFunc(report.Losses, func(loss api.Loss) bool {
			return slices.ContainsFunc(all.Losses, func(earlier api.Loss) bool { return earlier.String() == loss.String() })
		})...)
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
