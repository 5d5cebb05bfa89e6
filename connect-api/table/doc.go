// Package table is the toolkit for sinks that write tables, indices or files of rows. It turns records into changes of
// rows, whether they are Debezium's envelopes, flattened events, tombstones or plain values.
//
// # A keyed sink
//
// Most sinks implement [Target], and pass it to [OpenTarget]. The toolkit then creates and alters tables, collects changes
// into batches, keeps only the last change of a key, retries, finds a row that the target rejects, and reports offsets,
// conditions and metrics. The connector maps types, and runs the operations of its system. The folder examples/table-sink
// has a whole one. A target that is also an [Encoder] gets its rows as they come, while the batch before is being written.
//
// # A sink that does its own batching
//
// A sink whose guarantees depend on how it batches, as when it stores offsets with its data, implements [Writer] and
// passes it to [Open]. It gets one [Change] at a time, and says with a [Hold] which of them are not durable yet. A Target
// is run by such a Writer. Package lanes sends the changes of a Writer as concurrent requests, and holds their offsets.
//
// # Types
//
// [TypeOf] maps the schemas of Kafka Connect and Debezium to one set of types. A [Type] reads a value in any of its
// encodings, so a date is a date whatever time.precision.mode the source has. Values stay encoded until they are read.
//
// A value that a target can't hold never stops the task, and never becomes a plausible other value. The sink states its
// [Limits]. The toolkit fails the record, and names [UnfitValuesKey]. With that setting it replaces the value by null, or by
// the nearest one where order matters, and reports a condition.
//
// # Errors
//
// An error marked with [Reject] is that of one record, and errors.tolerance decides what happens. After
// connectapi.Retry the toolkit goes on where it has stopped. Any other error fails the task. With [Options.IsolatesTables]
// a record or a table that fails only suspends its own partition, which is tried again with exponential backoff. Without
// that option, [Task.SuspendKeyless] does the same for a table without a key, but does not try again.
//
// # Invariants
//
//	I1  An offset is reported only when each record below it is durable, has failed, or asks for nothing.
//	I2  The changes of one key reach the target in their order, also after errors.
//	I3  A value is replaced only together with a condition of the severity data-loss. No part of a key becomes null.
//	I4  A Target's task holds at most BatchBytes of rows, and one record more. That of an Encoder also holds the batch before.
package table
