// Package sink is the connector jdbc-sink. It writes records as rows into the tables of a SQL database.
//
// A record goes this way:
//
//  1. The toolkit (package table of the SDK) reads it as a change. The task (task.go) finds its operation and key by the settings
//     (event.go), and names its table (names.go).
//  2. The layout of its schemas says which field goes into which column (layout.go). For schemas that it has not
//     seen, the task first creates or alters the table (table.go, ddl.go). It warns if a change of the source's
//     columns may have made older rows wrong (olderrows.go).
//  3. Each value becomes a cell (encode.go, internal/cells). The record is now a change in the batch (batch.go).
//  4. The changes are grouped into few statements (plan.go, statement.go). Where their order can't matter (order.go),
//     they are first sorted and collapsed by key. The statements run in one transaction (write.go, execute.go,
//     postgresql.go). If the database refuses a row, the transaction is made again, and the changes are halved until
//     that row is alone. Inserts into PostgreSQL begin before the batch is complete (stream.go).
//
// With exactly_once the transaction also moves the offsets in a table of the same database (offsets.go).
//
// # Invariants
//
//	I1  When a batch of records ends without an error, each is committed, has failed, asks for nothing, or follows one for
//	    which the worker ends the task.
//	I2  A transaction commits only after the worker has dealt with the records that have failed in it, or ends before the first.
//	I3  A record fails only if it is refused alone, after all before it, and by the table as it is now.
//	I4  With exactly_once, rows and offsets commit together, and only for the task with the latest epoch.
//	I5  Tables and columns are only added or allowed to be null, and never within a transaction.
//	I6  Values reach the database as parameters, and names in quotes. Only the defaults of new columns are literals.
//	I7  A transaction commits only if its tables are as the task knows them. It asks after it has written, since from
//	    then on its locks keep others from altering them.
//
// A shape is the set of columns that a statement writes, and a cell is a value in the form that the database reads.
package sink
