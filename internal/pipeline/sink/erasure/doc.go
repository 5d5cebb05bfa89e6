// Package erasure removes past rows from a replica while its task goes on writing it.
//
// [Table.Expire] selects rows by their age (expire.go), and [Table.Forget] by their keys (forget.go, matcher.go). Both
// scan the table, and then pass their selection to the same removal (table.go). That deletes by key in a
// replica.Remover, and rewrites files in a replica.Rewriter. Nothing is stored in between, so after a crash they
// simply run again.
//
// # Invariants
//
//	I1  No row is removed from which an existing row takes a value, unless the table is archived.
//	I2  A history gives today's table at all times. So its rows with values are removed before the deletes and truncations
//	    that have ended them.
//	I3  Memory grows with the size of a table only by a bit for each row, and by the keys of the documents that are forgotten.
package erasure
