// Package source is the connector jdbc-source, which polls tables or a query. It takes the keys and the offsets of
// Confluent's and Aiven's JdbcSourceConnector, and makes their records.
//
// The connector lists the tables and deals them to its tasks (connector.go, tables.go). A task has a reader for each of
// its tables, and lets one of them poll at a time (task.go). A poll (reader.go) has these steps:
//
//  1. From time to time it makes a new plan: it finds the columns that order the rows (plan.go), and looks whether
//     the table has gone back behind the position (history.go).
//  2. It asks the database up to where no more rows can appear (horizon.go, innodb.go).
//  3. It selects the rows between its position and that bound (statements.go). They arrive as text, one after the
//     other (session.go), and are encoded (columns.go, values.go, times.go) into the batch of the current Read.
//
// A poll is a coroutine of Read. When the batch is full, it yields, and its query stays open until the next Read.
//
// # Invariants
//
//	I1  A position passes a timestamp or an id only with the last row that has it. To know which that is, a poll holds
//	    each row back until it has seen the next one.
//	I2  A reader's position in memory is always one that it has added to a batch. So a poll that follows an error does
//	    what a new task would.
//	I3  A position in memory has the time as the column has it. Only offsets have instants, so that a change of the
//	    clocks can't make a reader repeat or skip rows while it runs.
//	I4  A task holds one row besides its batch, whatever the size of a table.
//	I5  No query stays open for longer than maxStall while nobody reads, since it holds locks.
//
// # Rows before the offset
//
// A table that is refilled or restored can have new rows before its offset. A task checks its tables, but not queries,
// every table.poll.interval.ms. Most such changes look like deletes, so it gives a lasting warning only in these cases:
//
//   - In incrementing mode, the column's own sequence, AUTO_INCREMENT or AUTOINCREMENT is below the offset.
//   - Between two checks, the lowest id or timestamp has fallen, the highest has risen but is still before the offset,
//     or an empty table has got rows before the offset.
//   - A PostgreSQL table was recreated, or it was truncated between two checks and now ends before the offset. Deleting
//     the newest rows and running VACUUM FULL looks the same. Partitioned tables don't show a TRUNCATE.
//
// So there is usually no warning if the new ids overtake the offset between two checks. In MySQL, MariaDB and SQLite
// there is also none if the application chooses the ids, and they begin no lower than before.
//
// # Transactions that a poll does not see
//
//   - In PostgreSQL: prepared transactions, and those that first write after more than 30 seconds.
//   - In MySQL and MariaDB: a statement that waits long before it uses InnoDB, if its transaction then stays open.
//   - In MariaDB: the time that a trigger or function spends before it uses InnoDB, and a transaction that has only called
//     NEXTVAL.
//
// A poll also waits for every transaction of a PostgreSQL session with track_activities=off, and for XA transactions that
// MySQL or MariaDB has recovered after a restart. Validation warns of a missing privilege, and in PostgreSQL of a standby,
// a foreign table, a materialized view or a subscription, unless a view or query hides them.
//
// Each task runs SHOW ENGINE INNODB STATUS on MySQL and MariaDB at most once a second, which resets the averages in its
// output. While that output is cut at 1 MB, as with thousands of sessions or innodb_status_output_locks, no rows are read,
// and the status says so.
package source
