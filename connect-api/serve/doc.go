// Package serve runs connectors in a plugin process. The main function of a plugin calls [Main] with its
// connectors, and has nothing else to do.
//
// The package is the plugin's side of the protocol in docs/internals/formats/plugin-protocol.md; package host is the
// worker's side. The worker opens one gRPC stream for each task. For a source task, these goroutines run:
//
//   - The read loop calls Read and adds the rows to a queue (source.go, sendqueue.go). When there are enough rows for a
//     large batch, it also sends it, since passing batches to another goroutine would cost time.
//   - The send loop sends small batches after a few milliseconds, and those that had to wait for credit
//     (sendbatches.go). It runs on the goroutine of the stream, which closes the task in the end. A batch that is too
//     large for a message goes in parts, each of which waits for credit (dividedbatch.go).
//   - The receive loop handles the worker's messages.
//   - The ack loop passes acknowledgements on to the task (acks.go).
//
// A sink task has one goroutine that receives messages and calls the task's methods (sink.go). While a method
// takes long, another goroutine reads ahead (messagereader.go). Rows come in messages or in shared memory
// (sharedrows.go).
//
// # Who owns the memory of rows
//
// The rows of a batch are in a buffer of the pool connectpb.Buffers, or in a slot of shared memory. That memory has one
// owner at a time. On the way to a sink, the owners are:
//
//  1. The worker's host.SinkBatch, while it is filled. Send moves the rows into a connectpb.Frame. The codec returns a
//     buffer to the pool when it was written to the socket. Of a slot, only the number is sent.
//  2. In the plugin, the received Frame if the rows came through the socket, and sharedRows if they are in a slot. The
//     task's connectapi.Records only borrows the rows until Write returns.
//  3. After Write, the pool again (Frame.Release), or the worker, which gets the slot back with the next credit.
//
// A task that calls Records.Retain changes the last step. A buffer is left to the garbage collector (Frame.KeepRows).
// Rows in a slot are copied. But if the task has already seen them, it keeps the slot forever (I7), and sharedRows
// copies the rows of all later slots.
//
// Sources use no shared memory. Their rows move from the batch that Read fills to the sendQueue, and from there to a
// Frame and the codec. In the worker they belong to a host.SourceBatch until its Release.
//
// # Invariants
//
//	I1  Only the handshake is written to the pipe that the worker has given the process as stdout. Everything else that
//	    the process prints goes to stderr, and so into the worker's log.
//	I2  A position is acknowledged to a task only after the worker has reported it as durable, and in order.
//	I3  A source task that stops waits for the last acknowledgement, but not without limit. It never waits for another
//	    record.
//	I4  A panic in a method of a task fails this task only. The error contains the stack trace.
//	I5  At most two batches of a source task wait for credit: one in the queue, and one that Read fills.
//	I6  The process ends when the worker does.
//	I7  The worker gets a slot of shared memory back only when nothing needs its rows any more. If a task keeps rows of a
//	    slot, the worker never gets that slot back.
//	I8  While the worker has been silent for too long, a sink task gets neither records nor a flush, and a source task
//	    sends no batches, since another worker may have the tasks by then.
//	I9  If the worker stays silent, the process ends. That releases all that its tasks and sessions hold in other systems,
//	    such as a replication slot or locks, for which the tasks of another worker wait.
package serve
