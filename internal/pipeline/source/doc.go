// Package source is the source's half of the pipeline engine. It turns the definitions and changes of a database's tables
// into table streams (package streamformat). It owns the loop that reads the log (loop.go). Package cdc connects to
// the database, and supplies what host.go asks for. Package sourcedb declares the types that the engine and a connector exchange.
//
// # The parts
//
// [New] connects the parts, and each part owns its state. A part holds the parts that it builds on, and calls back into
// the others through an interface that names only what it needs.
//
//	Catalog       the source tables, with their identities and epochs. Its tableStore keeps them in a topic
//	streamWriter  encodes records, and gives them their positions. Its commitWriter groups them into transactions
//	Streams       the table streams: which tables each has, its definition, and why it is paused
//	ChangeWriter  applies the rules to the changes of the log
//	Loads         the state machine of loads. A Loader moves the rows
//	Barriers      describes the tables when the task has reached the end of the log
//	StatusTable   what users see of each table
//	requestQueue  runs the requests of other goroutines, such as those of verify, between two transactions
//
// [Cascades], [Structures], [Omissions] and documentSet add foreign keys, the full schema, unsupported objects and
// joined documents. Of the packages below this one, rules compiles the rules, tableread reads rows, and topicloads is
// the Loader for sinks that do not support loads in ranges.
//
// # The path of a change
//
//  1. [Engine.Follow] has the source read a transaction. For each change, [Engine.Changes] applies the schema changes
//     before it, and [ChangeWriter.At] notes its place in the log.
//  2. [ChangeWriter.Add] finds its table in the catalog. It drops the change if the table is paused or wrong in all targets.
//  3. The table's projection filters and masks the row, and the streamWriter appends it to the stream's pending record.
//  4. Before the outbox hands the records to the worker, [Engine.Checkpoint] ends the pending records and updates
//     the [State] for the offset.
//
// # The path of a resync
//
//  1. [Loads.Request] gets the request of a sink or a user from cdc/replicasignals.go. [RangeLoader.Start]
//     passes it to the scheduler of internal/pipeline/load.
//  2. In [RangeLoader.Step], the scheduler has the table described for its readers, and sends the mark that begins the load.
//  3. Workers lease ranges through [RangeLoader.Serve], and read them with a tableread.RangeReader.
//  4. After the last range the scheduler sends the mark that ends the load, and the table is described again.
//
// A table that is new or stale first waits for a snapshot that defines it. loads.go has all states and transitions.
//
// # Concurrency
//
// All parts belong to the goroutine of the source's task. Only [Engine.OpenScanner] with its sessions, [Engine.NoteOutage],
// [Engine.AwaitsAcknowledgement] and [Engine.Acknowledge] may be used by others.
package source
