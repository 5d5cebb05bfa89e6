// Package source runs source tasks. A plugin sends batches of rows; the task transforms and converts them into records,
// produces these to topics, and stores the plugin's source offsets after them.
//
// A task writes at least once or exactly once:
//
//   - At least once (atleastonce.go): one goroutine produces records, and another one commits the source offsets of
//     batches whose records the broker has acknowledged.
//   - Exactly once (exactlyonce.go): one goroutine produces records and source offsets in the same transactions.
//
// The package owns these loops. Its caller decides which task runs when, and makes the Kafka clients.
//
// Invariants
//
//	I1  A source offset is committed only when every earlier record of the task was acknowledged by the broker, or
//	    left out by a transform or the error policy.
//	I2  A batch is acknowledged to the plugin only when the source offsets that follow it are durable.
//	I3  The credit of the plugin's stream bounds the rows in memory. It returns when the broker has acknowledged their
//	    records. An exactly-once task returns it when the producer has copies of the records, which its buffer bounds.
//	I4  The records of a task are produced in the order in which their rows came.
//	I5  Source offsets are written by a producer with the task's own transactional id. Open takes that id before it
//	    reads the committed offsets, so earlier instances of the task, on whatever worker, can't write offsets any
//	    more.
//	I6  An exactly-once task commits a transaction only where a source offset covers all of its records. There is one
//	    exception: if a transaction is past half of the time between its boundary and its timeout when a batch has been
//	    produced, the task commits it nevertheless, since the broker would abort it soon. Its records are written again
//	    if the task stops before the next source offset.
package source
