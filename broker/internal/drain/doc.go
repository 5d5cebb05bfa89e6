// Package drain acts on how far groups have read topics. It keeps nothing on disk, and knows groups only through the
// interface Groups.
//
// Check says whether partitions are drained, so that they can be closed for reading (check.go). Transit deletes the
// records of transit topics that all their groups have passed (transit.go).
//
// # Invariants
//
//  1. A group without a position in a partition has read nothing of it. The same holds for a position beyond the
//     partition's end, which can't come from reading.
//  2. Transit deletes nothing at or above the last stable offset, so no record of an open transaction.
//  3. Transit never keeps retention from deleting records. It reports those that a group has missed.
//  4. The store's retention hold also stops Transit, whether or not the topic names the group that has it.
//
// # Share groups and unusual offsets
//
// A share group has drained a partition when all its messages are done, so first replay or discard its dead letters. After
// --force it keeps its state there, but omits the partition from its offsets and lag, and can't replay from it.
//
//   - A group that a transit topic names is new, or below the start. It begins at the start, whatever its reset policy. A
//     sink gets its old offset, so that it warns of the loss. Use penstock group reset to skip ahead.
//   - A group that a transit topic names is a share group. It holds everything from its first unfinished message or dead
//     letter, so one long delay keeps all later records. describe does not count what only a dead letter holds.
package drain
