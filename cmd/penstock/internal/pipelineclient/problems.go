package pipelineclient

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"unicode"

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

	var paused []pausedTable
	for _, table := range plan.Tables {
		if table.Problem != "" {
			paused = append(paused, pausedTable{name: table.Name, cause: table.Problem})
		}
	}
	for _, r := range ReplicasOf(plan) {
		if r.Action == api.PlanPause && r.Cause != "" {
			paused = append(paused, pausedTable{r.SourceTable.Name, r.Table, " in " + r.Target, r.Cause})
		}
	}
	return append(lines, describePaused(paused)...)
}

// pausedTable is a table that a plan would pause.
type pausedTable struct {
	name, nameInTarget string
	place              string // such as " in lake"; empty for the source
	cause              string
}

// kind returns the same text for problems that differ only in the names of their tables, however those are quoted.
func (t pausedTable) kind() string {
	isSeparator := func(r rune) bool { return r != '_' && !unicode.IsLetter(r) && !unicode.IsDigit(r) }
	names := strings.FieldsFunc(t.name+" "+t.nameInTarget, isSeparator)
	isName := func(word string) bool { return slices.Contains(names, word) }
	return t.place + ":" + strings.Join(slices.DeleteFunc(strings.FieldsFunc(t.cause, isSeparator), isName), " ")
}

// describePaused returns a line for each of the first few tables with the same problem, and one line for the rest.
func describePaused(paused []pausedTable) (lines []string) {
	const maxOfKind = 5

	var kinds []string
	byKind := map[string][]pausedTable{}
	for _, t := range paused {
		kind := t.kind()
		if byKind[kind] == nil {
			kinds = append(kinds, kind)
		}
		byKind[kind] = append(byKind[kind], t)
	}

	for _, kind := range kinds {
		var others []string
		for i, t := range byKind[kind] {
			if i < maxOfKind {
				lines = append(lines, client.OneLine(t.name)+" would be paused"+t.place+": "+t.cause)
			} else {
				others = append(others, t.name)
			}
		}
		if len(others) > 0 {
			lines = append(lines, ListSome(others)+" would be paused"+byKind[kind][0].place+" for the same reason")
		}
	}
	return lines
}
