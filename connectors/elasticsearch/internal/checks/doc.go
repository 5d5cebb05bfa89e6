// Package checks watches the records of a task for signs that the index will not equal its table, and reports conditions.
//
//	[Rows]              ids that leave out a part of the key, and deletes without a tombstone
//	[KeyChanges]        ids that are made from other fields than before
//	[StaleFields]       columns that are gone, and that upserts keep
//	[UnmatchedEntries]  entries of settings that match no record
//
// No check changes a document. Each is for one goroutine.
package checks
