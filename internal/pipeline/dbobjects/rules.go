package dbobjects

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/penstockio/penstock/connect-api/tablestream"
)

// Copy describes how the copy of a table differs from that table.
type Copy struct {
	IsRenamed  bool     // or merged with others
	IsFiltered bool     // it lacks rows
	Hidden     []string // the columns that are masked or left out
}

// Copies has the tables that a target gets, by their qualified names in the source.
type Copies map[string]Copy

// For returns the database as a target gets it. The objects that depend on something which the target lacks are left out,
// and lose their SQL. Those that the target's tables depend on are early.
func (d Database) For(copies Copies) *Database {
	d.Objects = slices.Clone(d.Objects)
	g := newGraph(&d)
	for i := range d.Objects {
		o := &d.Objects[i]
		o.LeftOut = cmp.Or(o.LeftOut, copies.whyLeftOut(o, g.usesOf(o, copies)))
	}
	g.leaveOutDependents()
	d.Definitions = g.definitionsFor(d.Definitions, copies)

	for i := range d.Objects {
		o := &d.Objects[i]
		if _, isCopied := copies[o.Table.String()]; isCopied && o.IsOfSchema || o.Kind == Extension || o.Key() == SearchPath {
			g.setEarly(o)
		}
		if o.LeftOut != "" {
			o.SQL = ""
		}
	}

	d.Objects = slices.DeleteFunc(d.Objects, func(o Object) bool {
		_, isCopied := copies[o.Table.String()]
		if o.Kind == Table && o.Name == o.Table {
			return isCopied && o.LeftOut != "" // it has another name
		}
		isOfMissingTable := o.Table != tablestream.Name{} && !isCopied
		return o.IsOfSchema || isOfMissingTable || o.IsDetail && o.LeftOut != ""
	})
	return &d
}

// whyLeftOut returns why an object would be wrong in a target, or "". An object of a filtered table, such as a trigger or
// a policy, is as right for some rows as for all.
func (copies Copies) whyLeftOut(o *Object, uses []Column) string {
	isVisible := func(c Column) bool { return !slices.Contains(copies[c.Table.String()].Hidden, c.Name) }
	if len(o.TypeOf) > 0 && !slices.ContainsFunc(o.TypeOf, isVisible) {
		return "its labels are the values of a column that a rule hides"
	}

	for _, used := range uses {
		table := used.Table.String()
		switch c, isCopied := copies[table]; {
		case !isCopied && o.Kind == Table:
			return "the pipeline does not replicate it"
		case !isCopied:
			return "it needs table " + table + ", which the pipeline does not replicate"
		case c.IsRenamed:
			return "a rule gives table " + table + " another name"
		case !isVisible(used):
			return "a rule hides the column " + used.Name + " of table " + table
		case c.IsFiltered && used.Table != o.Table:
			return "a rule filters the rows of table " + table
		}
	}
	return ""
}

// graph has the dependencies between the objects of a database.
type graph struct {
	objects  []Object
	byKey    map[string]*Object
	byName   map[string][]*Object // in lower case, and without the namespace
	mentions map[*Object]mentions // of the objects whose dependencies the catalog does not know
}

func newGraph(d *Database) *graph {
	g := &graph{d.Objects, map[string]*Object{}, map[string][]*Object{}, map[*Object]mentions{}}
	for i := range d.Objects {
		o := &d.Objects[i]
		g.byKey[o.Key()] = o
		if name := strings.ToLower(o.Name.Table); name != "" {
			g.byName[name] = append(g.byName[name], o)
		}
		if o.IsRoutine() || o.Kind == Trigger || d.Dialect != tablestream.PostgreSQL {
			g.mentions[o] = mentionsIn(o.SQL)
		}
	}
	return g
}

// needsOf returns the objects that the catalog lists for an object, and the tables, views and routines that its text names.
func (g *graph) needsOf(o *Object) (needs []*Object) {
	for name := range g.mentions[o].objects {
		for _, other := range g.byName[name[1]] {
			canBeMeant := other.IsRoutine() || slices.Contains([]string{Table, View, MaterializedView}, other.Kind)
			isOverload := other.Name == o.Name && other.Kind == o.Kind
			if canBeMeant && !isOverload && (name[0] == "" || strings.EqualFold(name[0], other.Name.Namespace)) {
				needs = append(needs, other)
			}
		}
	}
	slices.SortFunc(needs, func(a, b *Object) int { return cmp.Compare(a.Key(), b.Key()) })

	for _, key := range o.Needs {
		if other := g.byKey[key]; other != nil {
			needs = append(needs, other)
		}
	}
	return needs
}

// usesOf returns the tables that an object uses, and at least those of their columns that are used and hidden.
func (g *graph) usesOf(o *Object, copies Copies) []Column {
	var tables []tablestream.Name
	if o.Table != (tablestream.Name{}) {
		tables = append(tables, o.Table)
	}
	if o.Kind == Table {
		return []Column{{Table: o.Table}}
	}

	words := maps.Clone(g.mentions[o].words)
	for _, other := range g.needsOf(o) {
		if other.Kind == Table {
			tables = append(tables, other.Table)
		} else if o.Kind == Trigger { // its function has the names of the columns
			maps.Copy(words, g.mentions[other].words)
		}
	}

	uses := slices.Clone(o.Uses)
	for _, table := range tables {
		uses = append(uses, Column{Table: table})
		for _, column := range copies[table.String()].Hidden {
			if words[strings.ToLower(column)] {
				uses = append(uses, Column{table, column})
			}
		}
	}
	return uses
}

// leaveOutDependents leaves out all objects that need one which is left out.
func (g *graph) leaveOutDependents() {
	dependents := map[*Object][]*Object{}
	var queue []*Object
	for i := range g.objects {
		o := &g.objects[i]
		if o.LeftOut != "" {
			queue = append(queue, o)
		}
		for _, other := range g.needsOf(o) {
			dependents[other] = append(dependents[other], o)
		}
	}

	for ; len(queue) > 0; queue = queue[1:] {
		for _, o := range dependents[queue[0]] {
			if o.LeftOut == "" && !o.IsOfSchema {
				o.LeftOut, queue = "it needs "+queue[0].Key()+", which is left out", append(queue, o)
			}
		}
	}
}

// setEarly marks an object and all that it needs. A view is never early, since it would keep its tables from being altered.
func (g *graph) setEarly(o *Object) {
	isLeftOut := o.LeftOut != "" && !o.IsOfSchema
	if o.IsEarly || isLeftOut || o.Kind == View || o.Kind == MaterializedView {
		return
	}

	o.IsEarly = true
	for _, other := range g.needsOf(o) {
		g.setEarly(other)
	}
	for word := range g.mentions[o].words {
		for _, other := range g.byName[word] {
			if other.Kind == Type || other.Kind == "collation" || strings.HasPrefix(other.Kind, "text search") {
				g.setEarly(other)
			}
		}
	}
}
