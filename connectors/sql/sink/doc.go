// Package sink is the connector jdbc-sink. It writes records as rows into the tables of a SQL database.
//
// A record goes this way:
//
//  1. The toolkit (package table of the SDK) reads it as a change. The task (task.go) finds its operation and key by the settings
//     (event.go), and its table (tables.go).
//  2. The layout of its schemas says which field goes into which column (layout.go). For schemas that it has not
//     seen, the task first creates or alters the table (evolution.go). It warns if a change of the source's
//     columns may have made older rows wrong (olderrows.go).
//  3. Each value becomes a cell. The record is now a change in the batch.
//  4. The batch is written in one transaction (write.go). If the database refuses a row, the transaction is made again, and
//     the changes are halved until that row is alone. With exactly_once the transaction also moves the offsets.
//
// With replica.enabled, the connector is the target of a pipeline, and leaves all work to ../internal/sqltarget. Otherwise it
// uses these packages under internal and ../internal:
//
//	naming      the names of tables and columns
//	cells       types, and values as the database reads them
//	catalog     what is known about a table, and DDL
//	statements  the SQL that changes rows
//	batches     the changes of a transaction, and how they are written
//	offsets     the table of exactly_once
//
// # Invariants
//
//	I1  When a batch of records ends without an error, each is committed, has failed, asks for nothing, or follows one for
//	    which the worker ends the task or the toolkit has suspended its partition.
//	I2  A transaction commits only after the worker has dealt with the records that have failed in it, or ends before the first.
//	I3  A record fails only if it is refused alone, after all before it, and by the table as it is now.
//	I4  With exactly_once, rows and offsets commit together, and only for the task with the latest epoch.
//	I5  Tables and columns are only added or allowed to be null, and never within a transaction.
//	I6  Values reach the database as parameters, and names in quotes. Only the defaults of new columns are literals.
//	I7  A transaction commits only if its tables are as the task knows them. It asks after it has written, since from
//	    then on its locks keep others from altering them.
//
// A shape is the set of columns that a statement writes, and a cell is a value in the form that the database reads.
//
// # Order and bulk loads
//
// The changes of a batch are sorted and collapsed by key. The sink keeps their order instead, which is slower, if a table
// has a foreign key, a trigger or a rule, or is a view. It notices those within a minute; on MySQL and MariaDB, grant
// TRIGGER so that it can. It also keeps the order if the database may treat different keys as equal, such as bob and Bob,
// or 1.0 and 1.00.
//
// For 100 or more upserts into PostgreSQL, it uses COPY if all keys are new, and otherwise MERGE from version 15 on. That
// needs a table without triggers and foreign keys whose primary key is the sink's key.
//
// # Names
//
// A field without an exact match goes into a column that differs only in case. In PostgreSQL, auto.evolve instead adds a
// column if the row has both spellings. In PostgreSQL, a field whose name has more than 63 bytes fails its record.
//
// A table name that is too long (63 bytes in PostgreSQL, 64 characters in MySQL and MariaDB) is cut, and ends with _ and
// the first eight hexadecimal digits of its SHA-256. Under Confluent's and Aiven's class names, an existing PostgreSQL
// table named with just the first 63 bytes is used instead, also by several topics.
//
// Topics share a table if table.name.format or table.name.normalize makes their names equal, or in SQLite if they differ
// only in case. Rows with equal keys then overwrite each other. A task that writes change events of two topics into one
// table reports keys-merged, unless the key has a field that rows lack, such as the one from ByLogicalTableRouter. It does
// not notice topics that another task reads, or that it read before a restart.
//
// # Missing tables and unwritten records
//
// A task warns if auto.create had to recreate a table for which there were earlier records. If a transform or
// ${source.table} chooses the table, the task warns only for the first table of a topic that has an offset, which may
// really be new.
//
// With exactly_once, records that a transform has dropped, or that failed before the sink, are read again at each start
// until a later one is written. They may become dead letters twice. If retention has removed the stored offset, the task
// warns.
package sink
