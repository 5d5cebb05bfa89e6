// Package eventwriter turns the table streams of a pipeline into change events in topics. One [Task] does that for a target.
// The state machine of package follow says what each record means.
//
// A topic has no staging table, so all events of a table pass one place in one order. The copiers of a load send their
// rows to the task (loads.go), while the table's changes wait in its stream. After the last range the task replays
// those changes (table.go). It then deletes the keys that consumers have and the load has not sent (sweep.go).
//
// For a webhook or a sink connector, the events go into queues, which that connector follows. The task commits its offsets and
// reports barriers only when the follower has caught up with them (delivery.go). So the lag, the backlog and --once cover both.
// The follower removes the columns that were hidden since with a [Mask] (queues.go).
//
// docs/internals/formats/change-events.md describes the events and what is stored.
//
// # Invariants
//
//	I1  All writes are in transactions. A new task fences the earlier ones before it reads the states.
//	I2  A state is stored after the events that it covers, and an offset is committed after their delivery.
//	I3  Rows of a load are accepted only while both the stored and the present state are in their round. A replay begins
//	    only when the end of that round is stored. So no loaded row follows a newer change.
//	I4  A key is stored before its row is sent, and removed after its delete is delivered. A hidden key gets no delete.
//	I5  The sequence of an event follows from a stored state and the stream, so it is the same when the event is sent again.
//	I6  An event that can't be sent fails only its table, which begins again from its stored state.
//	I7  The old keys of a table are deleted only when the schema registry has accepted the schemas for its new key.
//	I8  The layout of a queued event is stored before that event.
package eventwriter
