package control

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/features"
	"github.com/penstockio/penstock/internal/pipeline/pipelinefile"
	"github.com/penstockio/penstock/internal/pipeline/requests/plans"
	"github.com/penstockio/penstock/internal/pipeline/spec/streamspec"
	"github.com/penstockio/penstock/rest/api"
)

// Forecast is what the plugins of a pipeline have said that their tasks would do.
type Forecast struct {
	File    api.Pipeline
	Source  *plans.SourcePlan                          // nil if the source has failed
	Targets map[string]map[string]plans.PlannedReplica // by target and topic, without the targets that have failed
	Hints   map[string]Hints                           // by the name of the target or pipelinefile.SourceName

	WhyUnseen string // see plans.Source

	OnlyLoads map[string]string // the result of [WhyOnlyLoads], by target

	Resolved   *features.Pipeline           // the file with its plugins; without it, the plan proposes nothing
	Connectors map[string]map[string]string // the configurations, by name
}

// Streams returns the tables that the targets are asked about.
func (f Forecast) Streams() (streams []plans.PlannedStream) {
	for _, t := range f.Source.Tables {
		streams = append(streams, t.PlannedStream)
	}
	return streams
}

// Complete adds a forecast to a plan that has the problems and the warnings of the validation, and decides whether it is OK.
func (f Forecast) Complete(plan *api.PipelinePlan) {
	plan.Tables = []api.PlannedTable{}
	if f.Source != nil {
		f.addSource(plan)
		f.addUnmatched(plan)
		f.addUnusedTypes(plan)
		f.addNumbersAsText(plan)
		f.addCollisions(plan)
		f.addProposals(plan)
		f.addWrites(plan)

		refusals, unchecked := f.MappingChecks()
		plan.Problems, plan.Warnings = append(plan.Problems, refusals...), append(plan.Warnings, unchecked...)
	}

	// Remove repeated warnings, and those with which the validation announces the problem of a table.
	var seen []api.PlanMessage
	plan.Warnings = slices.DeleteFunc(plan.Warnings, func(warning api.PlanMessage) bool {
		isOfTable := func(t api.PlannedTable) bool { return t.Problem != "" && strings.Contains(warning.Message, t.Problem) }
		isRepeated := slices.Contains(seen, warning)
		seen = append(seen, warning)
		return isRepeated || slices.ContainsFunc(plan.Tables, isOfTable)
	})

	plan.IsOK = len(plan.Problems) == 0
	for _, t := range plan.Tables {
		plan.IsOK = plan.IsOK && t.Problem == ""
		for _, replica := range t.Targets {
			plan.IsOK = plan.IsOK && replica.Action != api.PlanPause
		}
	}
}

func (f Forecast) addSource(plan *api.PipelinePlan) {
	hints := f.Hints[pipelinefile.SourceName]
	for _, t := range f.Source.Tables {
		plan.Tables = append(plan.Tables, f.describeTable(t))
	}
	slices.SortFunc(plan.Tables, func(a, b api.PlannedTable) int { return cmp.Compare(a.Name, b.Name) })

	for _, t := range f.Source.LeftOut {
		plan.LeftOut = append(plan.LeftOut, api.LeftOutTable{Name: t.Name, Reason: hints.AddTo(t.Reason)})
	}
	f.addSchemaOmissions(plan)
	for _, change := range f.Source.Changes {
		plan.SourceChanges = append(plan.SourceChanges, api.SourceChange(change))
	}

	if len(plan.Problems) == 0 { // the warnings of a refused source often repeat its problems
		for _, warning := range f.Source.Warnings {
			plan.Warnings = append(plan.Warnings, api.PlanMessage{Subject: pipelinefile.SourceName, Message: hints.AddTo(warning)})
		}
	}
}

// NameLeftOut returns the first objects that a complete plan leaves out.
func NameLeftOut(plan api.PipelinePlan) (names []string) {
	const maxNamed = 10
	for _, left := range plan.LeftOut {
		if !slices.Contains(names, left.Name) && len(names) <= maxNamed {
			names = append(names, left.Name)
		}
	}
	if len(names) > maxNamed {
		names[maxNamed] = "and more of what is left out"
	}
	return names
}

// addSchemaOmissions lists the parts of the tables' schemas that no target, or one of the targets, would get.
func (f Forecast) addSchemaOmissions(plan *api.PipelinePlan) {
	add := func(t plans.PlannedTable, omissions []tablestream.Omission, where string) {
		for _, o := range omissions {
			plan.LeftOut = append(plan.LeftOut, api.LeftOutTable{Name: o.Object + " of " + t.Name.String(), Reason: where + o.Reason})
		}
	}

	for _, t := range f.Source.Tables {
		if t.Structure != nil {
			add(t, t.Structure.Omissions, "")
		}
		for _, target := range pipelinefile.TargetNames(f.File) {
			add(t, f.Targets[target][t.Topic].LeftOut, "in "+target+", ")
		}
	}
}

func (f Forecast) describeTable(t plans.PlannedTable) api.PlannedTable {
	described := api.PlannedTable{
		Name:    t.Name.String(),
		Rows:    t.Size.Rows,
		Bytes:   t.Size.Bytes,
		Problem: f.Hints[pipelinefile.SourceName].AddTo(t.Problem),
		Targets: map[string]api.PlannedReplica{},

		SlowLoad:  t.SlowLoad,
		Prefilter: t.Prefilter,

		WaitingColumns:     describeWaiting(t.Waiting),
		MoreWaitingColumns: t.MoreWaiting,
	}
	if len(t.Waiting) > 0 && f.File.Copy.Step != "" && described.Problem == "" { // nobody can approve a column of a copy
		described.Problem = describeWaitsInCopy(t)
	}
	if !slices.Equal(t.Sources, []string{described.Name}) {
		described.Sources = t.Sources
	}
	if server, _ := streamspec.CutServer(t.Topic); pipelinefile.HasServers(f.File) {
		described.Name = streamspec.PartName(described.Name, server)
	}
	for _, c := range t.Columns {
		described.Columns = append(described.Columns, api.PlannedColumn(c))
	}
	if d := t.Definition; d != nil {
		described.Vectors = describeVectors(t)
		for _, i := range d.Key {
			described.Key = append(described.Key, d.Columns[i].Name)
		}
	}

	for name, replicas := range f.Targets {
		if keeps(f.File.Targets[name].Tables, t.Name) {
			described.Targets[name] = f.describeReplica(name, replicas[t.Topic], t.Problem != "")
		}
	}
	return described
}

// describeWaitsInCopy returns why a table with waiting columns can't be copied.
func describeWaitsInCopy(t plans.PlannedTable) string {
	var columns []string
	for _, c := range t.Waiting {
		columns = append(columns, fmt.Sprintf("%s (%s)", c.Name, c.Reason))
	}
	if t.MoreWaiting > 0 {
		columns = append(columns, fmt.Sprintf("and %d more", t.MoreWaiting))
	}

	return fmt.Sprintf("these columns of table %s may have hidden values: %s. Name them in allow, mask or exclude of the table's rule",
		t.Name, strings.Join(columns, ", "))
}

// describeReplica returns the plan of a table in a target. A table that the source holds back is paused in each target.
func (f Forecast) describeReplica(target string, r plans.PlannedReplica, isHeldBack bool) api.PlannedReplica {
	described := api.PlannedReplica{Table: r.Table, Action: string(r.Action), Cause: f.Hints[target].AddTo(r.Cause)}
	described.PartitionBy, described.SortBy, described.LayoutProblems = r.PartitionBy, r.SortBy, r.LayoutProblems
	described.ColumnKinds, described.IsInSource, described.RefusesNull = r.ColumnKinds, r.IsInSource, r.RefusesNull

	isCompared, whyLoaded := r.IsCompared, r.WhyLoaded
	isForbidden := isCompared && f.OnlyLoads[target] != ""
	if isForbidden {
		isCompared, whyLoaded = false, f.OnlyLoads[target]
	}

	switch {
	case isHeldBack && r.Action != plans.ActionPause || r.Action == "":
		described.Action, described.Cause = api.PlanPause, ""
	case isCompared && r.Action == plans.ActionAdopt:
		described.IsCompared, described.Cause = true, "the existing table is compared, and only the rows that differ are written"
	case isCompared:
		described.IsCompared, described.Cause = true, described.Cause+". It is compared, and only the rows that differ are written"
	case r.Action == plans.ActionAdopt && whyLoaded != "":
		described.Cause += ", since " + whyLoaded
	case isForbidden:
		described.Cause += ". It is loaded, since " + whyLoaded
	}
	for _, c := range r.Columns {
		described.Columns = append(described.Columns, api.ReplicaColumn(c))
	}
	return described
}

// addUnmatched adds the patterns of targets that match no table, for which sync --once fails.
func (f Forecast) addUnmatched(plan *api.PipelinePlan) {
	var names []tablestream.Name
	for _, t := range f.Source.Tables {
		names = append(names, t.Name)
	}

	for _, target := range pipelinefile.TargetNames(f.File) {
		if message := describeUnmatched(target, f.File.Targets[target].Tables, names); message != "" {
			plan.Problems = append(plan.Problems, api.PlanMessage{Subject: target, Message: message})
		}
	}
}
