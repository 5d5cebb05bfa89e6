package pipelineclient

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/penstockio/penstock/cmd/penstock/internal/client"
	"github.com/penstockio/penstock/cmd/penstock/internal/logins"
	"github.com/penstockio/penstock/internal/pipeline/pipelinefile"
	"github.com/penstockio/penstock/rest/api"
)

// PlannedReplica is a table in a target.
type PlannedReplica struct {
	api.PlannedReplica
	SourceTable api.PlannedTable
	Target      string
}

// ReplicasOf returns an element for each table in each of its targets.
func ReplicasOf(plan api.PipelinePlan) (replicas []PlannedReplica) {
	for _, table := range plan.Tables {
		for _, target := range slices.Sorted(maps.Keys(table.Targets)) {
			replicas = append(replicas, PlannedReplica{table.Targets[target], table, target})
		}
	}
	return replicas
}

// GroupedNames collects the names to which the same text applies, so that the text is printed once.
type GroupedNames map[string][]string

// Add notes that a text applies to a name.
func (g GroupedNames) Add(text, name string) { g[text] = append(g[text], name) }

// Lines returns a line for each text, in the order of the texts.
func (g GroupedNames) Lines(format func(text, names string) string) (lines []string) {
	for _, text := range slices.Sorted(maps.Keys(g)) {
		lines = append(lines, format(text, ListSome(g[text])))
	}
	return lines
}

// NamesFirst is a format for [GroupedNames.Lines] that begins with the names.
func NamesFirst(text, names string) string { return names + ": " + text }

// ListSome joins the first names, and counts the rest.
func ListSome(names []string) string {
	const maxNames = 20
	list := client.OneLine(strings.Join(names[:min(len(names), maxNames)], ", "))
	if more := len(names) - maxNames; more > 0 {
		list += fmt.Sprintf(" and %d more (see -o json)", more)
	}
	return list
}

// DescribeLeftOut returns a line for each reason why a plan leaves tables out.
func DescribeLeftOut(plan api.PipelinePlan) []string {
	tables := GroupedNames{}
	for _, t := range plan.LeftOut {
		tables.Add(t.Reason, t.Name)
	}
	return tables.Lines(NamesFirst)
}

// DescribeMessages returns a line for each message, which begins with the name of its subject.
func DescribeMessages(messages []api.PlanMessage, nameOf func(subject string) string) (lines []string) {
	for _, m := range messages {
		if m.Subject == "" {
			lines = append(lines, m.Message)
		} else {
			lines = append(lines, nameOf(m.Subject)+": "+m.Message)
		}
	}
	return lines
}

// DescribeProblems returns the lines that list the problems of a plan.
func DescribeProblems(plan api.PipelinePlan, file api.Pipeline) []string {
	lines := DescribeMessages(plan.Problems, func(subject string) string {
		if target := file.Targets[subject]; len(target.Connector) > 0 {
			return subject + " (" + pipelinefile.AddressOf(target) + ")"
		}
		if subject == pipelinefile.SourceName && pipelinefile.KindOf(file).HasConnector() {
			return subject + " (" + pipelinefile.SourceAddress(file) + ")"
		}
		server, _ := pipelinefile.ServerOf(file, subject)
		url := cmp.Or(file.Targets[subject].URL, pipelinefile.ForServer(file, server).Source.URL)
		return subject + " (" + pipelinefile.MaskedURL(logins.WithoutReference(url)) + ")"
	})

	for _, table := range plan.Tables {
		if table.Problem != "" {
			lines = append(lines, client.OneLine(table.Name)+" would be paused: "+table.Problem)
		}
	}
	for _, r := range ReplicasOf(plan) {
		if r.Action == api.PlanPause && r.Cause != "" {
			lines = append(lines, client.OneLine(r.SourceTable.Name)+" would be paused in "+r.Target+": "+r.Cause)
		}
	}
	return lines
}
