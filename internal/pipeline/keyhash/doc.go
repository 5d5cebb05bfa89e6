// Package keyhash remembers on disk which rows were sent: the key of each, and a hash of its content. A [Pass] over the present rows
// of a table then finds those that are new, have changed or have vanished. Its memory is about one bit for each row.
//
// # Crashes
//
// The store and the receiver of the changes can't commit together. If a change were sent first, a crash could leave the receiver
// with a key that the store lacks, and nobody would ever delete it. So the store comes first:
//
//  1. [Pass.Commit] stores a batch of changes durably, under a new sequence number. A removed key stays as a tombstone.
//  2. The caller sends the changes, and then stores that number with the receiver.
//  3. After a crash, the caller gives [Open] the last number that it has stored. Later entries are in doubt: they equal no row, so
//     the next pass sends each of them again, as a change or as a removal.
//
// A store that is missing, damaged, or older than that number is replaced by an empty one with another ID.
//
// Nothing in the package is safe for concurrent use, except [Store.Acknowledge] and [Store.Add], which takes the rows of
// loads (loads.go). docs/internals/formats/polling.md has the format.
package keyhash
