package control

import (
	"fmt"
	"maps"
	"slices"

	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/columntypes"
	"github.com/penstockio/penstock/internal/pipeline/pipelinefile"
	"github.com/penstockio/penstock/internal/pipeline/requests/plans"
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
	return slices.ContainsFunc(f.Source.Tables, func(t plans.PlannedTable) bool {
		if !keeps(f.File.Targets[target].Tables, t.Name) {
			return false
		}

		matches := func(c tablestream.Column) bool { return columntypes.Matches(rule, t.Name, c) }
		return t.Definition == nil || len(f.Targets[target][t.Topic].Columns) == 0 || slices.ContainsFunc(t.Definition.Columns, matches)
	})
}

// addNumbersAsText warns of the decimals of files that a target stores as text. Only their values decide that, so a user can't
// tell it from a definition.
func (f Forecast) addNumbersAsText(plan *api.PipelinePlan) {
	for _, target := range slices.Sorted(maps.Keys(f.Targets)) {
		for _, t := range f.Source.Tables {
			if t.Definition == nil {
				continue
			}

			for _, c := range t.Definition.Columns {
				digits, _ := c.Schema.Parameter(table.DigitsParameter)
				isText := func(planned plans.ReplicaColumn) bool {
					return planned.Source == c.Name && nativeText.MatchString(planned.Type)
				}
				if digits == table.ManyDigits && slices.ContainsFunc(f.Targets[target][t.Topic].Columns, isText) {
					message := fmt.Sprintf("column %s of %s becomes text, since its numbers may have more than %d digits, which a float "+
						"would round. To get numbers, round them in the file", c.Name, t.Name, table.DoubleDigits)
					plan.Warnings = append(plan.Warnings, api.PlanMessage{Subject: target, Message: message})
				}
			}
		}
	}
}
