package replica

import "context"

// Rebuilder is a [Target] that needs a new table for many schema changes, as a search index does for a renamed field or another
// analyzer. A mirror that waits for such a rebuild goes on taking changes in its old table.
type Rebuilder interface {
	// PlanAlter says how s.From would become s.Table. They have only their columns, and it asks no server. If the table needs a
	// rebuild, a mirror is loaded, and a table with past rows is passed to Alter.
	PlanAlter(s *Step) AlterPlan

	// CheckDefinition has the server check the user's settings for a table, and creates nothing. It returns the error of
	// table.Reject only if the server refuses those.
	CheckDefinition(ctx context.Context, t *Table) error

	// Unstage removes the staging table, if there is one.
	Unstage(ctx context.Context, s *Step) error
}

// AlterPlan is the result of [Rebuilder.PlanAlter]. Its texts are clauses for users.
type AlterPlan struct {
	WhyRebuilt string // empty if the table stays
	InPlace    string // what Alter changes in the table, apart from adding columns; may be empty
}
