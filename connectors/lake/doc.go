// Package lake is the sink connector that writes the records of topics into files, in a local folder or an S3-compatible
// object store. It takes the configurations of Confluent's and Aiven's S3 sinks. docs/connectors/lake-sink.md describes it for
// users.
//
// # The task
//
// Each topic partition has slots (partition.go). A slot stands for the records that may share a file, and has at most one
// open file. So the files of several folders and schemas are open side by side, and records that alternate between them
// make no small files. The toolkit replaces a value that its column can't hold, such as an infinite date, and reports that.
// Any other that does not fit fails the record (write.go).
//
// All open files of a topic partition end together (rotate.go): when they are full, when their time has come, when a slot
// needs other columns, when the task needs memory (budget.go), or when the worker asks for it. They are then published
// in the store, and the next commit has their offsets.
//
// # The packages below internal
//
//	rows      turns a record into a row, and finds its slot
//	paths     the folder of a record, and the name of a file
//	files     writes and publishes a file, so that each record is there once
//	formats   the kinds of files that the settings ask for
//	encoding  Parquet, Avro, CSV and lines
//	store     a local folder
//	cloud     a bucket in any cloud
//	sftp      a folder on a server, for the connector sftp-sink (sftpsink.go)
//	config    what the settings mean together
//	history   the target that takes the place of the task if replica.enabled is set
//
// # Invariants
//
//	I1  A published name is a whole file. It appears by one link, rename or PUT, after its last byte is durable.
//	I2  A published file is never changed, replaced or removed.
//	I3  An offset is committed only when each record below it is published, has failed, or is left out as configured.
//	I4  When Write returns, nothing refers to the memory of its batch.
package lake
