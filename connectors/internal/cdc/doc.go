// Package cdc contains the parts of change data capture that do not depend on the kind of database. Its keys, topics and
// events are those of Debezium.
//
// A connector embeds [Config] in its configuration and compiles it into [Settings], which say what is captured. For
// each definition of a table it makes a [Table]. It reads values into a [Row], and passes each [Change] to the
// [Writer], which makes the records and hands them to the task's Read. A [RetryLoop] connects again after a failure.
//
// Masks and exclusions go by names, which migrations change. So a connector keeps the [Lineage] of each table, and
// [ColumnRules] applies the patterns to all names in it. The work tables of migration tools are not captured at all.
//
// Snapshots are planned as [Jobs], which are stored in the offset so that they survive a restart. [ReadChunks] reads
// the chunks of a consistent snapshot in parallel. A [Window] keeps the chunk of an incremental snapshot up to date
// until the log has reached it. Users start and stop snapshots with a [Signal].
//
// The connector keeps what is its own: the source block of events, offsets, the bounds of chunks, and the way to tell
// that the log has reached a chunk. Here they are bytes or strings that are never looked into.
package cdc
