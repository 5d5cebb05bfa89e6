package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/dustin/go-humanize/english"
	"github.com/spf13/cobra"

	"github.com/penstockio/penstock/internal/pollspec"
	"github.com/penstockio/penstock/rest/api"
)

// A copy is a pipeline in a temporary data directory, whose source reads each table once. The sink engine's copies.go describes
// its two steps in the targets. It ends with a cutover, which removes Penstock's own tables and columns from SQL targets.

type copyOptions struct {
	file         string
	replaces     bool
	isConsistent bool
	targets      targetFlags
}

func (s *session) copyCommand() *cobra.Command {
	command := &cobra.Command{
		Use:   "copy {SOURCE TARGET... | -f FILE}",
		Short: "Copy the tables of a database once",
		Long: `Copies the tables and views of PostgreSQL, MySQL, MariaDB or SQLite, and exits. It needs only SELECT, creates nothing
in the source, and keeps no data directory. It takes the URLs or the file of penstock sync.

It refuses tables that a target already has. With --replace, those keep their rows until all tables are loaded.`,
		Example: `  penstock copy postgres://reader@replica/shop iceberg:///var/lake
  penstock copy mysql://reader@replica/shop sqlite:///tmp/shop.db --replace --consistent`,
	}

	var o copyOptions
	flags := command.Flags()
	flags.StringVarP(&o.file, "file", "f", "", "pipeline `file` in YAML or JSON, or - for stdin")
	flags.BoolVar(&o.replaces, "replace", false, "replace the targets' existing tables, after all tables are loaded")
	flags.BoolVar(&o.isConsistent, "consistent", false, "read all tables with one reader; only MySQL and MariaDB need it for one snapshot")
	flags.StringVar(&o.targets.schema, "schema", "", "`rows`, or full for native types, defaults, indexes and constraints (default: rows)")
	parent := flags.String("data-dir", "", "`folder` in which the copy keeps its temporary files (default: $TMPDIR)")
	s.server.AddFlags(command, false)

	return s.local(command, func(ctx context.Context, args []string) error {
		o.targets.changes = pollspec.Poll
		file, err := s.pipelineToSync(ctx, o.file, args, o.targets)
		if err == nil {
			file, err = o.asCopy(file)
		}
		if err != nil {
			return err
		}

		folder, remove, err := makeCopyFolder(*parent)
		if err != nil {
			return exitErrorf(exitFinding, "making a temporary folder: %w", err)
		}
		defer remove()
		_ = flags.Set("data-dir", folder) // it takes any text

		server, err := s.server.Prepare(command, false)
		if err == nil {
			server.Expect(file)
			err = s.withServer(ctx, server, func(ctx context.Context) error { return s.copy(ctx, file) })
		}
		switch {
		case err == nil:
			return nil
		case ctx.Err() != nil:
			return exitErrorf(exitFinding, "the copy was interrupted: run it again, which also removes its remains")
		}
		return exitErrorf(exitFinding, "%w", err)
	})
}

// makeCopyFolder makes the data directory of a copy, and removes those of copies that were killed. A copy locks its folder.
func makeCopyFolder(parent string) (folder string, remove func(), err error) {
	const pattern = "penstock-copy-*"
	lock := func(folder string) (*os.File, error) {
		f, err := os.Open(folder)
		if err == nil {
			err = syscall.Flock(int(f.Fd()), syscall.LOCK_EX|syscall.LOCK_NB)
		}
		return f, err
	}

	parent = cmp.Or(parent, os.TempDir())
	earlier, _ := filepath.Glob(filepath.Join(parent, pattern, "state")) // a folder is locked before it gets this one
	for _, state := range earlier {
		f, err := lock(filepath.Dir(state))
		if err == nil {
			os.RemoveAll(filepath.Dir(state))
		}
		f.Close()
	}

	if err := os.MkdirAll(parent, 0o700); err != nil {
		return "", nil, err
	}
	own, err := os.MkdirTemp(parent, pattern)
	if err != nil {
		return "", nil, err
	}
	f, _ := lock(own) // where locks do not work, no copy removes the folder of another
	return filepath.Join(own, "state"), func() { os.RemoveAll(own); f.Close() }, nil
}

func withSetting(config map[string]string, key, value string) map[string]string {
	changed := map[string]string{}
	maps.Copy(changed, config)
	changed[key] = value
	return changed
}

// asCopy returns the pipeline for the first step of a copy. It leaves out the keys that are only about later changes.
func (o copyOptions) asCopy(p api.Pipeline) (api.Pipeline, error) {
	how := pollspec.CopyInParallel
	if o.isConsistent {
		how = pollspec.CopyAlone
	}
	p.Source.Config = withSetting(p.Source.Config, pollspec.CopyKey, how)
	p.Verify, p.SchemaChanges = api.VerifySchedule{}, ""

	p = atCopyStep(p, pollspec.CopyLoads)
	for name, target := range p.Targets {
		if target.Mode != "" && target.Mode != "mirror" {
			return p, usageErrorf("targets.%s: a copy has no changes that the mode %s could keep; remove mode", name, target.Mode)
		}
		if o.replaces && target.SSH == p.Source.SSH && isSameDatabase(p.Source.URL, target.URL) {
			return p, usageErrorf("targets.%s is the source's own database, whose tables --replace would overwrite; "+
				"choose another target", name)
		}
		target.Adopt = nil
		p.Targets[name] = target
	}
	if o.replaces {
		p = withAdoption(p)
	}
	return p, nil
}

func atCopyStep(p api.Pipeline, step string) api.Pipeline {
	p.Targets = maps.Clone(p.Targets)
	for name, target := range p.Targets {
		target.Config = withSetting(target.Config, pollspec.CopyKey, step)
		p.Targets[name] = target
	}
	return p
}

func (s *session) copy(ctx context.Context, file api.Pipeline) error {
	began := time.Now()
	plan, err := s.worker.PlanPipeline(ctx, file)
	if err != nil {
		return err
	}
	if problems := obstaclesOfCopy(plan); len(problems) > 0 {
		return fmt.Errorf("nothing was copied:\n%s", listProblems(problems))
	}
	for _, w := range plan.Warnings {
		if _, isOfTarget := file.Targets[w.Subject]; isOfTarget { // the source's come with its status
			s.noteOnce([]string{w.Subject + ": " + w.Message})
		}
	}

	if _, err := s.runCopyStep(ctx, file, s.stderr); err != nil {
		return fmt.Errorf("the copy has failed, and the tables that the targets had are as they were:\n%w", err)
	}
	status, err := s.runCopyStep(ctx, atCopyStep(file, pollspec.CopyFinishes), io.Discard)
	if err != nil {
		return fmt.Errorf("all tables were loaded, but only some may be in place. Run the copy again with --replace:\n%w", err)
	}
	if err := s.handCopyOver(ctx, file.Name); err != nil {
		return fmt.Errorf("the tables are copied, but the last step has failed, and they may still have Penstock's state: %w", err)
	}

	if s.format != tableFormat {
		return s.print(status, pipelinesTable(status))
	}
	return s.printText(summarizeCopy(status, time.Since(began)))
}

func summarizeCopy(status api.PipelineStatus, took time.Duration) string {
	var tables, rows int64
	for _, t := range status.Tables {
		var most int64
		for _, state := range t.Targets {
			most = max(most, state.Rows)
		}
		tables, rows = tables+int64(min(len(t.Targets), 1)), rows+most
	}
	return fmt.Sprintf("Copied %s with %s in %.1f s.\n", english.Plural(int(tables), "table", ""), english.Plural(int(rows), "row", ""),
		took.Seconds())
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
		return []string{"the source has no table that the user can see and that the rules match"}
	}
	return problems
}

func listProblems(problems []string) string {
	const maxListed = 20
	if more := len(problems) - maxListed; more > 0 {
		problems = append(problems[:maxListed], fmt.Sprintf("and %d more", more))
	}
	return strings.Join(problems, "\n")
}

// runCopyStep applies the pipeline of a step, and waits until all tables have done that, or one can't.
func (s *session) runCopyStep(ctx context.Context, file api.Pipeline, progress io.Writer) (api.PipelineStatus, error) {
	result, err := s.worker.ApplyPipeline(ctx, file)
	if err != nil {
		return api.PipelineStatus{}, err
	}
	s.noteOnce(result.Warnings)

	var problems []string
	goal, shown := newCatchUpGoal(), newProgress(progress, &s.causes)
	shown.isOfCopy = true
	status, err := s.followWith(ctx, file.Name, shown, func(status api.PipelineStatus) (isOver bool, _ error) {
		if goal.barrier == 0 && status.Source.HasListed {
			info, err := s.worker.SendBarrier(ctx, file.Name)
			goal.barrier = info.Barrier
			return false, err
		}

		isOver, problems = goal.check(status, time.Now())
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
	return status, err
}

func (s *session) handCopyOver(ctx context.Context, name string) error {
	report, err := s.worker.StartCutover(ctx, name, api.CutoverRequest{AllowsMissing: true})
	if err == nil {
		report, err = s.awaitCutover(ctx, report)
	}
	if s.noteOnce(report.Missing); err == nil && report.State != api.CutoverDone {
		return errors.New(report.Problem)
	}
	return err
}

// asLoaded renames the state of the tables that have all their rows, since those of a copy do not stream. It counts the states.
func asLoaded(rows []tableRow) map[string]int {
	counts := map[string]int{}
	for i := range rows {
		if rows[i].State == api.TableStreaming {
			rows[i].State = "loaded"
		}
		counts[rows[i].State]++
	}
	return counts
}
