// Package txn owns producer ids and transactions. It gives ids to producers, makes sure that only one producer at a
// time uses a transactional id, and ends transactions. It implements Kafka's protocol for them (KIP-98, KIP-360,
// KIP-588), and uses the names of Kafka's transaction coordinator.
//
// # How a transaction goes
//
// The producer that may use a transactional id is its holder. These are the states of a transactional id:
//
//	Empty ──► Ongoing ──► CompleteCommit or CompleteAbort ──► Ongoing ──► …
//	             │                      ▲
//	             └──► PrepareCommit ────┘   (only large transactions)
//	                  or PrepareAbort
//
//	Empty, CompleteCommit or CompleteAbort ──► Dead   (not used for too long)
//
// With each new holder, the state is Empty again. A Dead transactional id is forgotten; if it is used again, it is new.
//
// And these are the steps:
//
//  1. InitProducerID makes a producer the holder of a transactional id (changeHolder). Its epoch is higher than that of
//     the previous holder, or it gets a new producer id. The previous holder is fenced: nothing that it sends is
//     accepted any more. If it has left a transaction open, that is aborted.
//  2. AddPartitions and AddGroup begin a transaction, or add to it (extend). In the log, a partition is added to the
//     transaction before its first record. Once a transaction is large, its records are continuations: they list only
//     what is added.
//  3. The producer appends records to its partitions. The store asks appendChecker about each batch. Offsets
//     of consumer groups come with CommitOffsets; package group keeps them pending.
//  4. EndTransaction commits or aborts (transition). First appendChecker is told to refuse further records.
//     Then appendEnd appends, together: the transaction's record with its new state, a marker for each
//     partition, and a record for each group. After a crash all of this is there, or nothing.
//  5. When that is durable, the producer gets its answer, and committed offsets become visible.
//
// A transaction with very many partitions does not fit into one append. Then a record with the decision comes first
// (PrepareCommit or PrepareAbort), then the markers in several appends, and the rest last. If a crash or a full disk
// interrupts this, finishPrepared appends everything after the decision again.
//
// Background checks abort transactions that are open for too long, and forget transactional ids that nobody uses
// (checks.go).
//
// # Invariants
//
//  1. A producer id is given only once, also across restarts: ids are reserved in blocks, and a block is durable
//     before its first id is given. After a restore from a backup, ids come from a new range (restored.go).
//  2. An epoch is durable before its holder gets it. The epochs of a producer id never go back.
//  3. While a transaction ends or a transactional id changes its holder, other requests for this transactional id are
//     refused with CONCURRENT_TRANSACTIONS, after which clients try again.
//  4. A producer can append transactional records only to partitions in its open transaction, and only with
//     the newest epoch. This is checked inside the store's append, so no record can come between the end of a
//     transaction and its markers.
//  5. Adding partitions is answered when it is written, but not synced. If the process is killed, nothing of
//     it is lost. After a power cut the partitions may be missing, but then their records are, too; the next
//     record is refused, and the producer has to abort.
//  6. The timeouts of transactions are measured with the monotonic clock. Only producers and transactional ids that are
//     not used any more expire by the wall clock.
//
// # Locks
//
// They may be taken in this order: Coordinator.producerIDLock, a transaction's, userPartitionsLock or a group's,
// the store's sequencer, appendChecker's. Coordinator.mu is taken last, and nothing is locked under it.
// Only producerIDLock is held while waiting for an append to become durable.
package txn
