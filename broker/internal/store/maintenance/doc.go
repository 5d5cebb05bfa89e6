// Package maintenance is the background work of a running store: it deletes what is no longer kept and gives disk space
// back.
//
//   - Retention moves the log start of queues past records that are too old or too many.
//   - Compaction takes records out of compacted queues that a later record of the same key has replaced.
//   - Reclaiming deletes log segments in which nothing lives any more. To get there it relocates the last live batches
//     of a segment into the cold log, and writes snapshots, which make the metadata in older segments dispensable.
//   - Eviction applies local retention: it takes segments off the disk that tiered storage has. All other jobs treat an
//     evicted segment like any other, so deleting it also gives space back in the object store.
//   - Scrubbing reads all full segments and the index once a day to find damage before somebody needs the data.
//   - The reserve of disk space is made again after it was used.
//   - Queues that could not be dropped while the store refused writes are dropped later.
//
// This package decides and copies. It changes nothing that readers see by itself: through the interface LiveStore the
// store appends the records that say what was decided, and changes the index.
//
// Invariants:
//
//  1. A segment is deleted only when no entry of the index names it, the index without it is on disk, and, for the main
//     log, a whole snapshot of a later position is in the log.
//  2. Relocations and snapshots come from one call of Clean at a time, one after the other: a relocation as of a position before a
//     snapshot's is in the snapshot.
//  3. What a relocation removed stays removed: before a cold segment is deleted, its removals are repeated in a new
//     relocation for as long as the main log may still hold the records.
//  4. Every job can be stopped in the middle, and goes on after a restart. Only scrubbing begins again from the start.
//  5. A batch that can't be read is left where it is, and its segment with it. No job fails because of it. In the cold
//     log all later segments stay, too, since they are deleted in order.
//
// Tests that need a running store are in broker/internal/store.
package maintenance
