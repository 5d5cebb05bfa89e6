package control

import (
	"fmt"
	"strings"

	"github.com/penstockio/penstock/internal/pipeline/namestyle"
	"github.com/penstockio/penstock/internal/pipeline/pipelinefile"
	"github.com/penstockio/penstock/internal/pipeline/requests/plans"
	"github.com/penstockio/penstock/rest/api"
)

// addCollisions warns of the tables and columns that the key names of a target spells alike. Its sink keeps them apart.
func (f Forecast) addCollisions(plan *api.PipelinePlan) {
	for _, target := range pipelinefile.TargetNames(f.File) {
		style := namestyle.Style(f.File.Targets[target].Names)
		if style == "" {
			continue
		}

		for _, message := range findCollisions(style, f.Source.Tables, f.Targets[target]) {
			plan.Warnings = append(plan.Warnings, api.PlanMessage{Subject: target, Message: message})
		}
	}
}

func findCollisions(
	style namestyle.Style, tables []plans.PlannedTable, replicas map[string]plans.PlannedReplica,
) (messages []string) {
	tableOf := map[string]plans.PlannedTable{}
	for _, t := range tables {
		replica := replicas[t.Topic]
		if t.Definition == nil || replica.Table == "" || replica.Action == plans.ActionPause {
			continue
		}

		plain := strings.TrimSuffix(replica.Table, "_"+t.Name.Hash())
		if other, isTaken := tableOf[plain]; isTaken && other.Name != t.Name {
			messages = append(messages, fmt.Sprintf("with names: %s, the tables %s and %s would both be %s, so one gets a hash "+
				`after that name. Give it another with "to" in its rule`, style, other.Name, t.Name, plain))
		}
		tableOf[plain] = t

		columnOf := map[string]string{}
		for _, c := range replica.Columns {
			if c.Role != "" {
				columnOf["_"+c.Role] = "_" + c.Role + " (which Penstock adds)"
			}
		}
		for _, c := range t.Definition.Columns {
			name := style.Apply(c.Name)
			if other, isTaken := columnOf[name]; isTaken {
				messages = append(messages, fmt.Sprintf("with names: %s, the columns %s and %s of table %s would both be %s, so one "+
					"gets a number after that name. Give it another with rename", style, other, c.NameInRules(), t.Name, name))
			}
			columnOf[name] = c.NameInRules()
		}
	}
	return messages
}
