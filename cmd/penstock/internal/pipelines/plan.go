package pipelines

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/penstockio/penstock/cmd/penstock/internal/client"
	"github.com/penstockio/penstock/cmd/penstock/internal/exit"
	"github.com/penstockio/penstock/cmd/penstock/internal/pipelineclient"
	"github.com/penstockio/penstock/rest/api"
)

type planOptions struct {
	file         string
	dataDir      string
	showsColumns bool
	adopts       bool
	reverses     bool
	targets      pipelineclient.TargetFlags
}

func (s *session) planCommand() *cobra.Command {
	command := &cobra.Command{
		Use:   "plan {SOURCE TARGET... | -f FILE}",
		Short: "Show what penstock sync would do, and change nothing",
		Long: `Lists each table with its estimated size, its key and its name in each target, the columns whose type changes or
loses something, what is left out, and what the pipeline would create in the source. If the data directory has the
pipeline, it also says which tables would be resynced. With --url or --context it asks that server instead.

It exits 1 if penstock sync would refuse the pipeline or pause a table.`,
		Example: `  penstock plan 'mysql://cdc:${env:DB_PASSWORD}@db:3306/shop' iceberg:///var/lake
  penstock plan -f shop.yaml --data-dir ./state -o json`,
	}

	var o planOptions
	flags := command.Flags()
	flags.StringVarP(&o.file, "file", "f", "", "pipeline `file` in YAML or JSON, or - for stdin")
	flags.Var(columnsFlag{&o}, "columns", "list columns with target types; --columns=id,total also chooses them")
	flags.Lookup("columns").NoOptDefVal = "true"
	flags.BoolVar(&o.adopts, "adopt", false, "show what penstock sync --adopt would do")
	flags.BoolVar(&o.reverses, "reverse", false, "check the way back that penstock cutover --reverse would start")
	flags.StringVar(&o.dataDir, "data-dir", "",
		"data `folder` or URL of penstock sync, or the folder of a server, which is only read (default: $"+client.DataDirVariable+" or ./"+client.DefaultDataDir+")")
	o.targets.AddTo(command)
	o.targets.AddAllowReplacedTo(command)
	o.targets.Selection.AddTo(command)
	s.AddServerFlags(command)
	s.Server.AddFlags(command, false)

	return s.Local(command, func(ctx context.Context, args []string) error {
		file, err := s.PipelineToSync(ctx, o.file, args, o.targets)
		if err != nil {
			return o.adviseOnColumns(args, err)
		}

		// The plan is printed after the copy of the data directory is removed, since a closed pipe ends the process at once.
		var plan api.PipelinePlan
		err = s.withPlanningServer(ctx, command, &o, func(ctx context.Context) (err error) {
			if file, err = s.fileToPlan(ctx, file, o); err == nil {
				plan, err = s.PlanWithLogins(ctx, &file)
			}
			if unmatched := o.targets.Selection.CheckPatterns(plan); unmatched != nil {
				plan.IsOK, plan.Problems = false, []api.PlanMessage{{Message: unmatched.Error()}}
			}
			if err == nil && o.reverses {
				file, plan, err = s.planWayBack(ctx, file, plan)
			}
			return err
		})
		if err != nil {
			return err
		}
		return s.printPipelinePlan(plan, file, o)
	})
}

// withPlanningServer calls run with the server that the flags name, with the one that runs in the data directory, or else with
// one on a copy of the data directory. It sets o.dataDir to the directory that it has chosen.
func (s *session) withPlanningServer(
	ctx context.Context, command *cobra.Command, o *planOptions, run func(context.Context) error,
) error {
	if !s.NamesServer() {
		server, err := s.Server.Prepare(command, false)
		if err != nil {
			return err
		}
		if o.dataDir = server.DataDir; !pipelineclient.IsServed(ctx, o.dataDir) {
			return s.WithServerOnCopy(ctx, server, run)
		}
	}
	return s.RunAdministrative(command, o.dataDir, func() error { return run(ctx) })
}

// fileToPlan returns the file that sync would apply.
func (s *session) fileToPlan(ctx context.Context, file api.Pipeline, o planOptions) (api.Pipeline, error) {
	// Sync refuses a data directory that has another pipeline, but a running server may have many.
	if _, err := s.Worker.Pipeline(ctx, file.Name); err == nil || s.OwnServer != nil {
		if file, err = s.AdjustToStored(ctx, file, pipelineclient.Origin{IsURLs: o.file == "", Chosen: o.targets.Selection}, o.dataDir); err != nil {
			return file, exit.Errorf(exit.Finding, "%w", err)
		}
	}

	if o.adopts {
		file = pipelineclient.WithAdoption(file)
	}
	return s.WithPasswords(ctx, file), o.targets.Selection.CheckQuery(file)
}

// printPipelinePlan prints a plan, and returns an error unless the plan is OK.
func (s *session) printPipelinePlan(plan api.PipelinePlan, file api.Pipeline, o planOptions) (err error) {
	if s.Format == client.TableFormat {
		err = s.PrintText(planText(plan, file, o.showsColumns))
	} else {
		err = s.Print(plan, plannedTables(plan))
	}

	switch {
	case err != nil || plan.IsOK:
		return err
	case len(plan.Problems) > 0:
		return exit.Errorf(exit.Finding, "pipeline %s can't run as it is; see its problems above", plan.Name)
	}
	return exit.Errorf(exit.Finding, "pipeline %s would pause some tables; see its problems above", plan.Name)
}

// planText returns a plan for people. The problems come last, where they stay on the screen.
func planText(plan api.PipelinePlan, file api.Pipeline, showsColumns bool) string {
	var parts []string
	section := func(title string, lines []string) {
		if len(lines) > 0 {
			parts = append(parts, title+":\n  "+strings.ReplaceAll(strings.Join(lines, "\n"), "\n", "\n  ")+"\n")
		}
	}

	if len(plan.Tables) > 0 {
		parts = append(parts, plannedTables(plan).String())
	}
	section("Round trips", describeRoundTrips(plan))
	section("Rules", describeRules(plan))
	section("Loaded as rows, which is slower", describeSlowLoads(plan))
	section("Filtered by the source in a load", describePrefilters(plan))
	section("Vectors", describeVectors(plan))
	if columns := plannedColumns(plan, showsColumns); len(columns.Rows) > 0 {
		title := "Columns that get another name or kind of type"
		if showsColumns {
			title = "Columns"
		}
		section(title, []string{strings.TrimSuffix(columns.String(), "\n")})
	}
	section("Columns that wait", describeWaitingColumns(plan))
	section("Layouts", describeLayouts(plan))
	section("Paid writes while all tables change", describeWrites(plan))
	section("Values that a target can't hold (rows keep them in _originals; a table without that column stops)", describeLosses(plan))
	section("Left out", pipelineclient.DescribeLeftOut(plan))
	section("Changes in the source", describeSourceChanges(plan))
	section("Existing tables", describeCauses(plan))
	section("Proposals", describeProposals(plan))
	section("Warnings", pipelineclient.DescribeMessages(plan.Warnings, func(subject string) string { return subject }))
	section("Problems", pipelineclient.DescribeProblems(plan, file))

	if len(plan.Problems) == 0 {
		parts = append(parts, summarizePlan(plan)+"\n")
	}
	return strings.Join(parts, "\n")
}

func plannedTables(plan api.PipelinePlan) *client.Table {
	t := client.NewTable("TABLE", "ROWS", "SIZE", "KEY", "TARGET", "NAME", "ACTION")
	for _, table := range plan.Tables {
		rows, key := "?", cmp.Or(strings.Join(table.Key, ","), "none")
		if table.Rows >= 0 {
			rows = fmt.Sprint(table.Rows)
		}

		if len(table.Targets) == 0 {
			t.Add(table.Name, rows, describeSize(table.Bytes), key, "", "", "")
		}
		for _, target := range slices.Sorted(maps.Keys(table.Targets)) {
			t.Add(table.Name, rows, describeSize(table.Bytes), key, target, table.Targets[target].Table, table.Targets[target].Action)
		}
	}
	return t
}

func describeSize(bytes int64) string {
	if bytes < 0 {
		return "?"
	}

	size, units := float64(bytes), []string{"B", "kB", "MB", "GB", "TB"}
	for ; size >= 999.5 && len(units) > 1; units = units[1:] {
		size /= 1000
	}
	return fmt.Sprintf("%.3g %s", size, units[0])
}

// describeRules returns a line for each table that is not copied as it is.
func describeRules(plan api.PipelinePlan) (lines []string) {
	verbs := map[string]string{
		"exclude": "is left out",
		"hash":    "is hashed",
		"null":    "is set to null",
		"add":     "is added",
		"wait":    "waits",
	}
	for _, table := range plan.Tables {
		var effects []string
		if len(table.Sources) > 0 {
			effects = append(effects, "its rows come from "+pipelineclient.ListSome(table.Sources))
		}
		for _, c := range table.Columns {
			if c.Rule != "" {
				effects = append(effects, client.OneLine(c.Name)+" "+cmp.Or(verbs[c.Rule], c.Rule))
			}
			if c.To != "" {
				effects = append(effects, client.OneLine(c.Name+" is renamed to "+c.To))
			}
		}
		if len(effects) > 0 {
			lines = append(lines, client.OneLine(table.Name)+": "+strings.Join(effects, "; "))
		}
	}
	return append(lines, describeSplitMerges(plan)...)
}

// describeProposals returns the entries of each proposal as YAML, below its message.
func describeProposals(plan api.PipelinePlan) (lines []string) {
	for _, p := range plan.Proposals {
		lines = append(lines, client.OneLine(p.Message)+":", "  "+client.OneLine(p.Key)+":")
		for _, entry := range p.Entries {
			lines = append(lines, "    "+client.OneLine(entry))
		}
	}
	return lines
}

// describeSlowLoads returns a line for each table that can't be loaded in columns, or in its database's own format.
func describeSlowLoads(plan api.PipelinePlan) (lines []string) {
	for _, table := range plan.Tables {
		if table.SlowLoad != "" {
			lines = append(lines, client.OneLine(table.Name+": "+table.SlowLoad))
		}
	}
	return lines
}

func describeRoundTrips(plan api.PipelinePlan) (lines []string) {
	for _, name := range slices.Sorted(maps.Keys(plan.RoundTripMillis)) {
		lines = append(lines, client.OneLine(fmt.Sprintf("%s: %.1f ms", name, plan.RoundTripMillis[name])))
	}
	return lines
}

func describeWrites(plan api.PipelinePlan) (lines []string) {
	for _, w := range plan.Writes {
		lines = append(lines, client.OneLine(fmt.Sprintf("%s: about %d a minute with freshness: %s", w.Target, w.PerMinute, w.Freshness)))
		for _, advice := range w.Advice {
			lines = append(lines, "  "+client.OneLine(advice)+".")
		}
	}
	return lines
}

func describePrefilters(plan api.PipelinePlan) (lines []string) {
	for _, table := range plan.Tables {
		if table.Prefilter != "" {
			lines = append(lines, client.OneLine(table.Name+": WHERE "+table.Prefilter))
		}
	}
	return lines
}

// describeSplitMerges returns a line for each name that merged tables have in several namespaces. The user has probably meant
// them to be one table.
func describeSplitMerges(plan api.PipelinePlan) (lines []string) {
	namesakes := map[string][]string{}
	for _, table := range plan.Tables {
		isMerged := slices.ContainsFunc(table.Columns, func(c api.PlannedColumn) bool { return c.Name == "_shard" })
		if _, name, hasNamespace := strings.Cut(table.Name, "."); isMerged && hasNamespace {
			namesakes[name] = append(namesakes[name], table.Name)
		}
	}

	for _, name := range slices.Sorted(maps.Keys(namesakes)) {
		if tables := namesakes[name]; len(tables) > 1 {
			lines = append(lines, client.OneLine(fmt.Sprintf("%s stay %d tables, since they are in different databases or schemas. "+
				"To merge them into one, write `to: all.%s`", pipelineclient.ListSome(tables), len(tables), name)))
		}
	}
	return lines
}

func describeVectors(plan api.PipelinePlan) (lines []string) {
	for _, table := range plan.Tables {
		for _, v := range table.Vectors {
			tokens := "the tokens of a first load can't be estimated"
			if v.Tokens >= 0 {
				tokens = fmt.Sprintf("a first load takes about %d tokens", v.Tokens)
			}
			lines = append(lines, client.OneLine(fmt.Sprintf("%s.%s: %d dimensions from model %s; %s", table.Name, v.Name, v.Dimensions, v.Model, tokens)))
		}
	}
	return lines
}

// plannedColumns lists the columns that get another name or kind of type, or all.
func plannedColumns(plan api.PipelinePlan, listsAll bool) *client.Table {
	t := client.NewTable("COLUMN", "TYPE", "TARGET", "NAME", "BECOMES")
	for _, r := range pipelineclient.ReplicasOf(plan) {
		for _, c := range r.Columns {
			source := api.PlannedColumn{Name: cmp.Or(c.Source, c.Name)}
			isSource := func(of api.PlannedColumn) bool { return cmp.Or(of.To, of.Name) == c.Source && of.Rule != "exclude" }
			if i := slices.IndexFunc(r.SourceTable.Columns, isSource); i >= 0 {
				source = r.SourceTable.Columns[i]
			}
			if listsAll || c.IsConverted || source.Name != c.Name {
				t.Add(r.SourceTable.Name+"."+source.Name, source.Type, r.Target, c.Name, c.Type)
			}
		}
	}
	return t
}

// describeWaitingColumns returns a line for each reason why columns would wait for an approval, and then the ways on.
func describeWaitingColumns(plan api.PipelinePlan) []string {
	columns := pipelineclient.GroupedNames{}
	var unlisted []string
	for _, table := range plan.Tables {
		for _, c := range table.WaitingColumns {
			columns.Add(c.Reason, table.Name+"."+c.Name)
		}
		if more := table.MoreWaitingColumns; more > 0 {
			unlisted = append(unlisted, fmt.Sprintf("%s: %d more columns wait, %d in all",
				client.OneLine(table.Name), more, len(table.WaitingColumns)+more))
		}
	}
	if len(columns) == 0 {
		return nil
	}

	return append(slices.Concat(columns.Lines(pipelineclient.NamesFirst), unlisted),
		"To send such a column, name it under allow in its table's rule, or run penstock pipeline approve.",
		"To hide it, name it under mask or exclude: in that rule, or at the top of the file for all tables.")
}

func describeLosses(plan api.PipelinePlan) []string {
	columns := pipelineclient.GroupedNames{}
	for _, r := range pipelineclient.ReplicasOf(plan) {
		for _, c := range r.Columns {
			for _, loss := range c.Losses {
				columns.Add(r.Target+" "+loss, r.SourceTable.Name+"."+c.Source)
			}
		}
	}
	return columns.Lines(func(loss, names string) string { return loss + ": " + names })
}

// describeLayouts returns a line for each way in which a target partitions or sorts tables, and for each field that it ignores.
func describeLayouts(plan api.PipelinePlan) []string {
	replicas := pipelineclient.GroupedNames{}
	for _, r := range pipelineclient.ReplicasOf(plan) {
		var parts []string
		if len(r.PartitionBy) > 0 {
			parts = append(parts, "partitioned by "+strings.Join(r.PartitionBy, ", "))
		}
		if len(r.SortBy) > 0 {
			parts = append(parts, "sorted by "+strings.Join(r.SortBy, ", "))
		}

		for _, text := range append([]string{strings.Join(parts, "; ")}, r.LayoutProblems...) {
			if text != "" {
				replicas.Add(client.OneLine(text), r.SourceTable.Name+" in "+r.Target)
			}
		}
	}
	return replicas.Lines(pipelineclient.NamesFirst)
}

func describeSourceChanges(plan api.PipelinePlan) (lines []string) {
	for _, change := range plan.SourceChanges {
		lines = append(lines, strings.TrimSuffix(change.Kind+" "+change.Name+": "+change.Detail, ": "))
	}
	return lines
}

// describeCauses returns the lines of a plan that explain why tables are adopted, altered or resynced.
func describeCauses(plan api.PipelinePlan) []string {
	replicas := pipelineclient.GroupedNames{}
	for _, r := range pipelineclient.ReplicasOf(plan) {
		if r.Cause != "" && r.Action != api.PlanPause {
			replicas.Add(r.Action+": "+r.Cause, r.SourceTable.Name+" in "+r.Target)
		}
	}
	return replicas.Lines(pipelineclient.NamesFirst)
}

func summarizePlan(plan api.PipelinePlan) string {
	counts := map[string]int{}
	for _, r := range pipelineclient.ReplicasOf(plan) {
		counts[r.Action]++
	}

	var parts []string
	for _, action := range slices.Sorted(maps.Keys(counts)) {
		parts = append(parts, fmt.Sprintf("%d to %s", counts[action], action))
	}
	return fmt.Sprintf("Plan of pipeline %s: %s. Nothing was changed.", plan.Name, cmp.Or(strings.Join(parts, ", "), "no tables"))
}
