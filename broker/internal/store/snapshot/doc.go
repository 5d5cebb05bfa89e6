// Package snapshot writes the state of all state machines into the commit log, finds such snapshots there, and restores
// the index from one.
//
// With a snapshot the index can be built again although older segments were deleted. Of the older segments that are
// left, only the record batches are needed then. A snapshot describes the state as of one position of the log: the
// index's checkpoint when writing began. It is written after that position, and other frames may stand between its own.
//
// A snapshot is a begin frame, any number of parts, and an end frame with a checksum. Without its end frame it does not
// count. Each state machine has a section: the bytes that it wrote, cut into parts. docs/internals/formats/snapshots.md describes
// the bytes.
package snapshot
