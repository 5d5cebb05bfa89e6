package copysync

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/penstockio/penstock/cmd/penstock/internal/client"
	"github.com/penstockio/penstock/cmd/penstock/internal/exit"
	"github.com/penstockio/penstock/cmd/penstock/internal/pipelineclient"
	"github.com/penstockio/penstock/internal/pipeline/features"
	"github.com/penstockio/penstock/internal/pipeline/spec/copies"
	"github.com/penstockio/penstock/internal/pipeline/spec/pollspec"
	"github.com/penstockio/penstock/rest/api"
)

// A copy is a pipeline in a temporary data directory, whose source reads each table once. The sink engine's copies.go describes
// its two steps in the targets. It ends with a cutover, which removes Penstock's own tables and columns from SQL targets.

type copyOptions struct {
	file          string
	replaces      bool
	isConsistent  bool
	skipsSnapshot bool
	targets       pipelineclient.TargetFlags

	format          string // of exported files
	escapesFormulas bool

	adding       addFlags
	reading      readFlags
	types        typesFlag
	targetSchema string
}

func (s *session) copyCommand() *cobra.Command {
	command := &cobra.Command{
		Use:   "copy {SOURCE TARGET... | -f FILE}",
		Short: "Copy tables once, between databases, files and lakes",
		Long: `Copies the tables of PostgreSQL, MySQL, MariaDB, SQLite, MongoDB or files, and exits. It only reads the source, and
keeps no data directory.

SOURCE and TARGET are URLs or paths, or - for standard input and output. A folder or a bucket gets one file for each
table. A file such as orders.parquet, orders.csv.gz or orders.jsonl takes one table, and shop.db is SQLite. A missing
password comes from PGPASSWORD, ~/.pgpass, MYSQL_PWD, ~/.my.cnf or a prompt.

It refuses tables and files that a target already has. With --replace, those keep their rows until all tables are loaded.
With --append or --upsert, the rows go into existing tables of a SQL database, in one transaction.`,
		Example: `  penstock copy postgres://app@db/shop ./export --tables 'orders,customer*'
  penstock copy mysql://app@db/shop orders.parquet --query 'SELECT * FROM orders WHERE total > 100'
  penstock copy postgres://app@db/shop s3://bucket/nightly --replace
  penstock copy postgres://app@db/shop - --tables orders --format csv
  penstock copy people.csv postgres://app@db/shop
  penstock copy today.csv postgres://app@db/shop --as orders --upsert
  penstock copy mongodb://db/shop shop.db`,
	}

	o := copyOptions{targets: pipelineclient.TargetFlags{Changes: pollspec.Poll, IsOfCopy: true}}
	flags := command.Flags()
	flags.StringVarP(&o.file, "file", "f", "", "pipeline `file` in YAML or JSON, or - for stdin")
	flags.BoolVar(&o.replaces, "replace", false, "replace the targets' existing tables and exported files, after all tables are loaded")
	flags.BoolVar(&o.isConsistent, "consistent", false, "read all tables over one connection, and refuse a source without snapshots")
	flags.BoolVar(&o.skipsSnapshot, "no-snapshot", false, "read MySQL or MariaDB at different moments, which is faster on a busy server")
	command.MarkFlagsMutuallyExclusive("consistent", "no-snapshot")
	flags.StringVar(&o.targets.Schema, "schema", "", "`rows`, or full for native types, defaults, indexes and constraints (default: rows)")
	flags.StringVar(&o.format, "format", "", "`format` of exported files: parquet, csv, tsv or jsonl, or compressed as in csv.gz "+
		"(default: as a file's name says, parquet in a folder, csv for -)")
	flags.BoolVar(&o.escapesFormulas, "escape-formulas", false, "put ' before cells of CSV that a spreadsheet would run as formulas")
	flags.String("data-dir", "", "`folder` in which the copy keeps its temporary files (default: $TMPDIR)")
	flags.StringVar(&o.targetSchema, "target-schema", "", "`schema` for the tables in the targets")
	flags.Var(&o.types, "types", "`types` of columns in the targets, as in 'zip=text,orders.total=decimal(12,2)'")
	o.adding.addTo(flags)
	o.reading.addTo(flags)
	o.targets.AddAllowReplacedTo(command)
	o.targets.Selection.AddTo(command)
	o.targets.Selection.AddTableTo(command)
	o.targets.Selection.AddColumnsTo(command)
	s.Server.AddFlags(command, false)
	command.SetFlagErrorFunc(adviseOnCopyFlag)

	return s.Local(command, func(ctx context.Context, args []string) error {
		run := &copyRun{session: s, options: o, report: newCopyReport(time.Now()), out: s.Stdout}
		defer run.removeFolders()
		if len(args) > 1 && slices.Contains(args[1:], "-") {
			s.Stdout = s.Stderr
		}

		err := run.nameStdin(run.prepareAndCopy(ctx, command, args))
		switch {
		case err == nil:
		case exit.CodeOf(err) == exit.Usage:
			run.failure = failedUsage
		case ctx.Err() != nil && run.failure != failedCommit:
			run.failure = failedInterrupted
			err = exit.Errorf(exit.Finding, "the copy was interrupted: run it again, which also removes its remains")
		default:
			err = exit.Errorf(exit.Finding, "%w", err)
		}
		return errors.Join(err, run.printReport(err))
	})
}

// copyRun is one run of penstock copy.
type copyRun struct {
	*session
	options copyOptions
	report  *copyReport
	failure failureKind // that an error would be of now

	folder    string // for temporary files
	stdinFile string // in it; empty unless the source is standard input
	removals  []func()
	exports   map[string]export // by target
	out       io.Writer         // standard output; if that gets rows, the session prints to standard error

	// These are for copyguess.go.
	guess           copies.Guess
	hasLoadedBefore bool // in the first of two attempts
}

func (r *copyRun) removeFolders() {
	for _, remove := range r.removals {
		remove()
	}
}

func (r *copyRun) prepareAndCopy(ctx context.Context, command *cobra.Command, args []string) error {
	parent := command.Flag("data-dir").Value.String()
	if err := client.RefuseStoreURL(parent); err != nil {
		return err
	}
	dataDir, remove, err := client.MakeTemporaryFolder(parent, "penstock-copy-*")
	if err != nil {
		return fmt.Errorf("making a temporary folder: %w", err)
	}
	r.folder, r.removals = filepath.Dir(dataDir), append(r.removals, remove)
	_ = command.Flags().Set("data-dir", dataDir) // it takes any text

	if args, err = r.prepareSource(ctx, args); err != nil {
		return err
	}
	if len(args) > 0 && command.Flags().Changed("table") {
		r.options.targets.Selection = r.options.targets.Selection.WithTableAsName(args[0])
	}

	file, err := r.PipelineToSync(ctx, r.options.file, args, r.options.targets)
	if err == nil {
		r.options.types.applyTo(file)
		err = r.options.checkAdding(file)
	}
	if err == nil {
		err = r.prepareExports(file)
	}
	if err == nil {
		file, err = r.applyFlags(file)
	}
	if err != nil {
		return err
	}
	file, warnings, err := r.options.asCopy(file)
	if err != nil {
		return err
	}
	r.NoteOnce(warnings)

	if err := r.attemptCopy(ctx, command, file); err != nil {
		return err
	}
	r.noteEmptyRows()
	return r.printRows(ctx)
}

func (r *copyRun) copyWithServer(ctx context.Context, command *cobra.Command, file api.Pipeline) error {
	server, err := r.Server.Prepare(command, false)
	if err != nil {
		return err
	}
	server.Expect(file)
	return r.WithServer(ctx, server, func(ctx context.Context) error { return r.copy(ctx, file) })
}

// asCopy returns the pipeline for the first step of a copy. It leaves out the keys that are only about later changes, with
// a warning for each.
func (o copyOptions) asCopy(p api.Pipeline) (_ api.Pipeline, warnings []string, _ error) {
	p.Copy = api.PipelineCopy{Step: copies.Loads, IsConsistent: o.isConsistent, SkipsSnapshot: o.skipsSnapshot, Replaces: o.replaces}
	resolved := features.ResolveFile(p)
	if err := resolved.Check(); err != nil {
		return p, nil, exit.UsageErrorf("%v", err)
	}

	p.Verify, p.SchemaChanges, p.Targets = api.VerifySchedule{}, "", maps.Clone(p.Targets)
	for name, target := range p.Targets {
		isExport := target.Config[copies.ExportKey] != ""
		isTarget := func(s *features.Part) bool {
			return target.SSH == s.Source.SSH && isSameDatabase(s.Source.URL, target.URL)
		}
		if o.replaces && !isExport && slices.ContainsFunc(resolved.Sources, isTarget) {
			return p, nil, exit.UsageErrorf("target %s is the source's own database, whose tables --replace would overwrite; "+
				"choose another target", name)
		}
		target.Adopt = nil
		p.Targets[name] = target
	}

	if o.replaces {
		p = pipelineclient.WithAdoption(p)
	}
	return p, resolved.Warnings().Texts(), nil
}

const loadHasFailed = "the copy has failed, and the tables that the targets had are as they were"

// check makes the plan of a copy, and returns an error unless all its tables can be copied.
func (r *copyRun) check(ctx context.Context, file *api.Pipeline) error {
	plan, err := r.plan(ctx, file)
	if err != nil {
		return err
	}
	err = cmp.Or(r.options.targets.Selection.CheckPatterns(plan), r.options.types.check(plan), r.checkSingleFiles(*file, plan))
	if err != nil {
		r.failure = failedSelection
		return err
	}
	if problems := append(obstaclesOfCopy(plan), ownTables(*file, plan)...); len(problems) > 0 {
		r.failure = failureOfPlan(plan)
		if r.hasLoadedBefore && len(r.exports) < len(file.Targets) { // a database has the tables of the first attempt
			return fmt.Errorf("%s:\n%s", loadHasFailed, listProblems(problems))
		}
		return fmt.Errorf("nothing was copied:\n%s", listProblems(problems))
	}

	for _, w := range plan.Warnings {
		if _, isOfTarget := file.Targets[w.Subject]; isOfTarget { // the source's come with its status
			r.NoteOnce([]string{w.Subject + ": " + w.Message})
		}
	}
	return nil
}

func (r *copyRun) copy(ctx context.Context, file api.Pipeline) error {
	file = r.WithPasswords(ctx, file)
	switch err := r.check(ctx, &file); {
	case err != nil && r.hasGuessed() && r.failure != failedLogin:
		return errMayBeWrongGuess
	case err != nil:
		return err
	case !r.hasGuessed():
		r.ReleaseWarnings()
	}

	r.failure = failedLoad
	if r.options.adding.mode() != "" {
		return r.addRows(ctx, file)
	}
	if err := r.runCopyStep(ctx, file, r.Stderr); err != nil {
		return fmt.Errorf("%s:\n%w", loadHasFailed, err)
	}

	r.failure, file.Copy.Step = failedSwap, copies.Finishes
	if err := r.runCopyStep(ctx, file, io.Discard); err != nil {
		return fmt.Errorf("all tables were loaded, but only some may be in place. Run the copy again with --replace:\n%w", err)
	}
	if _, err := r.handCopyOver(ctx, file.Name, 0); err != nil {
		return fmt.Errorf("the tables are copied, but the last step has failed, and they may still have Penstock's state: %w", err)
	}
	return nil
}

// obstaclesOfCopy returns what would keep a copy from being complete.
func obstaclesOfCopy(plan api.PipelinePlan) (problems []string) {
	for _, p := range plan.Problems {
		problems = append(problems, strings.TrimPrefix(p.Subject+": "+p.Message, ": "))
	}
	for _, t := range plan.Tables {
		if t.Problem != "" {
			problems = append(problems, t.Problem)
			continue
		}
		for _, name := range slices.Sorted(maps.Keys(t.Targets)) {
			if planned := t.Targets[name]; planned.Action == api.PlanPause {
				problems = append(problems, name+": "+planned.Cause)
			}
		}
	}

	if len(problems) == 0 && len(plan.Tables) == 0 {
		return append([]string{"the source has no table that the user can see and that is selected"}, pipelineclient.DescribeLeftOut(plan)...)
	}
	return problems
}

func listProblems(problems []string) string {
	const maxListed = 20
	problems = slices.Compact(problems)
	if more := len(problems) - maxListed; more > 0 {
		problems = append(problems[:maxListed], fmt.Sprintf("and %d more", more))
	}
	return strings.Join(problems, "\n")
}

// runCopyStep applies the pipeline of a step, and waits until all tables have done that, or one can't.
func (r *copyRun) runCopyStep(ctx context.Context, file api.Pipeline, progress io.Writer) error {
	result, err := r.Worker.ApplyPipeline(ctx, file)
	if err != nil {
		return err
	}
	r.NoteOnce(result.Warnings)

	var problems []string
	goal, shown := pipelineclient.NewCatchUpGoal(), pipelineclient.NewProgress(progress, &r.Causes)
	shown.IsOfCopy, shown.Hides = true, r.mayShowWrongGuess
	if progress == io.Discard {
		shown.Warnings = r.Stderr
	}
	_, err = r.FollowWith(ctx, file.Name, shown, func(status api.PipelineStatus) (isOver bool, _ error) {
		if r.report.note(status, time.Now()); r.mayShowWrongGuess(status) {
			return true, errMayBeWrongGuess
		}
		if goal.Barrier == 0 && status.Source.HasListed {
			info, err := r.Worker.SendBarrier(ctx, file.Name)
			goal.Barrier = info.Barrier
			return false, err
		}

		isOver, problems = goal.Check(status, time.Now())
		problems = append(problems, pipelineclient.DescribeLosses(status.Losses())...)
		for _, t := range status.Tables { // another attempt would only meet the same snapshot
			if t.Source != nil && t.Source.State == api.TableFailed {
				problems = append(problems, t.Source.Cause)
			}
		}
		isOutdated := func(target api.PipelineConnector) bool { return !target.HasListed }
		return len(problems) > 0 || isOver && !slices.ContainsFunc(status.Targets, isOutdated), nil
	})
	if err == nil && len(problems) > 0 {
		err = errors.New(listProblems(problems))
	}
	if !errors.Is(err, errMayBeWrongGuess) {
		r.endGuess()
	}
	return err
}

// handCopyOver ends a copy. See [api.CutoverRequest] for stagedTables.
func (s *session) handCopyOver(ctx context.Context, name string, stagedTables int) (api.Cutover, error) {
	report, err := s.Worker.StartCutover(ctx, name, api.CutoverRequest{AllowsMissing: true, StagedTables: stagedTables})
	if err == nil {
		report, err = s.AwaitCutover(ctx, report)
	}
	if s.NoteOnce(report.Missing); err == nil && report.State != api.CutoverDone {
		err = errors.New(report.Problem)
	}
	return report, err
}
