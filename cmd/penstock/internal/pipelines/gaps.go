package pipelines

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"time"

	"github.com/spf13/cobra"

	"github.com/penstockio/penstock/cmd/penstock/internal/pipelineclient"
	"github.com/penstockio/penstock/rest/api"
)

func (s *session) pipelineAcknowledgeCommand() *cobra.Command {
	command := &cobra.Command{
		Use:   "acknowledge NAME",
		Short: "Remove the warnings about gaps in the tables of the modes history and soft_delete",
		Long: `Prints the warnings about missing changes, and removes them, so that penstock pipeline status --check passes again.
The rows that mark the gaps stay in the histories. A warning comes back if the load that closes its gap has not ended.`,
		Args: cobra.ExactArgs(1),
	}

	return s.forPipelines(command, func(ctx context.Context, args []string) error {
		status, err := s.Worker.PipelineStatus(ctx, args[0])
		if err != nil {
			return err
		}

		result := api.PipelineResult{Name: status.Name, Result: "unchanged"}
		for _, target := range append(status.Targets, status.Source) {
			for _, gap := range target.Gaps() {
				if err := s.acknowledgeGap(ctx, target, gap.Code); err != nil {
					return err
				}
				result.Result, result.Warnings = "acknowledged", append(result.Warnings, gap.Messages()...)
			}
		}
		return s.printPipelineResult(result, nil)
	})
}

// acknowledgeGap removes a condition of a source or a target. If a target has a follower, either connector may have it.
func (s *session) acknowledgeGap(ctx context.Context, side api.PipelineConnector, code string) error {
	if side.Follower == "" {
		return s.Worker.AcknowledgeConditions(ctx, side.Connector, code)
	}

	for _, connector := range []string{side.Connector, side.Follower} {
		err := s.Worker.AcknowledgeConditions(ctx, connector, code)
		if e, isOfWorker := errors.AsType[*api.Error](err); isOfWorker && e.ErrorCode == http.StatusNotFound {
			continue
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// describeBacklog returns a line about the budget for waiting changes, unless they are too few to matter.
func describeBacklog(b api.PipelineBacklog) []string {
	const megabyte = 1_000_000
	var line string
	switch retention := time.Duration(b.RetentionMillis) * time.Millisecond; {
	case retention > 0:
		line = fmt.Sprintf("backlog: the oldest waiting change has used %.0f %% of its topic's retention of %s",
			100*b.UsedRatio, retention)
	case b.Bytes >= megabyte || b.UsedRatio >= 0.01:
		line = fmt.Sprintf("backlog: %d MB of changes wait, and all pipelines together use %.0f %% of the budget of %d MB",
			b.Bytes/megabyte, 100*b.UsedRatio, b.BudgetBytes/megabyte)
	default:
		return nil
	}

	if b.LeftMillis > 0 {
		line += ". At the present rate, that lasts for another " + pipelineclient.DescribeLag(b.LeftMillis)
	}
	return []string{line}
}
