// Package childkeys works out which rows a foreign key has changed without a trace in the binlog.
//
// MariaDB, and MySQL before 9.6, log only the parent's row when ON DELETE or ON UPDATE cascades. By then the children are gone,
// so no query can find them. A [Store] therefore keeps the key and the foreign keys of each child row, as they are at the stream's
// position. [Store.Cascade] does to these rows what the server has done, through any depth, and reports each effect.
//
// The store has two parts. The journal is a chain of records in a compacted topic, and the source's offset names its last record
// (journal.go). The cache is a Pebble database that follows from the journal (cache.go). It is used again after a clean stop, and
// otherwise made anew. Keys may be hidden values, so both parts are encrypted. docs/internals/formats/child-keys.md has the format.
//
// The package reads no database. Its caller passes it the rows and the statements of the binlog, and the rows of a table that
// the store does not have yet.
//
// # Invariants
//
//	I1. The [Position] in an offset describes the store between two transactions. So a transaction that is read again has the
//	    same effects, in the same order.
//	I2. A table with a [Layout] has all its rows. If a cascade reaches any other table, that table and those below it are
//	    reported as missed, and lose their layouts. No effect is ever guessed.
//	I3. Memory does not depend on the number of rows, in a table or in a transaction.
package childkeys
