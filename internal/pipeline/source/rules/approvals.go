package rules

import (
	"fmt"
	"slices"
	"strings"

	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/spec/streamspec"
	"github.com/penstockio/penstock/internal/pipeline/streamformat"
)

// No log says where the values of a column come from. A migration may convert a hidden column into a new one, and no comparison
// of values or names finds all such ways. So a column that may have hidden values waits until a rule names it, or a user
// approves it. It waits for any of these causes:
//
//   - It is new in a table that hides anything, and is no boolean.
//   - The source generates it from a hidden column, or from a waiting one.
//   - It has the JSON from which a rule extracts a hidden field.
//   - It has a name that the rule of another table hides.
//
// A waiting column is left out of the definition. If it was sent before, it stays there with null, so that no target drops it.
// Neither changes the epoch. The end of the wait does, so that the targets get the column's values with a resync.

// Review is the part of a [Column] that decides whether it waits.
type Review struct {
	IsNew     bool     `json:"new,omitempty"`
	Approved  []string `json:"approved,omitempty"` // the IDs of the causes that a user has accepted
	IsWaiting bool     `json:"waiting,omitempty"`  // at the last call of [Set.NoteWaits]
	WasSent   bool     `json:"sent,omitempty"`     // targets may have the column
}

// cause is a reason for which a column waits.
type cause struct {
	id     string // an approval counts for the causes with the same ID
	reason string
}

const newID, namesakeID = "new", "namesake"

// causesOf returns why a column waits, or nothing.
func (s *Set) causesOf(t *Table, column int) []cause { return s.causesGiven(t, column, nil) }

// causesGiven is causesOf for the inputs of a generated column. doesWait has the columns that the search has reached, which ends a
// cycle among the words of the expressions. It may be nil.
func (s *Set) causesGiven(t *Table, column int, doesWait map[int]bool) (causes []cause) {
	c, field := &t.Columns[column], s.hiddenFieldIn(t, column)
	mayWait := c.IsNew || len(c.Inputs) > 0 || s.hiderOf(c) != nil || field != ""
	if !mayWait || s.hidingByRules(t, column) != shown {
		return nil
	}

	r := s.ruleFor(t.Name)
	if slices.ContainsFunc(c.names(), func(name string) bool { return containsFold(r.Allow, name) }) {
		return nil
	}

	if field != "" {
		causes = append(causes, cause{"field " + field, "it has the clear values of the hidden field " + field})
	}
	if !s.hasList(t) { // a list names each column that it lets through
		causes = append(causes, s.causesOfInputs(t, column, doesWait)...)
		if hider := s.hiderOf(c); hider != nil {
			causes = append(causes, cause{namesakeID, fmt.Sprintf("the rule for %q hides a column of this name", hider.Match)})
		}
		if c.IsNew && !isBoolean(c) && r.NewColumns != streamspec.AllowNewColumns {
			causes = append(causes, cause{newID, "it is new, and may have got hidden values"})
		}
	}
	return slices.DeleteFunc(causes, func(found cause) bool { return slices.Contains(c.Approved, found.id) })
}

// firstName returns the oldest name of a column, which stays when it is renamed.
func (c *Column) firstName() string {
	if len(c.FormerNames) > 0 {
		return c.FormerNames[0]
	}
	return c.Name
}

// hiderOf returns a rule of any table that hides one of a column's names, or nil.
func (s *Set) hiderOf(c *Column) *rule {
	if len(s.hiders) == 0 {
		return nil
	}
	for _, name := range c.names() {
		if r := s.hiders[strings.ToLower(name)]; r != nil {
			return r
		}
	}
	return nil
}

// causesOfInputs returns a cause for each hidden or waiting column from which the source generates a column. Their IDs differ, so
// that an approval does not cover a later mask of the input.
func (s *Set) causesOfInputs(t *Table, column int, doesWait map[int]bool) (causes []cause) {
	inputs := t.Columns[column].Inputs
	if len(inputs) == 0 {
		return nil
	}
	if doesWait == nil {
		doesWait = map[int]bool{column: false}
	}

	add := func(c *Column, id, reason string) {
		causes = append(causes, cause{id + c.firstName(), reason + c.Name})
	}
	for i := range t.Columns {
		c := &t.Columns[i]
		switch isInput := slices.ContainsFunc(c.names(), func(name string) bool { return containsFold(inputs, name) }); {
		case i == column:
		case inputs[0] == tablestream.UnknownInputs && s.HidesByName(t, i):
			add(c, "input ", "it is generated, perhaps from the hidden column ")
		case isInput && s.hidingByRules(t, i) != shown:
			add(c, "input ", "it is generated from the hidden column ")
		case isInput:
			if _, isReached := doesWait[i]; !isReached {
				doesWait[i] = false
				doesWait[i] = len(s.causesGiven(t, i, doesWait)) > 0
			}
			if doesWait[i] {
				add(c, "waiting input ", "it is generated from the waiting column ")
			}
		}
	}

	// The source may not send an input at all, as when a publication leaves it out.
	for _, name := range inputs {
		if t.Find(name) < 0 && s.hidingOf(t, columnNamed(name)) != shown {
			add(columnNamed(name), "input ", "it is generated from the hidden column ")
		}
	}
	return causes
}

// hiddenFieldIn returns the name of a masked or excluded column that a rule for the table extracts from a column, or "".
func (s *Set) hiddenFieldIn(t *Table, column int) (field string) {
	if len(s.hiders) == 0 {
		return ""
	}

	for _, r := range s.rulesOf(t) {
		for name, e := range r.Extract {
			if t.Find(e.From) == column && s.hidingOf(t, columnNamed(name)) != shown && (field == "" || name < field) {
				field = name
			}
		}
	}
	return field
}

// isBoolean reports whether a column has only two values. MySQL's BOOLEAN is a TINYINT(1).
func isBoolean(c *Column) bool {
	typ := table.TypeOf(c.Schema.Schema)
	isOfMySQL := typ.Kind.IsInteger() && strings.HasPrefix(typ.SourceType(), "TINYINT") && lengthOf(c.Schema.Schema) == 1
	return typ.Kind == table.Bool || isOfMySQL
}

// WhyWaits returns why a column waits for an approval, or "" if it does not.
func (s *Set) WhyWaits(t *Table, column int) string {
	if causes := s.causesOf(t, column); len(causes) > 0 {
		return causes[0].reason
	}
	return ""
}

func (s *Set) waits(t *Table, column int) bool { return len(s.causesOf(t, column)) > 0 }

// waitsForItsValues reports whether a column waits for another cause than its name, so that its copy has to wait too.
func (s *Set) waitsForItsValues(t *Table, column int) bool {
	return slices.ContainsFunc(s.causesOf(t, column), func(c cause) bool { return c.id != namesakeID })
}

// WaitingIn returns the waiting columns of a table.
func (s *Set) WaitingIn(t *Table) (waiting []streamformat.WaitingColumn) {
	for i, c := range t.Columns {
		if reason := s.WhyWaits(t, i); reason != "" {
			waiting = append(waiting, streamformat.WaitingColumn{Name: c.Name, Reason: reason})
		}
	}
	return waiting
}

// Approve ends the wait of the columns with some names, and reports whether one of them has waited. A column waits again if it
// gets another cause.
func (s *Set) Approve(t *Table, names []string) (isChanged bool) {
	causes := make([][]cause, len(t.Columns))
	for i, c := range t.Columns {
		if slices.Contains(names, c.Name) {
			causes[i] = s.causesOf(t, i)
		}
	}

	t.Columns = slices.Clone(t.Columns)
	for i := range t.Columns {
		for _, accepted := range causes[i] {
			t.Columns[i].Approved, isChanged = addTo(t.Columns[i].Approved, accepted.id), true
		}
	}
	return isChanged
}

// hidesAnything reports whether a table has or had values that no target may get in clear.
func (s *Set) hidesAnything(t *Table) bool {
	if len(t.Dropped)+len(t.Lost) > 0 || s.hasList(t) {
		return true
	}

	for i := range t.Columns {
		if s.HidesByName(t, i) || s.hiddenFieldIn(t, i) != "" || s.waits(t, i) {
			return true
		}
	}
	return false
}

// markNew lets a column wait as a new one, unless the table's rule has turned that off.
func (s *Set) markNew(t *Table, c *Column) {
	c.IsNew = c.IsNew || s.ruleFor(t.Name).NewColumns != streamspec.AllowNewColumns
}

// noteNewColumns marks those of a table's next columns that it has not had so far, if it hides anything before or afterwards.
func (s *Set) noteNewColumns(t *Table, columns []Column) {
	isNew := func(c Column) bool { return !t.hasID(c.ID) }
	if len(t.Columns) == 0 || !slices.ContainsFunc(columns, isNew) {
		return
	}
	if next := (Table{Name: t.Name, FormerNames: t.FormerNames, Columns: columns}); !s.hidesAnything(t) && !s.hidesAnything(&next) {
		return
	}

	for i := range columns {
		if isNew(columns[i]) {
			s.markNew(t, &columns[i])
		}
	}
}

// Grow gives a table that only gains columns its next ones. The column for further values of a field has the field's name as
// its former name, and waits only if the field does.
func (s *Set) Grow(t *Table, columns []Column) {
	if slices.ContainsFunc(t.Columns, func(c Column) bool { return c.WasSent }) {
		s.noteNewColumns(t, columns)
	}
	for i := len(t.Columns); i < len(columns); i++ {
		isField := func(c Column) bool { return slices.Contains(columns[i].FormerNames, c.Name) }
		if field := slices.IndexFunc(t.Columns, isField); field >= 0 {
			columns[i].Review = t.Columns[field].Review
		}
	}
	t.Columns = columns
}

// inheritReviews is called for a table that has replaced one with some columns. Its rows come with a load, and may have been
// copied in any way. So its columns are new unless the former table had their names.
func (s *Set) inheritReviews(t *Table, former []Column) {
	if len(t.Columns) == 0 {
		t.FormerColumns = former
	}
	if len(t.Columns) == 0 || len(former) == 0 {
		return
	}

	predecessor := &Table{Name: t.Name, FormerNames: t.FormerNames, Dropped: t.Dropped, Lost: t.Lost, Columns: former}
	hides := s.hidesAnything(predecessor) || s.hidesAnything(t)
	for i := range t.Columns {
		c := &t.Columns[i]
		at := slices.IndexFunc(former, func(old Column) bool { return strings.EqualFold(old.Name, c.Name) })
		switch {
		case at < 0 && hides:
			c.WasSent = false
			s.markNew(t, c)
		case at < 0:
		case c.IsNew && len(c.Approved) == 0: // it may have got hidden values before it took the name
			c.WasSent = former[at].WasSent
		default:
			c.Review, c.Inputs = former[at].Review, inputsAfter(former[at].Inputs, c.Inputs)
		}
	}
}

// NoteWaits notes which columns of a table wait under the present rules, and reports whether that has changed. If a column
// stops waiting and is sent, the table gets another epoch. That derives from the former one, so that a restart repeats it.
func (s *Set) NoteWaits(t *Table) (isChanged bool) {
	for i := range t.Columns {
		if s.waits(t, i) == t.Columns[i].IsWaiting {
			continue
		}

		t.Columns, isChanged = slices.Clone(t.Columns), true
		c := &t.Columns[i]
		if c.IsWaiting = !c.IsWaiting; c.IsWaiting || s.hidingByRules(t, i) == excluded {
			continue
		}

		// Most rows have a value in a column that is as old as they are. A load is then cheaper than a comparison.
		c.IsBackfilled = c.IsBackfilled || !c.IsNew
		t.Epoch = Digest(t.Epoch, c.ID)
	}
	return isChanged
}

// NoteSent is called when rows of a table may be sent. It reports whether a column is sent for the first time.
func (s *Set) NoteSent(t *Table) (isChanged bool) {
	for i := range t.Columns {
		if isSent := s.hidingAt(t, i) != excluded; isSent != t.Columns[i].WasSent {
			if !isChanged {
				t.Columns, isChanged = slices.Clone(t.Columns), true
			}
			t.Columns[i].WasSent = isSent
		}
	}
	return isChanged
}

// Upgrade is called for a table that was stored before columns could wait. Its namesakes keep flowing. A column for which the
// table was paused waits as a new one.
func (s *Set) Upgrade(t *Table) {
	for i := range t.Columns {
		c := &t.Columns[i]
		c.IsNew, c.MayReplace = len(c.MayReplace) > 0, nil
		if c.WasSent = !t.MayBeCopy && s.hidingByRules(t, i) != excluded; c.WasSent && s.hiderOf(c) != nil {
			c.Approved = []string{namesakeID}
		}
	}
}

// checkWaits returns an error if a table has to wait as a whole for one of its columns.
func (s *Set) checkWaits(t *Table, key []int) error {
	for i, c := range t.Columns {
		var why string
		reason := s.WhyWaits(t, i)
		switch {
		case reason == "":
			continue
		case s.SplitsFields:
			why = "a topic may not have its values any more when it is approved"
		case slices.Contains(key, i):
			why = "it is in the key"
		case s.ruleFor(t.Name).readsWholeRows():
			why = "an expression in add reads the whole row"
		default:
			continue
		}
		return fmt.Errorf("column %s of table %s waits, since %s. The table waits with it, since %s. Name the column in allow, "+
			"mask or exclude of the table's rule, or approve it with penstock pipeline approve", c.Name, t.Name, reason, why)
	}
	return nil
}

func (r *rule) readsWholeRows() bool {
	for _, e := range r.added {
		if e.usesWholeRow {
			return true
		}
	}
	return false
}
