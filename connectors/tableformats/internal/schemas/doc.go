// Package schemas creates a table for a record (create.go), and plans the alteration with which a table takes one (evolution.go).
//
// Columns are added and widened for any record. They are dropped, renamed or replaced only for an envelope, because only its
// position in the binlog or WAL tells a new schema from an old event that is repeated (order.go), and only if all events come from
// one table of the source (merged.go). The fields of an earlier event go into the columns that they have become (earlier.go).
package schemas
