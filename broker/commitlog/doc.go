// Package commitlog is the log that all queues of a broker share. It appends frames, makes them durable,
// finds the end of the log after a crash, and reads frames by their position. docs/internals/formats/commit-log.md
// describes the bytes.
//
// The log is a series of segment files. A position counts the bytes since the log's beginning and never changes,
// even when old segments are deleted. The cold log is a second log of the same kind in a directory of its
// own.
//
// # Appending
//
// The package gives out positions, but no offsets, and it knows nothing about queues. Whoever appends calls
// Begin or BeginAs, places frames with Put or PutBatch, and calls End. A lock is held until End, so the caller can
// assign offsets there: one caller after the other, in the order of the log.
//
// The frames that are placed form append groups: usually one, which the last frame ends. They go into the current sync
// batch, in memory. One goroutine writes a sync batch to the file and calls fdatasync; meanwhile new groups gather in
// the next batch. So one fdatasync covers what many clients have appended. The caller of Start learns through Hooks
// what was written and what is durable. "Synced" and "durable" mean the same: an fdatasync has covered it.
//
// A sync batch usually begins with a frame of KindSynced, which states up to where the log was durable before.
// By that, recovery tells damage from the incomplete end that a crash leaves.
//
// # Eviction
//
// With tiered storage, a copy of the log is kept elsewhere. ReadStretch splits a stretch of the log for that: into the
// frames with record batches, and an outline, which has all other frames and the headers of the batches. Evict replaces
// the file of a full segment by its outlines. The segment still belongs to the log, and can be recovered, replayed and
// verified, since none of that needs records. Only reading a batch returns ErrEvicted.
//
// # Invariants
//
//	I1. A position that was reported as written or durable stays so while the log is open.
//	I2. An append group lies in one segment. After a crash it is there as a whole or not at all.
//	I3. Begin reserves the space. If it fails, nothing was changed.
//	I4. After a failed write or fdatasync nothing is written or acknowledged any more, until the log is opened
//	    again. An fdatasync is never repeated. Only writing zeros ahead of the log's end is tried again when the disk
//	    was full.
//	I5. Recovery only removes bytes that no frame has stated as synced. It keeps them under lost/. What is left is
//	    durable when Recover returns.
//	I6. A sync batch is on disk before the first byte of the next one is written.
//	I7. Only full segments are removed. Reading from a removed segment returns ErrGone.
//	I8. The checksum of a record batch is verified when it is read from a file. The sendfile system call can't do that,
//	    so it is used only for batches that were written or verified in the last five minutes, and only if no read of
//	    their segment had to wait for the disk since. Damage in a page that another process brought back into the page
//	    cache in that time is not noticed.
package commitlog
