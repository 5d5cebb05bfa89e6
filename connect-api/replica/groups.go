package replica

import "context"

// Grouper is a [Target] that can serve many tables in a few round trips. The task gathers the calls of the tables on which it
// works at the same time. A group has at most [MaxGroupTables] calls, in the order of their tables' names. Several groups, and
// calls for other tables, may be in flight at once, except within a transaction.
type Grouper interface {
	// InspectGroup returns an inspection for each name. A name may come twice.
	InspectGroup(ctx context.Context, names []Name) ([]Inspection, error)

	// RunGroup carries out those of some calls that it can do quickly, and sets their IsDone. The calls are of the same kind, and for
	// different tables. A call that is not done must have had no effect, and the task then makes it alone. So a target ignores the
	// kinds and the tables for which it has no faster way.
	//
	// Without a transaction in ctx, a done call is committed. The group waits only briefly for a lock. If a table is locked or
	// fails, RunGroup sets the Err of its call, and should do the other calls. That table is tried again alone, in the background
	// if it is slow.
	//
	// With a transaction in ctx (see [TransactionOf]), an Err counts as the error of that call, and the transaction is rolled back.
	//
	// The returned error counts for all calls. It is for a broken connection, after which their effect is unknown.
	RunGroup(ctx context.Context, calls []*Call) error

	// FindEmpty reports for each table whether it has no rows. It is only called for a [RowChecker].
	FindEmpty(ctx context.Context, tables []*Table) ([]bool, error)
}

// MaxGroupTables bounds the calls in a group.
const MaxGroupTables = 256

// Inspection is all that a task asks about a table when it opens or checks it.
type Inspection struct {
	Exists bool
	State  State

	Identity    string       // see [TableIdentifier]
	CutoverMark *CutoverMark // see [CutoverMarker]
	IsRelaxed   bool         // [SchemaReconciler.Relax] would do nothing, and is not called
}

// CallKind names the method that a [Call] stands for.
type CallKind uint8

// The kinds of calls. A target must ignore those that it does not know.
const (
	CallWrite     CallKind = iota + 1 // Target.Write, with Step and Batches
	CallFind                          // Target.Find, with Step.Table and Wanted. Its result is Found
	CallCreate                        // Target.Create, with Step
	CallEndRanges                     // Indexer.EndRanges after the last round, with Step
	CallReconcile                     // SchemaReconciler.Reconcile, with Step. Its result is Reconciliation
	CallRange                         // all calls of a RangeWriter without receipts for one range, with Step.Table, Load, Range and Batches
)

// Call is the call of one table in a group.
type Call struct {
	Kind    CallKind
	Step    *Step
	Batches []*Batch
	Wanted  map[string]int
	Load    *Load
	Range   int64

	// The target sets these.
	IsDone         bool
	Err            error
	Found          map[string][]int64
	Reconciliation Reconciliation
}
