// Package lake is the sink connector that writes the records of topics into files, in a local folder or an S3-compatible
// object store. It takes the configurations of Confluent's and Aiven's S3 sinks. docs/connectors/lake.md describes it for
// users.
//
// # The way of a record
//
// A rowMaker (row.go) turns a record into a row. It asks the partitioner for the folder, finds the columns of a value
// without a schema (inference.go), and projects a value to another version of its schema (compatibility.go). A row has
// one value for the file, and one for each side file with keys or headers. Values that the source has left out become
// nulls, and are listed (unavailable.go).
//
// Each topic partition has slots (partition.go). A slot stands for the records that may share a file, and has at most one
// open file. So the files of several folders and schemas are open side by side, and records that alternate between them
// make no small files.
//
// A file (file.go) consists of parts: the values and the side files. Each part has an encoder of its format (format.go).
// Parquet, Avro and CSV have columns (internal/encoding). The toolkit replaces a value that its column can't hold, such as an
// infinite date, and reports that. Any other that does not fit fails the record.
//
// All open files of a topic partition end together (rotate.go): when they are full, when their time has come, when a slot
// needs other columns, when the task needs memory (budget.go), or when the worker asks for it. They are then published
// in the store (publish.go, internal/store, s3.go), and the next commit has their offsets.
//
// # Names
//
// The path of a file is {topic}/{folder}/{topic}+{partition}+{first offset}{extension}, or what Aiven's template makes
// (path.go, template.go). The first topic is the one that transforms have left, and the second the one from which the
// records were consumed. Names and values in a path are percent-encoded.
//
// # Exactly once
//
// After a crash, the records of files that were published but not committed come again. The files may end at other
// records this time, because the clock ends them, too. So each file says which records it holds (contents.go). A Parquet
// file has that in its footer and in the column __offset. Any other file has a label with its first and last offset:
// metadata of the object, or an extended attribute of the local file.
//
// Before a record becomes the first row of a file, the task looks up the file's name (replay.go). If a file is there,
// the records of the slot that it holds are left out. The record after them begins the next file of the slot, as it did
// before the crash, and so finds that file, too. If another connector has written the file, the status warns
// (conditions.go).
//
// If no file is there, the new one may lie in a gap between published files. So the task lists the later names, and ends
// the file before a record with which a published file begins (gap.go).
//
// The name may also be taken by other records. If those belong to another history of the topic, +{history} is added to
// the name. If another writer has published the name in the meantime, or the file says nothing about itself, -{last
// offset} is added. Then nothing is lost, but a record may be in both files.
//
// # Invariants
//
//	I1. A published name is a whole file. It appears by one link, rename or PUT, after its last byte is durable.
//	I2. A published file is never changed, replaced or removed.
//	I3. An offset is committed only when each record below it is published, has failed, or is left out as configured.
//	I4. No path leaves the location, whatever topics, fields and values are called.
//	I5. A row is written whole or not at all, in all columns and all parts.
//	I6. When Write returns, nothing refers to the memory of its batch.
//	I7. A file with values appears after its side files.
//	I8. The slot of a record does not depend on other records. It depends on the clock only if the user partitions by it.
//
// # Projection and memory
//
// Projection never alters a value. A record begins a new file instead if an integer would be rounded, or a null would get
// the default of a field that has become required. Schemas without version numbers, such as Debezium's, are projected only
// if no field is lost and the missing ones may be null; those never get their default.
//
// All files of a task share buffer.bytes. An open Parquet file takes about 24 KB a column, and a gzip file 1 MB.
package lake
