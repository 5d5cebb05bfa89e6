package rules

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/table"
)

// A mask follows the ID of its column, but a migration can move the values into a column with another ID. It may copy them
// and drop the original. Or it may add a column under the hidden name, and rename that before the source has looked at its
// catalog. No log says where the values of a column come from. So a column that was added since a user last approved the
// table gets the hidden name in MayReplace, which pauses the table, if one of these happens:
//
//   - The hidden column is dropped, before or after the other one is added.
//   - The hidden column is renamed, and its name is still free when the other one is added.
//   - A changed row has the hidden column's old or new value in the other one.
//   - The other one comes with a table that replaces the hidden column's table, or with a new table of the same pattern.
//
// If a source matches columns by their names, a name may also have passed to another column. That shows in their order.
//
// A listed column can be replaced in the same ways. No value would leak, but the targets would lose the column. So its
// table notes it in LostListed, and pauses until it is back.

// noteReplacements is called with the next columns of a table, which have their former names already.
func (s *Set) noteReplacements(t *Table, columns []Column, isGuessed bool) {
	next := &Table{Name: t.Name, FormerNames: t.FormerNames, Columns: columns}
	isWatched := len(t.Columns) > 0 && s.hasHidingRule(t)
	for i := range columns {
		c := &columns[i]
		switch at := t.indexOfID(c.ID); {
		case at >= 0:
			c.IsAdded, c.MayReplace = t.Columns[at].IsAdded, t.Columns[at].MayReplace
		case isWatched:
			isUnruled := func(name string) bool { return s.describeLists(t) == nil && s.hidingOf(t, columnNamed(name)) == shown }
			c.IsAdded, c.MayReplace = true, slices.DeleteFunc(slices.Clone(c.MayReplace), isUnruled)
		default:
			c.MayReplace = nil
		}
	}
	if !isWatched {
		return
	}

	t.LostListed = slices.DeleteFunc(slices.Clone(t.LostListed), func(name string) bool { return next.Find(name) >= 0 })
	for at, old := range t.Columns {
		switch i := next.indexOfID(old.ID); {
		case i < 0:
			s.noteVanished(t, at, next, isGuessed)
		case isGuessed && s.Hides(t, at) && hasMoved(t, at, next, i):
			s.noteMoved(t, at, next, i)
		case columns[i].Name != old.Name:
			t.Vacated = addTo(t.Vacated, s.hiddenNamesOf(t, &old)...)
		}
	}

	// With a list of columns, a new column is only sent if the user has named it, so it can't reveal a hidden one unnoticed.
	if s.describeLists(t) == nil {
		t.noteVacatedIn(next)
	}
}

func (s *Set) hasHidingRule(t *Table) bool {
	return slices.ContainsFunc(s.rulesOf(t), (*rule).HidesColumns)
}

// noteVanished is called for a column that the next version of its table lacks.
func (s *Set) noteVanished(t *Table, column int, next *Table, isGuessed bool) {
	old := &t.Columns[column]
	hidden := addTo(s.hiddenNamesOf(t, old), old.MayReplace...)
	hasList := s.describeLists(t) != nil

	mayBeReplaced := isGuessed
	for i := range next.Columns {
		c := &next.Columns[i]
		switch {
		case !c.IsAdded:
		case !hasList:
			c.MayReplace = addTo(c.MayReplace, hidden...)
		case !s.isListed(next, i):
			mayBeReplaced = true
		case !t.hasID(c.ID) && !s.Hides(next, i):
			t.Lost = addTo(addTo(t.Lost, hidden...), s.firstUnlistedNameOf(t, column)...)
		}
	}

	t.Vacated = addTo(t.Vacated, hidden...)
	if mayBeReplaced {
		t.LostListed = addTo(t.LostListed, s.entriesFor(t, column)...)
	}
}

// noteSuccessor marks the columns that a table has beyond those of its predecessor. Its rows come with a load, and may have been
// copied in any way.
func (s *Set) noteSuccessor(t, predecessor *Table) {
	// With a list of columns, a new column is only sent if the user has named it, so it can't reveal a hidden one unnoticed.
	if s.describeLists(t) != nil {
		return
	}

	for at := range predecessor.Columns {
		s.noteNewColumns(t, predecessor, at)
	}
}

// HasSiblings reports whether a table has hidden columns by a pattern for tables of one kind, such as shards and tenants.
func (s *Set) HasSiblings(t *Table) bool {
	r := s.ruleFor(t.Name)
	return len(r.hiddenNames()) > 0 && hasWildcard(r.Match) && (!r.isCatchAll() || r.merges())
}

// noteSibling marks the columns that a new table has in the place of a sibling's hidden ones, if it has all its other columns.
func (s *Set) noteSibling(t, sibling *Table) {
	var lacking []int
	for at := range sibling.Columns {
		isRespelled := func(c Column) bool {
			return s.hidesSpellingOf(t, c.Name) && looksAlike(c.Name, sibling.Columns[at].Name)
		}

		// A column that is only spelled differently counts as present. CheckSpelling pauses the table for it, with a clearer
		// message.
		if t.hasNameOf(&sibling.Columns[at]) || slices.ContainsFunc(t.Columns, isRespelled) {
			continue
		}
		if !s.HidesByName(sibling, at) {
			return
		}
		lacking = append(lacking, at)
	}

	for _, at := range lacking {
		s.noteNewColumns(t, sibling, at)
	}
}

// hidesSpellingOf reports whether a table's rule hides a name with the same letters as another.
func (s *Set) hidesSpellingOf(t *Table, name string) bool {
	return slices.ContainsFunc(s.ruleFor(t.Name).hiddenNames(), func(hidden string) bool { return lettersOf(hidden) == lettersOf(name) })
}

// noteNewColumns marks the columns that only one of two tables has, and that could hold the hidden values of a column of the other.
func (s *Set) noteNewColumns(t, other *Table, column int) {
	old := &other.Columns[column]
	hidden := s.hiddenNamesOf(other, old)
	if len(hidden) == 0 {
		return
	}

	for i := range t.Columns {
		if c := &t.Columns[i]; !other.hasNameOf(c) && mayHoldValuesOf(c, old) {
			c.MayReplace = addTo(c.MayReplace, hidden...)
		}
	}
}

// hasNameOf reports whether a column of the table shares a present or former name with a column of another table.
func (t *Table) hasNameOf(c *Column) bool {
	return slices.ContainsFunc(c.names(), func(name string) bool { return t.Find(name) >= 0 })
}

// noteMoved marks the columns that may have got the values of a hidden one, which has the index from in a table, and to in
// its next version. That includes the last column which seems unchanged, since the hidden one may have taken its name.
func (s *Set) noteMoved(t *Table, from int, next *Table, to int) {
	for i := max(commonPrefix(t, next)-1, 0); i <= max(from, to) && i < len(next.Columns); i++ {
		c := &next.Columns[i]
		areBothInPlace := from == to && t.indexOfID(c.ID) == i
		if !areBothInPlace && !s.Hides(next, i) && !slices.Contains(t.Key, c.Name) {
			c.MayReplace = addTo(c.MayReplace, s.lostNamesOf(t, from)...)
		}
	}
}

// noteVacatedIn marks the new columns of a table's next version that may have had one of its vacated names.
func (t *Table) noteVacatedIn(next *Table) {
	for _, name := range t.Vacated {
		holder := next.Find(name)
		if holder >= 0 && strings.EqualFold(next.Columns[holder].Name, name) {
			continue
		}

		for i := range next.Columns {
			if c := &next.Columns[i]; !t.hasID(c.ID) && (holder < 0 || mayHoldValuesOf(c, &next.Columns[holder])) {
				c.MayReplace = addTo(c.MayReplace, name)
			}
		}
	}
}

func mayHoldValuesOf(c, other *Column) bool {
	own, theirs := table.TypeOf(c.Schema.Schema).Kind, table.TypeOf(other.Schema.Schema).Kind
	holdsAnything := own == table.String || own == table.JSON || own == table.Bytes
	return holdsAnything || own == theirs || own.IsNumber() && theirs.IsNumber() || own.HasDate() && theirs.HasDate()
}

// hasMoved reports whether a column has changed sides with another one, or has got a new one before it. It has the index
// from in a table, and the index to in the table's next version.
func hasMoved(t *Table, from int, next *Table, to int) bool {
	if to == from && from < commonPrefix(t, next) {
		return false
	}

	for i, c := range next.Columns {
		at := t.indexOfID(c.ID)
		if wasBefore := at >= 0 && at < from; wasBefore != (i < to) {
			return true
		}
	}
	return false
}

// commonPrefix returns the number of first columns that are the same in two versions of a table.
func commonPrefix(a, b *Table) (count int) {
	for count < min(len(a.Columns), len(b.Columns)) && a.Columns[count].ID == b.Columns[count].ID {
		count++
	}
	return count
}

// checkReplacements returns an error if a table shows a column that may have replaced a hidden one, or if it does not show
// a column that may have replaced a listed one.
func (s *Set) checkReplacements(t *Table) error {
	var replaced []string
	for _, c := range t.Columns {
		replaced = addTo(replaced, c.MayReplace...)
	}
	for _, name := range replaced {
		if err := s.checkReplacementsOf(t, name); err != nil {
			return err
		}
	}

	for _, name := range t.LostListed {
		if t.Find(name) < 0 && s.describeLists(t) != nil && s.listsAll(t, name) {
			return fmt.Errorf("table %s lacks the listed column %s, and may have its values under another name. Correct the "+
				"list in columns, or resume the table to go on without the column", t.Name, name)
		}
	}
	return nil
}

func (s *Set) checkReplacementsOf(t *Table, name string) error {
	var shownIn, unlistedIn []string
	for i, c := range t.Columns {
		switch {
		case !slices.Contains(c.MayReplace, name):
		case !s.isListed(t, i):
			unlistedIn = append(unlistedIn, c.Name)
		case !s.Hides(t, i):
			shownIn = append(shownIn, c.Name)
		}
	}

	const text = "table %s may have the values of the %s column %s in %.300s. %s"
	const hidingAdvice = "Correct the rules, or if nothing has to be hidden, resume the table"
	switch isListed, isHidden := s.listsAll(t, name), s.hidingOf(t, columnNamed(name)) != shown; {
	case len(shownIn) > 0 && isHidden && t.Find(name) < 0:
		return fmt.Errorf("table %s lacks the column %s, which a rule hides, and may have its values in %.300s. %s",
			t.Name, name, strings.Join(shownIn, " or "), hidingAdvice)
	case len(shownIn) > 0 && isHidden:
		return fmt.Errorf(text, t.Name, "hidden", name, strings.Join(shownIn, " or "), hidingAdvice)
	case len(shownIn) > 0 && !isListed:
		return fmt.Errorf(text, t.Name, "unlisted", name, strings.Join(shownIn, " or "), hidingAdvice)
	case len(unlistedIn) > 0 && isListed:
		return fmt.Errorf(text, t.Name, "listed", name, strings.Join(unlistedIn, " or "),
			"Correct the list in columns, or resume the table to go on without those values")
	}
	return nil
}

// columnPair is an added column that a table shows, and a hidden column from which it may be filled.
type columnPair struct {
	added, hidden int
}

// pairsOf returns the columns that [Set.NoteCopy] compares.
func (s *Set) pairsOf(t *Table) (pairs []columnPair) {
	for added := range t.Columns {
		if !t.Columns[added].IsAdded || s.Hides(t, added) {
			continue
		}
		for hidden := range t.Columns {
			if s.HidesByName(t, hidden) {
				pairs = append(pairs, columnPair{added, hidden})
			}
		}
	}
	return pairs
}

// NoteCopy reports whether a change puts the value of a hidden column into a column that was added to its table. If so, the
// change must not be sent, and the table has a problem from now on. p is the table's projection, and either row may be nil.
func (s *Set) NoteCopy(t *Table, p *Projection, before, after *Row) bool {
	for _, pair := range p.pairs {
		value := t.distinctiveValue(after, pair.added)
		if value == nil || !t.reveals(value, after, pair.hidden) && !t.reveals(value, before, pair.hidden) {
			continue
		}

		t.Columns = slices.Clone(t.Columns)
		c := &t.Columns[pair.added]
		c.MayReplace = addTo(c.MayReplace, s.hiddenNamesOf(t, &t.Columns[pair.hidden])...)
		return true
	}
	return false
}

// reveals reports whether a value is that of a hidden column in a row. A migration may change the case of a text on the way, or
// put it into a longer text or into JSON.
func (t *Table) reveals(value []byte, row *Row, hidden int) bool {
	// A shorter text is often a part of another by chance, and would pause tables that reveal nothing.
	const minContainedBytes = 8
	secret := t.distinctiveValue(row, hidden)
	isText := t.Columns[hidden].Schema.Type() == connectapi.TypeString
	return bytes.Equal(value, secret) || bytes.EqualFold(value, secret) && utf8.Valid(value) ||
		isText && len(secret) >= minContainedBytes && bytes.Contains(value, secret)
}

// distinctiveValue returns the encoded value of a column without its padding. It returns nil for null, and for a value
// that is so short that two columns often have it by chance.
func (t *Table) distinctiveValue(row *Row, column int) []byte {
	const minBytes = 3
	if row == nil || slices.Contains(row.Unavailable, column) {
		return nil
	}

	in := connectapi.NewReader(row.Value(column))
	if value := bytes.Trim(in.Value(t.Columns[column].Schema.Schema).Encoded(), " \x00"); len(value) >= minBytes {
		return value
	}
	return nil
}
