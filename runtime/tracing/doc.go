// Package tracing reports the work of tasks as spans of OpenTelemetry. docs/operation/tracing.md describes them for users.
//
// A span stands for a batch, never for a record: a source's records of one topic until the broker has them, or a sink's
// records of one partition until they are durable. Meanwhile a task keeps only a few numbers and the sampled contexts
// of the records. The span is made from them when the outcome is known.
//
// Tracing is off if the Tracer is nil. Its tasks are nil then, too, and their methods do nothing.
//
// Invariants:
//
//	I1  A span has names of connectors, topics and groups, numbers, and ids of traces. It has nothing else of a record or
//	    a configuration, and no text of an error, which might quote them.
//	I2  A task never waits for the collector. Spans that can't be sent in time are dropped.
//	I3  A task keeps at most maxPending batches, with at most maxLinks contexts each.
//	I4  The headers that a record has are never changed.
//
// # Attributes
//
//   - messaging.system is kafka, and messaging.operation.name and messaging.operation.type are send or process.
//   - messaging.destination.name is the topic. messaging.batch.message_count counts its records, also those that have
//     failed.
//   - penstock.connector and penstock.task name the task.
//   - penstock.outcome is durable, aborted, task_failed or unknown. It is unknown if the task has stopped first, or more
//     than 1024 of its batches were waiting.
//   - error.type is aborted, task_failed, or record_failed if a sink has skipped records.
//   - A sink's span also has messaging.consumer.group.name, messaging.destination.partition.id, penstock.offset.first,
//     penstock.offset.last and penstock.failed_count.
package tracing
