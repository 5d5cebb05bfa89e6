package rules

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/penstockio/penstock/connect-api/tablestream"
)

// Unmatched returns an error for each rule that matches none of some tables, and for each column of a rule that none of its
// tables has or had. A table without columns may have any.
func (s *Set) Unmatched(tables []*Table) (problems []error) {
	for i, r := range s.rules {
		matched := r.matchesAmong(tables)
		if len(matched) == 0 {
			if r.Match != "*" {
				problems = append(problems, fmt.Errorf("rule %d (match: %q) matches no table that the user can see", i+1, r.Match))
			}
			continue
		}

		if !s.isUsed(r, matched) && s.wouldHide(r, matched[0]) {
			problems = append(problems, fmt.Errorf("rule %d (match: %q) hides nothing, since an earlier rule (match: %q) takes its table %s. "+
				"Move it before that", i+1, r.Match, s.ruleFor(matched[0].Name).Match, matched[0].Name))
		}

		for _, column := range r.namedColumns() {
			if !r.mayFind(column, matched) {
				problems = append(problems,
					fmt.Errorf("rule %d (match: %q) names the column %s, which none of its tables has%s",
						i+1, r.Match, column, r.hintFor(column)))
			}
		}
	}
	return append(problems, s.unmatchedCommon(tables)...)
}

// unmatchedCommon returns an error for each column of the common rule that no table has or had, and that no rule extracts.
func (s *Set) unmatchedCommon(tables []*Table) (problems []error) {
	if s.common == nil || len(tables) == 0 {
		return nil
	}

	for _, column := range s.common.hiddenNames() {
		isExtracted := slices.ContainsFunc(s.rules, func(r *rule) bool { return r.extracts(column) })
		if !isExtracted && !s.common.mayFind(column, tables) {
			problems = append(problems,
				fmt.Errorf("%s names the column %s, which no table has%s", s.titleOf(s.common), column, listHint(column)))
		}
	}
	return problems
}

func (r *rule) matchesAmong(tables []*Table) []*Table {
	return slices.DeleteFunc(slices.Clone(tables), func(t *Table) bool { return !tablestream.Matches(r.Match, t.Name) })
}

// isUsed reports whether a rule applies to one of some tables.
func (s *Set) isUsed(r *rule, tables []*Table) bool {
	return slices.ContainsFunc(tables, func(t *Table) bool {
		mayApply := len(t.FormerNames) > 0 || tablestream.Matches(r.Match, t.Name) // which spares trying all other rules
		return mayApply && slices.Contains(s.rulesOf(t), r)
	})
}

// wouldHide reports whether a rule has masks, or a filter that a table lacks. The filter of a rule for all tables does
// not count, since earlier rules are the way to make exceptions from it.
func (s *Set) wouldHide(r *rule, t *Table) bool {
	return r.HidesColumns() || r.where != nil && !r.isCatchAll() && s.ruleFor(t.Name).hasOnlyPattern()
}

// hasOnlyPattern reports whether a rule takes all rows of tables that it does not name.
func (r *rule) hasOnlyPattern() bool { return r.where == nil && hasWildcard(r.Match) }

// mayFind reports whether one of the rule's tables may have a column, or has dropped a hidden one.
func (r *rule) mayFind(column string, tables []*Table) bool {
	return slices.ContainsFunc(tables, func(t *Table) bool {
		mayHave := len(t.Columns) == 0 || t.Find(column) >= 0 || containsFold(t.Dropped, column) && r.hidingOf(column) != shown
		return mayHave && tablestream.Matches(r.Match, t.Name)
	})
}

// Warnings returns what [Set.Unmatched] does, and an error for each other part of a rule that has no effect on some tables.
func (s *Set) Warnings(tables []*Table) []error {
	problems := s.Unmatched(tables)
	for i, r := range s.rules {
		matched := r.matchesAmong(tables)
		changesTables := r.To != "" || r.where != nil || len(r.Add)+len(r.Key)+len(r.Vectors)+len(r.Mapping)+len(r.Rename)+len(r.Extract) > 0
		mayUseKey := func(t *Table) bool { return len(t.Key) == 0 || slices.EqualFunc(t.Key, r.Key, strings.EqualFold) }

		switch {
		case len(matched) == 0 || r.isCatchAll():
		case !s.isUsed(r, matched) && changesTables && !s.wouldHide(r, matched[0]):
			problems = append(problems, fmt.Errorf("rule %d (match: %q) has no effect, since an earlier rule (match: %q) takes "+
				"its table %s", i+1, r.Match, s.ruleFor(matched[0].Name).Match, matched[0].Name))
		case len(r.Key) > 0 && !slices.ContainsFunc(matched, mayUseKey):
			problems = append(problems, fmt.Errorf("the key of rule %d (match: %q) has no effect, since table %s has the key %s",
				i+1, r.Match, matched[0].Name, strings.Join(matched[0].Key, ", ")))
		}
	}
	return problems
}

// hintFor returns a further sentence for the error about an unknown column of the rule, or "".
func (r *rule) hintFor(column string) string {
	for from, to := range r.Rename {
		if to == column {
			return ". A rule uses the names in the source, so write " + from
		}
	}
	return listHint(column)
}

// listHint returns a further sentence for the error about an unknown column, if its name looks like several names.
func listHint(column string) string {
	if !strings.Contains(column, ",") {
		return ""
	}
	return ". Write several columns as a list: [" + column + "]"
}

func (r *rule) namedColumns() []string {
	names := slices.Concat(r.hiddenNames(), r.Key, r.mappedColumns(), r.listedNames(), slices.Collect(maps.Keys(r.Rename)))
	if r.where != nil {
		names = append(names, r.where.required...)
	}
	for _, e := range r.added {
		names = append(names, e.required...)
	}

	names = slices.DeleteFunc(names, r.extracts)
	for _, e := range r.Extract {
		names = append(names, e.From)
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// Check returns the problems of the rules with the tables that a database has now.
func (s *Set) Check(tables []*Table) error {
	problems := s.Unmatched(tables)
	for _, t := range tables {
		if _, err := s.keyOf(t); err != nil && len(problems) == 0 {
			problems = append(problems, fmt.Errorf("the rule with match: %q: %w", s.ruleFor(t.Name).Match, err))
		}
	}
	return errors.Join(problems...)
}
