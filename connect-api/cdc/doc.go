// Package cdc is the driver for sources that capture the changes of a database. Its settings, topics, events and signals
// are those of Debezium.
//
// The [Driver] runs the task: it reconnects, takes consistent and incremental snapshots, obeys signals, sends heartbeats,
// applies filters and masks, sends offsets, and reports progress and metrics. The source implements [Database]. The
// package's example is a whole source, for documents without fixed columns.
//
// Package sourcedb declares the tables, rows and scans that a source passes to the driver, and the optional interfaces
// for pipelines.
//
// # What a source supplies
//
//	Catalog      the captured tables, and their sizes
//	Snapshots    a Snapshot at the task's position, with a Scan that reads each table in chunks
//	Log          the task's position, and a Stream that reads the transactions after it
//	ChunkReader  optional: the chunks of incremental snapshots, each with a Fence in the log
//
// [Recoverer], [Executor], [JobObserver], [Maintainer] and [SnapshotScheduler] are optional too. No interface ever gets
// another method. New abilities come as optional interfaces, or as new fields, so write struct literals with field names.
//
// # Opening a task
//
// A source embeds [Config] in its configuration, and declares [Metrics] and [OtherKeys] in its Info. In Open it does this:
//
//  1. It checks the configuration with [NormalizeModes] and [NewSettings].
//  2. It reads its position and the [SnapshotState] from the committed offset of [Settings.Partition].
//  3. It calls [NewDriver] and [Driver.Start], and returns the driver as its task.
//
// # The task's loop
//
// One goroutine calls the source, which therefore needs no locks. The only exception is the [sourcedb.Scan] of a consistent
// snapshot. After each Connect, the driver does this:
//
//  1. If the task has no offset, it calls FirstSnapshot, and reads the jobs.
//  2. It calls Follow, and reads the stream. Between two transactions it handles signals and timers, and reads the next
//     chunk of an incremental snapshot.
//  3. When there are consistent jobs, from a signal or from an interrupted snapshot, it calls NextSnapshot, reads them,
//     and goes back to step 2.
//
// After an error it flushes the records so far, and disconnects. [Database.Classify] says whether it begins again.
//
// # Rows and tables
//
// A [Row] holds encoded values, which the driver never decodes unless it masks them. A [Table] describes them. To make
// one, pass the names of the columns to [Settings.Select], and the schemas of the selected ones to [Settings.NewTable].
// Keep it for further rows, and pass it to [Driver.UseTable] for the warnings about it.
//
// Each row comes with its table, so no columns are fixed. A source makes a new table after a schema change, or one for
// each set of fields that its documents have. Or it sends whole documents in one column, and applies [Settings.Sends] and
// [Settings.MaskOf] to their fields itself. [Settings.NewCollectionTable] gives them the events of Debezium's connector for MongoDB.
//
// Each event has a source block, which the source encodes. [SourceHead] has its common fields.
//
// # Losses
//
// Before a source replaces a value, or leaves out a column or a change, it calls [Settings.CheckLoss]. That fails the task
// unless the user has written a setting that accepts the [Loss]. A validation says the same beforehand, with [WarnOfFailure]
// for what is certain, and with [Risks] for what depends on the rows.
//
// # Table streams
//
// With replica.enabled the driver sends table streams (the topics of a pipeline) in the place of events. A source that can do so
// declares [connectapi.Capabilities.Endpoints] and [ReplicaStateTopic], and checks [Settings.CheckRules] when it is validated. Its
// database is a [sourcedb.Placer], its streams are [sourcedb.EndFinder]s, and its snapshots are [TableDefiner]s. It tells the [Replicator] this:
//
//	At                   where in the log each change or statement is
//	Define, Rename, Drop the [sourcedb.Version] that each table has from there on
//	MarkUnknown          that a definition is not known
//	Invalidate           that changes are missing
//	Rewrite              that a statement has changed rows without logging them
//	LoseLog              that the log is gone, after AwaitAcceptance if the database looks restored
//
// Changes still go to [Writer.AddChange]. The replicator passes all of it on to the pipeline engine, which is package
// internal/pipeline/source. The engine then runs the loop that reads the stream, and calls the
// interfaces of package sourcedb.
//
// A source that has a [sourcedb.RangeSession] loads its tables in ranges, beside the stream. Otherwise,
// or if a sink does not support that, a load is a consistent job whose rows are sent in blocks while the stream waits (loads.go). The
// engine alone adds and removes such jobs.
//
// If its streams are [sourcedb.TableReader]s, and its task passes on [Driver.OpenScanner], replicas can be verified and repaired.
// It also queues what foreign keys cascade without a trace in the log.
//
// If its database is a [sourcedb.Joiner] too, its tables can be joined into documents. It then calls
// [Settings.CheckDocuments] when it is validated, and has [Settings.NewPreviewer] for previews.
//
// If its database is a [sourcedb.StructureReader], its table streams can have the full schema.
//
// If its database is a [Planner], and its session has [WithPlans], users can see the plan of a pipeline before they start it.
//
// # Offsets
//
// The source decides what a position is, and the driver what else a restart needs: the [Jobs] of snapshots with their
// progress, and the signals that were handled. [SnapshotState.Encode] puts both into one offset. The driver never looks
// into a position or a [sourcedb.Bound].
//
// # Invariants
//
//	I1. Whenever the source returns or flushes, its Checkpoint describes exactly the records that were added so far. A
//	    restart then repeats no change of the log, and at most the unfinished chunk of a snapshot.
//	I2. A snapshot's rows are sent at the position to which they belong. So an event never carries an older state of a row
//	    than the one before it.
//	I3. Memory is bounded by bytes, provided that a stream flushes whenever [Writer.IsFull] holds.
//
// # Terms
//
// A consistent snapshot reads tables as they are at one position, while the stream waits. The first snapshot and blocking
// ones are of that kind. An incremental snapshot reads them beside the stream. A job is a table that a snapshot has yet
// to read, and a chunk is a range of its keys.
package cdc
