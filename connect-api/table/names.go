package table

import (
	"slices"
	"strings"
)

// MatchColumn returns the index of the column that a field belongs into, or -1. That is the column with its name, or else the only
// one whose name differs in its case, unless another of the row's fields could mean that too. So a table that was made without
// quotes does not get a second column beside each of its own.
func MatchColumn(field string, fields, columns []string) int {
	if i := slices.Index(columns, field); i >= 0 {
		return i
	}

	isAlike := func(name string) bool { return strings.EqualFold(name, field) }
	isRival := func(name string) bool { return name != field && isAlike(name) }
	i := slices.IndexFunc(columns, isAlike)
	if i < 0 || slices.ContainsFunc(columns[i+1:], isAlike) || slices.ContainsFunc(fields, isRival) {
		return -1
	}
	return i
}
