package pipelines

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/penstockio/penstock/cmd/penstock/internal/exit"
	"github.com/penstockio/penstock/cmd/penstock/internal/versions"
	"github.com/penstockio/penstock/internal/pipeline/features"
	"github.com/penstockio/penstock/rest/api"
)

func (s *session) pipelineVersionsCommand() *cobra.Command {
	command := &cobra.Command{
		Use:     "versions NAME TABLE",
		Short:   "Print the SQL that turns a history into versions (SCD type 2)",
		Example: "  penstock pipeline versions shop customers > customer_versions.sql",
		Args:    cobra.ExactArgs(2),
	}
	target := command.Flags().String("target", "", "`name` of the target, if several have a history")
	from := command.Flags().String("from", "", "`SQL` by which your engine finds the table (default: its name)")
	engine := command.Flags().String("dialect", "",
		"`engine` that runs the query: postgres, mysql, mariadb, sqlite, clickhouse or duckdb (default: the target, or else duckdb)")

	return s.forPipelines(command, func(ctx context.Context, args []string) error {
		if _, isKnown := versions.DialectOf(*engine); *engine != "" && !isKnown {
			return exit.UsageErrorf("--dialect must be postgres, mysql, mariadb, sqlite, clickhouse or duckdb, not %q", *engine)
		}
		file, err := s.Worker.Pipeline(ctx, args[0])
		if err != nil {
			return err
		}
		if err := features.ResolveFile(file).Require(features.Versions); err != nil {
			return exit.UsageErrorf("%v", err)
		}
		plan, err := s.Worker.PlanPipeline(ctx, file)
		if err != nil {
			return err
		}
		history, err := findHistory(plan, args[1], *target)
		if err != nil {
			return err
		}

		dialect, isKnown := versions.DialectOf(cmp.Or(*engine, file.Targets[history.target].URL))
		query, err := dialect.Query(cmp.Or(*from, dialect.From(history.Table)), history.key, history.Columns)
		if err != nil {
			return exit.UsageErrorf("table %s: %v", args[1], err)
		}
		if !isKnown {
			query = "-- This query is for DuckDB and PostgreSQL. For another engine, print it with --dialect.\n" + query
		}
		_, err = fmt.Fprint(command.OutOrStdout(), query)
		return err
	})
}

// plannedHistory is a table in a target with the mode history.
type plannedHistory struct {
	api.PlannedReplica
	target string
	key    []string
}

// findHistory returns the only history of a table. The table's name may lack its schema, and target may be empty.
func findHistory(plan api.PipelinePlan, table, target string) (history plannedHistory, err error) {
	var found []string
	for _, t := range plan.Tables {
		if t.Name != table && !strings.HasSuffix(t.Name, "."+table) {
			continue
		}
		for _, name := range slices.Sorted(maps.Keys(t.Targets)) {
			if name == cmp.Or(target, name) && versions.IsHistory(t.Targets[name].Columns) {
				history = plannedHistory{t.Targets[name], name, t.Key}
				found = append(found, t.Name+" --target "+name)
			}
		}
	}

	switch {
	case len(found) > 1:
		err = exit.UsageErrorf("there are several such histories. Choose one of: %s", strings.Join(found, "; "))
	case found == nil && len(plan.Problems) > 0:
		err = fmt.Errorf("reading the columns of %s: %s", table, plan.Problems[0].Message)
	case found == nil:
		err = exit.UsageErrorf("pipeline %s has no table %s in a target with mode: history. Check the names, or add such a target",
			plan.Name, table)
	}
	return history, err
}
