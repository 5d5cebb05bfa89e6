// Package bucketlog keeps a copy of the broker's logs in a bucket. That copy serves two features:
//
//   - Tiered storage reads record batches from it when their segments have left the disk. Decision 031 gives the reasons.
//   - A pipeline with its state in a bucket has no other lasting copy, and holds a lease on it. That part is in the files whose
//     names begin with state.
//
// docs/internals/formats/tiered-storage.md describes the bytes.
//
// The object store is a second place for the bytes of the logs, and no third log: a batch keeps its position, so the
// index, retention, compaction and relocation don't know where it is.
//
// # Uploads
//
// A pack is a stretch of one segment: its outline (see commitlog.Outline), and its record batches grouped by queue into
// blocks. Each object holds at most one pack, and ends with a commit, which says how the set of packs has changed. A
// full commit lists all of them. Full commits are written in pairs, so that a restore can do without any one commit
// (history.go), and keep the packs around those that are lost (salvage.go).
//
// An upload takes a cut, which is what both logs are at one moment. It drops the packs of segments that were deleted, and
// uploads what is missing (upload.go). Its last commit is complete: a broker can be restored from it (restore.go). So one
// mechanism serves the first upload of a data directory, the steady state, and the time after an outage. Small packs are
// then uploaded again as a larger one, from the disk (merge.go). Objects that nothing needs are deleted later (sweep.go).
//
// # Reads
//
// Maintenance decides which segments leave the disk. Evict reads their packs back, and leaves the outlines in their
// place. With those the store starts and rebuilds its index without the object store. Blocks are downloaded into a
// cache, ahead of their readers (read.go, cache.go).
//
// # Fencing
//
// Each start and each restore creates a claim with the next epoch, which is part of the names of its objects. A data
// directory may claim only if the newest claim is its own (claim.go).
//
// # Leases
//
// With its state in a bucket, a run acquires a [Lease] (statelease.go, stateleasewatch.go), downloads whole segments
// (statedownload.go), and uploads as soon as a reader waits (stateupload.go). Decision 054 gives the reasons.
//
// # Invariants
//
//  1. An object is never overwritten. After a failed upload its name is given up, unless the object turns out to be there.
//  2. A commit counts when no later claim was seen after its upload. So whoever claims next finds it.
//  3. A segment is evicted only if a complete commit that counts covers it, and its packs were read back intact. The packs
//     of an evicted segment never change.
//  4. An object is deleted only if a complete commit that counts needs neither its pack nor its commit, and two
//     full commits and two complete ones follow it.
//  5. Every frame that is read from the object store is checked like one from the disk: by its checksums, its position and
//     its queue.
//  6. Appends and the start never wait for the object store.
//  7. Nothing is uploaded but the logs and the file "meta". The key for sealed secrets is in neither.
//
// Tests that need a running store are in broker/internal/store.
package bucketlog
