package rules

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/penstockio/penstock/connect-api/tablestream"
)

// A rule's key columns excludes each column that it does not list. An entry stands for the one column that [Table.Find]
// returns, so a listed column stays in the targets when the source renames it.
//
// An excluded column may also get a listed name. That may be the last step of a harmless migration, or it may reveal values
// which were meant to stay in the source. So the column is marked with WasUnlisted, and its table waits for a user.

// listsName reports whether the rule has no list, or one with a name.
func (r *rule) listsName(name string) bool {
	return len(r.Columns) == 0 || containsFold(r.Columns, name)
}

// lists is like listsName for a column of a table.
func (s *Set) lists(r *rule, t *Table, column int) bool {
	if len(r.Columns) == 0 {
		return true
	}

	names := t.Columns[column].names()
	return slices.ContainsFunc(r.Columns, func(entry string) bool {
		return containsFold(names, entry) && !r.adds(entry) && (s.SplitsFields || t.Find(entry) == column)
	})
}

// listedNames returns the columns of the source that the rule lists.
func (r *rule) listedNames() []string { return slices.DeleteFunc(slices.Clone(r.Columns), r.adds) }

func (s *Set) isListed(t *Table, column int) bool {
	return !slices.ContainsFunc(s.rulesOf(t), func(r *rule) bool { return !s.lists(r, t, column) })
}

// listsAll reports whether a name passes the lists of all rules for a table.
func (s *Set) listsAll(t *Table, name string) bool {
	return !slices.ContainsFunc(s.rulesOf(t), func(r *rule) bool { return !r.listsName(name) })
}

// entriesFor returns the names under which the lists of a table have a column.
func (s *Set) entriesFor(t *Table, column int) []string {
	if !s.hasList(t) || !s.isListed(t, column) {
		return nil
	}
	return slices.DeleteFunc(t.Columns[column].names(), func(name string) bool { return !s.listsAll(t, name) })
}

// firstUnlistedNameOf returns the oldest name of an unlisted column that the lists lack. It returns none for a listed column.
func (s *Set) firstUnlistedNameOf(t *Table, column int) []string {
	c := &t.Columns[column]
	for _, name := range slices.Concat(c.FormerNames, []string{c.Name}) {
		if !s.listsAll(t, name) && !s.isListed(t, column) {
			return []string{name}
		}
	}
	return nil
}

// hidingByRules returns what lists, exclude and mask do to the column with an index.
func (s *Set) hidingByRules(t *Table, column int) hiding {
	if !s.isListed(t, column) {
		return excluded
	}
	return s.hidingOf(t, &t.Columns[column])
}

// hidingAt is like hidingByRules, but also knows what becomes of a waiting column.
func (s *Set) hidingAt(t *Table, column int) hiding {
	switch {
	case !s.waits(t, column):
		return s.hidingByRules(t, column)
	case t.Columns[column].WasSent:
		return nulled
	}
	return excluded
}

// hasList reports whether a rule for a table has the key columns.
func (s *Set) hasList(t *Table) bool {
	return slices.ContainsFunc(s.rulesOf(t), func(r *rule) bool { return len(r.Columns) > 0 })
}

// describeLists returns what the epoch of a table has of its lists. An unlisted column may come and go without a resync.
func (s *Set) describeLists(t *Table) (identity []any) {
	for _, r := range s.rulesOf(t) {
		if len(r.Columns) > 0 {
			identity = append(identity, "columns", slices.Sorted(slices.Values(r.Columns)))
		}
	}
	return identity
}

// Ignores reports whether the rule for a table has a list, and neither lists, names nor reads a column.
func (s *Set) Ignores(name tablestream.Name, column string) bool {
	r := s.ruleFor(name)
	if r.listsName(column) || containsFold(r.namedColumns(), column) {
		return false
	}

	reads := func(e *expression) bool { return e != nil && (e.usesWholeRow || containsFold(e.columns, column)) }
	return !reads(r.where) && !slices.ContainsFunc(slices.Collect(maps.Values(r.added)), reads)
}

// noteNewlyListed sets WasUnlisted in the next columns of a table. If their IDs are guessed, a new column may be any
// that has vanished.
func (s *Set) noteNewlyListed(t *Table, columns []Column, isGuessed bool) {
	if !s.hasList(t) {
		return
	}

	next := &Table{Name: t.Name, FormerNames: t.FormerNames, Columns: columns}
	for at, old := range t.Columns {
		if s.isListed(t, at) && !old.WasUnlisted {
			continue
		}

		mayBeRenamed := isGuessed && !next.hasID(old.ID)
		for i, c := range columns {
			if c.ID == old.ID || mayBeRenamed && !t.hasID(c.ID) {
				columns[i].WasUnlisted = s.isListed(next, i)
			}
		}
	}
}

// noteUnlistedOf notes the columns in which a new table may have values that the list of another table excludes. If the
// original has lost a column, that may be any column of a table that has them all.
func (s *Set) noteUnlistedOf(t, original *Table) {
	isGone := func(name string) bool { return original.Find(name) < 0 }
	mayHaveLost := slices.ContainsFunc(original.Lost, isGone) && t.hasColumnsOf(original)
	for i, c := range original.Columns {
		if t.Find(c.Name) >= 0 && (mayHaveLost || c.WasUnlisted || !s.isListed(original, i)) {
			t.UnlistedElsewhere = addTo(t.UnlistedElsewhere, c.Name)
		}
	}
}

// checkLists returns an error if a table may show values that a list has excluded.
func (s *Set) checkLists(t *Table) error {
	for i, c := range t.Columns {
		if c.WasUnlisted && s.hidingAt(t, i) != excluded && s.hasList(t) {
			return fmt.Errorf("table %s may have the values of an unlisted column in %s, which its rule lists in columns",
				t.Name, c.Name)
		}
	}
	for _, name := range t.Lost {
		if t.Find(name) < 0 && !s.listsAll(t, name) {
			return fmt.Errorf("table %s lacks the unlisted column %s, and may have its values under a listed name", t.Name, name)
		}
	}
	if !t.MayBeCopy || !s.ruleFor(t.Name).isCatchAll() {
		return nil
	}

	for _, name := range t.UnlistedElsewhere {
		if i := t.Find(name); i >= 0 && !s.Hides(t, i) {
			return fmt.Errorf("the new table %s may be a copy, since it has the column %s, which may have values that "+
				"another table's rule does not list in columns", t.Name, name)
		}
	}
	if !s.SplitsFields {
		return nil
	}

	// The table of a topic does not know all its unlisted fields, so a copy is recognized by the listed ones.
	for _, r := range s.rules {
		if column := s.findShownBeyondList(r, t); column != "" {
			return fmt.Errorf("the new table %s may be a copy, since it has the columns %s, which the rule for %q lists, and "+
				"also %s", t.Name, strings.Join(r.listedNames(), ", "), r.Match, column)
		}
	}
	return nil
}

// findShownBeyondList returns a column that a table shows and a rule's list would exclude, provided that the table has
// all listed columns. Otherwise it returns "".
func (s *Set) findShownBeyondList(r *rule, t *Table) string {
	if slices.ContainsFunc(r.listedNames(), func(name string) bool { return t.Find(name) < 0 }) {
		return ""
	}

	for i, c := range t.Columns {
		if !s.lists(r, t, i) && !s.Hides(t, i) {
			return c.Name
		}
	}
	return ""
}
