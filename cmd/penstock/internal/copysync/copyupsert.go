package copysync

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/dustin/go-humanize"
	"github.com/spf13/pflag"

	"github.com/penstockio/penstock/cmd/penstock/internal/addresses"
	"github.com/penstockio/penstock/cmd/penstock/internal/exit"
	"github.com/penstockio/penstock/cmd/penstock/internal/pipelineclient"
	"github.com/penstockio/penstock/internal/installation"
	"github.com/penstockio/penstock/internal/pipeline/pipelinefile"
	"github.com/penstockio/penstock/internal/pipeline/spec/copies"
	"github.com/penstockio/penstock/internal/pipeline/spec/streamspec"
	"github.com/penstockio/penstock/rest/api"
)

// addFlags make a copy add its rows to tables that exist.
type addFlags struct {
	appends, upserts bool
	key              []string
}

func (f *addFlags) addTo(flags *pflag.FlagSet) {
	flags.BoolVar(&f.appends, "append", false, "insert the rows into existing tables")
	flags.BoolVar(&f.upserts, "upsert", false, "update the rows of existing tables that have the same key, and insert the others")
	flags.StringSliceVar(&f.key, "key", nil, "unique `columns` by which --upsert finds rows (default: the primary key)")
}

// mode returns the value for [copies.ExistingKey], which is also the name of the flag, or "".
func (f addFlags) mode() string {
	switch {
	case f.upserts:
		return copies.Upsert
	case f.appends:
		return copies.Append
	}
	return ""
}

func systemOf(url string) *installation.System {
	scheme, _, _ := strings.Cut(url, "://")
	return installation.SystemOf(strings.ToLower(scheme))
}

// checkAdding returns an error if the flags for existing tables do not fit each other, or the targets.
func (o copyOptions) checkAdding(p api.Pipeline) error {
	mode := o.adding.mode()
	switch {
	case o.adding.key != nil && (!o.adding.upserts || len(o.adding.key) == 0):
		return exit.UsageErrorf("--key names the columns for --upsert. To give a new table a key, use -f with a rule that has key")
	case mode == "":
		return nil
	case o.replaces || o.adding.appends && o.adding.upserts:
		return exit.UsageErrorf("choose one of --append, --upsert and --replace")
	case len(p.Targets) > 1:
		return exit.UsageErrorf("--%s takes one target, since all tables commit together. Run a copy for each", mode)
	}

	for _, t := range p.Targets {
		switch {
		case !systemOf(t.URL).IsSQL():
			return exit.UsageErrorf("--%s needs PostgreSQL, MySQL, MariaDB or SQLite as the target. "+
				"To keep another target up to date, use penstock sync", mode)
		case cmp.Or(t.Schema, streamspec.RowsSchema) != streamspec.RowsSchema || len(t.Types) > 0:
			return exit.UsageErrorf("with --%s, tables keep their definitions: leave out --schema, --types and types", mode)
		case systemOf(t.URL) == installation.SQLite && isSameDatabase(p.Source.URL, t.URL):
			return exit.UsageErrorf("the target is the source's own file. Use INSERT INTO … SELECT in SQLite")
		}
	}
	return nil
}

// markExisting tells the SQL targets of a pipeline what to do with the tables that they have.
func (o copyOptions) markExisting(p api.Pipeline) {
	mode := o.adding.mode()
	if o.replaces && addresses.IsOfFiles(p.Source.URL) {
		mode = copies.KeepTypes
	}

	for name, t := range p.Targets {
		if mode != "" && systemOf(t.URL).IsSQL() {
			t.Config = pipelineclient.WithSetting(t.Config, copies.ExistingKey, mode)
			t.Config[copies.UpsertKey] = strings.Join(o.adding.key, ",")
			p.Targets[name] = t
		}
	}
}

// plan returns the plan of a copy. If files go into tables that exist or have chosen types, a first plan finds the columns of
// those, and the source is then told to read its cells accordingly.
func (r *copyRun) plan(ctx context.Context, file *api.Pipeline) (api.PipelinePlan, error) {
	heedsColumns := func(t api.PipelineTarget) bool { return t.Config[copies.ExistingKey] != "" || len(t.Types) > 0 }
	if !addresses.IsOfFiles(file.Source.URL) || !slices.ContainsFunc(slices.Collect(maps.Values(file.Targets)), heedsColumns) {
		return r.PlanWithLogins(ctx, file)
	}

	planWith := func(d copies.Declared) (api.PipelinePlan, error) {
		d.AddsRows = r.options.adding.mode() != ""
		encoded, _ := json.Marshal(d) // texts can always be encoded
		file.Source.Config = pipelineclient.WithSetting(file.Source.Config, copies.DeclaredKey, string(encoded))
		return r.PlanWithLogins(ctx, file)
	}

	plan, err := planWith(copies.Declared{IsPending: true})
	if err != nil || len(plan.Problems) > 0 {
		return plan, err
	}
	return planWith(declaredIn(*file, plan))
}

// declaredIn returns the kinds of the existing and the chosen columns in a plan. A column that a rule changes is read as usual.
func declaredIn(file api.Pipeline, plan api.PipelinePlan) copies.Declared {
	declared := copies.Declared{Tables: map[string]map[string]copies.ColumnKind{}}
	for _, t := range plan.Tables {
		kinds := map[string]copies.ColumnKind{}
		for name, target := range t.Targets {
			if target.RefusesNull && hasOneColumn(t) {
				declared.NotNull = append(declared.NotNull, sourcesOf(t)...)
			}
			for _, c := range t.Columns {
				kind := target.ColumnKinds[cmp.Or(c.To, c.Name)]
				if isChosenAsText(file.Targets[name].Types, t, c) {
					kind = copies.TextColumn
				}
				if suitsAll := len(t.Targets) == 1 || kind == copies.TextColumn; suitsAll && kind != "" && c.Rule == "" {
					kinds[strings.ToLower(c.Name)] = kind
				}
			}
		}

		for _, source := range sourcesOf(t) {
			declared.Tables[source] = kinds
		}
	}
	return declared
}

// hasOneColumn reports whether a table has one column in its source.
func hasOneColumn(t api.PlannedTable) bool {
	count := 0
	for _, c := range t.Columns {
		if c.Rule != "add" {
			count++
		}
	}
	return count == 1
}

func sourcesOf(t api.PlannedTable) []string {
	if len(t.Sources) > 0 {
		return t.Sources
	}
	return []string{t.Name}
}

// ownTables returns a problem for each table that would get its own rows.
func ownTables(file api.Pipeline, plan api.PipelinePlan) (problems []string) {
	for _, t := range plan.Tables {
		for _, target := range t.Targets {
			if pipelinefile.HasServers(file) {
				t.Name, _ = streamspec.CutPartName(t.Name)
				target.Table, _ = streamspec.CutPartName(target.Table)
			}

			isRead := func(source string) bool {
				_, name, _ := strings.Cut(source, ".")
				if query, isQuery := file.Queries[name]; isQuery {
					return regexp.MustCompile(`(?i)\b` + regexp.QuoteMeta(name) + `\b`).MatchString(query.SQL)
				}
				return source == target.Table || name == target.Table
			}
			if target.IsInSource && slices.ContainsFunc(sourcesOf(t), isRead) {
				problems = append(problems, fmt.Sprintf("table %s is the source's own table. Name another with --as, "+
					"or choose another target", target.Table))
			}
		}
	}
	return problems
}

// stagingTable matches a name that means nothing to a user. Its message also names the real table.
var stagingTable = regexp.MustCompile(`table \S*_penstock_new_\w+`)

// addRows stages the rows of all tables, and commits them.
func (r *copyRun) addRows(ctx context.Context, file api.Pipeline) (err error) {
	if err = r.runCopyStep(ctx, file, r.Stderr); err == nil {
		err = r.commitRows(ctx, file)
	} else if !errors.Is(err, errMayBeWrongGuess) {
		err = fmt.Errorf("the copy has failed, and no table was changed:\n%s", stagingTable.ReplaceAllString(err.Error(), "the table"))
	}

	switch {
	case err == nil:
	case len(r.report.Added) > 0:
		// The rows are committed, and only the cleanup has failed. If the command failed, a job scheduler would run it again
		// and add the rows twice.
		r.Notef("The rows are committed, but their staging tables may remain until the next copy: %v", err)
		return nil
	case ctx.Err() != nil && r.failure == failedCommit:
		return errors.New("the copy was interrupted in its last step, so the tables have all new rows or none. " +
			"Check that before you repeat it")
	default:
		const patience = 15 * time.Second
		cleanupCtx, cancel := context.WithTimeout(ctx, patience)
		defer cancel()

		// This only removes the staging tables. If it fails, the next copy removes them.
		_, _ = r.handCopyOver(cleanupCtx, file.Name, 0)
	}
	return err
}

// commitRows commits the staged rows. A failure is of the kind failedCommit unless the tables are known to be unchanged.
func (r *copyRun) commitRows(ctx context.Context, file api.Pipeline) error {
	report, err := r.handCopyOver(ctx, file.Name, countTables(file, r.report.PipelineStatus))
	if r.report.Added = report.Added; len(report.Added) > 0 {
		r.NoteWarnings(report.Warnings)
		return err
	}

	if isUnchanged := report.State == api.CutoverFailed && report.Step != copies.CommitStep; err == nil || isUnchanged {
		return err
	}
	r.failure = failedCommit
	return fmt.Errorf("%w\nThe tables have all new rows or none. Check that before you repeat the copy", err)
}

// countTables returns how many tables the only target has got.
func countTables(file api.Pipeline, status api.PipelineStatus) int {
	names := map[string]bool{}
	for _, t := range status.Tables {
		if pipelinefile.HasServers(file) {
			t.Name, _ = streamspec.CutPartName(t.Name)
		}
		if len(t.Targets) > 0 {
			names[t.Name] = true
		}
	}
	return len(names)
}

func describeAdded(added []api.AddedRows) (text string) {
	for _, rows := range added {
		text += fmt.Sprintf("%s: %s inserted, %s updated\n", rows.Table, humanize.Comma(rows.Inserted), humanize.Comma(rows.Updated))
	}
	return text
}
