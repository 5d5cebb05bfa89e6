package rules

import (
	"cmp"
	"slices"

	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/requests/plans"
	"github.com/penstockio/penstock/internal/pipeline/spec/streamspec"
)

// RuleOf returns the rule for a table as the user has written it, or the zero value if none matches. Its Exclude and Mask
// include those for all tables.
func (s *Set) RuleOf(name tablestream.Name) streamspec.Rule {
	r := s.ruleFor(name).Rule
	if s.common != nil {
		r.Exclude, r.Mask = slices.Concat(r.Exclude, s.common.Exclude), streamspec.JoinMasks(r.Mask, s.common.Mask)
	}
	return r
}

// HidesName reports whether the rules for a table mask or exclude a column, which need not exist.
func (s *Set) HidesName(name tablestream.Name, column string) bool {
	hides := func(r *rule) bool { return r.hidingOf(column) != shown || !r.listsName(column) }
	return slices.ContainsFunc(s.withCommon(s.ruleFor(name)), hides)
}

// HidesColumns reports whether any rule masks or excludes a column.
func (s *Set) HidesColumns() bool {
	return slices.ContainsFunc(s.withCommon(s.rules...), (*rule).HidesColumns)
}

// HidesRows reports whether any rule has a filter.
func (s *Set) HidesRows() bool {
	return slices.ContainsFunc(s.rules, func(r *rule) bool { return r.where != nil })
}

// PlanColumn says what the rules do to a column of a table. It leaves the type to the caller.
func (s *Set) PlanColumn(t *Table, column int) plans.PlannedColumn {
	planned := plans.PlannedColumn{Name: t.Columns[column].Name, Rule: s.MaskOf(t, column)}
	if s.waits(t, column) {
		planned.Rule = tablestream.Waiting
	}
	if to := s.NameInStream(t, column); to != planned.Name && s.hidingAt(t, column) != excluded {
		planned.To = to
	}
	return planned
}

// PlanNewColumn is like PlanColumn for a column of the table's stream that the source does not have.
func (s *Set) PlanNewColumn(t *Table, c tablestream.Column) plans.PlannedColumn {
	if c.ExtractedFrom == "" {
		return plans.PlannedColumn{Name: c.Name, Rule: "add"}
	}
	return plans.PlannedColumn{Name: c.Name, Rule: cmp.Or(s.RuleOf(t.Name).Mask[c.Name], "add")}
}
