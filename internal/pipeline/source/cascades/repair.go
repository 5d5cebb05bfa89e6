package cascades

import (
	"reflect"
	"slices"

	"github.com/penstockio/penstock/connect-api/sourcedb"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/requests/reads"
)

// Tables describes what a source sends.
type Tables interface {
	// Replicated returns a table if its changes are followed, or will be after a load. Otherwise it returns nil.
	Replicated(id sourcedb.TableID) *Table

	// TopicOf returns the topic of a table or of documents, or "" if nothing of them is sent.
	TopicOf(id sourcedb.TableID) string

	// IsLoading reports whether a topic's table is being loaded into all its targets.
	IsLoading(topic string) bool

	// LoadsFor lists the targets into which a topic's table is being loaded. It returns "" if there are none.
	LoadsFor(topic string) string
}

// Table is a replicated table.
type Table struct {
	Topic      string
	Definition *tablestream.Definition // nil until its columns are known
	Sources    []string                // for each column of that, the source's column with the same values, or ""
	HasFilter  bool
}

// ColumnsOf returns the indexes of the replicated columns that have the values of some source columns. It returns nil if one is
// masked or left out. The table may be nil.
func (t *Table) ColumnsOf(names []string) (indexes []int) {
	if t == nil {
		return nil
	}

	for _, name := range names {
		if indexes = append(indexes, indexOfName(t.Sources, name)); slices.Contains(indexes, -1) {
			return nil
		}
	}
	return indexes
}

// RepairOf describes a cascade for the worker.
func (q *Queue) RepairOf(tables Tables, c *Cascade) *reads.Cascade {
	if links := q.LinksOf(c); len(links) == 1 && slices.Equal(links[0].Columns, c.Columns) && links[0].Parent == c.Parent {
		return &reads.Cascade{Links: q.resolveLinks(tables, c, links[0]), Values: slices.Clone(c.Values)}
	}
	return &reads.Cascade{Links: []reads.Link{{Whole: q.topicsReachedBy(tables, c)}}}
}

// resolveLinks describes the link of a cascade, and those after it.
func (q *Queue) resolveLinks(tables Tables, c *Cascade, first *Link) []reads.Link {
	links, shortcuts := spread(first), map[*Link][]reads.Shortcut(nil)
	if c.IsUpdate {
		links, shortcuts = q.withShortcuts(links)
	}

	resolved := make([]reads.Link, len(links))
	for i, l := range links {
		resolved[i].Shortcuts = shortcuts[l]
		if !resolveLink(tables, &resolved[i], l) {
			resolved[i].Whole = appendTopics(nil, tables, spread(l))
			continue
		}

		parent := tables.Replicated(l.Table)
		for _, next := range l.next {
			if parent.HasFilter || parent.ColumnsOf(next.ParentColumns) == nil { // targets lack what leads on
				resolved[i].Whole = append(resolved[i].Whole, appendTopics(nil, tables, spread(next))...)
			} else {
				resolved[i].Next = append(resolved[i].Next, slices.Index(links, next))
			}
		}
	}
	return resolved
}

// resolveLink sets the columns of a link, and reports whether its rows can be found by the values of its parent.
func resolveLink(tables Tables, resolved *reads.Link, l *Link) bool {
	parent, child := tables.Replicated(l.Parent), tables.Replicated(l.Table)
	from, to := parent.ColumnsOf(l.ParentColumns), child.ColumnsOf(l.Columns)
	for _, i := range from {
		resolved.ParentColumns = append(resolved.ParentColumns, parent.Definition.Columns[i].Name)
	}
	if from == nil || len(from) != len(to) || tables.TopicOf(l.Table) == "" {
		return false
	}

	for i := range to {
		a, b := parent.Definition.Columns[from[i]], child.Definition.Columns[to[i]]
		if x, y := table.TypeOf(a.Schema.Schema).Kind, table.TypeOf(b.Schema.Schema).Kind; x != y && (!x.IsInteger() || !y.IsInteger()) {
			return false // equal values may have different texts
		}
		resolved.Columns = append(resolved.Columns, b.Name)
	}
	resolved.Topic, resolved.IgnoresCase = child.Topic, l.IgnoresCase
	return true
}

// withShortcuts adds links from the parent of the first link to the tables that its values are passed down to. It returns the
// shortcuts of each link.
func (g *graph) withShortcuts(links []*Link) ([]*Link, map[*Link][]reads.Shortcut) {
	shortcuts := map[*Link][]reads.Shortcut{}
	for queue := []*Link{links[0]}; len(queue) > 0; queue = queue[1:] {
		l := queue[0]
		for _, next := range g.byParent[l.Table] {
			direct, texts := shortcutOver(l, next)
			if texts == nil {
				continue
			}

			index := slices.IndexFunc(links, func(other *Link) bool { return reflect.DeepEqual(other.ForeignKey, direct.ForeignKey) })
			if index < 0 {
				index, links, queue = len(links), spread(append(links, direct)...), append(queue, direct)
			}
			shortcuts[l] = append(shortcuts[l], reads.Shortcut{Link: index, Texts: texts})
		}
	}
	return links, shortcuts
}

// shortcutOver returns a link from the parent of one link to the table of the next, and the indexes of the values that it passes down.
func shortcutOver(l, next *Link) (direct *Link, texts []int) {
	direct = &Link{ForeignKey: sourcedb.ForeignKey{Table: next.Table, Parent: l.Parent, IgnoresCase: next.IgnoresCase}, next: next.next}
	for i, name := range next.ParentColumns {
		if at := indexOfName(l.Columns, name); at >= 0 {
			texts = append(texts, at)
			direct.Columns, direct.ParentColumns = append(direct.Columns, next.Columns[i]), append(direct.ParentColumns, l.ParentColumns[at])
		}
	}
	return direct, texts
}

// topicsReachedBy returns the topics of the tables that a cascade may have changed. A parent comes before its children, so that
// the cascades of its repair find those.
func (g *graph) topicsReachedBy(tables Tables, c *Cascade) []string {
	return appendTopics(nil, tables, g.linksReachedBy(c))
}

// linksReachedBy is like LinksBelow, but begins with a link that only names the cascade's own table.
func (g *graph) linksReachedBy(c *Cascade) []*Link {
	return append([]*Link{{ForeignKey: sourcedb.ForeignKey{Table: c.Table}}}, g.LinksBelow(c)...)
}

// appendTopics appends those of the replicated tables that some links change, each once.
func appendTopics(topics []string, tables Tables, links []*Link) []string {
	for _, l := range links {
		if topic := tables.TopicOf(l.Table); topic != "" && !slices.Contains(topics, topic) {
			topics = append(topics, topic)
		}
	}
	return topics
}
