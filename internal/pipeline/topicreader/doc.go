// Package topicreader is the source of pipelines that read topics. One [Task] reads all topics of a pipeline, and
// writes their table streams. It runs in the worker, since a plugin has no access to the bundled broker, the converters
// or the ACLs. Package internal/pipeline/topicreader/topictables says what each message means.
//
//	discovery.go  finds topics and partitions, and makes a table from the first messages of a topic
//	consumer.go   fetches messages into a queue for each partition
//	input.go      merges the partitions of a topic, and notices expired messages
//	tombstones.go notices that compaction may have removed tombstones unread
//	stream.go     turns messages into the records of a table stream
//	loads.go      reads topics again for a resync or a new target
//	store.go      writes those records and the state, and recovers after a crash
//
// # Invariants
//
//	I1  A record is sent only after a state that says which messages precede each offset of its stream. So the end of the
//	    stream tells a new task where to go on, and no message is sent twice.
//	I2  The changes of one message are in one record.
//	I3  A message is passed only if it is in a record or in the dead letter topic, is a repeat, or is reported as lost.
//	I4  A load without Partial has read all messages that the table has had.
package topicreader
