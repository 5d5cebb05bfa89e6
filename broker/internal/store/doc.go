// Package store keeps the records of all queues and the metadata of the broker. A queue is the log of one partition.
//
// Everything is appended to one commit log, and the index says where each batch of each queue lies. The store
// knows no protocol and no topics: broker/topic, broker/internal/group and broker/internal/txn keep their state in it as state
// machines.
//
// # How an append goes
//
// Append takes the lock of the commit log (BeginAs and End of commitlog.Log). While it holds the lock, the sequencer
// gives batches their offsets and checks those of idempotent producers (sequencer.go). The log writes the frames and
// makes them durable, many appends with one fsync: a sync batch. Then the applier writes to the index where the batches
// are, moves the ends of the queues, and wakes readers (applier.go). Meanwhile the caller holds a PendingAppend, which
// tells when the append is as durable as asked.
//
// What follows from the places of the batches, such as the size of a queue, is written to the index later (deferredheads.go).
//
// # How a start goes
//
// The index is opened, or thrown away if it is damaged or belongs to other data (index.go). The ends of the
// commit log and of the cold log, which holds batches that were moved out of old segments, are found. What a crash left
// after them is cut off (recovery.go). Frames that the index has not seen are applied to
// it (replay.go), by the applier, as in normal operation. Only the state of producers is computed in another way.
// If log segments were deleted that the index has not seen, it
// is built again from the newest snapshot in the log (rebuild.go).
//
// # Packages below
//
//   - broker/datadir opens the data directory: its lock, its identity, the logs, and the reserve of disk space.
//   - broker/internal/store/batches finds and reads record batches, and counts what each segment holds.
//   - broker/internal/store/relocation has the format of the cold log's entries.
//   - broker/internal/store/snapshot writes and restores the snapshots in the main log.
//   - broker/internal/store/maintenance is the background work: retention, compaction, relocation, deleting segments, snapshots
//     and scrubbing.
//   - broker/repair verifies and repairs the data of a stopped broker.
//   - broker/backup copies the logs of a running broker.
//   - broker/internal/bucketlog keeps a copy of the logs in an object store, and reads the batches that have left the disk.
//
// # Invariants
//
//  1. The offsets of a queue are given in the order of appends, without gaps. An offset is given again only if its
//     record was lost: in a crash before it was durable, or because storage lost what it had synced.
//  2. Nothing is acknowledged as durable, and no reader sees it, before it is synced and in the index.
//  3. The index is written from synced bytes only, so it is never ahead of the log.
//  4. A rebuilt index equals the old one key by key, once both have written what they had deferred. Where segments were
//     deleted, two hints may differ: the running highest timestamp of an entry, and the first and last offset of a
//     segment's usage.
//  5. A duplicate is answered with what the original got, and only when the original is as durable as asked.
//  6. An append that was refused has changed nothing: no offset, no sequence, no byte.
//  7. Memory grows with the number of queues and of open or aborted transactions, but not with that of records or
//     idempotent producers.
//
// # Locks
//
// They may be taken in this order: the commit log's, that of the waiting readers (waiters), the queue table's, and that
// of a sync batch's progress (syncProgress).
package store
