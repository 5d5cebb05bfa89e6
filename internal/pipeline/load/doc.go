// Package load copies the rows of tables from a source to its targets while their changes keep streaming. A first load
// and a resync are the same here.
//
// # Read at any time, then replay
//
// A load begins with a mark in the table's topic. The table is then cut into key ranges, and each range is read in a short
// transaction of its own, at any time after that mark. The ranges are disjoint, so targets append their rows. A row that has
// changed since the mark may be outdated or missing, but its changes are in the topic. When all ranges are stored, another mark
// makes each sink apply those changes, and from there on its table equals the source. So a load needs no long snapshot and no
// lock, and a stored range stays valid across any restart.
//
// # The parts
//
//   - The [Scheduler] runs in the source's task. It begins the queued [Loads] and sends their marks. Its [Dispatcher] hands out
//     ranges to the copiers that call it (dispatcher.go, choices.go and leases.go).
//   - A [Worker] runs on each worker of the group. Each of its copiers acquires a range, reads it in one plugin and writes it in the
//     others. Rows never pass the broker, and only small messages reach the scheduler.
//   - A [Reader] is a session with a source's plugin, which internal/pipeline/source/tableread implements.
//   - A [Writer] is a session with a sink's plugin, which package sink implements. That package also has the sink's side of
//     the marks.
//
// Tables with scattered keys get large ranges (largeranges.go), and tables without a key share a snapshot (snapshots.go).
// With the state in a bucket, all ranges are longer (longranges.go).
// Tiny tables are loaded in groups (groups.go). A target that has most rows may get a comparison instead of a load (comparisons.go).
//
// Rows travel as vectors, in a database's own format, or as encoded rows; see formats.go. docs/internals/formats/loads.md describes
// the messages and what is stored.
//
// # Invariants
//
//	I1  No row reaches a target before the stream has passed the position at which its range was read. Only the stream knows
//	    which column is which, so two columns that swap their names could otherwise get past a mask.
//	I2  No row of a table with several ranges reaches a target before the bounds of its range are in a stored offset. So a number
//	    means the same rows after a restart, and a target can tell a range that it has already.
//	I3  A range that may have been published before a restart is published alone, since a sink can't take a part of a file.
//	I4  A round ends, and a table is loaded again, only when each lease on it has been returned or has expired.
//	I5  A copier holds a bounded number of bytes. A reader that has to wait for it gives way to ALTER TABLE.
//	I6  A reader proves that it sees all transactions before the mark with which its round has begun, since those are not replayed.
//	    So a table is described to the readers again after each such mark.
//	I7  No row of a polled table reaches a target before the source's task has stored its key and its hash (hashes.go).
package load
