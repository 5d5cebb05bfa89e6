package replica

import (
	"context"

	"github.com/penstockio/penstock/connect-api/tablestream"
)

// CodeSchemaLeftOut is the code of the condition which lists what a table lacks of its source's schema.
const CodeSchemaLeftOut = "schema-left-out"

// SchemaReconciler is a [Target] that can give its tables the full schema of their sources. Such a table has [Table.IsFull].
//
// Create and Stage get the structure in their step if it is known, for the types of the columns and for partitions. Everything
// else waits for Reconcile, so that a load neither maintains indexes nor meets a constraint. Alter and Swap may remove whatever is in
// their way, since Reconcile follows them.
//
// The source drops a constraint before a sink learns of that. So a step whose row is refused by a constraint from Reconcile returns
// [ErrPending]. The table is then opened again, which calls Relax.
//
// The names of tables in a structure are those in the target. Its columns have the names in [Column.Source].
type SchemaReconciler interface {
	// WantsFullSchema reports whether the user has asked for it. If not, Swap must remove what Reconcile has added to a table.
	WantsFullSchema() bool

	// Reconcile creates the indexes and constraints of s.Structure, and drops those of earlier structures that it no longer lists.
	// It is called once the table has caught up, and also adds the foreign keys that have waited for the table. It is no error
	// if the target can't create some of them.
	Reconcile(ctx context.Context, s *Step) (Reconciliation, error)

	// PrepareTypes makes the types of a table's columns accept the values of a structure that is ahead. It adds no constraint.
	PrepareTypes(ctx context.Context, t *Table, s *tablestream.Structure) error

	// Relax removes the constraints that have refused the last step of a table, and those that would harm its next one. It
	// returns the former.
	Relax(ctx context.Context, t *Table) ([]tablestream.Omission, error)

	// Release removes the foreign keys of a table that is no longer replicated, since they would hold on to other tables' rows.
	Release(ctx context.Context, t *Table) error

	// PlanStructure returns the types that the columns would get, and what would be left out. It changes nothing.
	PlanStructure(t *Table, s *tablestream.Structure) (types []string, _ []tablestream.Omission)
}

// Reconciliation is the result of [SchemaReconciler.Reconcile].
type Reconciliation struct {
	Omitted []tablestream.Omission // the target has no such thing, or it would be wrong there
	Refused []tablestream.Omission // the target has tried to create it, and may succeed later

	NeedsWarning bool // an omission changes the results of queries
	HasWaiting   bool // a foreign key waits for its parent, or for its validation
}
