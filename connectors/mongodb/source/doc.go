// Package source is the connector mongodb, which captures the changes of a replica set through a change stream. Its settings,
// events and offsets are those of Debezium. Package cdc drives it.
//
//	config.go    the settings, and the connector
//	task.go      the connection, the offset, and what happens when the oplog is lost
//	stream.go    the change stream; events.go passes its events on
//	snapshot.go  reads of collections, in ranges of their _id index
//	ranges.go    the same reads for the loads of a pipeline, beside the stream
//	losses.go    what events can't carry
//	json.go      documents as Extended JSON
//
// # Snapshots
//
// MongoDB keeps a view at one time only for minutes. So a snapshot reads what is majority-committed, at or after the task's
// position, and the stream then repeats the changes that it may contain. Each document ends as it is in the source, but may go
// back to an older state on the way.
//
// # Table streams
//
// A collection is a table with the columns _id and document. Each event counts as a transaction of its own, whose place is made of
// its cluster time and of the number of events before it with that time.
package source
