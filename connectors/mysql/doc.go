// Package mysql is the source connector for MySQL and MariaDB. It reads a consistent snapshot, and then the binary log
// from exactly where the snapshot stood. Its keys and events are Debezium's; DIFFERENCES.md lists the exceptions.
//
// The driver in connect-api/cdc runs the task, and this package is its database (task.go). Before each stream it checks
// that the binlog is still the one that the offset belongs to (resume.go, failover.go). It opens views for consistent
// snapshots (snapshot.go, snapshotview.go), and reads their chunks (scan.go). It follows the binlog (stream.go), whose
// transactions become events (transaction.go), and reads the chunks of incremental snapshots (incremental.go).
//
// A hand-written connector takes the global read lock while a view begins (globallock.go). A pipeline does without it. Its
// snapshots only define tables, and its workers read the rows in key ranges, beside the stream (ranges.go). Tables without a key
// are read at an exact position (keyless.go).
//
// The rows that foreign keys change without a trace in the log are found by the worker (cascades.go), or by a store of their keys
// (childkeys.go).
//
// Generated columns that MariaDB leaves out of row images are fetched from their table (generated.go).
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
// A pipeline's rules may hide a column under a name that it gets after the offset, so the task looks for such renames before
// it sends a change (laternames.go).
//
// The packages under internal are these:
//
//	config     the settings
//	validation checks of the settings against the server
//	conditions the codes of conditions
//	offsets    the stored offset
//	history    the schema history topic
//	childkeys  the keys of child rows, and the cascades through them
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
//
// # Moved offsets
//
//   - The task searches the binlog for schema changes between the old and the new offset, which can take a while. It takes
//     a table's definition from the schema history or the server, if the binlog shows that it is valid at the new offset.
//   - Neither may have the definition, as between two ALTER TABLE that were never read, or before one that was read from
//     another server. The task then stops at the table's first row, unless binlog_row_metadata=FULL. Move the offset past
//     the change, or reset it.
//   - Masks follow the renames that an offset moves over. If that part of the binlog is gone, or the offset moves back, the
//     task compares only names: it stops if a hidden column is missing and a new one could be it, but misses a rename whose
//     old name is reused. After reset, only renames that it has read count, and each pattern must match a column.
//
// # Tables that need a snapshot
//
// The warning snapshot-needed ends by itself when the whole table has been resynced. It appears for a table that was added
// to the lists or made visible by a GRANT, and after an ALTER TABLE that changes values but no key. It has to be
// acknowledged after an offset reset, if the table is no longer captured, or if it covers more than 10 tables or lists of
// more than 2 KB.
//
// # Rare limits
//
// docs/sources/mysql.md and docs/connectors/mysql-source.md have the limits that most users can meet. These are the others.
//
//   - A search for a schema change or an XA transaction fails at a damaged file.
//   - A snapshot computes virtual columns in the server's time zone, but in UTC if it has a condition or an override, or if
//     the key has a TIMESTAMP. A replica may log null for them if its primary uses binlog_row_image=MINIMAL.
//   - Equal rows without a key look alike in events, and so do keys that a mode rounds. An incremental snapshot may miss
//     one if the other changes while their chunk is read, or in an XA transaction shortly before.
//   - With NOBLOB, a snapshot may send a placeholder if a key changes while its chunk is read.
//   - A system-versioned row that ends in January 2038 counts as current, as it did before MariaDB 11.5. If a dump of such a
//     version is loaded into a later one, its rows are history there, but get events.
//   - MariaDB's accounts that use the PAM dialog can't log in.
//   - With MariaDB, include.query reads statements as UTF-8, since their character set is not logged.
//   - On MySQL 8.4.2 and earlier, an emoji in an ENUM or SET label may be streamed as "?", with a warning. From 8.0 on,
//     binlog_row_metadata=FULL avoids that.
//   - On MySQL 5.7.20, labels that are not text differ between snapshot and stream, and sha256_password has failed.
package mysql
