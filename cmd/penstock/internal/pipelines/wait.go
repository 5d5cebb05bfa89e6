package pipelines

import (
	"context"
	"errors"
	"time"

	"github.com/spf13/cobra"

	"github.com/penstockio/penstock/cmd/penstock/internal/client"
	"github.com/penstockio/penstock/cmd/penstock/internal/exit"
	"github.com/penstockio/penstock/cmd/penstock/internal/pipelineclient"
	"github.com/penstockio/penstock/rest/api"
)

func addWithinFlag(command *cobra.Command) *time.Duration {
	within := command.Flags().Duration("within",
		pipelineclient.DefaultWithin, "exit with 6 if the targets have not caught up after this time")
	command.PreRunE = func(*cobra.Command, []string) error {
		if *within < time.Second {
			return exit.UsageErrorf("--within must be at least 1s")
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
search indexes refresh for that. It exits with 1 if a table has failed or is paused, or if a condition says that data is
missing or wrong, and with 6 if the time is up.`,
		Example: "  penstock pipeline wait shop --within 10m\n  penstock pipeline wait shop orders 'order_*' --target lake",
		Args:    cobra.MinimumNArgs(1),
	}
	within := addWithinFlag(command)
	targets := command.Flags().StringSlice("target", nil, "only for these targets")

	return s.forPipelines(command, func(ctx context.Context, args []string) error {
		goal := pipelineclient.NewCatchUpGoal()
		goal.Targets, goal.Tables = *targets, args[1:]
		status, err := s.waitFor(ctx, args[0], goal, time.Now().Add(*within))
		if err == nil || exit.CodeOf(err) == exit.TimedOut { // a loss counts more than the time
			err = errors.Join(s.CheckLosses(args[0], goal.Losses(status)), err)
		}
		if err != nil {
			return err
		}
		return s.PrintOutcomes(client.Outcome{Name: args[0], Result: "caught up"})
	})
}

// waitFor is like reach with a deadline.
func (s *session) waitFor(
	ctx context.Context, name string, goal *pipelineclient.CatchUpGoal, deadline time.Time,
) (status api.PipelineStatus, _ error) {
	ctx, cancel := context.WithDeadline(ctx, deadline)
	defer cancel()

	if _, err := s.Worker.Pipeline(ctx, name); err != nil { // a wrong address or login should not take until the deadline
		return status, err
	}
	goal.HasDeadline = true
	status, err := s.Reach(ctx, name, goal)
	switch {
	case status.State == api.PipelineCutOver:
		return status, exit.Errorf(exit.Refused, "pipeline %s was cut over, so it no longer reads its source", name)
	case err != nil && errors.Is(ctx.Err(), context.DeadlineExceeded):
		return status, goal.TimeoutError(name, status)
	}
	return status, err
}
