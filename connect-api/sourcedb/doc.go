// Package sourcedb declares what a source that is built on package cdc exchanges with Penstock's pipeline engine: the tables of
// its database, their rows and changes, and the interfaces through which the engine reads them. Package cdc explains how a source
// uses them, and has the driver that runs its task.
//
// Every source describes a [Table], and passes each [Row] to a [Scan]'s caller, or as a [Change] to the driver. The source of a
// pipeline also reports its [Place] in the log, and the [Version] of each table. Its database must be a [Placer],
// and its stream an [EndFinder]. All other interfaces are optional:
//
//	interface                       what it adds
//	RangeSession, RangeStream       loads in ranges, beside the stream and in several processes
//	  GroupReader                     small tables in few round trips
//	  ColumnScan, NativeScan          faster formats of rows
//	  HeapScan, LockWatcher           less work for the database, and no waits for its other sessions
//	  Narrower, Confiner              filters in SQL, and resyncs of single partitions
//	  SnapshotSharer                  several readers for a table without a key, whose sessions are SnapshotImporters
//	TableReader, KeySearcher        verification and repair of replicas
//	Joiner                          joined documents, which it reads in a JoinSession
//	  CommitAwaiter, RowCounter       less waiting for those, and their number in the status
//	StructureReader                 the full schema
//	SizeEstimator, WriteFinder      the sizes of tables in bytes, and open transactions at a cutover
//	DialectNamer                    originals of the values that a field can't hold
//
// No interface ever gets another method. New abilities come as optional interfaces, or as new fields, so write struct literals with
// field names.
package sourcedb
