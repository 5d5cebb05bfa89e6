// Package pace decides how long the changes of each table wait for their commit, in a target that charges for its requests.
//
// A [Scheduler] has a budget of writes a minute. It divides that among the tables that get changes, so that each may use the same
// share. A table that needs less leaves the rest to the others. The interval of a table is its cost divided by the share, so the
// tables that cost most wait longest. A table whose commits rewrite many unchanged rows waits until it has enough changes for that.
//
// The interval counts from a table's last commit. So a table that changes rarely waits only for the minimum, whatever it costs.
//
// The package reads no clock and does no input or output.
//
// # Invariants
//
//	P1  A change waits for at least the scheduler's minimum, and for at most [MaxInterval] or the table's fixed interval.
//	P2  While commits cost nothing, each table without a fixed interval has the minimum.
//	P3  Traffic that belongs to no commit takes at most a third of the budget, so no load delays the streaming tables much.
package pace
