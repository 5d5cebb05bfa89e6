package shapes

import (
	"fmt"
	"slices"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/tablestream"
)

// The layout that the rules ask for is a member of a table's state. So an edit of the rules makes the state differ from the
// stored one, and leads to a step even for an idle table, and the writers of a load find the layout in the state. Each
// [replica.Table] has it with the present names of its columns, and the target makes its table match that in any step. A
// column is also found by the names that it has had, so the rules need not be edited after a rename.

// maxFormerNames bounds the names that a column remembers.
const maxFormerNames = 16

// formerNamesAfter returns the former names of a column that has become another.
func (ds *Designer) formerNamesAfter(was, now Column) []string {
	lost := slices.DeleteFunc([]string{was.RenamedFrom, was.Source}, func(name string) bool { return name == "" || name == now.Source })
	isUnchanged := was.Source == now.Source && was.RenamedFrom == now.RenamedFrom
	if isUnchanged || ds.traits.Layouts == nil && ds.cfg.Mode != replica.History {
		return was.FormerNames
	}

	names := slices.Concat(was.FormerNames, lost)
	return names[max(len(names)-maxFormerNames, 0):]
}

// LayoutFor returns the layout that the rules give a table of the source.
func (ds *Designer) LayoutFor(source replica.Name) tablestream.Layout {
	if layouts := ds.traits.Layouts; layouts != nil {
		for _, rule := range layouts.Rules {
			if tablestream.Matches(rule.Match, source) {
				return rule.Layout
			}
		}
	}
	return tablestream.Layout{}
}

// ResolveLayout returns a layout for the columns of a shape, and says why it leaves some fields out.
func (ds *Designer) ResolveLayout(wanted tablestream.Layout, s *Shape) (l replica.Layout, problems []string) {
	layouts := ds.traits.Layouts
	if layouts == nil {
		return l, nil
	}

	add := func(to *[]tablestream.LayoutField, f tablestream.LayoutField, key string, isSorted bool) {
		text, c := f.String(), s.columnOnceNamed(f.Column)
		if c == nil {
			problems = append(problems, fmt.Sprintf("%s %s is ignored, since the table has no column %s", key, text, f.Column))
			return
		}

		f.Column = c.Name
		isRepeated := func(other tablestream.LayoutField) bool {
			return other.Column == f.Column && (!isSorted || other.Transform == tablestream.ByValue)
		}
		if column := c.Column(); !layouts.CanUse(f, column, isSorted) {
			problems = append(problems, fmt.Sprintf("%s %s is ignored, since the target can't do that with the type %s", key, text, column.Type))
		} else if !slices.ContainsFunc(*to, isRepeated) {
			*to = append(*to, f)
		}
	}

	for _, text := range wanted.PartitionBy {
		f, _ := tablestream.ParseLayoutField(text) // the fields were checked when the configuration was read
		if layouts.SortsPartitions {
			add(&l.SortBy, f, "partition_by", true)
		} else {
			add(&l.PartitionBy, f, "partition_by", false)
		}
	}
	for _, column := range wanted.SortBy {
		add(&l.SortBy, tablestream.LayoutField{Column: column}, "sort_by", true)
	}
	return l, problems
}
