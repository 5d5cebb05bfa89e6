package replica

import "context"

// Auditor is a [Target] that stores some values better than an earlier release did, or than it did on an older server. A table is
// audited once after such a change, and only resynced if it has such values.
//
// An [OriginalKeeper] only has its fidelity while the source sends originals. Its tables are audited whenever those begin.
type Auditor interface {
	// Fidelity names how well values are stored now. It is called after Inspect, and stored with each table.
	Fidelity() string

	// Audit looks for wrong values in a table that was written with another fidelity, which is empty if none was stored. It returns
	// nil if there are none.
	Audit(ctx context.Context, t *Table, fidelity string) (*Finding, error)
}

// Finding describes the wrong values of a table.
type Finding struct {
	Code string // of the conditions that have reported them
	Text string // such as "column born has dates that were replaced"

	IsUncertain bool // only a comparison with the source can tell whether the values are wrong
}
