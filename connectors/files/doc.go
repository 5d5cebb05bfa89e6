// Package files is the connector files, which reads the files of a local folder, an SFTP server or a bucket. Package
// filereader reads each of them. It takes the configurations of SpoolDir, Confluent's SFTP source and Aiven's S3 source.
//
//	config.go, classes.go  the settings, and what differs between the Java classes
//	inbox.go               which files there are, and whether they are finished
//	task.go, progress.go   the records of files into a topic, and the offsets
//	records.go             their keys, headers and schemas, and dead letters
//	cleanup.go             moving or deleting a file that was read
//	tables.go, load.go     the files as the tables of a pipeline
//	ranges.go, passes.go   loading a table while the others go on
//	pages.go               dividing it among several readers
//	copies.go              what differs in penstock copy
//	guesses.go             when a copy takes types from a sample
//	additions.go           the rows of new files, without a load
//	containers.go          which tables there are, also in zip archives and workbooks
//	partitions.go          their columns that are in the names of folders
//	spellings.go           their columns that files spell differently
//	extents.go             what the values of their columns need
//	absent.go              their columns that newer files lack
//	keys.go                whether the key of a rule is unique
//	unread.go              the files that are in no table
//	upgrade.go             the tables that an earlier release has loaded
//
// # Into a topic
//
// Each file is a source partition, and belongs to the task that the hash of its path names. So there are no lock files. A file
// that has changed is read again from its start, unless it is text that still begins with what was read.
//
// # In a pipeline
//
// A table is a file, or a folder with all files below it. Files have no log. So whenever one of them changes or
// vanishes, its table is defined and loaded again, and sinks replace their rows at once. The rows of a new file are sent as
// inserts, unless the file changes the table's columns.
//
// # Invariants
//
//	I1  A file is moved or deleted only when its last position is durable, and only if it is still the one that was read.
//	I2  A file of which anything was not sent is never deleted.
//	I3  A load ends only if each of its files was the same before and after it was read.
//	I4  An upgrade loads a table again only if its values were wrong, and adds tables only on request.
//	I5  No row of a new file is sent before a stored offset says that its table has to be loaded again after a crash.
package files
