// Package group keeps a worker's membership in its worker group, through the broker's group coordinator.
//
// A [Member] joins the group, sends heartbeats, and takes part in each rebalance. In a rebalance the
// coordinator chooses a leader among the members; the leader computes who runs what (package assign), and
// every member gets its assignment. The worker learns of that through the callbacks of [Config]. This package
// never starts or stops connectors itself.
//
// The messages are those of Kafka Connect's protocol "sessioned" (KIP-415 and KIP-507), under another
// protocol name, so that a group never consists of Java's workers and ours.
//
// [Member.Lease] tells whether the worker may still act on its assignment. The lease lasts for a session timeout
// from the last request that the coordinator has answered: until then the coordinator gives the worker's work to
// nobody else. Heartbeats extend the lease all the time, also while a rebalance waits for other members or while
// this worker stops tasks. They no longer do so when this worker takes too long to join a rebalance, because the
// coordinator removes it after the rebalance timeout in spite of its heartbeats.
//
// Callers rely on this:
//
//   - OnAssigned and OnLost are called one at a time, and the member joins no further rebalance before they
//     have returned.
//   - After OnLost no work is assigned to this worker any more. The next OnAssigned adds everything that it is
//     to run.
//   - A member that can't reach the coordinator gives its membership up after a session timeout, measured by
//     its own monotonic clock.
package group
