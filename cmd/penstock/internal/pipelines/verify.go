package pipelines

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/penstockio/penstock/cmd/penstock/internal/client"
	"github.com/penstockio/penstock/cmd/penstock/internal/exit"
	"github.com/penstockio/penstock/cmd/penstock/internal/pipelineclient"
	"github.com/penstockio/penstock/internal/pipeline/pipelinefile"
	"github.com/penstockio/penstock/internal/pipeline/spec/streamspec"
	"github.com/penstockio/penstock/internal/wait"
	"github.com/penstockio/penstock/rest/api"
)

const verifyHelp = `Compares the rows of the targets with those of the source while writes go on, and prints the tables, keys and
columns that differ. It exits 0 if all tables are equal or were repaired, and no condition says that they have missing or
wrong data. Otherwise it exits 1.`

func addVerifyFlags(command *cobra.Command, request *api.VerifyRequest) {
	flags := command.Flags()
	flags.BoolVar(&request.Repairs, "repair", false, "send the rows that differ again, and resync a table where that is not enough")
	flags.BoolVarP(&request.IsConfirmed, "yes", "y", false, "let a repair delete more than both 1,000 rows and half a table")
	flags.IntVar(&request.RowsPerSecond, "rows-per-second", 0, "read at most so many `rows` a second from the source (default: no limit)")
}

func (s *session) verifyCommand() *cobra.Command {
	command := &cobra.Command{
		Use:   "verify {SOURCE TARGET... | -f FILE}",
		Short: "Check that the targets of penstock sync are equal to their source, and repair them",
		Long: verifyHelp + `

It uses the penstock sync that runs in the data directory. If none does, it runs that pipeline, and lets it catch up first.`,
		Example: `  penstock verify 'mysql://cdc:${env:DB_PASSWORD}@db:3306/shop' iceberg:///var/lake --data-dir ./state
  penstock verify -f shop.yaml --data-dir ./state --table orders --repair`,
	}

	var request api.VerifyRequest
	addVerifyFlags(command, &request)
	command.Flags().StringArrayVar(&request.Tables, "table", nil, "only the tables that match this `pattern`; may be repeated")
	path := command.Flags().StringP("file", "f", "", "pipeline `file` in YAML or JSON, or - for stdin")

	var targets pipelineclient.TargetFlags
	targets.AddTo(command)
	targets.AddAllowReplacedTo(command)

	s.defaultToDataDir(command)
	return s.forPipelines(command, func(ctx context.Context, args []string) error {
		file, err := s.PipelineToSync(ctx, *path, args, targets)
		if err != nil {
			return err
		}
		stored, err := s.FindStored(ctx, file)
		if err != nil {
			return err
		}
		rulesOf := func(p api.Pipeline) api.Pipeline {
			return api.Pipeline{Tables: p.Tables, Exclude: p.Exclude, Mask: p.Mask}
		}
		if *path != "" && !pipelinefile.Equal(rulesOf(file), rulesOf(stored)) {
			return exit.UsageErrorf("the file has other rules than pipeline %s runs with: apply them with penstock sync first", stored.Name)
		}

		if request.Targets, err = storedTargetsOf(file, stored); err != nil {
			return err
		}
		return s.verify(ctx, stored.Name, request)
	})
}

// defaultToDataDir makes a command use the data directory of penstock sync, unless it is told of a server.
func (s *session) defaultToDataDir(command *cobra.Command) {
	command.PreRunE = func(*cobra.Command, []string) error {
		if command.Flags().Changed("data-dir") || s.ContextName != "" || s.Given != (client.Target{}) {
			return nil
		}
		return command.Flags().Set("data-dir", cmp.Or(os.Getenv(client.DataDirVariable), client.DefaultDataDir))
	}
}

// storedTargetsOf returns the names that the targets of a file have in a stored pipeline.
func storedTargetsOf(file, stored api.Pipeline) (names []string, err error) {
	for _, given := range pipelinefile.TargetNames(file) {
		url := file.Targets[given].URL
		same := slices.DeleteFunc(pipelinefile.TargetNames(stored), func(name string) bool { return !pipelinefile.IsSamePlace(url, stored.Targets[name].URL) })
		if len(same) == 0 {
			return nil, exit.Errorf(exit.NotFound, "pipeline %s has no target %s: add it with penstock sync first",
				stored.Name, pipelinefile.MaskedURL(url))
		}
		for _, name := range same {
			if err := checkSameOptions(file.Targets[given], stored.Targets[name]); err != nil {
				return nil, exit.UsageErrorf("target %s of pipeline %s runs with %v: change that with penstock sync first", name, stored.Name, err)
			}
		}
		names = append(names, same...)
	}
	return names, nil
}

func (s *session) pipelineVerifyCommand() *cobra.Command {
	command := &cobra.Command{
		Use:     "verify NAME [TABLE...]",
		Short:   "Check that the targets are equal to the source, and repair them",
		Long:    verifyHelp,
		Example: "  penstock pipeline verify shop\n  penstock pipeline verify shop orders --target lake --repair",
		Args:    cobra.MinimumNArgs(1),
	}
	var request api.VerifyRequest
	addVerifyFlags(command, &request)
	command.Flags().StringSliceVar(&request.Targets, "target", nil, "only in these targets")

	return s.forPipelines(command, func(ctx context.Context, args []string) error {
		request.Tables = args[1:]
		return s.verify(ctx, args[0], request)
	})
}

func (s *session) verify(ctx context.Context, name string, request api.VerifyRequest) error {
	if err := s.learnTables(ctx, name); err != nil {
		return err
	}
	report, err := s.verifyServers(ctx, name, request)
	if err != nil {
		return err
	}

	if err := s.Print(report, verificationTable(report, request)); err != nil {
		return err
	}
	return errors.Join(checkEqual(name, report), s.CheckLosses(name, report.Losses))
}

func checkEqual(name string, report api.Verification) error {
	if report.IsEqual {
		return nil
	}
	if report.State == api.VerificationCancelled {
		return exit.Errorf(exit.Finding, "the verification was cancelled after %d of %d tables", report.Done, report.Total)
	}
	return exit.Errorf(exit.Finding, "pipeline %s is not verified as equal: %s", name, countVerdicts(report))
}

// awaitVerification returns the report of a verification. If ctx ends, it cancels that.
func (s *session) awaitVerification(ctx context.Context, v api.Verification) (api.Verification, error) {
	const noteInterval = 15 * time.Second
	for began, noted, answered := time.Now(), time.Now(), time.Now(); v.State == api.VerificationRunning; {
		if !wait.Sleep(ctx, min(20*time.Millisecond+time.Since(began)/100, time.Second)) {
			return s.Worker.CancelVerification(context.WithoutCancel(ctx), v.Pipeline, v.ID)
		}

		switch now, err := s.Worker.Verification(ctx, v.Pipeline, v.ID); {
		case err == nil:
			v, answered = now, time.Now()
		case ctx.Err() == nil && (!exit.IsWorkerAway(err) || time.Since(answered) > pipelineclient.UnreachablePatience):
			return v, err
		}
		if time.Since(noted) > noteInterval && v.State == api.VerificationRunning {
			s.Notef("%d of %d tables are verified.", v.Done, v.Total)
			noted = time.Now()
		}
	}
	return v, nil
}

func countVerdicts(v api.Verification) string {
	counts := map[string]int{}
	for _, table := range v.Tables {
		counts[table.Verdict]++
	}

	var parts []string
	for _, verdict := range slices.Sorted(maps.Keys(counts)) {
		parts = append(parts, fmt.Sprintf("%d %s", counts[verdict], verdict))
	}
	return cmp.Or(strings.Join(parts, ", "), "there are no tables")
}

func verificationTable(v api.Verification, request api.VerifyRequest) *client.Table {
	t := client.NewTable("TABLE", "TARGET", "VERDICT", "ROWS", "MISSING", "EXTRA", "CHANGED", "UNDECIDED")
	var details strings.Builder
	isRepairable := false
	for _, r := range v.Tables {
		t.Add(r.Table, r.Target, describeVerdict(r), r.SourceRows, r.Missing, r.Extra, r.Changed, r.Undecided)
		if lines := describeFindings(r); len(lines) > 0 {
			fmt.Fprintf(&details, "\n%s in %s:\n  %s\n", client.OneLine(r.Table), r.Target, strings.Join(lines, "\n  "))
		}
		isRepairable = isRepairable || slices.Contains([]string{api.VerdictDiffers, api.VerdictAltered, api.VerdictMissing}, r.Verdict)
	}

	if len(v.NotReplicated) > 0 {
		details.WriteString("\nNot compared:\n")
	}
	for _, message := range v.NotReplicated {
		fmt.Fprintf(&details, "  %s\n", client.OneLine(message))
	}

	if isRepairable && !request.Repairs {
		details.WriteString("\nTo fix that, run this again with --repair.\n")
	}
	t.Footer = details.String()
	return t
}

// describeVerdict marks a good verdict that does not cover the whole table. The lines below the table say what it leaves out.
func describeVerdict(r api.TableVerification) string {
	if isGood := r.Verdict == api.VerdictEqual || r.Verdict == api.VerdictRepaired; isGood && len(r.Exceptions) > 0 {
		return r.Verdict + "*"
	}
	return r.Verdict
}

func describeException(e api.Exception) string {
	switch column, reason := client.OneLine(e.Column), client.OneLine(e.Reason); {
	case e.Kind == api.ExceptionLeftOut:
		return fmt.Sprintf("* column %s: %s", column, reason)
	case e.Count > 0:
		return fmt.Sprintf("* column %s: values were replaced in %d of the rows: %s", column, e.Count, reason)
	default:
		return "* values were replaced: " + reason
	}
}

func describeFindings(r api.TableVerification) (lines []string) {
	const maxRows = 20
	if r.Cause != "" {
		lines = append(lines, client.OneLine(r.Cause))
	}
	if r.WasResynced {
		lines = append(lines, "it was resynced")
	}
	for _, row := range r.Rows[:min(len(r.Rows), maxRows)] {
		lines = append(lines, describeRow(row))
	}

	switch count := r.Missing + r.Extra + r.Changed + r.Undecided; {
	case r.HidesValues && count > 0:
		lines = append(lines, "keys and values are only shown to users who may read the topic "+r.Topic)
	case count > int64(min(len(r.Rows), maxRows)):
		lines = append(lines, fmt.Sprintf("%d rows in all", count))
	}
	if r.Unchecked > 0 {
		lines = append(lines, fmt.Sprintf("%d more keys seem to differ, and were not checked again", r.Unchecked))
	}

	var columns []string
	for _, name := range slices.Sorted(maps.Keys(r.Columns)) {
		columns = append(columns, fmt.Sprintf("%s (%d)", client.OneLine(name), r.Columns[name]))
	}
	if len(columns) > 0 {
		lines = append(lines, "columns that differ: "+strings.Join(columns, ", "))
	}

	for _, e := range r.Exceptions {
		lines = append(lines, describeException(e))
	}
	return lines
}

func describeRow(row api.RowDifference) string {
	var key, columns []string
	for _, part := range row.Key {
		key = append(key, client.OneLine(part.Name)+"="+literal(part.Value))
	}
	for _, c := range row.Columns {
		if c.IsMasked {
			columns = append(columns, client.OneLine(c.Name)+" (masked)")
		} else {
			values := literal(c.Source) + " in the source and " + literal(c.Target) + " in the target"
			columns = append(columns, client.OneLine(c.Name)+" is "+values)
		}
	}
	return strings.TrimSuffix(row.Kind+" "+strings.Join(key, " ")+": "+strings.Join(columns, "; "), ": ")
}

// literal returns a value in quotes, unless it is null or a number.
func literal(value *string) string {
	if value == nil {
		return "null"
	}
	if _, err := strconv.ParseFloat(*value, 64); err == nil {
		return *value
	}
	return strconv.Quote(*value)
}

// describeVerified returns the last verdict about a table, and its age.
func describeVerified(last *api.LastVerified) string {
	if last == nil {
		return "never"
	}
	return fmt.Sprintf("%s %s ago", last.Verdict, max(time.Since(time.UnixMilli(last.At)), 0).Round(time.Second))
}

// checkSameOptions returns an error that names the first option in which a stored target differs from what was given for it.
func checkSameOptions(given, stored api.PipelineTarget) error {
	if schema := cmp.Or(stored.Schema, streamspec.RowsSchema); given.Schema != "" && given.Schema != schema {
		return fmt.Errorf("schema: %s", schema)
	}
	if consistency := cmp.Or(stored.Consistency, streamspec.TableConsistency); given.Consistency != "" && given.Consistency != consistency {
		return fmt.Errorf("consistency: %s", consistency)
	}
	return nil
}
