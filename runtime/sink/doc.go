// Package sink runs sink tasks. A task reads records from topics, converts and transforms them, and sends them to a
// plugin in batches. The plugin reports its durable offsets, below which it has stored all records for good, and the
// task commits them in its consumer group.
//
// A task has these goroutines:
//
//   - Run (task.go) starts the others. It reads records and sends them to the plugin in fetchLoop (fetch.go), and drains
//     the task at the end (stop.go).
//   - eventLoop (events.go) takes what the plugin reports: durable offsets, records that failed, and answers.
//   - commitLoop (commit.go) lets the plugin flush, and commits its durable offsets.
//   - discoverTopics (discovery.go) follows the topics that match topics.regex, or waits for named ones to appear.
//   - measureLag (lag.go) measures how many records the group has yet to commit.
//   - pauseIdleTopics (idletopics.go) leaves the topics without new records out of the fetches.
//   - closeStreamWithin (stop.go) begins when reading ends, and cuts the task off if it takes too long to drain.
//   - The consumer's own goroutine calls the functions in rebalance.go when partitions come and go.
//
// What they share about the partitions is in partitions.go. eventLoop passes the plugin's answers on through requests.go.
//
// Invariants
//
//	I1  An offset is committed only when all records below it are durable, or were left out by a transform or the error
//	    policy. None passes a failed record before the error policy has decided about that.
//	I2  Before partitions go to another task, and at a clean stop, the plugin flushes and its durable offsets are
//	    committed.
//	I3  The records in memory are bounded by the plugin's credit, one batch, and the client's fetch buffers.
//	    Their schemas are bounded too: the task ends with [ErrFullOfSchemas] to be started again.
//	I4  The records of a partition are sent in their order.
//	I5  Nothing refers to a record after the poll that returned it was handled, since its memory is used again.
package sink
