// Package sharegroup owns share groups (KIP-932). The members of such a group take messages from the same partitions, and
// acknowledge each message by itself. A message is a record, seen as a piece of work.
//
// # The life of a message
//
//	               ┌────────── release ──────────┐
//	               ▼                             │
//	unread ──► available ──── fetch ────► acquired ──── accept ────► done
//	   │           ▲                        │   │
//	   │           │ its time has come      │   └─ reject, or release after its last try ──► dead letter
//	   └──────► delayed ◄─ release, if the ─┘                                                    │
//	 header        ▲       group has retry delays                                                │
//	               └───────────────────────────────── replay ────────────────────────────────────┘
//
// A lock that expires, or whose session ends, counts as a release without a delay.
//
// For each partition, a group has the first offset that it has not read, and a list of the available and the acquired
// messages below it (partition.go, runs.go). Delayed messages and dead letters can be millions, so only the index has
// them (keys.go). They are references: the record stays in its partition, and retention by time leaves it there
// (hold.go). Every other message below that offset is done.
//
// # How a request goes
//
// Members get all partitions of their topics (member.go). They fetch and acknowledge in a session (session.go). A fetch
// looks only at the partitions that may have something new (ready.go), and acquires messages there (acquire.go).
// Whatever happens to a partition is first collected in a change (change.go). The change appends one metadata record
// (record.go), and takes effect only if the log has accepted that.
//
// A group reads partitions that are added to its topics from their beginning, and gets nothing from those that are closed
// for reading. It tells transit topics, and whoever closes partitions, which records it still needs (readers.go).
// After a repair of the log, it stops in the partitions of which it has lost references (damage.go).
//
// # Invariants
//
//  1. A message has one holder at most, and only that one can acknowledge it.
//  2. An acknowledgement is durable before it is answered. A refused one changes nothing in its partition.
//  3. Locks are not stored, and neither is the delivery that they belong to. All that went before a delivery is durable
//     before the message is sent. So a crash adds one delivery at most.
//  4. Locks and sessions follow the monotonic clock, delays the wall clock.
//  5. No goroutine belongs to a group or a partition. A partition has a timer only while it has locks or delays.
//
// # Locks
//
// One lock guards all of a group. It is taken before that of the coordinator, and that one before the lock of a group's
// ready list. The store's goroutine takes only the last two, so the holder of a group's lock may wait for the store.
// Lists, metrics, retention and changes of topics need the lock of every group, so no request may hold one for long.
package sharegroup
