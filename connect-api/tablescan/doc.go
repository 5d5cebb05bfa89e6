// Package tablescan is how a worker reads the current rows of a replicated table at its source and in a target, and has rows
// sent again. Package cdc serves its requests for sources, and package replica for sinks. The worker uses a [Client].
// docs/internals/formats/table-scan.md has the bytes.
//
// The operations for plans, previews and cutovers remain for programs that use them. Penstock makes those requests through package
// internal/pipeline/calls, with the same bytes.
//
// # Canonical texts
//
// Systems store the same value in different forms, so both sides turn each value into a canonical text. A source does so
// with [AppendValue], after the rules and the limits of the target. A target uses [AppendText] and [AppendJSON]. These leave
// a text that they can't read as it is, so that it differs from any value.
//
// If a target stores equal values differently, such as 1.5 and 1.50, the types of its columns have those [table.Details] in a
// scan, and so do the texts. Keys and matches never have details.
//
// # Keys
//
// A key is a [Tuple] of the texts of its columns. In a table without a key it has one text, the hash of the whole row, and
// several rows may have it.
//
// # Matches
//
// A [Match] selects rows by their canonical texts, whatever the collation is. Each side applies a [Filter] to all rows that it
// reads. So the [Lookup] that it passes to its database may find too many rows, and it may do without one.
//
// # Ranges
//
// A [Range] selects rows by the number in their first key column. A source leaves that to its database, whose ranges have each row
// once. A sink checks each row, so its target may find too many.
package tablescan
