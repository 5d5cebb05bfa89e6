// Package upkeep keeps tables fast to query and small: it compacts files, expires snapshots and removes orphans.
//
// It needs nothing but the table, so it can run in any process, beside the tasks that write.
//
// Compaction does not have to give way to them. If a commit deletes rows of a file while that is being copied, the same
// rows are deleted in the copy when the compaction commits. It is given up only if another one has removed its files.
//
// # Invariants
//
//	I1. A compaction changes no row that a query sees. [RewriteWithout] works like one, but leaves some rows out.
//	I2. Snapshots expire only in a table that has the property history.expire.max-snapshot-age-ms.
//	I3. Only files that this connector has written for the table count as orphans.
//	I4. In format version 3, a compaction keeps the id and the last sequence number of each row.
package upkeep
