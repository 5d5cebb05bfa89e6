package cascades

import (
	"slices"
	"strings"

	"github.com/penstockio/penstock/connect-api/sourcedb"
)

// Link is a foreign key in the graph of all.
type Link struct {
	sourcedb.ForeignKey
	IsChangedByOthers bool // another link may change its ParentColumns

	next []*Link // through which its effects may spread
}

// graph has the links of all tables.
type graph struct {
	byParent, byChild map[sourcedb.TableID][]*Link
}

func newGraph(keys []sourcedb.ForeignKey) graph {
	g := graph{byParent: map[sourcedb.TableID][]*Link{}, byChild: map[sourcedb.TableID][]*Link{}}
	for _, key := range keys {
		l := &Link{ForeignKey: key}
		g.byParent[key.Parent], g.byChild[key.Table] = append(g.byParent[key.Parent], l), append(g.byChild[key.Table], l)
	}

	for child, links := range g.byChild {
		for _, l := range links {
			for _, next := range g.byParent[child] {
				changesValues := next.OnUpdate != sourcedb.NoEffect && overlap(l.Columns, next.ParentColumns)
				next.IsChangedByOthers = next.IsChangedByOthers || changesValues
				if changesValues || l.OnDelete == sourcedb.DeletesRows && next.OnDelete != sourcedb.NoEffect {
					l.next = append(l.next, next)
				}
			}
		}
	}
	return g
}

// LinksFrom returns the links of which a table is the parent.
func (g *graph) LinksFrom(parent sourcedb.TableID) []*Link { return g.byParent[parent] }

// LinksOf returns the links by which a cascade has changed its table.
func (g *graph) LinksOf(c *Cascade) []*Link {
	isOther := func(l *Link) bool { return l.Parent != c.Parent || !slices.Equal(l.Columns, c.Columns) }
	if links := slices.DeleteFunc(slices.Clone(g.byChild[c.Table]), isOther); len(links) > 0 {
		return links[:1]
	}
	return g.byChild[c.Table]
}

// LinksBelow returns the links by which a cascade may have spread from its table.
func (g *graph) LinksBelow(c *Cascade) []*Link {
	if c.IsWhole() { // the foreign key that has changed the table may be gone
		return spread(g.byParent[c.Table]...)
	}

	var next []*Link
	for _, l := range g.LinksOf(c) {
		next = append(next, l.next...)
	}
	return spread(next...)
}

// reaches reports whether a cascade may have changed a table.
func (g *graph) reaches(c *Cascade, id sourcedb.TableID) bool {
	return c.Table == id || slices.ContainsFunc(g.LinksBelow(c), func(l *Link) bool { return l.Table == id })
}

// spread returns some links, and all through which their effects may spread.
func spread(first ...*Link) (all []*Link) {
	for queue := slices.Clone(first); len(queue) > 0; queue = queue[1:] {
		if l := queue[0]; !slices.Contains(all, l) {
			all, queue = append(all, l), append(queue, l.next...)
		}
	}
	return all
}

func indexOfName(names []string, name string) int {
	return slices.IndexFunc(names, func(other string) bool { return strings.EqualFold(other, name) })
}

func overlap(a, b []string) bool {
	return slices.ContainsFunc(a, func(name string) bool { return indexOfName(b, name) >= 0 })
}

// RefersToKey reports whether the parent's columns all belong to its key, whose columns are given.
func (l *Link) RefersToKey(key []string) bool {
	return !slices.ContainsFunc(l.ParentColumns, func(name string) bool { return indexOfName(key, name) < 0 })
}
