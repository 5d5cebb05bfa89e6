package pipeline

import (
	"fmt"
	"slices"

	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/columntypes"
	"github.com/penstockio/penstock/internal/pipeline/pipelinefile"
	"github.com/penstockio/penstock/rest/api"
)

// addUnusedTypes warns of the entries of types that have no effect.
func (f Forecast) addUnusedTypes(plan *api.PipelinePlan) {
	for _, target := range pipelinefile.TargetNames(f.File) {
		for i, rule := range f.File.Targets[target].Types {
			if f.mayUse(target, tablestream.TypeRule(rule)) {
				continue
			}

			message := fmt.Sprintf("entry %d of types matches no column, so it has no effect", i+1)
			if rule.From != "" {
				message += `. The source may not report the type ` + rule.From + `: name the columns with "column" instead of "from"`
			}
			plan.Warnings = append(plan.Warnings, api.PlanMessage{Subject: target, Message: message})
		}
	}
}

// mayUse reports false if the plan shows that an entry of types matches no column of a target.
func (f Forecast) mayUse(target string, rule tablestream.TypeRule) bool {
	return slices.ContainsFunc(f.Source.Tables, func(t tablescan.PlannedTable) bool {
		if !keeps(f.File.Targets[target].Tables, t.Name) {
			return false
		}

		matches := func(c tablestream.Column) bool { return columntypes.Matches(rule, t.Name, c) }
		return t.Definition == nil || len(f.Targets[target][t.Topic].Columns) == 0 || slices.ContainsFunc(t.Definition.Columns, matches)
	})
}
