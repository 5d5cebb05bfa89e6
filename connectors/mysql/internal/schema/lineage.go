package schema

import "slices"

// OldName returns the name that a column had before an ALTER TABLE, or "" if the statement adds it.
func (s *Statement) OldName(column string) string {
	a := s.alteration()
	for _, spec := range a.columns {
		if isSameName(spec.Name, column) {
			return spec.oldName
		}
	}

	for _, rename := range a.renamedColumns {
		if isSameName(rename.to, column) {
			return rename.from
		}
	}
	return column
}

// RenamedColumns returns the new names of the columns that an ALTER TABLE renames, by their old ones.
func (s *Statement) RenamedColumns() map[string]string {
	a, renamed := s.alteration(), map[string]string{}
	for _, spec := range a.columns {
		if spec.oldName != "" && !isSameName(spec.oldName, spec.Name) {
			renamed[spec.oldName] = spec.Name
		}
	}

	for _, rename := range a.renamedColumns {
		renamed[rename.from] = rename.to
	}
	return renamed
}

// DroppedColumns returns the columns that an ALTER TABLE drops.
func (s *Statement) DroppedColumns() (names []string) {
	for _, drop := range s.alteration().droppedColumns {
		names = append(names, drop.name)
	}
	return names
}

// Move is a step of a statement that gives the rows or the columns of a table another name.
type Move struct {
	From, To TableID
	IsCopy   bool // the table From stays
}

// Moves returns the renames and copies of a statement, in their order. If it exchanges a partition, or is unreadable,
// each of its tables counts as a copy of the others.
func (s *Statement) Moves() (moves []Move) {
	if s.err != nil || s.DropsRows {
		for _, from := range s.Tables {
			for _, to := range s.Tables {
				if from != to {
					moves = append(moves, Move{From: from, To: to, IsCopy: true})
				}
			}
		}
		return moves
	}

	for _, operation := range s.operations {
		var move Move
		switch o := operation.(type) {
		case renameTable:
			move = Move{From: o.from, To: o.to}
		case alterTable:
			move = Move{From: o.id, To: o.alteration.newID}
		case createTable:
			move = Move{From: o.like, To: o.id, IsCopy: true}
		}

		if move.From.Name != "" && move.To.Name != "" && move.From != move.To {
			moves = append(moves, move)
		}
	}
	return moves
}

// ComputesValues reports whether an ALTER TABLE may give the rows of a table new values for another reason than a new type.
// A server that copies a table computes all its generated columns again, with the settings of the statement's session.
func (s *Statement) ComputesValues(before *Table) bool {
	a, padsChars := s.alteration(), s.session.SQLMode&modePadChar != 0
	for _, spec := range a.columns {
		old := before.Column(spec.oldName)
		keepsPadding := padsChars && old >= 0 && before.Columns[old].Type == "char" && spec.Type != "char"
		if spec.IsGenerated || keepsPadding {
			return true
		}
	}

	mayChangeDefaults := len(a.columns)+len(a.attributes) > 0
	return slices.ContainsFunc(before.Columns, func(c Column) bool {
		return c.IsGenerated && padsChars || c.ReadsDefaults && mayChangeDefaults
	})
}

// IsStrictFor reports whether an ALTER TABLE fails at a value that does not fit the table, instead of replacing that value.
func (s *Statement) IsStrictFor(t *Table) bool {
	mode := s.session.SQLMode
	isStrict := mode&modeStrictAllTables != 0 || mode&modeStrictTransTables != 0 && t.IsTransactional()
	return isStrict && !s.hasOwnSettings && !s.DropsRows // as with ALTER IGNORE
}

// alteration returns what an ALTER TABLE does. It is empty for other statements.
func (s *Statement) alteration() *alteration {
	for _, operation := range s.operations {
		if alter, ok := operation.(alterTable); ok {
			return alter.alteration
		}
	}
	return &alteration{}
}
