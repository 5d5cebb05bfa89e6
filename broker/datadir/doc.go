// Package datadir opens a broker's data directory and owns the small files in it.
//
// A data directory holds:
//
//	LOCK       locked while a process uses the directory
//	meta       identities, the last writer epoch and the leader epoch, as JSON
//	place      tells a copy of the directory from the original
//	reserve    disk space that is kept for the time when the disk is full
//	tier       tells its own claims of tiered storage from others, if it has ever used that
//	log/       the segments of the main log
//	log/cold/  the segments of the cold log
//	index/     the index, a Pebble database
//
// log/lost/ and log/cold/lost/ keep bytes that a start or a repair has taken out of the logs. Nothing reads them.
//
// Open locks the directory, reads meta and opens both logs, without recovering or changing them. That is the work of
// the store, and of the tools in broker/repair.
//
// Invariants:
//
//  1. Only one process uses a directory.
//  2. A log without its meta file is refused: a new meta file would give old data a new identity.
//  3. When a start or a repair finds that offsets may be given again, to other records than consumers have read, the
//     leader epoch rises. Consumers tell the records apart by it (KIP-320).
//  4. What frees disk space never fails for lack of disk space as long as there is a reserve.
package datadir
