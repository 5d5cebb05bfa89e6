package rules

import (
	"fmt"
	"slices"
)

// A mask follows the ID of its column, and a new column waits (approvals.go). That leaves two doubts, which pause a table until
// a user resumes it.
//
// A source that matches columns by their names can't see that a hidden column has taken the name of one that is sent. That only
// shows in their order, or in a hidden name that is gone. The table notes the name in Moved, or in Lost.
//
// A listed column may be replaced by one that the list lacks. No value would leak, but the targets would lose the column. The
// table notes the name in LostListed, or in AbsentListed if it keeps the column for its older rows.

// noteReplacements is called with the next columns of a table, which have their former names already.
func (s *Set) noteReplacements(t *Table, columns []Column, isGuessed bool) {
	next := &Table{Name: t.Name, FormerNames: t.FormerNames, Columns: columns}
	hasList := len(t.Columns) > 0 && s.hasList(t)
	for i := range columns {
		columns[i].IsAdded = columns[i].IsAdded || hasList && !t.hasID(columns[i].ID)
	}

	t.LostListed = slices.DeleteFunc(slices.Clone(t.LostListed), func(name string) bool { return next.Find(name) >= 0 })
	for at, old := range t.Columns {
		switch i := next.indexOfID(old.ID); {
		case i < 0 && hasList:
			s.noteVanished(t, at, next, isGuessed)
		case i >= 0 && isGuessed && s.hidingByRules(t, at) != shown && hasMoved(t, at, next, i):
			t.Moved = addTo(t.Moved, s.lostNamesOf(t, at)...)
		}
	}
}

// noteVanished is called for a column that the next version of a table with a list lacks.
func (s *Set) noteVanished(t *Table, column int, next *Table, isGuessed bool) {
	mayBeReplaced := isGuessed
	for i := range next.Columns {
		switch c := &next.Columns[i]; {
		case !c.IsAdded:
		case !s.isListed(next, i):
			mayBeReplaced = true
		case !t.hasID(c.ID) && !s.Hides(next, i):
			t.Lost = addTo(addTo(t.Lost, s.hiddenNamesOf(t, &t.Columns[column])...), s.firstUnlistedNameOf(t, column)...)
		}
	}

	if mayBeReplaced {
		t.LostListed = addTo(t.LostListed, s.entriesFor(t, column)...)
	}
}

// NoteAbsent is called for a table that keeps all columns which any of its rows has, after it has gained a column. The rows
// with that column lack the columns with some names.
func (s *Set) NoteAbsent(t *Table, names []string) {
	gainsUnlisted := false
	for i, c := range t.Columns {
		gainsUnlisted = gainsUnlisted || c.IsAdded && !s.isListed(t, i)
	}

	for _, name := range names {
		if i := t.Find(name); i >= 0 && gainsUnlisted {
			t.AbsentListed = addTo(t.AbsentListed, s.entriesFor(t, i)...)
		}
	}
}

// hasMoved reports whether a column has changed sides with another one, or has got a new one before its predecessors. It has
// the index from in a table, and the index to in the table's next version. Its name may then have passed to one of those.
func hasMoved(t *Table, from int, next *Table, to int) bool {
	followsNew := false
	for i, c := range next.Columns {
		switch at := t.indexOfID(c.ID); {
		case at < 0:
			followsNew = true
		case (at < from) != (i < to), followsNew && i < to:
			return true
		}
	}
	return false
}

// checkReplacements returns an error if a hidden column may have taken the name of another one, or if a listed column may have
// got a name that the list lacks.
func (s *Set) checkReplacements(t *Table) error {
	isGone := func(name string) bool { return t.Find(name) < 0 }
	for _, name := range slices.Concat(t.LostListed, t.AbsentListed) {
		if (isGone(name) || slices.Contains(t.AbsentListed, name)) && s.hasList(t) && s.listsAll(t, name) {
			return fmt.Errorf("table %s lacks the listed column %s, and may have its values under another name. Correct the "+
				"list in columns, or resume the table to go on without the column", t.Name, name)
		}
	}

	for _, name := range t.Moved {
		if s.hidingOf(t, columnNamed(name)) != shown || !s.listsAll(t, name) {
			kind := "hidden"
			if !s.listsAll(t, name) {
				kind = "unlisted"
			}
			return fmt.Errorf("the %s column %s of table %s has another place now, so it may have exchanged its name with "+
				"a column that is sent. %s", kind, name, t.Name, resumeAdvice)
		}
	}
	return nil
}
