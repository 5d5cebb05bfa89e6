// Package catalog has what the sink knows about a table of its database, and the statements that create and alter one.
//
// A [Table] has the description of package sqldb, and what that does not tell: whether the order of changes matters (order.go),
// whether the table loses data without an error (silentlosses.go), and whether somebody has altered it since (unchanged.go).
// A [Shape] is the columns that one statement writes. Equal shapes are the same pointer.
package catalog
