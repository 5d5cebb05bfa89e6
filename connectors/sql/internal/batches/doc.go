// Package batches collects the changes of one transaction, and writes them.
//
// [Batch.Encode] turns the values of a change into cells (encode.go). The changes are grouped into few statements; where their
// order can't matter, they are first sorted and collapsed by key (plan.go). The statements run in a [Transaction] (execute.go,
// postgresql.go). If the database refuses a row, [Batch.Bisect] halves the changes until that row is alone (apply.go).
//
// The rows of a load take a shorter way into PostgreSQL and SQLite (loaded.go, sqlite.go).
//
// Inserts into PostgreSQL begin before the batch is complete (stream.go). The stream has the only connection, so the caller
// abandons it before it uses the database in any other way.
package batches
