package childkeys

import (
	"bytes"
	"errors"
	"slices"
	"strings"

	"github.com/penstockio/penstock/connectors/mysql/internal/schema"
)

// Effects is told what a cascade has done. Its rows have the columns of their table's layout, and it may keep them.
type Effects interface {
	// Changed is called for each row that a cascade has changed, before the rows below it. after is nil for a delete.
	Changed(t *Table, before, after Row) error

	// Missed is called for a table in which any row may have changed.
	Missed(t *Table) error

	// AreEqual reports whether the collation of a column takes two texts with different bytes for equal. It returns
	// [ErrUnknown] if that can't be told.
	AreEqual(t *Table, c Column, a, b []byte) (bool, error)
}

// ErrUnknown makes a cascade count its table as missed.
var ErrUnknown = errors.New("the collation is not known")

// Change is the update or the delete of a row.
type Change struct {
	Table         schema.TableID
	Columns       []string
	Before, After Row // After is nil for a delete
}

// actionFor returns what the link does at a delete or an update of its parent.
func (l Link) actionFor(isDelete bool) string {
	if isDelete {
		return l.OnDelete
	}
	return l.OnUpdate
}

// Cascade changes the rows below a changed row as the server has done. The store must have that change already.
func (s *Store) Cascade(c Change, effects Effects) error {
	isDelete := c.After == nil
	for _, child := range s.ChildrenOf(c.Table) {
		if child.actionFor(isDelete) == "" {
			continue
		}

		err := ErrUnknown
		if referenced := find(c.Columns, child.ParentColumns); referenced != nil {
			var after Row
			if !isDelete {
				after = pick(c.After, referenced)
			}
			err = s.follow(child, pick(c.Before, referenced), after, effects)
		}
		if errors.Is(err, ErrUnknown) {
			err = s.miss(child, isDelete, effects, map[missedStep]bool{})
		}
		if err != nil {
			return err
		}
	}
	return s.Err()
}

// follow changes the rows that refer to some values of their parent. after has its new values, and is nil if it was deleted.
func (s *Store) follow(child Child, before, after Row, effects Effects) error {
	if hasNull(before) || after != nil && slices.EqualFunc(before, after, isSame) {
		return nil
	}

	t, layout := child.Table, child.Table.Layout
	if child.IsDoubtful || layout == nil || layout.IsAhead || layout.indexOn(child.Columns) < 0 {
		return ErrUnknown
	}

	index, names := layout.indexOn(child.Columns), layout.Names()
	columns := layout.Indexes[index]
	return s.cache.eachCandidate(t, index, before, func(row Row) error {
		if t.Layout == nil { // a cascade further down has come back to the table, and has missed it
			return nil
		}
		if refers, err := refersTo(t, columns, row, before, effects); !refers || err != nil {
			return err
		}

		changed := child.apply(row, columns, before, after)
		s.Change(t, row, changed)
		if err := errors.Join(s.Spill(), effects.Changed(t, row, changed)); err != nil {
			return err
		}
		return s.Cascade(Change{Table: t.ID, Columns: names, Before: row, After: changed}, effects)
	})
}

// apply returns what the link makes of a row whose parent has changed, or nil if it deletes the row.
func (c Child) apply(row Row, columns []int, before, after Row) Row {
	setsNull := c.actionFor(after == nil) == schema.SetNull
	if after == nil && !setsNull {
		return nil
	}

	changed := slices.Clone(row)
	for i, column := range columns {
		if setsNull {
			changed[column] = nil
		} else if !isSame(before[i], after[i]) { // the others keep their own spelling
			changed[column] = after[i]
		}
	}
	return changed
}

// refersTo reports whether some columns of a row have the values of a parent.
func refersTo(t *Table, columns []int, row, parent Row, effects Effects) (bool, error) {
	for i, column := range columns {
		if isSame(row[column], parent[i]) {
			continue
		}

		c := t.Layout.Columns[column]
		if c.Charset == "" || row[column] == nil {
			return false, nil
		}
		if areEqual, err := effects.AreEqual(t, c, row[column], parent[i]); !areEqual || err != nil {
			return false, err
		}
	}
	return true, nil
}

func isSame(a, b []byte) bool { return bytes.Equal(a, b) && (a == nil) == (b == nil) }

func hasNull(row Row) bool {
	return slices.ContainsFunc(row, func(text []byte) bool { return text == nil })
}

// Miss reports the tables that deletes or updates of unknown rows may have changed.
func (s *Store) Miss(parent schema.TableID, isDelete bool, effects Effects) error {
	seen := map[missedStep]bool{}
	for _, child := range s.ChildrenOf(parent) {
		if err := s.miss(child, isDelete, effects, seen); err != nil {
			return err
		}
	}
	return nil
}

type missedStep struct {
	table    *Table
	columns  string // of the link
	isDelete bool
}

// miss reports the table of a link if that acts on the kind of change, and the tables to which its effects may spread.
func (s *Store) miss(child Child, isDelete bool, effects Effects, seen map[missedStep]bool) error {
	t, action := child.Table, child.actionFor(isDelete)
	deletes := isDelete && action != schema.SetNull
	step := missedStep{t, strings.Join(child.Columns, ","), deletes}
	if action == "" || seen[step] {
		return nil
	}
	seen[step] = true

	if t.Layout != nil {
		s.SetLayout(t, nil)
	}
	if err := effects.Missed(t); err != nil {
		return err
	}

	isChanged := func(name string) bool { return indexOfName(child.Columns, name) >= 0 }
	for _, next := range s.ChildrenOf(t.ID) {
		if !deletes && len(next.ParentColumns) > 0 && !slices.ContainsFunc(next.ParentColumns, isChanged) {
			continue
		}
		if err := s.miss(next, deletes, effects, seen); err != nil {
			return err
		}
	}
	return nil
}
