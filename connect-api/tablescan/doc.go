// Package tablescan has the form in which a source and a target show their current rows, so that Penstock can verify and repair a
// replica. A target fills a [Row] for each row that a [Filter] may accept. The package also has what plugins report of their
// catalogs, such as a [Size] or a [Sequence], and the [Problem]s with which they refuse a read.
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
