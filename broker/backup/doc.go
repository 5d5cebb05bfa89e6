// Package backup copies the logs of a running broker into a folder, and makes a data directory from such a copy.
// docs/internals/formats/backup.md describes the files.
//
// A backup holds what a power cut at one moment would have left of both logs. Durable bytes never change, so they are
// copied while writers go on. The index is left out, since it follows from the logs. Segments that were evicted to tiered
// storage are downloaded.
//
// Invariants:
//
//  1. The ends of both logs are those of the same moment. A relocation relies on the main log before it, and a snapshot
//     on the relocations before it.
//  2. No segment is missing that existed at that moment. All are opened before another can be removed, and an open file
//     can be read after its removal.
//  3. The list of checksums is written last. A folder without it is no backup.
//  4. No broker starts on a backup itself, since it has no file "meta". Restore writes that, with a new leader epoch.
package backup
