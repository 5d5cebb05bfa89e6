// Package parked owns delayed and transactional messages. Such a message is stored at once, hidden from all consumers,
// and later published or dropped exactly once.
//
// # The life of a message
//
//	Delayed ── due ──────────────────────────────► published
//	   │   └── due, topic closed ──► Blocked ─────► published when the topic opens
//	   └── recall ──► Recalled
//
//	Undecided ── commit ──► Committed, and published or Blocked
//	  │  ▲   └── rollback ──► RolledBack
//	  │  └── a producer connects ── Orphaned
//	  ├── check due, no producer ─────┘
//	  └── last check ──► Abandoned ── three days ──► dropped
//
// An orphaned or abandoned message can still be committed or rolled back. Committed, RolledBack and Recalled only
// remember a decision, so that a repeated request gets the same response.
//
// The message itself is a record batch in a hidden queue, queue.Parked. The index has an entry for it (entry.go), by
// its place in that queue and by the time at which something is to be done with it. A metadata record removes entries and adds
// entries; that is every change there is (statemachine.go). To publish is to append a copy of the message to its
// partition, with the record that removes its entry (publish.go).
//
// Three goroutines run from the first message on: one publishes, one asks producers for decisions (checks.go), and one
// gives space back (space.go). That one moves the log start of the hidden queue. When more than half of the queue is no
// longer needed, it first copies the oldest messages to the end, so that they pin nothing.
//
// # Invariants
//
//  1. A copy and the record that ends its parking are in one append group, and the record is left out if the partition
//     refuses the copy. So a message is either parked or published, also after a crash.
//  2. An entry is changed only by whoever has claimed its id, and has read the entry since (claims.go). The claim lasts
//     until the change is in the index.
//  3. Delayed messages of one partition are published in the order of their times, and those with equal times in the
//     order in which they were parked.
//  4. Memory grows with the number of topics, but not with that of messages.
//  5. Nothing is written until a message is parked.
//  6. A message that can't be read or published does not hold up those of other topics.
//
// # Locks
//
// Coordinator.appendMu is taken before the commit log's lock, and before those of claims and tally. Nothing waits for the
// disk while it holds one of them, and the store's goroutines take none.
package parked
