// Package versions decides what a table stream is told of a table: the identities of its columns, and whether its rows may
// have changed without the WAL saying so.
//
// The WAL has no DDL. A table is known by its OID, and a column by its number. The rest follows from two looks at the catalog,
// of which the earlier one is the [Note] of the table's last version.
//
// A Relation message has no numbers, and the catalog may be newer than the message. [Catalog.Settle] finds the numbers if the
// table has only gained columns since its last version, or only lost some. Otherwise the table needs a load.
package versions
