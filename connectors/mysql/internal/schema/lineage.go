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

// ComputesColumn reports whether an ALTER TABLE adds or changes a generated column.
func (s *Statement) ComputesColumn() bool {
	return slices.ContainsFunc(s.alteration().columns, func(spec columnSpec) bool { return spec.IsGenerated })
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
