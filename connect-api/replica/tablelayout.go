package replica

import (
	"fmt"
	"slices"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/connect-api/tablestream"
)

// The layout that the rules ask for is a member of a table's state. So an edit of the rules makes the state differ from the stored
// one, and leads to a step even for an idle table, and the writers of a load find the layout in the state. Each [Table] has it with
// the present names of its columns, and the target makes its table match that in any step. A column is also found by the names
// that it has had, so the rules need not be edited after a rename.

// Layouts is in the [Traits] of a target that can partition or sort its tables.
type Layouts struct {
	Rules []tablestream.LayoutRule

	// CanUse reports whether the target can partition by a field, or with isSorted sort by it. The column has the field's name.
	CanUse func(f tablestream.LayoutField, c Column, isSorted bool) bool

	// SortsPartitions says that the target has no partitions, and sorts by their fields first.
	SortsPartitions bool
}

// NewLayouts returns layouts with the rules in the setting [tablestream.LayoutsKey], or a ConfigError.
func NewLayouts(setting string, canUse func(tablestream.LayoutField, Column, bool) bool) (*Layouts, error) {
	rules, err := tablestream.ParseLayoutRules(setting)
	if err != nil {
		return nil, connectapi.ConfigError(tablestream.LayoutsKey, err)
	}
	return &Layouts{Rules: rules, CanUse: canUse}, nil
}

// Layout is how a [Table] should be partitioned and sorted. It names the columns as the target does, and has only fields that
// the target can use.
type Layout struct {
	PartitionBy, SortBy []tablestream.LayoutField
}

// CodeLayoutIgnored is that of the condition about a field of a layout that a table can't have.
const CodeLayoutIgnored = "layout-ignored"

// maxFormerNames bounds the names that a column remembers.
const maxFormerNames = 16

// formerNamesAfter returns the former names of a column that now has some name in the source.
func (w *writer) formerNamesAfter(was shapeColumn, name string) []string {
	if was.Source == name || w.names.traits.Layouts == nil {
		return was.FormerNames
	}
	return append(slices.Clone(was.FormerNames[max(len(was.FormerNames)-maxFormerNames+1, 0):]), was.Source)
}

// layoutFor returns the layout that the rules give a table of the source.
func (w *writer) layoutFor(source Name) tablestream.Layout {
	if layouts := w.names.traits.Layouts; layouts != nil {
		for _, rule := range layouts.Rules {
			if tablestream.Matches(rule.Match, source) {
				return rule.Layout
			}
		}
	}
	return tablestream.Layout{}
}

// chooseLayout gives a state the layout of the rules. A renamed table for whose name they have none keeps that of its former name.
func (w *writer) chooseLayout(s *state, source Name) {
	if s.Layout = w.layoutFor(source); !s.Layout.IsZero() {
		s.LayoutOf = Name{}
	} else if s.LayoutOf != (Name{}) {
		s.Layout = w.layoutFor(s.LayoutOf)
	}
}

// passOnLayout is chooseLayout for the state of a table that the source has renamed.
func (w *writer) passOnLayout(s *state, d *tablestream.Definition) {
	if s.LayoutOf == (Name{}) && !s.Layout.IsZero() {
		s.LayoutOf = d.FormerName
	}
	w.chooseLayout(s, d.Name)
}

// resolveLayout returns a layout for the columns of a shape, and says why it leaves some fields out.
func (w *writer) resolveLayout(wanted tablestream.Layout, s *shape) (l Layout, problems []string) {
	layouts := w.names.traits.Layouts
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
		if column := c.column(); !layouts.CanUse(f, column, isSorted) {
			problems = append(problems, fmt.Sprintf("%s %s is ignored, since the target can't do that with the type %s", key, text, column.Type))
		} else if !slices.ContainsFunc(*to, isRepeated) {
			*to = append(*to, f)
		}
	}

	for _, text := range wanted.PartitionBy {
		f, _ := tablestream.ParseLayoutField(text) // the rules were checked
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

// columnOnceNamed returns the column that has a name in the source, or else one that has had it, or nil.
func (s *shape) columnOnceNamed(name string) *shapeColumn {
	columns := s.sourceColumns()
	i := slices.IndexFunc(columns, func(c shapeColumn) bool { return c.Source == name })
	if i < 0 {
		i = slices.IndexFunc(columns, func(c shapeColumn) bool { return slices.Contains(c.FormerNames, name) })
	}
	if i < 0 {
		return nil
	}
	return &columns[i]
}

// warnOfLayout reports the fields of the table's layout that are left out.
func (t *replica) warnOfLayout() {
	s := t.state.current()
	if s == nil {
		return
	}
	if _, problems := t.resolveLayout(t.state.Layout, s); problems != nil {
		t.announce(connectapi.Condition{
			Code:    CodeLayoutIgnored,
			Subject: connectapi.Subject{Topic: t.state.Topic, Table: t.name.String()},
			Message: fmt.Sprintf("table %s: %s. Correct its rule", t.name, strings.Join(problems, "; ")),
		})
	}
}

// planLayout adds the layout of a table with some shape to its plan. It reports whether that is another than the state has.
func (w *writer) planLayout(p *tablescan.PlannedReplica, s state, source Name, next *shape) (isEdited bool) {
	before := s.Layout
	w.chooseLayout(&s, source)

	var l Layout
	l, p.LayoutProblems = w.resolveLayout(s.Layout, next)
	for _, f := range l.PartitionBy {
		p.PartitionBy = append(p.PartitionBy, f.String())
	}
	for _, f := range l.SortBy {
		p.SortBy = append(p.SortBy, f.String())
	}
	return !slices.Equal(before.PartitionBy, s.Layout.PartitionBy) || !slices.Equal(before.SortBy, s.Layout.SortBy)
}
