package rules

import (
	"slices"

	"github.com/penstockio/penstock/connect-api/tablestream"
)

// A user writes the rules for the names that the database has now, but a source reads its log from an earlier place. If a column
// was renamed after that place, its older changes have a name that no rule hides, and would be sent in clear. So a source tells
// the names that a table and its columns get in the unread part of the log. A later name under which a rule hides something
// counts as a former name at once, since it would count after the rename anyway. The column then has its mask from the first
// change on. Other later names are ignored, so a rename that concerns no rule changes nothing before the log has reached it.

// LaterNames are the names that a table and its columns get in the part of the log that the source has not read yet.
type LaterNames struct {
	Table   []tablestream.Name
	Columns map[string][]string // by the IDs of the columns
}

// NoteLaterNames lets the rules for the later names of a table and of its columns hide values from now on. It returns the names
// that it has added to the table's FormerNames.
func (s *Set) NoteLaterNames(t *Table, later LaterNames) (added []tablestream.Name) {
	if len(later.Table)+len(later.Columns) == 0 {
		return nil
	}

	// A column that is left out needs no mask, and a later name must not put it on a list.
	var sent []int
	for i := range t.Columns {
		if s.hidingAt(t, i) != excluded {
			sent = append(sent, i)
		}
	}

	for _, name := range later.Table {
		if r := s.ruleFor(name); r.HidesColumns() && !slices.Contains(s.rulesOf(t), r) {
			t.FormerNames, added = addTo(t.FormerNames, name), append(added, name)
		}
	}

	t.Columns = slices.Clone(t.Columns)
	for _, i := range sent {
		c := &t.Columns[i]
		for _, name := range later.Columns[c.ID] {
			if !containsFold(c.names(), name) && s.needsLaterName(t, i, name) {
				c.FormerNames = addTo(c.FormerNames, name)
			}
		}
	}
	return added
}

// needsLaterName reports whether the rules for a table hide a later name of a column, or a field of the JSON under that name. It
// also reports true if the list for a later name of the table has the column only under that name.
func (s *Set) needsLaterName(t *Table, column int, name string) bool {
	renamed := &Table{Name: t.Name, FormerNames: t.FormerNames, Columns: []Column{*columnNamed(name)}}
	if s.HidesByName(renamed, 0) || s.hiddenFieldIn(renamed, 0) != "" {
		return true
	}

	listsOnlyLaterName := func(r *rule) bool { return !s.lists(r, t, column) && r.listsName(name) }
	return slices.ContainsFunc(s.rulesOf(t), listsOnlyLaterName)
}
