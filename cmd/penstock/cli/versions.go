package cli

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/penstockio/penstock/cmd/penstock/internal/versions"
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

	return s.forPipelines(command, func(ctx context.Context, args []string) error {
		file, err := s.worker.Pipeline(ctx, args[0])
		if err != nil {
			return err
		}
		if len(file.Sources) > 0 {
			return usageErrorf("pipeline %s merges several servers, and the query would take a resync of one for that of all",
				file.Name)
		}
		plan, err := s.worker.PlanPipeline(ctx, file)
		if err != nil {
			return err
		}
		key, history, err := findHistory(plan, args[1], *target)
		if err != nil {
			return err
		}

		query, err := versions.Query(cmp.Or(*from, versions.Quote(strings.SplitN(history.Table, ".", 2)...)), key, history.Columns)
		if err != nil {
			return usageErrorf("table %s: %v", args[1], err)
		}
		_, err = fmt.Fprint(command.OutOrStdout(), query)
		return err
	})
}

// findHistory returns the only history of a table. The table's name may lack its schema, and target may be empty.
func findHistory(plan api.PipelinePlan, table, target string) (key []string, history api.PlannedReplica, err error) {
	var found []string
	for _, t := range plan.Tables {
		if t.Name != table && !strings.HasSuffix(t.Name, "."+table) {
			continue
		}
		for _, name := range slices.Sorted(maps.Keys(t.Targets)) {
			if name == cmp.Or(target, name) && versions.IsHistory(t.Targets[name].Columns) {
				key, history, found = t.Key, t.Targets[name], append(found, t.Name+" --target "+name)
			}
		}
	}

	switch {
	case len(found) > 1:
		err = usageErrorf("there are several such histories. Choose one of: %s", strings.Join(found, "; "))
	case found == nil && len(plan.Problems) > 0:
		err = fmt.Errorf("reading the columns of %s: %s", table, plan.Problems[0].Message)
	case found == nil:
		err = usageErrorf("pipeline %s has no table %s in a target with mode: history. Check the names, or add such a target",
			plan.Name, table)
	}
	return key, history, err
}
