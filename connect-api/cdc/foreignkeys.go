package cdc

import (
	"reflect"
	"slices"
	"strings"

	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connect-api/tablescan"
)

// ForeignKey is one with which the database changes rows of a table, and does not log that. Either table may be one that is
// not captured.
type ForeignKey struct {
	Table, Parent          TableID
	Columns, ParentColumns []string

	OnDelete, OnUpdate Effect
	IgnoresCase        bool // it has a text whose collation may take different spellings to be equal
}

// Effect is what a foreign key does to the rows of a parent that is deleted or gets another key.
type Effect uint8

// The effects.
const (
	NoEffect Effect = iota
	ChangesRows
	DeletesRows
)

// link is a foreign key in the graph of all.
type link struct {
	ForeignKey
	next              []*link // through which its effects may spread
	isChangedByOthers bool    // another link may change its ParentColumns

	indexedTable *Table // the last version of the parent that had a change
	indexes      []int  // of ParentColumns in that; nil: their values can't be used
	types        []*table.Type
}

// SetForeignKeys replaces the foreign keys whose effects the log lacks. The worker then repairs those effects: see cascades.go.
func (r *Replicator) SetForeignKeys(keys []ForeignKey) {
	c := &r.cascades
	c.byParent, c.byChild, c.watched = map[TableID][]*link{}, map[TableID][]*link{}, nil
	clear(c.restUntil)
	for _, key := range keys {
		l := &link{ForeignKey: key}
		c.byParent[key.Parent], c.byChild[key.Table] = append(c.byParent[key.Parent], l), append(c.byChild[key.Table], l)
	}

	for child, links := range c.byChild {
		for _, l := range links {
			for _, next := range c.byParent[child] {
				changesValues := next.OnUpdate != NoEffect && overlap(l.Columns, next.ParentColumns)
				next.isChangedByOthers = next.isChangedByOthers || changesValues
				if changesValues || l.OnDelete == DeletesRows && next.OnDelete != NoEffect {
					l.next = append(l.next, next)
				}
			}
		}
	}
}

func indexOfName(names []string, name string) int {
	return slices.IndexFunc(names, func(other string) bool { return strings.EqualFold(other, name) })
}

func overlap(a, b []string) bool {
	return slices.ContainsFunc(a, func(name string) bool { return indexOfName(b, name) >= 0 })
}

func areAmong(some, all []string) bool {
	return !slices.ContainsFunc(some, func(name string) bool { return indexOfName(all, name) < 0 })
}

// spread returns some links, and all through which their effects may spread.
func spread(first ...*link) (all []*link) {
	for queue := slices.Clone(first); len(queue) > 0; queue = queue[1:] {
		if l := queue[0]; !slices.Contains(all, l) {
			all, queue = append(all, l), append(queue, l.next...)
		}
	}
	return all
}

// replicated returns the table with a name if its rows are sent, or will be after a load. Otherwise it returns nil.
func (r *Replicator) replicated(id TableID) *sourceTable {
	if t := r.find(id, 0); t != nil && t.stream != nil && t.stream.obstacle.cause == "" && t.projection != nil {
		return t
	}
	return nil
}

// columnsInStream returns the indexes of the replicated columns that have the values of some source columns. It returns nil if
// one is masked or left out. The table may be nil.
func (t *sourceTable) columnsInStream(names []string) (indexes []int) {
	if t == nil || t.stream.definition == nil {
		return nil
	}

	sources := make([]string, len(t.stream.definition.Columns))
	for i := range sources {
		if column := t.projection.SourceOf(i); column >= 0 {
			sources[i] = t.Columns[column].Name
		}
	}
	for _, name := range names {
		if indexes = append(indexes, indexOfName(sources, name)); slices.Contains(indexes, -1) {
			return nil
		}
	}
	return indexes
}

// areInKey reports whether some replicated columns all belong to the key.
func (t *sourceTable) areInKey(columns []int) bool {
	return columns != nil && !slices.ContainsFunc(columns, func(i int) bool { return !slices.Contains(t.stream.definition.Key, i) })
}

// withShortcuts adds links from the parent of the first link to the tables that its values are passed down to. It returns the
// shortcuts of each link.
func (q *cascades) withShortcuts(links []*link) ([]*link, map[*link][]tablescan.Shortcut) {
	shortcuts := map[*link][]tablescan.Shortcut{}
	for queue := []*link{links[0]}; len(queue) > 0; queue = queue[1:] {
		l := queue[0]
		for _, next := range q.byParent[l.Table] {
			direct := &link{ForeignKey: ForeignKey{Table: next.Table, Parent: l.Parent, IgnoresCase: next.IgnoresCase}, next: next.next}
			var texts []int
			for i, name := range next.ParentColumns {
				if at := indexOfName(l.Columns, name); at >= 0 {
					texts = append(texts, at)
					direct.Columns, direct.ParentColumns = append(direct.Columns, next.Columns[i]), append(direct.ParentColumns, l.ParentColumns[at])
				}
			}
			if texts == nil {
				continue
			}

			index := slices.IndexFunc(links, func(other *link) bool { return reflect.DeepEqual(other.ForeignKey, direct.ForeignKey) })
			if index < 0 {
				index, links, queue = len(links), spread(append(links, direct)...), append(queue, direct)
			}
			shortcuts[l] = append(shortcuts[l], tablescan.Shortcut{Link: index, Texts: texts})
		}
	}
	return links, shortcuts
}

// planCascade describes the link of a cascade, and those after it, for the worker.
func (r *Replicator) planCascade(c *cascade, first *link) []tablescan.Link {
	links, shortcuts := spread(first), map[*link][]tablescan.Shortcut(nil)
	if c.IsUpdate {
		links, shortcuts = r.cascades.withShortcuts(links)
	}

	planned := make([]tablescan.Link, len(links))
	for i, l := range links {
		planned[i].Shortcuts = shortcuts[l]
		if !r.planLink(&planned[i], l) {
			planned[i].Whole = r.topicsOf(spread(l))
			continue
		}

		for _, next := range l.next {
			parent := r.replicated(l.Table)
			if parent.projection.HasFilter() || parent.columnsInStream(next.ParentColumns) == nil { // targets lack what leads on
				planned[i].Whole = append(planned[i].Whole, r.topicsOf(spread(next))...)
			} else {
				planned[i].Next = append(planned[i].Next, slices.Index(links, next))
			}
		}
	}
	return planned
}

// planLink sets the columns of a link, and reports whether its rows can be found by the values of its parent.
func (r *Replicator) planLink(planned *tablescan.Link, l *link) bool {
	parent, child := r.replicated(l.Parent), r.replicated(l.Table)
	from, to := parent.columnsInStream(l.ParentColumns), child.columnsInStream(l.Columns)
	for _, i := range from {
		planned.ParentColumns = append(planned.ParentColumns, parent.stream.definition.Columns[i].Name)
	}
	if from == nil || len(from) != len(to) || child.stream.isSilent {
		return false
	}

	for i := range to {
		a, b := parent.stream.definition.Columns[from[i]], child.stream.definition.Columns[to[i]]
		if x, y := table.TypeOf(a.Schema.Schema).Kind, table.TypeOf(b.Schema.Schema).Kind; x != y && !(x.IsInteger() && y.IsInteger()) {
			return false // equal values may have different texts
		}
		planned.Columns = append(planned.Columns, b.Name)
	}
	planned.Topic, planned.IgnoresCase = child.stream.route.Topic, l.IgnoresCase
	return true
}

// topicsOf returns those of the replicated tables that some links change.
func (r *Replicator) topicsOf(links []*link) (topics []string) {
	for _, l := range links {
		topics = r.appendTopic(topics, l.Table)
	}
	return topics
}

func (r *Replicator) appendTopic(topics []string, id TableID) []string {
	var s *tableStream
	if t := r.replicated(id); t != nil {
		s = t.stream
	} else if d := r.documentWithID(id); d != nil && d.stream.obstacle.cause == "" {
		s = d.stream
	}

	if s != nil && !s.isSilent && !slices.Contains(topics, s.route.Topic) {
		return append(topics, s.route.Topic)
	}
	return topics
}
