package replica

import "context"

// Replacer is a [Target] in which the table that a one-off copy replaces may have constraints and other parts of its user.
type Replacer interface {
	// KeepConstraints gives a complete staging table those constraints of its table that the swap has to keep. It returns a
	// *[BlockedError] if the rows break one. No rows are written afterwards, and the call may be repeated.
	KeepConstraints(ctx context.Context, staged *Table) error

	// ListParts returns the parts of a table that a swap could drop or change, such as "column id", with their definitions.
	// A definition may be empty. A part of another ends with " of " and that one's name, as in "the default of column id".
	ListParts(ctx context.Context, name Name) (map[string]string, error)
}
