// Package postgres is the source connector for PostgreSQL. It reads a consistent snapshot, and then a logical replication
// slot from exactly where the snapshot stood. Its keys and events are Debezium's; DIFFERENCES.md lists the exceptions.
//
// The driver in connect-api/cdc runs the task, and this package is its database (task.go). It brings the publications in
// line with the captured tables, and queues snapshots for tables that are new (newtables.go). Before each stream it checks
// that slot and server still are those of the offset (resume.go, replay.go). It follows the stream (stream.go), whose
// transactions become events (transaction.go), and reads the chunks of incremental snapshots (incremental.go).
//
// Other snapshots are read from a view, which is a snapshot of the server that belongs to an exact position in its WAL
// (snapshotview.go, snapshot.go, scan.go). The first view comes with the slot. A later one comes with a temporary slot, and
// the stream is followed up to it before its rows are read. So an event never carries an older state of a row than the one
// before it.
//
// A pipeline's snapshots only define tables, and after the first one a look at the catalog usually takes their place
// (ranges.go). Its workers read the rows in key ranges, beside the stream (rangesession.go).
//
// DDL that changes older rows is found by comparing the catalog with stamps in the offset (schemachanges.go).
//
// Masks and exclusions follow renames, copies and partitions of tables (lineage.go).
//
// For a pipeline, the rows of partitions that are published by themselves become those of their root, and generated columns
// that the stream lacks are computed (arrangement.go).
//
// A second goroutine watches the slot over a connection of its own, also while the task is paused.
//
// The packages under internal are these:
//
//	config       the settings
//	validation   checks of the settings against the server
//	conditions   the codes of conditions
//	offsets      the stored offset
//	publications which tables are published, and the statements that change that
//	slots        checks, confirmation and monitoring of the slot
//	shapes       the columns and the key of a table at one position
//	captures     events from the rows of a shape
//	server       connections, and the questions to the server
//	pgoutput     the messages of the stream
//	values       values of columns, from their text
//	pgtest       the harness of the tests
//
// What it shares with the MySQL source beyond the driver is in connectors/internal/relational.
//
// # Invariants
//
//	I1. The slot is confirmed only up to an offset that the worker has acknowledged. The offset also moves while the
//	    captured tables are quiet. So the slot keeps no log in vain, and a slot that is ahead of the offset is a gap.
//	I2. The offset describes the records that were added so far. A restart from it repeats no event of the log, and at
//	    most the unfinished chunk of a snapshot.
//	I3. The columns of a change are those that the stream names. The catalog only adds details, where it still fits.
//	I4. The connector never adds a table without a replica identity to a publication that has updates or deletes, since
//	    the server would refuse those. Only publication.allow.breaking lifts that.
//	I5. A stream names only publications that are older than all transactions that it will send.
//	I6. The task fails rather than leave out a part of a value, a column or a change, unless a written setting accepts that.
//
// # Terms
//
// A shape is the columns and the key that a table has at one position of the WAL, and a capture turns the rows of one shape
// into events. A job is a table that a snapshot has yet to read. A fence is the position that the stream must reach before a
// chunk is sent. To replay is to read the WAL before the offset again.
//
// # Rare limits
//
// docs/sources/postgres.md and docs/connectors/postgres-source.md have the limits that most users can meet. These are the others.
//
//   - A new table that is renamed, detached or dropped before the connector has seen it gets no warning, and may leave rows
//     in a topic.
//   - A domain or enum is dropped before its values are read. They may be sent as text.
//   - A partition is a foreign table. It is in its root's snapshot, but has no changes.
//   - Root and partition have different identity indexes. A key change is missed.
//   - A row filter is lifted on a partition whose root is published too, or after the cluster's OIDs have wrapped around.
//     No snapshot starts.
//   - Messages are turned off while a transaction with one is half sent. The next change can be lost.
//   - The server is restored from a disk copy. This goes unnoticed if only logical messages were sent since the copy. It
//     also does if the copy is older than the last snapshot from an existing slot, and the WAL has grown past the offset.
package postgres
