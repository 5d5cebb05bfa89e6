// Package host runs connector plugins for a worker. It starts a plugin's process, calls its connectors, and
// exchanges batches of rows with its tasks.
//
// The package is the worker's side of the protocol in docs/internals/formats/plugin-protocol.md; package serve is the
// plugin's side. It has no Kafka client, does not decode keys and values, and does not restart anything. All
// that is done by the packages runtime, runtime/source and runtime/sink.
//
// # Processes
//
//	p, err := host.Start(ctx, host.Options{Path: binary, Log: log})
//	if err != nil {
//		return err
//	}
//	defer p.Stop(ctx)
//
//	descriptions, err := p.Describe(ctx)
//	validation, err := p.Validate(ctx, "mysql", config)
//	taskConfigs, err := p.Tasks(ctx, "mysql", config, maxTasks)
//
// Done returns a channel that is closed when the process has ended. Err then says how, with the last lines
// that the process has written to stderr.
//
// # Source tasks
//
// One goroutine receives batches. When their records are durable, any goroutine acknowledges them:
//
//	s, err := p.OpenSource(ctx, host.SourceOptions{Connector: "mysql", Config: taskConfig, Committed: committed})
//	…
//	for {
//		batch, err := s.Recv(ctx)
//		if err != nil {
//			return err // io.EOF after a stop
//		}
//
//		rows := batch.Rows()
//		var row connectapi.RawRow
//		for rows.Next(&row) {
//			… // row.Key, row.Value and row.Headers refer to the memory of the batch
//		}
//		if err := rows.Err(); err != nil {
//			return err
//		}
//		batch.Release() // lets the plugin send more
//	}
//
//	err = s.Ack(batchID) // all positions up to the end of this batch are stored
//
// To stop, the caller calls Stop, and goes on with Recv and Ack until Recv returns io.EOF. Close aborts what
// is left. An error of kind EndOfInput means that the source has no more data: after it the caller stops the
// task in the same way.
//
// # Sink tasks
//
// One goroutine sends batches, and another one receives events:
//
//	s, err := p.OpenSink(ctx, host.SinkOptions{Connector: "lake", Config: taskConfig})
//	err = s.Assign(offsets) // wait for Assigned before you send rows of these partitions
//
//	batch := s.NewBatch()
//	err = batch.Append(route, timestamp, offset, key, value)
//	err = s.Send(ctx, batch, nextOffsets)
//
//	event, err := s.Recv(ctx) // *Assigned, *Durable, *Failed, *Flushed, *Revoked, *Seek or *CommitRequested
//
// Before partitions are taken away, the caller calls Flush(true) and waits for Flushed, then Revoke and waits
// for Revoked. To stop, it flushes in the same way, calls Stop, and goes on with Recv until it returns
// io.EOF.
//
// The documentation of package serve explains who owns the memory of rows on both sides.
//
// # Files
//
//   - process.go, launch.go, processtree_*.go: the process, from its start to its end
//   - handshake.go, connection.go, health.go: the connection to it
//   - outputlog.go, logline.go: its output in the worker's log
//   - calls.go: calls about whole connectors
//   - scan.go: sessions in which replicated tables are read
//   - taskstream.go, credit.go: what both kinds of tasks have in common
//   - source.go, sourcebatch.go, sourcepartitions.go, acks.go, topicreads.go: source tasks
//   - sink.go, sinkbatch.go, sinkevents.go, sharedslots.go, sendcanceller.go: sink tasks
//   - limits.go: what a plugin may send at most
//   - errors.go: why a plugin did not start or has ended, and batches that are too large
//
// # Invariants
//
//	I1  When Stop returns, and when the worker ends in any way, the plugin's process is gone, and so is all that it has
//	    started. Package descendants explains how on Linux; elsewhere only the process group is killed.
//	I2  A plugin sees the environment variables that Options contain and those of the protocol, and no others of the
//	    worker.
//	I3  Every call ends when its context does, and every task's stream when it is closed, whatever the plugin does. All
//	    goroutines that belong to a process end with Stop.
//	I4  The rows of a source task that are in memory are limited by the credit that was granted, plus one batch. An idle
//	    sink task returns its shared memory to the operating system.
//	I5  This package neither logs configurations nor puts them into errors, since they contain secrets.
//	I6  Nothing that a plugin sends is trusted. Everything has a limit, which is checked before memory is allocated.
package host
