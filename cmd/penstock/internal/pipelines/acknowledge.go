package pipelines

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/penstockio/penstock/cmd/penstock/internal/client"
	"github.com/penstockio/penstock/cmd/penstock/internal/exit"
	"github.com/penstockio/penstock/cmd/penstock/internal/pipelineclient"
	"github.com/penstockio/penstock/internal/wait"
	"github.com/penstockio/penstock/rest/api"
)

func (s *session) pipelineAcknowledgeCommand() *cobra.Command {
	command := &cobra.Command{
		Use:   "acknowledge NAME",
		Short: "Remove the conditions about missing or wrong data, such as a gap in a history",
		Long: `Prints the conditions of the severity data-loss, and removes them. Until then, sync --once, wait, verify and
status --check exit with 1. The command fixes nothing, and the rows that mark gaps stay in the histories.
A condition comes back while its cause lasts, such as a gap whose resync has not ended.`,
		Args: cobra.ExactArgs(1),
	}

	return s.forPipelines(command, func(ctx context.Context, args []string) error { return s.acknowledge(ctx, args[0]) })
}

// acknowledge removes the losses of a pipeline. A server of its own catches up first, so that the resyncs which close gaps end.
func (s *session) acknowledge(ctx context.Context, name string) error {
	if err := s.learnTables(ctx, name); err != nil {
		return err
	}
	status, err := s.Worker.PipelineStatus(ctx, name)
	if err != nil {
		return err
	}
	losses := status.Losses()
	if len(losses) == 0 {
		return s.PrintOutcomes(client.Outcome{Name: name, Result: "unchanged"})
	}

	s.NoteOnce(pipelineclient.WarningsOf(status))
	for _, loss := range losses {
		// Several groups may have one code, and the first request removes them all.
		if err := s.Worker.AcknowledgeConditions(ctx, loss.Connector, loss.Code); err != nil && exit.CodeOf(err) != exit.NotFound {
			return err
		}
	}

	left, err := s.awaitAcknowledged(ctx, name)
	if err != nil {
		return err
	}
	if len(left) > 0 {
		return exit.Errorf(exit.Finding, "pipeline %s still reports these conditions. Remove their causes, and let its resyncs end:\n%s",
			name, strings.Join(pipelineclient.DescribeLosses(left), "\n"))
	}
	return s.PrintOutcomes(client.Outcome{Name: name, Result: "acknowledged"})
}

// awaitAcknowledged waits until the tasks that have reported a loss are restarted, so that the next command no longer sees it.
// It returns the losses that are left then. One that is stored again has come back.
func (s *session) awaitAcknowledged(ctx context.Context, name string) ([]api.Loss, error) {
	const patience = time.Minute
	isOfOldTask := func(loss api.Loss) bool { return loss.StoredAt == "" }

	for deadline := time.Now().Add(patience); ; {
		status, err := s.Worker.PipelineStatus(ctx, name)
		losses := status.Losses()
		if err != nil || !slices.ContainsFunc(losses, isOfOldTask) || time.Now().After(deadline) {
			return losses, err
		}
		if !wait.Sleep(ctx, client.AwaitInterval) {
			return nil, ctx.Err()
		}
	}
}
