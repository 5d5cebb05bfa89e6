package pipeline

import (
	"fmt"
	"strings"

	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connect-api/tablestream"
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

// mayUse reports false if a target's plan shows that an entry of types matches no column. Only the target knows the synonyms of
// the type in "from", so that counts as matched if the column gets the entry's type.
func (f Forecast) mayUse(target string, rule tablestream.TypeRule) bool {
	for _, t := range f.Source.Tables {
		planned := f.Targets[target][t.Topic].Columns
		if !keeps(f.File.Targets[target].Tables, t.Name) {
			continue
		}
		if t.Definition == nil || len(planned) == 0 {
			return true
		}

		getsType := map[string]bool{}
		for _, c := range planned {
			getsType[c.Source] = strings.EqualFold(c.Type, rule.To)
		}
		for _, c := range t.Definition.Columns {
			hasType := rule.From == "" || getsType[c.Name] && table.TypeOf(c.Schema.Schema).SourceType() != ""
			if hasType && rule.MatchesName(tablestream.ColumnName{Table: t.Name, Column: c.Name}) {
				return true
			}
		}
	}
	return false
}
