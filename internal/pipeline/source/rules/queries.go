package rules

import (
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/spec/streamspec"
)

// Restricts reports whether any rule hides a column or filters rows.
func (s *Set) Restricts() bool {
	return s.HidesColumns() || s.HidesRows()
}

// AddQuery has the result of a query replicated, even if no rule matches its name. Its key counts like one that a rule names.
func (s *Set) AddQuery(name tablestream.Name, key []string) {
	if !s.Replicates(name) {
		s.rules = append(s.rules, &rule{Rule: streamspec.Rule{Match: name.String()}})
	}
	if s.queryKeys == nil {
		s.queryKeys = map[tablestream.Name][]string{}
	}
	s.queryKeys[name] = key
}

// NamedKey returns the key that a query or a rule gives a table, or nil.
func (s *Set) NamedKey(name tablestream.Name) []string {
	if key := s.queryKeys[name]; len(key) > 0 {
		return key
	}
	return s.ruleFor(name).Key
}
