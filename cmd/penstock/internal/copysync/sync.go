package copysync

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/penstockio/penstock/cmd/penstock/internal/client"
	"github.com/penstockio/penstock/cmd/penstock/internal/exit"
	"github.com/penstockio/penstock/cmd/penstock/internal/pipelineclient"
	"github.com/penstockio/penstock/internal/pipeline/features"
	"github.com/penstockio/penstock/internal/pipeline/pipelinefile"
	"github.com/penstockio/penstock/internal/pipeline/spec/pollspec"
	"github.com/penstockio/penstock/internal/wait"
	"github.com/penstockio/penstock/rest/api"
)

// cutoverGrace is how long sync keeps its server after a cutover, so that the command which has asked for that gets its report.
const cutoverGrace = 3 * time.Second

type syncOptions struct {
	file     string
	stored   string // the name of a pipeline in the data directory
	isOnce   bool
	isToShow bool
	adopts   bool
	targets  pipelineclient.TargetFlags
}

func (s *session) syncCommand() *cobra.Command {
	command := &cobra.Command{
		Use:   "sync {SOURCE TARGET... | -f FILE}",
		Short: "Keep the tables of targets equal to those of a database",
		Long: `Runs a server with one pipeline in the foreground. It checks the source, loads all tables, and follows
their changes. Run again with the same data directory, it resumes. A part of a URL may be ${env:VARIABLE} or
${file:PATH:KEY}.

With --once it opens no TCP port, and exits 0 when every target has all that was committed before it started. It exits 1 if a
table has failed or is paused, after it has finished the others, or if a server is unreachable for 60 s.`,
		Example: `  penstock sync 'mysql://cdc:${env:DB_PASSWORD}@db:3306/shop' iceberg:///var/lake --data-dir ./state
  penstock sync -f shop.yaml --data-dir ./state --once`,
	}

	var o syncOptions
	flags := command.Flags()
	flags.StringVarP(&o.file, "file", "f", "", "pipeline `file` in YAML or JSON, or - for stdin")
	flags.StringVar(&o.stored, "pipeline", "", "run the pipeline with this `name` as the data directory has it, in the place of URLs or a file")
	flags.BoolVar(&o.isOnce, "once", false, "end when the targets have caught up")
	flags.BoolVar(&o.isToShow, "print", false, "print the pipeline file, with references in place of passwords, and end")
	flags.BoolVar(&o.adopts, "adopt", false, "take over the targets' existing tables and replace their rows, as after a lost data directory")
	flags.String("data-dir", "", "`folder` for the pipeline's state, or the URL of an object store "+
		"(default: $"+client.DataDirVariable+" or ./"+client.DefaultDataDir+")")
	o.targets.AddTo(command)
	o.targets.AddAllowReplacedTo(command)
	o.targets.Selection.AddTo(command)
	o.targets.Selection.AddColumnsTo(command)
	s.Server.AddFlags(command, true)

	return s.Local(command, func(ctx context.Context, args []string) error {
		file, err := s.fileOrName(ctx, o, args)
		if err != nil {
			return err
		}
		if o.adopts {
			file = pipelineclient.WithAdoption(file)
		}
		if o.isToShow {
			if err := o.targets.Selection.CheckQuery(file); err != nil {
				return err
			}
			return s.printPipelineFile(file)
		}

		server, err := s.Server.Prepare(command, !o.isOnce)
		if err == nil {
			server.Expect(file)
			err = s.WithServer(ctx, server, func(ctx context.Context) error { return s.sync(ctx, server, file, o) })
		}
		switch isInterrupted := errors.Is(err, context.Canceled) && ctx.Err() != nil; {
		case err == nil || isInterrupted && !o.isOnce:
			return nil
		case exit.CodeOf(err) == exit.Usage:
			return err
		case isInterrupted:
			return exit.Errorf(exit.Finding, "it was interrupted before the targets had caught up: run it again to resume")
		}
		return exit.Errorf(exit.Finding, "%w", err)
	})
}

// fileOrName returns the pipeline that sync is to run. With --pipeline, it has only a name.
func (s *session) fileOrName(ctx context.Context, o syncOptions, urls []string) (api.Pipeline, error) {
	if o.stored == "" {
		return s.PipelineToSync(ctx, o.file, urls, o.targets)
	}
	if len(urls) > 0 || o != (syncOptions{stored: o.stored, isOnce: o.isOnce}) {
		return api.Pipeline{}, exit.UsageErrorf("--pipeline runs a pipeline as it is stored: leave out the URLs, the file and the flags that change it")
	}
	return api.Pipeline{Name: o.stored}, nil
}

func (s *session) printPipelineFile(p api.Pipeline) error {
	p, variables := pipelinefile.WithVariables(p)
	if len(variables) > 0 {
		s.Notef("The file has no passwords. To use it, set these variables: %s", strings.Join(variables, ", "))
	}
	if s.Format == client.TableFormat {
		s.Format = client.YAMLFormat
	}
	return s.Print(p, &client.Table{Rows: [][]string{{p.Name}}})
}

// sync applies a pipeline to the server of this process, and shows how it gets on.
func (s *session) sync(ctx context.Context, server pipelineclient.PreparedServer, file api.Pipeline, o syncOptions) error {
	if err := features.ResolveFile(file).Require(features.Once); o.isOnce && err != nil {
		return exit.UsageErrorf("%v", err)
	}

	file, err := s.applyToSync(ctx, file, o, server.DataDir)
	if err != nil {
		return err
	}

	var status api.PipelineStatus
	if o.isOnce {
		if status, err = s.CatchUp(ctx, file.Name); err == nil {
			err = errors.Join(s.ExpireIfDue(ctx, file), s.CheckLosses(file.Name, status.Losses()), pipelineclient.CheckVerified(status))
		}
	} else {
		if server.RESTAddress != "" {
			s.Notef("The console and the REST API are at %s.", server.RESTAddress)
		}
		shown := pipelineclient.NewProgress(s.Stderr, &s.Causes)
		shown.IsEndless = true
		status, err = s.FollowWith(ctx, file.Name, shown, func(now api.PipelineStatus) (bool, error) {
			return now.State == api.PipelineCutOver && len(now.Problems) == 0, nil
		})
		if status.State == api.PipelineCutOver && err == nil {
			s.Notef("Pipeline %s was cut over.", file.Name)
			wait.Sleep(ctx, cutoverGrace)
			return nil
		}
		if exit.CodeOf(err) == exit.NotFound {
			s.Notef("Pipeline %s was deleted.", file.Name)
			s.TidyAfterDeletion(ctx)
			return nil
		}
	}

	if o.isOnce && err == nil && s.Format == client.TableFormat {
		counts := cmp.Or(pipelineclient.DescribeCounts(status), "there are no tables")
		err = s.PrintText(fmt.Sprintf("Pipeline %s has caught up: %s.\n", file.Name, counts))
	} else if o.isOnce && s.Format != client.TableFormat && status.Name != "" {
		err = errors.Join(err, s.Print(status, pipelineclient.PipelinesTable(status)))
	}

	for _, c := range status.Source.Conditions {
		if c.Code == pollspec.CodeDeletesUnchecked && o.isOnce {
			s.Notef("Note: %s.", c.Message)
		}
	}
	for _, r := range status.Resources {
		s.Notef("The %s %s stays in the source, which keeps its changes for the next run. To drop it: "+
			"penstock pipeline delete %s --data-dir %s --yes", r.Kind, r.Name, file.Name, pipelineclient.ShellQuoted(server.DataDir))
	}
	return err
}

// applyToSync stores a pipeline, and returns it as it is stored.
func (s *session) applyToSync(ctx context.Context, file api.Pipeline, o syncOptions, dataDir string) (api.Pipeline, error) {
	if o.stored != "" {
		if err := s.RequirePasswords(ctx); err != nil {
			return file, err
		}
		return s.Worker.Pipeline(ctx, o.stored)
	}

	file, err := s.AdjustToStored(ctx, file, pipelineclient.Origin{IsURLs: o.file == "", Chosen: o.targets.Selection}, dataDir)
	if err != nil {
		return file, err
	}
	if o.adopts { // the targets may have other names now
		file = pipelineclient.WithAdoption(file)
	}
	result, err := s.applyChecked(ctx, file, o.targets.Selection)
	if err != nil {
		return file, err
	}
	s.NoteOnce(result.Warnings)
	if o.adopts {
		if err := s.TakeTablesBack(ctx, result); err != nil {
			return file, err
		}
	}
	return file, nil
}

// applyChecked applies a pipeline with the passwords of the databases' clients. It makes a plan, which takes time, only to check
// new patterns or after a refused login.
func (s *session) applyChecked(ctx context.Context, file api.Pipeline, chosen pipelineclient.Selection) (none api.PipelineResult, _ error) {
	if err := chosen.CheckQuery(file); err != nil {
		return none, err
	}
	file = s.WithPasswords(ctx, file)
	if _, err := s.RestorePasswords(ctx); err != nil {
		return none, err
	}

	stored, _ := s.Worker.Pipeline(ctx, file.Name) // it may be new
	if chosen.Tables+chosen.Excluded == "" || pipelineclient.HasSameTables(file, stored) {
		result, err := s.Worker.ApplyPipeline(ctx, file)
		if err == nil || len(pipelineclient.LoginsOf(file)) == 0 || !pipelineclient.RefusedPassword.MatchString(err.Error()) {
			return result, err
		}
	}

	plan, err := s.PlanWithLogins(ctx, &file)
	if err := cmp.Or(err, chosen.CheckPatterns(plan)); err != nil {
		return none, err
	}
	if pipelineclient.HasRefusedLogin(plan) {
		return none, errors.New(listProblems(pipelineclient.DescribeProblems(plan, file)))
	}
	return s.Worker.ApplyPipeline(ctx, file)
}
