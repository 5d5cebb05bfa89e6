package control

import (
	"cmp"
	"slices"
	"strings"

	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/dbobjects"
	"github.com/penstockio/penstock/internal/pipeline/pipelinefile"
	"github.com/penstockio/penstock/internal/pipeline/requests/plans"
	"github.com/penstockio/penstock/internal/pipeline/spec/streamspec"
	"github.com/penstockio/penstock/rest/api"
)

// TargetsWith returns the names of the targets that have one of some values of the key schema.
func TargetsWith(file api.Pipeline, schemas ...string) []string {
	return slices.DeleteFunc(pipelinefile.TargetNames(file), func(name string) bool {
		return !slices.Contains(schemas, file.Targets[name].Schema)
	})
}

// NamespacesOf returns the databases in MySQL that have replicated tables. A plan only has qualified names, so the name of
// a database ends at the first dot if a rule renames its table.
func NamespacesOf(plan *plans.SourcePlan) (namespaces []string) {
	for _, t := range plan.Tables {
		for _, source := range t.Sources {
			namespace, _, _ := strings.Cut(source, ".")
			if source == t.Name.String() {
				namespace = t.Name.Namespace
			}
			namespaces = append(namespaces, namespace)
		}
	}
	slices.Sort(namespaces)
	return slices.Compact(namespaces)
}

// ObjectsFor returns the objects of a source as a target gets them, or should have them.
func ObjectsFor(target api.PipelineTarget, plan *plans.SourcePlan, d *dbobjects.Database) *dbobjects.Database {
	copies, ofSchema := dbobjects.Copies{}, map[[2]string]bool{}
	for _, t := range plan.Tables {
		if !keeps(target.Tables, t.Name) {
			continue
		}

		c := dbobjects.Copy{IsRenamed: !slices.Equal(t.Sources, []string{t.Name.String()}), IsFiltered: t.IsFiltered}
		for _, column := range t.Columns {
			if column.Rule != "" && column.Rule != "add" {
				c.Hidden = append(c.Hidden, column.Name)
			}
		}
		for _, source := range t.Sources {
			if _, isListed := copies[source]; !isListed || !c.IsRenamed { // a table may also be a part of documents
				copies[source] = c
			}
		}
		addSharedObjects(ofSchema, t)
	}

	if d = d.For(copies); target.Schema != streamspec.DatabaseSchema {
		isOfSchema := func(o dbobjects.Object) bool { return ofSchema[[2]string{o.Kind, o.Name.String()}] }
		d.Objects = slices.DeleteFunc(d.Objects, isOfSchema)
	}
	return d
}

// addSharedObjects adds the kinds and the names of what the full schema creates beside a table.
func addSharedObjects(objects map[[2]string]bool, t plans.PlannedTable) {
	add := func(kind string, name tablestream.Name) {
		objects[[2]string{kind, name.String()}] = true
		objects[[2]string{dbobjects.Schema, name.Namespace + "." + name.Namespace}] = true
	}

	s := cmp.Or(t.Structure, &tablestream.Structure{})
	add(dbobjects.Table, t.Name)
	for _, extension := range s.Extensions {
		add(dbobjects.Extension, tablestream.Name{Table: extension.Table})
	}
	for _, u := range s.Types {
		add(dbobjects.Type, u.Name)
	}
	for _, sequence := range s.Sequences {
		add(dbobjects.Sequence, sequence.Name)
	}
}

// FindChangedObject returns the key of an object that differs between two readings of a database, or "".
func FindChangedObject(before, after *dbobjects.Database) string {
	counts := map[[2]string]int{}
	for _, o := range before.Objects {
		counts[[2]string{o.Key(), o.SQL}]++
	}
	for _, o := range after.Objects {
		counts[[2]string{o.Key(), o.SQL}]--
	}

	for object, count := range counts {
		if count != 0 {
			return object[0]
		}
	}
	return ""
}

// MayHide reports whether a pipeline may keep a table, a column or a row from a target.
func MayHide(file api.Pipeline, target string) bool {
	for key := range file.Source.Config {
		if strings.HasPrefix(key, "column.") || strings.HasSuffix(key, "list") { // such as table.exclude.list
			return true
		}
	}

	hides := func(r api.TableRule) bool { return r.Where != "" || sourceRule(r).HidesColumns() }
	matchesAll := func(r api.TableRule) bool { return r.Match == "*" || r.Match == "*.*" }
	hasAllTables := slices.ContainsFunc(file.Tables, matchesAll) || len(file.Tables)+len(file.Documents) == 0
	return !hasAllTables || slices.ContainsFunc(pipelinefile.HidingRules(file), hides) || len(file.Targets[target].Tables) > 0
}

// plannedNames returns the names under which the plan of a source may list an object.
func plannedNames(o dbobjects.Object) []string {
	return []string{o.Name.String(), o.Name.String() + "()"}
}

// RemoveCopied removes from the plan of a source what it lists as left out, although schema: database copies it.
func RemoveCopied(plan *plans.SourcePlan, d *dbobjects.Database) {
	isCopied := map[string]bool{}
	for _, o := range d.Objects {
		for _, name := range plannedNames(o) {
			isCopied[name] = isCopied[name] || o.SQL != ""
		}
	}
	plan.LeftOut = slices.DeleteFunc(plan.LeftOut, func(t plans.LeftOutTable) bool { return isCopied[t.Name] })

	for _, t := range plan.Tables {
		if s := t.Structure; s != nil {
			s.Omissions = slices.DeleteFunc(s.Omissions, isOfDatabase)
		}
	}
}

// RemoveCopiedIn is like RemoveCopied for the plan of a target.
func RemoveCopiedIn(replicas map[string]plans.PlannedReplica) {
	for topic, replica := range replicas {
		replica.LeftOut = slices.DeleteFunc(replica.LeftOut, isOfDatabase)
		replicas[topic] = replica
	}
}

func isOfDatabase(o tablestream.Omission) bool { return o.IsOfDatabase }

// RemovePlanned removes the objects of a target with schema: full that the plan of its source already covers.
func RemovePlanned(d *dbobjects.Database, plan *plans.SourcePlan) {
	isListed := map[string]bool{}
	for _, t := range plan.LeftOut {
		isListed[t.Name] = true
	}
	d.Objects = slices.DeleteFunc(d.Objects, func(o dbobjects.Object) bool {
		isOfTable := o.Table != tablestream.Name{} && o.Kind != dbobjects.ReplicaIdentity
		return isOfTable || slices.ContainsFunc(plannedNames(o), func(name string) bool { return isListed[name] })
	})
}

// AddGaps adds the objects that a target would lack to a plan. Those that its server would refuse are also warnings.
func AddGaps(plan *api.PipelinePlan, target string, gaps []tablescan.SchemaGap) {
	for _, gap := range gaps {
		if !strings.HasPrefix(gap.Object, dbobjects.Table+" ") { // the source's plan lists those
			plan.LeftOut = append(plan.LeftOut, api.LeftOutTable{Name: gap.Object, Reason: "in " + target + ", " + gap.Reason})
		}
	}
	for _, warning := range WarnOfGaps(target, gaps) {
		plan.Warnings = append(plan.Warnings, api.PlanMessage{Message: warning})
	}
}

// WarnOfGaps returns a warning for each object that the server of a target refuses, which the user can change.
func WarnOfGaps(target string, gaps []tablescan.SchemaGap) (warnings []string) {
	for _, sentence := range DescribeGaps(target, selectGaps(gaps, true)) {
		warnings = append(warnings, "a cutover would stop: "+sentence)
	}
	return warnings
}
