// Package group owns consumer groups and their committed offsets. It implements Kafka's classic group
// protocol for every protocol type, such as "consumer" and "connect". Names of states and steps are those of
// Kafka's group coordinator.
//
// # How a rebalance goes
//
// These are the states of a group:
//
//	Empty ──► PreparingRebalance ──► CompletingRebalance ──► Stable
//	  ▲               │  ▲                    │                │
//	  └───────────────┘  └────────────────────┴────────────────┘
//
// And these are the steps:
//
//  1. A member joins, leaves or expires, or joins again with other protocols. rebalance puts the group into
//     PreparingRebalance (prepareRebalance). Members learn of it from the answers to their heartbeats.
//  2. Each member sends a JoinGroup request, which waits (Join). When all have done so, or the rebalance timeout has
//     passed, completeJoin begins the next generation: it removes members that did not join, except static ones,
//     selects a leader and a protocol, and answers the requests. The group is now in CompletingRebalance, or in Empty
//     if no member is left. When the first members join an empty group, step 2 takes longer (initialDelay), so that
//     members which are started together get into the same generation.
//  3. Each member sends a SyncGroup request, which waits, too (Sync). The leader's request contains the assignments of
//     all members. storeAssignments appends them to the log.
//  4. When they are durable, completeSync answers the requests, and the group is Stable.
//  5. Members that do not send a SyncGroup request in time are removed (expirePendingSync), and the next rebalance
//     begins. In a stable group, static members are not removed for that.
//
// If members join, leave or expire during steps 3 and 4, the next rebalance begins with step 1. SyncGroup requests that
// wait are then answered with REBALANCE_IN_PROGRESS.
//
// # Committed offsets
//
// CommitOffsets appends the offsets of one request as one metadata record. When it is durable, they become
// visible. Offsets of a transaction are appended, too, but stay pending until the transaction ends
// (transactions.go). The broker itself commits offsets for partitions that are added to a topic (seed.go).
// RocketMQ's classic consumers commit without joining (selfassigned.go).
//
// # Invariants
//
//  1. An assignment is durable before a member gets it.
//  2. A committed offset is durable before the commit is answered. After a crash either all offsets of a
//     commit are there, or none.
//  3. Of two commits of one partition, the one that was appended last counts, even if it is answered first.
//  4. Session timeouts are measured with the monotonic clock, so no member expires because the machine's clock was set.
//  5. A member does not expire while a JoinGroup or SyncGroup request of it waits for other members. The first
//     JoinGroup request of a new member is an exception: it may wait for newMemberJoinTimeout.
//  6. Nobody sees the offsets of an open transaction. When it ends, all of them are committed, or none.
//  7. A restart brings back the members of each group's last complete generation, with their full session timeout.
//     Those that joined from inside the broker's process are removed, because they ended with it.
//
// # Locks
//
// A group's lock is taken before that of the coordinator. Records are appended under the group's lock, so
// that the log has them in the order of the group's changes. No lock is held while waiting for an append to become
// durable.
//
// A group is occupied if it has RocketMQ's classic consumers, which assign partitions themselves.
package group
