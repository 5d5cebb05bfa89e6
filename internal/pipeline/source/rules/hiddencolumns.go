package rules

import (
	"maps"
	"slices"

	"github.com/penstockio/penstock/connect-api/tablestream"
)

// A target may still have the clear values that it got before a rule hid their column. So a definition tells the sinks which
// columns are hidden, under all names that a target may have for them.

// hiddenColumnsOf returns the Hidden of the definition for some tables.
func (s *Set) hiddenColumnsOf(tables []*Table) (all []tablestream.HiddenColumn) {
	var shownNames []string
	hidden := make([][]tablestream.HiddenColumn, len(tables))
	for i, t := range tables {
		var own []string
		hidden[i], own = s.hiddenColumnsIn(t)
		shownNames = addTo(shownNames, own...)
	}

	for i, t := range tables {
		for _, h := range hidden[i] {
			if slices.ContainsFunc(shownNames, h.HasName) {
				h.Shards = s.ruleFor(t.Name).Match
			}

			isSame := func(other tablestream.HiddenColumn) bool {
				return other.How == h.How && other.Shards == h.Shards && slices.Equal(other.Names, h.Names)
			}
			if !slices.ContainsFunc(all, isSame) {
				all = append(all, h)
			}
		}
	}
	return all
}

// hiddenColumnsIn returns the hidden columns of one table, and the names of the columns that it sends in clear. A hidden column
// lacks a former name that such a column has now.
func (s *Set) hiddenColumnsIn(t *Table) (hidden []tablestream.HiddenColumn, shownNames []string) {
	r := s.ruleFor(t.Name)
	for i := range t.Columns {
		names, how := addTo(t.Columns[i].names(), r.newNameOf(t, i)), s.hidingByRules(t, i).String()
		if s.waits(t, i) {
			how = tablestream.Waiting
		}

		if how == "" {
			shownNames = addTo(shownNames, t.Columns[i].Name, r.newNameOf(t, i))
		} else {
			hidden = append(hidden, tablestream.HiddenColumn{Names: names, How: how})
		}
	}

	// These are extracted columns, and those that the source has dropped, which a table with past rows keeps.
	var others []string
	for _, r := range s.rulesOf(t) {
		others = addTo(others, slices.Concat(r.Exclude, slices.Sorted(maps.Keys(r.Mask)))...)
	}
	for _, name := range others {
		if t.Find(name) < 0 {
			how := s.hidingOf(t, columnNamed(name)).String()
			hidden = append(hidden, tablestream.HiddenColumn{Names: []string{name}, How: how, IsAbsent: !r.extracts(name)})
		}
	}

	for i := range hidden {
		hidden[i].Names = without(hidden[i].Names, shownNames...)
	}
	return slices.DeleteFunc(hidden, func(h tablestream.HiddenColumn) bool { return len(h.Names) == 0 }), shownNames
}

// RenamedColumns returns the names of each column that has had several, given the earlier and the present columns of a table. If a
// column is gone and nothing has its name as a former one, each new column may be that column.
func RenamedColumns(earlier, present []Column) (renamed [][]string) {
	ownNames := func(c Column) []string { return addTo(without(c.FormerNames, c.CopiedNames...), c.Name) }
	for _, c := range slices.Concat(earlier, present) {
		if names := ownNames(c); len(names) > 1 {
			renamed = append(renamed, names)
		}
	}

	var newNames []string
	for _, c := range present {
		if !slices.ContainsFunc(earlier, func(old Column) bool { return slices.Contains(ownNames(c), old.Name) }) {
			newNames = append(newNames, c.Name)
		}
	}
	for _, old := range earlier {
		if !slices.ContainsFunc(present, func(c Column) bool { return slices.Contains(ownNames(c), old.Name) }) {
			for _, name := range newNames {
				renamed = append(renamed, addTo(ownNames(old), name))
			}
		}
	}
	return renamed
}
