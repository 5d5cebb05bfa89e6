package replica

import "context"

// DatabaseIdentifier is a [Target] whose database could also be the source of a copy.
type DatabaseIdentifier interface {
	// IdentifyDatabase returns the same text as a source would for the database with a namespace, or "" if the server can't tell.
	IdentifyDatabase(ctx context.Context, namespace string) (string, error)
}

// TableIdentifier is a [Target] that can tell a table from an earlier one with the same name.
type TableIdentifier interface {
	// Identify returns a text that changes when a table is dropped and created again, and not when its rows are changed or rewritten.
	// It returns "" if the table does not exist, or if the system has no such text.
	Identify(ctx context.Context, name Name) (string, error)
}

// RowChecker is a [Target] that can tell whether somebody has removed the rows of a table.
type RowChecker interface {
	// HasRows reports whether a table has at least so many rows. That must be cheap for one row. It sees all that was written.
	HasRows(ctx context.Context, t *Table, count int64) (bool, error)
}
