package replica

import (
	"context"

	"github.com/penstockio/penstock/connect-api/tablescan"
)

// CutoverTarget is a [Target] whose tables an application can take over. Its sink declares [connectapi.Capabilities.CutsOver]. All
// methods are called in a session of their own, and may be called again after an interruption.
type CutoverTarget interface {
	// ListTables returns the names of all tables that have a state, whoever owns them.
	ListTables(ctx context.Context) ([]Name, error)

	// Validate creates the constraints that are still missing, and checks the rows against all, including those of AddDeferred.
	// Further changes must remain possible. It returns all that the tables would lack in the end.
	Validate(ctx context.Context, tables []*Table) ([]tablescan.SchemaGap, error)

	// SetSequences gives the sequences of some tables the values that they have in the source.
	SetSequences(ctx context.Context, tables []*Table, values []tablescan.Sequence) error

	// AddDeferred creates what would have been in the way of changes, when the sink's tasks have ended for good. It returns
	// what the target has refused.
	AddDeferred(ctx context.Context, tables []*Table) ([]tablescan.SchemaGap, error)

	// Tidy follows AddDeferred. It moves the copies of dropped tables out of the application's way, and gives the other tables the
	// source's names for their indexes, and fresh statistics. It returns what the target has refused.
	Tidy(ctx context.Context, tables OwnTables) ([]tablescan.SchemaGap, error)

	// HandOver removes the columns with a [Role] from some tables, then all else that the target keeps for them, and their states
	// last. A table that does not exist, or that the sink has not written yet, has no columns.
	HandOver(ctx context.Context, tables []*Table) error
}

// OwnTables are the tables of a target that belong to a sink.
type OwnTables struct {
	Current []*Table
	Dropped []*Table        // the source no longer has them
	Topics  map[Name]string // by the names in the target
}

// CutoverMarker is a [CutoverTarget] whose HandOver leaves a mark for each table, before it removes anything.
type CutoverMarker interface {
	// FindCutoverMark returns the mark of a table, or nil if it has none. The table need not exist any more.
	FindCutoverMark(ctx context.Context, name Name) (*CutoverMark, error)
}

// CutoverMark records that a table belongs to an application.
type CutoverMark struct {
	Time    string // of the cutover, for users
	Removal string // the statement with which a user removes the mark
}

// FallbackTarget is an [Adopter] that can have tables with [Table.IsFallback]. If it is a [Transactor], Swap must use the
// transaction in its context for such a table, even without atomic DDL.
type FallbackTarget interface {
	// IsAttaching reports whether the tables that no pipeline has are equal to those of the source now.
	IsAttaching() bool

	// CheckFallback returns a *BlockedError if a table could not follow changes as it is. It changes nothing.
	CheckFallback(ctx context.Context, t *Table) error

	// Attach stores the state of a table, and removes the mark of an earlier cutover.
	Attach(ctx context.Context, s *Step) error

	// PrepareSwap alters a table so that it has the column names of its complete staging table. It changes no row. The swap
	// then needs no DDL in the transaction that all tables share.
	PrepareSwap(ctx context.Context, s *Step) error

	// CleanUpSwap removes what a committed swap has left.
	CleanUpSwap(ctx context.Context, name Name) error
}
