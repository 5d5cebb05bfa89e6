package rules

import (
	"fmt"
	"slices"
	"strings"

	"github.com/penstockio/penstock/connect-api/tablestream"
)

// Table is a table of the source, with the part of its past that rules depend on. It is stored as JSON.
type Table struct {
	Name        tablestream.Name   `json:"name"`
	FormerNames []tablestream.Name `json:"former_names,omitempty"` // those that a rule hides columns of
	Epoch       string             `json:"epoch"`
	Columns     []Column           `json:"columns,omitempty"` // empty: they are not known yet
	Key         []string           `json:"key,omitempty"`

	// Reshapes counts the changes of columns that would give the table's rows other values in a merged table.
	Reshapes int `json:"reshapes,omitempty"`

	// These are names of hidden columns that the table no longer has. A lost one may be there under another name.
	Dropped []string `json:"dropped,omitempty"`
	Lost    []string `json:"lost,omitempty"`

	// These are explained in maskrenames.go. They pause the table until a user resumes it.
	Moved        []string `json:"moved,omitempty"`
	LostListed   []string `json:"lost_listed,omitempty"`
	AbsentListed []string `json:"absent_listed,omitempty"`

	// FormerColumns has the columns of the table that had its name before, for as long as its own are not known.
	FormerColumns []Column `json:"former_columns,omitempty"`

	MayBeCopy bool `json:"may_be_copy,omitempty"` // it is newer than the connector, and none of its rows was sent yet

	// UnlistedElsewhere names the columns that it may have copied from a table whose list excludes them.
	UnlistedElsewhere []string `json:"unlisted_elsewhere,omitempty"`
}

// Column is a column of a [Table].
type Column struct {
	tablestream.Column
	FormerNames []string `json:"former_names,omitempty"`
	CopiedNames []string `json:"copied_names,omitempty"` // those former names that only a column of another table has had
	WasUnlisted bool     `json:"was_unlisted,omitempty"` // see lists.go

	IsAdded bool `json:"added,omitempty"` // to a table with a list, since a user last resumed it; see maskrenames.go

	Review // see approvals.go

	// MayReplace is only read from stored tables, see [Set.Upgrade].
	MayReplace []string `json:"may_replace,omitempty"`
}

func columnNamed(name string) *Column { return &Column{Column: tablestream.Column{Name: name}} }

func (c *Column) names() []string {
	return append([]string{c.Name}, c.FormerNames...)
}

// Find returns the index of the column that has a name, or else had it, or -1.
func (t *Table) Find(name string) int {
	for _, matches := range []func(Column) bool{
		func(c Column) bool { return c.Name == name },
		func(c Column) bool { return strings.EqualFold(c.Name, name) },
		func(c Column) bool { return containsFold(c.FormerNames, name) },
	} {
		if i := slices.IndexFunc(t.Columns, matches); i >= 0 {
			return i
		}
	}
	return -1
}

func (t *Table) hasName(name string) bool {
	return slices.ContainsFunc(t.Columns, func(c Column) bool { return c.Name == name })
}

func (t *Table) indexOfID(id string) int {
	return slices.IndexFunc(t.Columns, func(c Column) bool { return c.ID == id })
}

func (t *Table) hasID(id string) bool { return t.indexOfID(id) >= 0 }

func addTo[T comparable](set []T, added ...T) []T {
	for _, element := range added {
		if !slices.Contains(set, element) {
			set = append(slices.Clip(set), element)
		}
	}
	return set
}

func without(set []string, removed ...string) []string {
	return slices.DeleteFunc(slices.Clone(set), func(name string) bool { return slices.Contains(removed, name) })
}

// rulesOf returns the rule for a table's name, then those for its former names, and last the common rule.
func (s *Set) rulesOf(t *Table) []*rule {
	found := []*rule{s.ruleFor(t.Name)}
	for _, name := range t.FormerNames {
		found = addTo(found, s.ruleFor(name))
	}
	return s.withCommon(found...)
}

// hidingOf returns what exclude and mask do to a column. hidingAt also knows lists and waiting columns.
func (s *Set) hidingOf(t *Table, c *Column) (most hiding) {
	for _, r := range s.rulesOf(t) {
		for _, name := range c.names() {
			most = max(most, r.hidingOf(name))
		}
	}
	return most
}

// Hides reports whether a column is masked or excluded, or waits for an approval.
func (s *Set) Hides(t *Table, column int) bool {
	return s.hidingAt(t, column) != shown
}

// HidesByName reports whether a rule names a column in exclude or mask, so that a rename which nobody sees could reveal it.
func (s *Set) HidesByName(t *Table, column int) bool {
	return s.hidingOf(t, &t.Columns[column]) != shown
}

// MaskOf returns what the rules do to a column: "exclude", "hash", "null", or "" if they leave it as it is.
func (s *Set) MaskOf(t *Table, column int) string {
	return s.hidingAt(t, column).String()
}

// Withholds reports whether a column is excluded or set to null, so that no target has anything of its values.
func (s *Set) Withholds(t *Table, column int) bool {
	return s.hidingAt(t, column) > hashed
}

// hiddenNamesOf returns the names under which a column is hidden.
func (s *Set) hiddenNamesOf(t *Table, c *Column) []string {
	return slices.DeleteFunc(c.names(), func(name string) bool { return s.hidingOf(t, columnNamed(name)) == shown })
}

// lostNamesOf returns what a table notes in Lost when a column vanishes that may have been renamed.
func (s *Set) lostNamesOf(t *Table, column int) []string {
	names := s.hiddenNamesOf(t, &t.Columns[column])
	if !s.isListed(t, column) {
		return addTo(names, t.Columns[column].Name)
	}
	return names
}

// Rename gives a table another name. The masks of the old one still apply.
func (s *Set) Rename(t *Table, to tablestream.Name) {
	if s.ruleFor(t.Name).HidesColumns() {
		t.FormerNames = addTo(t.FormerNames, t.Name)
	}
	t.Name = to
}

// Alter gives a table other columns. One with a known ID is the same column as before. isGuessed says that the IDs come from
// the names, so that a column which seems to be dropped may have been renamed.
func (s *Set) Alter(t *Table, columns []Column, isGuessed bool) {
	isReshaped := false
	for i := range columns {
		isReshaped = isReshaped || !t.hasID(columns[i].ID) && columns[i].IsBackfilled
	}

	for at, old := range t.Columns {
		i := slices.IndexFunc(columns, func(c Column) bool { return c.ID == old.ID })
		switch {
		case i < 0 && isGuessed:
			t.Lost = addTo(t.Lost, s.lostNamesOf(t, at)...)
		case i < 0:
			t.Dropped = addTo(t.Dropped, s.hiddenNamesOf(t, &old)...)
		default:
			columns[i].IsBackfilled, columns[i].FormerNames = old.IsBackfilled, old.FormerNames
			columns[i].CopiedNames = without(old.CopiedNames, old.Name)
			columns[i].IsAdded, columns[i].Review = old.IsAdded, old.Review
			columns[i].Inputs = inputsAfter(old.Inputs, columns[i].Inputs)
			if columns[i].Fill = ""; old.Fill != "" && columns[i].Schema.Equal(old.Schema.Schema) {
				columns[i].Fill = old.Fill
			}
			if columns[i].Name != old.Name {
				columns[i].FormerNames = addTo(old.FormerNames, old.Name)
			}
		}
		isReshaped = isReshaped || i < 0 || columns[i].Name != old.Name
	}

	s.noteNewlyListed(t, columns, isGuessed)
	s.noteNewColumns(t, columns)
	s.noteReplacements(t, columns, isGuessed)
	rankNames(columns, t, func(c Column) int { return t.indexOfID(c.ID) })
	if t.Columns = columns; isReshaped {
		t.Reshapes++
	}

	if former := t.FormerColumns; former != nil {
		t.FormerColumns = nil
		s.inheritReviews(t, former)
	}
}

// inputsAfter returns the inputs of a column that was altered. A column that is no longer generated keeps its values, and so its
// inputs.
func inputsAfter(old, next []string) []string {
	if len(old) > 0 && (len(next) == 0 || next[0] == tablestream.UnknownInputs) {
		return old
	}
	return next
}

// Succeed lets a table take over the masks of the one that had its name before.
func (s *Set) Succeed(t, predecessor *Table) {
	t.FormerNames = addTo(t.FormerNames, predecessor.FormerNames...)
	t.Dropped, t.Lost = addTo(t.Dropped, predecessor.Dropped...), addTo(t.Lost, predecessor.Lost...)
	isUnsent := t.MayBeCopy
	t.MayBeCopy = t.MayBeCopy && predecessor.MayBeCopy
	t.Moved, t.LostListed = addTo(t.Moved, predecessor.Moved...), addTo(t.LostListed, predecessor.LostListed...)

	t.Columns = slices.Clone(t.Columns)
	for i := range t.Columns {
		c := &t.Columns[i]
		c.IsAdded = len(predecessor.Columns) > 0 && s.hasList(t)

		// A migration's copy has rather got a column from its predecessor than from another table that has the same name for one.
		if isUnsent && predecessor.hasName(c.Name) {
			c.FormerNames, c.CopiedNames = without(c.FormerNames, c.CopiedNames...), nil
		}
	}

	for at, old := range predecessor.Columns {
		i := t.Find(old.Name)
		if i < 0 { // if the table's columns are not known yet, the name only counts if it is still missing then
			t.Lost = addTo(t.Lost, s.lostNamesOf(predecessor, at)...)
			t.LostListed = addTo(t.LostListed, s.entriesFor(predecessor, at)...)
			continue
		}

		c := &t.Columns[i]
		c.CopiedNames = addTo(c.CopiedNames, without(old.CopiedNames, c.FormerNames...)...)
		c.FormerNames = addTo(c.FormerNames, old.FormerNames...)
		c.WasUnlisted, c.IsAdded = old.WasUnlisted, old.IsAdded
	}
	if len(predecessor.Columns) > 0 {
		s.inheritReviews(t, predecessor.Columns)
	} else {
		s.inheritReviews(t, predecessor.FormerColumns)
	}
	rankNames(t.Columns, predecessor, func(c Column) int {
		return slices.IndexFunc(predecessor.Columns, func(old Column) bool { return old.Name == c.Name })
	})
}

// Resume notes that a user has looked at a paused table, and wants it sent with the masks that it has. Its waiting columns
// keep waiting.
func (s *Set) Resume(t *Table) {
	t.Dropped, t.Lost, t.MayBeCopy = addTo(t.Dropped, s.missingHidden(t)...), nil, false
	t.UnlistedElsewhere, t.Moved, t.LostListed, t.AbsentListed = nil, nil, nil, nil

	t.Columns = slices.Clone(t.Columns)
	for i := range t.Columns {
		c := &t.Columns[i]
		c.WasUnlisted, c.IsAdded = false, false
	}
}

// missingHidden returns the hidden columns that a table should have, but does not.
func (s *Set) missingHidden(t *Table) (missing []string) {
	for _, r := range s.rulesOf(t) {
		for _, name := range r.hiddenNames() {
			isExpected := containsFold(t.Lost, name) || !hasWildcard(r.Match) && !containsFold(t.Dropped, name)
			if isExpected && t.Find(name) < 0 {
				missing = append(missing, name)
			}
		}
	}
	return missing
}

const resumeAdvice = "Correct the rules, or if nothing has to be hidden, resume the table"

// checkMasks returns an error if a table may have hidden values in a column that no rule hides.
func (s *Set) checkMasks(t *Table) error {
	if missing := s.missingHidden(t); len(missing) > 0 {
		return fmt.Errorf("table %s lacks the column %s, which a rule hides, and may have its values under another name. %s",
			t.Name, missing[0], resumeAdvice)
	}
	if err := s.checkLists(t); err != nil {
		return fmt.Errorf("%w. %s", err, resumeAdvice)
	}
	return s.checkReplacements(t)
}

// keyOf returns the indexes of the columns in a table's key. After an error it returns none.
func (s *Set) keyOf(t *Table) (key []int, err error) {
	names := t.Key
	if len(names) == 0 && len(t.Columns) > 0 {
		names = s.NamedKey(t.Name)
	}

	for _, name := range names {
		i := t.Find(name)
		switch {
		case i < 0 || slices.Contains(key, i):
			return nil, fmt.Errorf("table %s lacks the column %s, which its rule names as key. Correct the rule%s",
				t.Name, name, listHint(name))
		case !s.isListed(t, i):
			return nil, fmt.Errorf("column %s is in the key of table %s, so columns must list it. Add it there", name, t.Name)
		case s.hidingOf(t, &t.Columns[i]) > hashed:
			return nil, fmt.Errorf("column %s is in the key of table %s, so it can only be hashed. Correct the rule", name, t.Name)
		}
		key = append(key, i)
	}
	return key, nil
}
