package replica

import "github.com/penstockio/penstock/internal/pipeline/sink/contract"

type (
	// Grouper is a [Target] that can serve many tables in a few round trips.
	Grouper = contract.Grouper

	// Inspection is all that a task asks about a table when it opens or checks it.
	Inspection = contract.Inspection

	// Call is the call of one table in a group.
	Call = contract.Call

	// CallKind names the method that a [Call] stands for.
	CallKind = contract.CallKind
)

// MaxGroupTables bounds the calls in a group.
const MaxGroupTables = contract.MaxGroupTables

// The kinds of calls. A target must ignore those that it does not know.
const (
	CallWrite     = contract.CallWrite
	CallFind      = contract.CallFind
	CallCreate    = contract.CallCreate
	CallEndRanges = contract.CallEndRanges
	CallFurnish   = contract.CallFurnish
	CallRange     = contract.CallRange
)
