// Package java is the plugin that runs connectors of Kafka Connect, unchanged, in a Java virtual machine (JVM).
//
// The worker finds the folders with jars, and starts this plugin for one of them (package runtime/plugins). Without a
// class in its arguments, the plugin finds the connectors in the jars (classes.go), and describes them (describe.go).
// With a class, it runs that connector (connector.go) and its tasks (source.go, sink.go).
//
// The plugin has two halves. This one begins at [Connectors], and uses the connector API as any plugin does. That API
// deals with credit, retries and acknowledgements. The other one, in the folder host, implements Kafka Connect's
// contexts, and converts between its records and rows. It is compiled into host.jar, which is committed and embedded,
// so building Penstock needs no JDK. After a change of it, run make java-host. The halves exchange the messages of
// docs/internals/formats/java-host.md (machine.go).
//
// A JVM starts when a call needs it, with the heap that the configuration asks for. The connector and its tasks on
// this worker share it, and it ends with the last of them (pool.go).
//
// # Invariants
//
//	I1  If a JVM ends, all its calls fail with the reason. The worker starts the tasks again, and they get a new JVM.
//	I2  A connector or task that does not stop ends its JVM, so that it can't go on beside its successor.
//	I3  A task's commitRecord is called once for each record, in order, after the broker has acknowledged it. Its commit is
//	    called after the offsets are stored, and its offset reader returns these by then.
//	I4  A sink's offsets are committed only as far as its preCommit says.
//	I5  A source that stops with records which it has polled ahead, and which will not be written, gets no commit. Some
//	    connectors take that as an acknowledgement of all that they have returned.
//	I6  A large poll comes in parts. A position between them never has the offset of a later record of the poll, and with
//	    exactly once there is none, so that the poll stays in one transaction.
//
// # Differences in Kafka Connect's API
//
//   - Only tasks can read source offsets; SourceConnectorContext.offsetStorageReader throws. A task sees other tasks'
//     offsets as of its start. An offset without a partition gets the partition {}.
//   - A source task's commit is called only after new records, and not in a stop that discards read-ahead. RecordMetadata
//     has no sizes.
//   - The argument of preCommit lacks records that a transform dropped, and the metadata in its offsets is ignored.
//   - The records of paused partitions are read, dropped and read again later, at about 1 MB a second while all are paused.
//   - The future of an errant record completes at once. The record is in the dead letter queue before a later offset is
//     committed.
//   - alterOffsets is called only for sources, and not in a dry run. A sink keeps offsets that it stores elsewhere.
package java
