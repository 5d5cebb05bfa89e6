package rules

import (
	"maps"
	"slices"

	"github.com/penstockio/penstock/connect-api/tablestream"
)

// When a list is edited, sinks hide the columns that it has lost in the changes that still wait. The Lists of a definition
// tell them which columns each rule has let through, so that they need not hide the others too.

// listsOf returns the Lists of the definition for some tables.
func (s *Set) listsOf(tables []*Table) map[string][]string {
	lists, hasAny := map[string][]string{}, false
	for _, t := range tables {
		r := s.ruleFor(t.Name)
		lists[r.Match] = nil
		if len(r.Columns) > 0 {
			lists[r.Match], hasAny = slices.AppendSeq(slices.Clone(r.Columns), maps.Keys(r.Extract)), true
			slices.Sort(lists[r.Match])
		}
	}
	if !hasAny {
		return nil
	}
	return lists
}

// listsOfMerged is like listsOf for merged tables, whose projections are not aligned yet. A merged column does not show
// which rule has taken or added it, so a rule without a list gets the names that it takes from its tables.
func (s *Set) listsOfMerged(tables []*Table, projections []*Projection) map[string][]string {
	used := map[*rule]bool{}
	for _, t := range tables {
		used[s.ruleFor(t.Name)] = true
	}
	if len(used) == 1 && len(s.ruleFor(tables[0].Name).Add) == 0 { // that rule takes all columns
		return s.listsOf(tables)
	}

	lists := map[string][]string{}
	maps.Copy(lists, s.listsOf(tables))
	for i, t := range tables {
		own := s.ruleFor(t.Name)
		for r := range used {
			mayTakeOver := r != own && tablestream.Matches(r.Match, t.Name) // if an edit reorders the rules
			if mayTakeOver || r == own && len(r.Columns) == 0 {
				lists[r.Match] = addTo(lists[r.Match], projections[i].takenNames()...)
			}
		}
	}
	for _, names := range lists {
		slices.Sort(names)
	}
	return lists
}

// takenNames returns the names of the columns that come from the source's table, before and after a rename.
func (p *Projection) takenNames() (names []string) {
	for _, o := range p.outputs {
		if o.computed == nil {
			names = addTo(names, o.NameInRules(), o.Name)
		}
	}
	return names
}

// ListsOfDocument returns the Lists of the definition for documents.
func (s *Set) ListsOfDocument(root *Table, embedded []*Table) map[string][]string {
	lists := s.listsOf(append([]*Table{root}, embedded...))
	delete(lists, "") // of the tables without a rule

	for _, t := range embedded { // an embedded field has only its new name
		if r := s.ruleFor(t.Name); len(r.Columns) > 0 {
			lists[r.Match] = addTo(lists[r.Match], slices.Sorted(maps.Values(r.Rename))...)
		}
	}
	return lists
}
