// Package writers writes events into tables. A task has one [Set], which has a [Writer] for each table.
//
// A writer makes an event a row with a key (shape.go, key.go). For a schema that it has not seen, it first creates or alters the
// table. The row waits in a buffer. When the interval is over or memory is short, the writer commits that: it writes the rows into
// data files, and deletes the rows that had their keys (commit.go). The invariants are those of package iceberg.
//
// If a writer has guessed that records are to be appended, any of these signs causes a warning (auto.go):
//
//   - flattened events without a usable key, as from a table without a primary key;
//   - ExtractNewRecordState with a predicate, the header __op, or a header that begins with "__debezium.";
//   - a tombstone, identifier fields in the table, or other records of the topic that change rows by their key;
//   - a repeated key. A task remembers 65,536 recent keys, so it can miss rare updates.
package writers
