// Package mysql is the source connector for MySQL and MariaDB. It reads a consistent snapshot, and then the binary log
// from exactly where the snapshot stood. Its keys and events are Debezium's; DIFFERENCES.md lists the exceptions.
//
// The driver in connect-api/cdc runs the task, and this package is its database (task.go). Before each stream it checks
// that the binlog is still the one that the offset belongs to (resume.go, failover.go). It opens views for consistent
// snapshots (snapshot.go, snapshotview.go), and reads their chunks (scan.go). It follows the binlog (stream.go), whose
// transactions become events (transaction.go), and reads the chunks of incremental snapshots (incremental.go).
//
// A damaged or missing part of the binlog is skipped only if GTIDs show that it has no transaction (binloggaps.go).
//
// A snapshot that was interrupted is finished from a new view of the tables. The log is first followed up to that view,
// so an event never carries an older state of a row than the one before it. A new view is also needed for a table that was
// replaced after the snapshot began (replacedtables.go).
//
// Definitions of tables follow the statements in the log. But not every change is logged, and not every statement has
// done what it says. So a definition is compared with the server's before it is used (verifydefinitions.go).
// Nothing tells exactly when an unlogged change was made, so there is a warning whenever both definitions fit the rows.
//
// An offset that a user gives is checked against the log (alteroffsets.go). It names no record of the schema history, so
// the task first finds out which definitions are valid there (movedoffset.go), and which renames lie in between
// (skippedrenames.go).
//
// The packages under internal are these:
//
//	config     the settings
//	validation checks of the settings against the server
//	conditions the codes of conditions
//	offsets    the stored offset
//	history    the schema history topic
//	captures   the tables at the task's position, with their masks
//	server     connections, and most questions to the server
//	protocol   protection from answers that no real server gives
//	binlog     events and transactions of the binlog
//	schema     definitions of tables, and the statements that change them
//	values     values of columns, from row images and from results
//	charset    text in the servers' character sets
//
// What it shares with the PostgreSQL source beyond the driver is in connectors/internal/relational.
//
// # Invariants
//
//	I1. No row of a transaction is sent before its commit was read.
//	I2. The offset describes the records that were added so far. A restart from it repeats no event of the log, and at
//	    most the unfinished chunk of a snapshot.
//	I3. A row is read with the definition that its table had when the row was logged. The server's present definition
//	    is used only if the log shows that it has not changed since.
//	I4. A schema change is in the history topic before any row or offset that needs it.
//	I5. Statements that may contain a password are never logged, stored or sent.
//
// # Terms
//
// An anchor is a position in the binlog for which the schema history has the definitions of tables. A shape is the columns
// and the key that a table has at one position, and a capture turns the rows of one shape into events. A job is a table that
// a snapshot has yet to read, and a chunk is a range of its keys.
package mysql
