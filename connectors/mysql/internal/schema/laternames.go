package schema

import "slices"

// MayRenameOrDrop reports whether [Dialect.LaterNames] needs the statement.
func (s *Statement) MayRenameOrDrop() bool {
	return slices.ContainsFunc(s.operations, func(o operation) bool {
		switch o := o.(type) {
		case alterTable:
			return o.alteration.newID.Name != "" || len(s.RenamedColumns())+len(s.DroppedColumns()) > 0
		case renameTable, dropTable:
			return true
		}
		return false
	})
}

// LaterNames returns the names that some statements give to a table, and to its columns by their present names. A column that an
// online migration renames in its shadow copy counts as renamed when the copy replaces the table.
func (d Dialect) LaterNames(t *Table, statements []*Statement) (ids []TableID, columns map[string][]string) {
	trail := nameTrail{dialect: d, id: t.ID, current: map[string]string{}, later: map[string][]string{}}
	for _, c := range t.Columns {
		trail.current[c.Name] = c.Name
	}
	if m := t.Migration; m != nil && m.Alter != "" {
		trail.ofShadow = []*Statement{d.Parse(m.Alter, Session{Database: t.ID.Database, SQLMode: m.SQLMode})}
	}

	for _, s := range statements {
		if exists := trail.follow(s); !exists {
			break
		}
	}
	return trail.ids, trail.later
}

// nameTrail follows a table and its columns through statements.
type nameTrail struct {
	dialect  Dialect
	id       TableID
	current  map[string]string // the names of the columns that are not dropped, by their first names
	ofShadow []*Statement      // that have altered the table's shadow copy

	ids   []TableID
	later map[string][]string
}

// follow applies a statement, and reports whether the table still exists.
func (n *nameTrail) follow(s *Statement) (exists bool) {
	if slices.ContainsFunc(s.operations, n.isSwap) {
		for _, alteration := range n.ofShadow {
			n.alterColumns(alteration)
		}
		n.ofShadow = nil
		return true
	}

	for _, operation := range s.operations {
		switch o := operation.(type) {
		case alterTable:
			if n.isTable(o.id) {
				n.alterColumns(s)
				n.rename(o.alteration.newID)
			} else if n.isShadow(o.id) {
				n.ofShadow = append(n.ofShadow, s)
			}
		case renameTable:
			if n.isTable(o.from) {
				n.rename(o.to)
			}
		case dropTable:
			if n.isTable(o.id) {
				return false
			}
			if n.isShadow(o.id) {
				n.ofShadow = nil
			}
		}
	}
	return true
}

func (n *nameTrail) isTable(id TableID) bool { return n.dialect.fold(id) == n.dialect.fold(n.id) }

func (n *nameTrail) isShadow(id TableID) bool { return slices.ContainsFunc(OriginalsOf(id), n.isTable) }

func (n *nameTrail) isSwap(o operation) bool {
	rename, isRename := o.(renameTable)
	return isRename && n.isTable(rename.to) && n.isShadow(rename.from)
}

// rename ignores the zero ID.
func (n *nameTrail) rename(to TableID) {
	if to.Name != "" {
		n.id, n.ids = to, append(n.ids, to)
	}
}

func (n *nameTrail) alterColumns(s *Statement) {
	renamed, dropped := s.RenamedColumns(), s.DroppedColumns()
	for first, name := range n.current {
		if slices.ContainsFunc(dropped, func(other string) bool { return isSameName(other, name) }) {
			delete(n.current, first)
			continue
		}

		for from, to := range renamed {
			if isSameName(from, name) {
				n.current[first], n.later[first] = to, append(n.later[first], to)
			}
		}
	}
}
