package pipelines

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"strings"

	"github.com/spf13/cobra"

	"github.com/penstockio/penstock/cmd/penstock/internal/client"
	"github.com/penstockio/penstock/cmd/penstock/internal/exit"
	"github.com/penstockio/penstock/cmd/penstock/internal/pipelineclient"
	"github.com/penstockio/penstock/rest/api"
)

func (s *session) pipelineCommand() *cobra.Command {
	command := client.ParentCommand("pipeline", "Keep the tables of targets equal to those of a database, on a server",
		s.pipelineApplyCommand(),
		s.pipelinePreviewCommand(),
		s.forPipelines(&cobra.Command{Use: "list", Short: "List the pipelines", Args: cobra.NoArgs}, s.listPipelines),
		s.pipelineStatusCommand(),
		s.forPipelines(&cobra.Command{Use: "pause NAME", Short: "Pause a pipeline", Args: cobra.ExactArgs(1)},
			func(ctx context.Context, args []string) error {
				return s.printPipelineResult(s.Worker.PausePipeline(ctx, args[0]))
			}),
		s.pipelineResumeCommand(),
		s.pipelineApproveCommand(),
		s.pipelineResyncCommand(),
		s.pipelineAcknowledgeCommand(),
		s.pipelineVerifyCommand(),
		s.pipelineWaitCommand(),
		s.pipelineTagCommand(),
		s.pipelineForgetCommand(),
		s.pipelineVersionsCommand(),
		s.pipelineCutoverCommand(),
		s.pipelineDeleteCommand(),
	)

	command.Long = `With --data-dir these commands use the socket of the penstock sync or the server that runs there.
If none does, they start one for their own time. Then apply, status, resume, resync, acknowledge, verify, wait, tag and
forget let the pipeline catch up, as penstock sync --once does.`
	return command
}

func (s *session) printPipelineResult(result api.PipelineResult, err error) error {
	if err != nil {
		return err
	}
	s.NoteOnce(result.Warnings)
	return s.PrintOutcomes(client.Outcome{Name: result.Name, Result: result.Result})
}

// catchUpIfOwn lets a pipeline catch up if this command has started its server, which would otherwise end before it has done
// anything.
func (s *session) catchUpIfOwn(ctx context.Context, name string) error {
	if s.OwnServer == nil || s.OwnServer.IsCopy {
		return nil
	}
	_, err := s.CatchUp(ctx, name)
	return err
}

// learnTables is catchUpIfOwn for a command that needs the states of the tables, whatever they are.
func (s *session) learnTables(ctx context.Context, name string) error {
	if err := s.catchUpIfOwn(ctx, name); !errors.Is(err, pipelineclient.ErrNotCaughtUp) {
		return err
	}
	return nil
}

func (s *session) pipelineApplyCommand() *cobra.Command {
	command := &cobra.Command{
		Use:   "apply -f FILE",
		Short: "Create or change a pipeline",
		Long: `Checks the source and the targets, and creates or changes a pipeline.
The server resolves the references in the file.`,
		Example: "  penstock pipeline apply -f shop.yaml",
		Args:    cobra.NoArgs,
	}
	path := command.Flags().StringP("file", "f", "", "pipeline `file` in YAML or JSON, or - for stdin")
	_ = command.MarkFlagRequired("file") // it exists

	return s.forPipelines(command, func(ctx context.Context, _ []string) error {
		file, err := s.readPipeline(ctx, *path)
		if err != nil {
			return err
		}
		if err := s.printPipelineResult(s.Worker.ApplyPipeline(ctx, file)); err != nil {
			return err
		}

		if s.OwnServer != nil {
			if status, err := s.Worker.PipelineStatus(ctx, file.Name); err != nil || status.IsPaused { // a user wants it to wait
				return err
			}
		}
		return s.catchUpIfOwn(ctx, file.Name)
	})
}

func (s *session) pipelinePreviewCommand() *cobra.Command {
	command := &cobra.Command{
		Use:   "preview -f FILE",
		Short: "Show the first joined documents of a pipeline file, and write nothing",
		Long: `Reads the first documents of each kind from the source, after the rules, and prints them as JSON.
It stores nothing, and does not connect to the targets.`,
		Example: "  penstock pipeline preview -f shop.yaml --data-dir ./state",
		Args:    cobra.NoArgs,
	}
	path := command.Flags().StringP("file", "f", "", "pipeline `file` in YAML or JSON, or - for stdin")
	count := command.Flags().Int("count", 1, "documents of each kind")
	_ = command.MarkFlagRequired("file") // it exists

	return s.forPipelines(command, func(ctx context.Context, _ []string) error {
		file, err := s.readPipeline(ctx, *path)
		if err != nil {
			return err
		}
		preview, err := s.Worker.PreviewPipeline(ctx, file, *count)
		if err != nil {
			return err
		}
		s.NoteOnce(preview.Warnings)
		if s.Format == client.JSONFormat || s.Format == client.YAMLFormat {
			return s.Print(preview, nil)
		}
		return s.PrintText(samplesText(preview))
	})
}

func samplesText(preview api.PipelinePreview) string {
	var text bytes.Buffer
	for _, sample := range preview.Samples {
		fmt.Fprintf(&text, "# %s\n", sample.Name)
		if len(sample.Documents) == 0 {
			text.WriteString("The first rows of its root lead to no document.\n")
		}
		for _, document := range sample.Documents {
			_ = json.Indent(&text, document, "", "  ") // it has been decoded
			text.WriteByte('\n')
		}
	}
	return text.String()
}

func (s *session) listPipelines(ctx context.Context, _ []string) error {
	statuses, err := s.Worker.Pipelines(ctx)
	if err != nil {
		return err
	}
	return s.Print(statuses, pipelineclient.PipelinesTable(statuses...))
}

func (s *session) pipelineStatusCommand() *cobra.Command {
	command := &cobra.Command{
		Use:   "status [NAME]",
		Short: "Show the state and the lag of each table",
		Long: `Shows the state of each table, and its lag: the age of the oldest change that the target lacks.
Tables with problems come first. Of a long list, the tables that need no attention are only counted.
The name may be left out if there is only one pipeline.`,
		Args: cobra.MaximumNArgs(1),
	}
	checks := command.Flags().Bool("check", false,
		"exit with 1 if a table is paused or failed, data is missing or wrong, a server does not respond, or a target is five minutes behind")
	listsAll := command.Flags().Bool("all", false, "list every table, also of a long list")

	return s.forPipelines(command, func(ctx context.Context, args []string) error {
		if *checks {
			if err := s.checkRuns(ctx); err != nil {
				return err
			}
		}

		limit := maxListedTables
		if *listsAll {
			limit = math.MaxInt
		}
		statuses, err := s.showPipelines(ctx, args, limit)
		if err != nil || !*checks {
			return err
		}

		var problems []string
		for _, status := range statuses {
			for _, problem := range status.Problems {
				problems = append(problems, "pipeline "+status.Name+": "+problem)
			}
		}
		if len(problems) > 0 {
			return exit.Errorf(exit.Finding, "%s", strings.Join(problems, "\n"))
		}
		return nil
	})
}

// checkRuns returns an error if the only server in the data directory is this command's own. Catching up would hide just that.
func (s *session) checkRuns(ctx context.Context) error {
	if s.OwnServer == nil {
		return nil
	}
	if store := s.OwnServer.Store; store != nil {
		if run, err := store.LiveRun(ctx); run != "" || err != nil {
			return err
		}
	}
	return exit.Errorf(exit.Finding, "Penstock does not run in this data directory, so its targets get no changes. Start penstock sync")
}

// showPipelines prints the tables of a pipeline, or a list if there is none or several, and returns what it has printed.
// See tablesTable for the limit.
func (s *session) showPipelines(ctx context.Context, args []string, limit int) ([]api.PipelineStatus, error) {
	if len(args) == 0 {
		all, err := s.Worker.Pipelines(ctx)
		if err != nil {
			return nil, err
		}
		if len(all) != 1 {
			return all, s.Print(all, pipelineclient.PipelinesTable(all...))
		}
		args = []string{all[0].Name}
	}

	if err := s.learnTables(ctx, args[0]); err != nil {
		return nil, err
	}
	status, err := s.Worker.PipelineStatus(ctx, args[0])
	if err != nil {
		return nil, err
	}
	if s.OwnServer != nil && s.OwnServer.IsCopy {
		s.Notef("The tables are shown as the last run has reported them. The source may have changed since.")
	}
	if s.Format == client.NameFormat {
		return []api.PipelineStatus{status}, s.Print(status, namesTable(status))
	}
	return []api.PipelineStatus{status}, s.Print(status, tablesTable(status, limit))
}

func (s *session) pipelineResumeCommand() *cobra.Command {
	command := &cobra.Command{
		Use:   "resume NAME [TABLE...]",
		Short: "Resume a pipeline or its paused tables, and approve their schema changes",
		Long: `Resumes a paused pipeline, and the paused tables that are named. That approves their schema changes,
and ends their pauses in the source. Without tables it resumes all, unless the pipeline itself was paused: then only
that pause ends. It approves no waiting column.`,
		Example: "  penstock pipeline resume shop\n  penstock pipeline resume shop orders",
		Args:    cobra.MinimumNArgs(1),
	}
	var request api.PipelineRequest
	command.Flags().StringSliceVar(&request.Targets, "target", nil, "approve changes only in these targets")
	command.Flags().BoolVar(&request.AcceptsReplacedSource, "accept-replaced-source", false,
		"go on with a source that looks restored or replaced, and replace the tables of all targets by its own")
	command.Flags().BoolVar(&request.AcceptsRestoredRules, "accept-restored-rules", false,
		"go on with the rules of a restored backup, instead of applying the present file first")
	command.Flags().BoolVar(&request.Adopts, "adopt", false, "only take back the tables that another pipeline has adopted")

	return s.forPipelines(command, func(ctx context.Context, args []string) error {
		request.Tables = args[1:]
		return s.changeTables(ctx, args[0], request, s.Worker.ResumePipeline)
	})
}

func (s *session) pipelineApproveCommand() *cobra.Command {
	command := &cobra.Command{
		Use:   "approve NAME TABLE COLUMN...",
		Short: "Let the targets get columns that wait for an approval",
		Long: `A column waits if it may have the values of a masked or excluded one. Check that it has none, and then approve it.
Its table is resynced. TABLE may be a pattern.`,
		Example: "  penstock pipeline approve shop customers nickname\n  penstock pipeline approve shop '*' name",
		Args:    cobra.MinimumNArgs(3),
	}
	return s.forPipelines(command, func(ctx context.Context, args []string) error {
		return s.changeTables(ctx, args[0], api.PipelineRequest{Tables: args[1:2], Columns: args[2:]}, s.Worker.ApproveColumns)
	})
}

func (s *session) pipelineResyncCommand() *cobra.Command {
	command := &cobra.Command{
		Use:     "resync NAME [TABLE...]",
		Short:   "Load all rows of some tables again",
		Example: "  penstock pipeline resync shop orders --target lake",
		Args:    cobra.MinimumNArgs(1),
	}
	var request api.PipelineRequest
	command.Flags().StringSliceVar(&request.Targets, "target", nil, "only in these targets")
	command.Flags().BoolVar(&request.Compares, "compare", false, "compare the tables where that is possible, and only write the rows that differ")
	command.Flags().BoolVar(&request.SkipsWaiting, "skip-waiting", false,
		"give up the changes that wait for these tables, which leaves a gap in a history; without tables, for those that are paused or failed")

	return s.forPipelines(command, func(ctx context.Context, args []string) error {
		request.Tables = args[1:]
		return s.changeTables(ctx, args[0], request, s.Worker.ResyncPipeline)
	})
}

func (s *session) changeTables(
	ctx context.Context, name string, request api.PipelineRequest,
	change func(context.Context, string, api.PipelineRequest) (api.PipelineResult, error),
) error {
	if err := s.learnTables(ctx, name); err != nil {
		return err
	}
	if err := s.printPipelineResult(change(ctx, name, request)); err != nil {
		return err
	}
	return s.catchUpIfOwn(ctx, name)
}

func (s *session) pipelineDeleteCommand() *cobra.Command {
	command := &cobra.Command{
		Use:   "delete NAME",
		Short: "Delete a pipeline with its connectors, offsets, topics and replication slot; the tables of its targets stay",
		Args:  cobra.ExactArgs(1),
	}
	var request api.PipelineRequest
	command.Flags().BoolVar(&request.IsForced, "force", false,
		"even if the source's password is missing, so that its replication slot stays")
	s.AddYesFlag(command)

	return s.forPipelines(command, func(ctx context.Context, args []string) error {
		if _, err := s.Worker.Pipeline(ctx, args[0]); err != nil {
			return err
		}
		if err := s.Confirm(ctx, "delete pipeline "+args[0]+", after which its targets no longer follow the source"); err != nil {
			return err
		}
		if err := s.printPipelineResult(s.Worker.DeletePipeline(ctx, args[0], request)); err != nil {
			return err
		}
		s.TidyAfterDeletion(ctx)
		return nil
	})
}

func (s *session) readPipeline(ctx context.Context, path string) (api.Pipeline, error) {
	return s.ReadPipelineWith(ctx, path, func(p api.Pipeline) (api.Pipeline, error) { return p, nil })
}
