package pipeline

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipelinefile"
	"github.com/penstockio/penstock/rest/api"
)

// addTypes adds the types that a target chooses for columns to the settings of its sink.
func (in Input) addTypes(fixed map[string]string, e endpoint, target string) error {
	rules := in.File.Targets[target].Types
	if fixed[tablestream.TypesKey] = ""; len(rules) == 0 {
		return nil
	}
	if _, exists := e.class.Config.Key(tablestream.TypesKey); !exists {
		return fmt.Errorf("targets.%s: a target with %s:// does not support types. Remove that key, or upgrade the plugin %s if "+
			"it is an old one", target, e.url.Scheme, e.class.Name)
	}

	encoded, _ := json.Marshal(rules) // texts always can be
	fixed[tablestream.TypesKey] = string(encoded)
	return nil
}

// askForForeignKeys has a source send the structures of its tables if a target chooses the types of single columns, since the
// foreign keys that refer to those get the same types.
func (in Input) askForForeignKeys(fixed map[string]string, e endpoint) {
	_, hasStructures := e.class.Config.Key(tablestream.SchemaKey)
	for _, target := range in.File.Targets {
		if hasStructures && slices.ContainsFunc(target.Types, func(r api.TypeRule) bool { return r.Column != "" }) {
			fixed[tablestream.SchemaKey] = cmp.Or(fixed[tablestream.SchemaKey], tablestream.FullSchema)
		}
	}
}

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
