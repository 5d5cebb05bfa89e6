package pipelines

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/penstockio/penstock/cmd/penstock/internal/client"
	"github.com/penstockio/penstock/cmd/penstock/internal/exit"
	"github.com/penstockio/penstock/cmd/penstock/internal/pipelineclient"
	"github.com/penstockio/penstock/rest/api"
)

func (s *session) pipelineTagCommand() *cobra.Command {
	command := &cobra.Command{
		Use:   "tag NAME TAG",
		Short: "Tag one moment of the source in all Iceberg tables",
		Long: `Makes all Iceberg tables commit at one point between two transactions of the source, and gives those snapshots a tag.
A query that joins them sees a state that the source had. Then it waits for the other targets, as penstock pipeline wait does.`,
		Example: "  penstock pipeline tag shop 2027-01-31 --keep 30d\n  penstock pipeline tag shop 2027-01-31 --remove",
		Args:    cobra.ExactArgs(2),
	}
	var request api.TagRequest
	within := addWithinFlag(command)
	command.Flags().StringVar(&request.Keep, "keep", "7d", "`time` after which table maintenance removes the tag")
	command.Flags().BoolVar(&request.Removes, "remove", false, "remove the tag from all tables")
	command.MarkFlagsMutuallyExclusive("keep", "remove")

	return s.forPipelines(command, func(ctx context.Context, args []string) error {
		request.Tag = args[1]
		return s.tag(ctx, args[0], request, time.Now().Add(*within))
	})
}

func (s *session) tag(ctx context.Context, name string, request api.TagRequest, deadline time.Time) error {
	if err := s.learnTablesUntil(ctx, name, deadline); err != nil {
		return err
	}
	job, err := s.RunJob(ctx, deadline, func() (api.PipelineJob, error) {
		request.Within = timeUntil(deadline)
		return s.Worker.TagPipeline(ctx, name, request)
	})
	if err != nil {
		return err
	}
	if err := pipelineclient.ErrorOfJob(job, "tag "+request.Tag); err != nil {
		return err
	}
	if err := s.Print(job, tagTable(job.Tag, request)); err != nil || request.Removes {
		return err
	}
	if err := s.checkAfterTag(ctx, name, job.Tag.Untagged, deadline); err != nil {
		return fmt.Errorf("the tag is complete, but %w", err)
	}
	return nil
}

// checkAfterTag waits for the targets that have got no tag. It returns an error if the pipeline has missing or wrong data.
func (s *session) checkAfterTag(ctx context.Context, name string, untagged []string, deadline time.Time) error {
	var waitErr error
	if len(untagged) > 0 {
		others := pipelineclient.NewCatchUpGoal()
		others.Targets = untagged
		if _, waitErr = s.waitFor(ctx, name, others, deadline); waitErr != nil && exit.CodeOf(waitErr) != exit.TimedOut {
			return waitErr
		}
	}

	status, err := s.Worker.PipelineStatus(ctx, name)
	return errors.Join(s.CheckLosses(name, status.Losses()), waitErr, err) // a loss counts more than the time
}

func tagTable(report api.TagReport, request api.TagRequest) *client.Table {
	result := "tagged for " + request.Keep
	if request.Removes {
		result = "tag removed"
	}

	t := client.NewTable("TARGET", "TABLES", "RESULT")
	for _, target := range slices.Sorted(maps.Keys(report.Tables)) {
		t.Add(target, fmt.Sprint(report.Tables[target]), result)
	}
	for _, target := range report.Untagged {
		t.Add(target, "0", "this kind of target has no tags")
	}
	for _, tables := range report.Inconsistent {
		t.Footer += "Not consistent with the other tables: " + tables + ".\n"
	}
	for _, warning := range report.Warnings {
		t.Footer += "Warning for " + warning + ".\n"
	}
	return t
}
