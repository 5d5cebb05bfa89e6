// Package schema describes the tables of a MySQL or MariaDB server, and follows them through the binary log. It does
// no I/O.
//
// Row events contain values, but usually neither names nor signs, character sets or labels. So a reader has to know
// the definition that each table had when the row was written:
//
//   - [Dialect.ParseTable] reads the first definitions from SHOW CREATE TABLE.
//   - [Dialect.Parse] reads a statement of the log, and [Catalog.Apply] changes the definitions as the server did.
//   - [Table.Check] compares a definition with the table map that precedes row events.
//   - A [Record] stores changes in the schema history, and [Catalog.Replay] restores them.
//
// # The parser
//
// One parser reads both dialects (lexer.go, parser.go and parse_*.go). It only sees statements that a server has
// accepted, so it validates nothing, and it skips expressions and partitions. But a type, an attribute or a clause
// that it does not know makes the statement unreadable, because it might change what rows look like.
//
// CREATE TABLE, ALTER TABLE, CREATE INDEX and DROP INDEX all become an alteration; a new table is an empty one that is
// altered. The rules by which servers apply an alteration are in alter.go, index.go and types.go. The tests in
// server_test.go compare them with real servers.
//
// # Invariants
//
//	I1  A Table never changes once it has been returned.
//	I2  If the effect of a statement on a table is not known, the table is removed from the catalog.
//	I3  Neither Statement.Text nor an error contains a password.
//	I4  No statement and no record causes a panic.
//	I5  Replaying the changes that Apply has returned gives the same tables.
package schema
