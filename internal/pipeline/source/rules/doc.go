// Package rules applies the rules of a table stream (replica.rules) to the tables of a source.
//
// A [Set] has the compiled rules. For the source tables that go into one replicated table, it makes a [Result]: the definition
// that sinks see, and for each source table the [Projection] that turns its rows into rows of that definition.
//
// Masks and exclusions fail closed. They apply under all names that a table and its columns have had. A column that may have
// got hidden values waits until a user allows it (approvals.go). A result has a problem if a hidden column may have taken the
// name of one that is sent (maskrenames.go).
//
// A rule's keys apply in this order: extract (extractions.go), where and add, then columns (lists.go), exclude and mask, and
// last rename (renames.go).
package rules
