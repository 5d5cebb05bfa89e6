package rules

import (
	"slices"

	"github.com/penstockio/penstock/connect-api/tablestream"
)

// RuleOf returns the rule for a table as the user has written it, or the zero value if none matches.
func (s *Set) RuleOf(name tablestream.Name) tablestream.Rule { return s.ruleFor(name).Rule }

// HidesName reports whether the rule for a table masks or excludes a column, which need not exist.
func (s *Set) HidesName(name tablestream.Name, column string) bool {
	return s.ruleFor(name).hidingOf(column) != shown
}

// HidesColumns reports whether any rule masks or excludes a column.
func (s *Set) HidesColumns() bool {
	return slices.ContainsFunc(s.rules, func(r *rule) bool { return len(r.hiddenNames()) > 0 })
}

// HidesRows reports whether any rule has a filter.
func (s *Set) HidesRows() bool {
	return slices.ContainsFunc(s.rules, func(r *rule) bool { return r.where != nil })
}
