// Package journal remembers which keys the commits to a table have changed, from which topic partitions, and when.
//
// The changes of a key lie in two partitions after partitions were added to its topic, and tasks read these in any order.
// The table can't tell whether a change is older than one that it has: its rows have no time, and a deleted row leaves no
// trace. So each commit writes a file with its keys, which names the file of the commit before. [Read] follows these links
// only as far as other partitions have later records, which is usually not at all, or for one commit of each task.
//
// The files are no part of a snapshot, so they are removed as orphans when they are old. docs/internals/formats/iceberg-state.md has their format.
package journal
