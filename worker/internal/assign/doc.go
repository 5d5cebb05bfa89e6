// Package assign decides which member of a worker group runs which connectors and tasks. [Compute] is a pure
// function of its arguments: there is no clock, no state and no I/O.
//
// It follows Kafka Connect's incremental cooperative rebalancing (KIP-415): an assignment tells a member
// which units to add and which to revoke. A unit that moves to another member is revoked in one rebalance and
// handed out in the next, which follows at once.
//
// The result always satisfies this:
//
//   - No unit is given to a member while another still holds it.
//   - A unit stays where it is, unless its connector or task was deleted, two members hold it, or its member
//     has too much work.
//   - Connectors and tasks are balanced separately. When no further rebalance is needed, no move of a single
//     unit would bring the loads of two members closer together. With equal weights that means: their numbers
//     differ by at most one.
//   - A member with too much work gives up first what it got last, as far as the weights allow that. So when a member
//     comes back, it mostly gets the units that others have taken over from it, and the others keep their own.
//   - The same input gives the same result.
package assign
