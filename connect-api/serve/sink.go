package serve

import (
	"errors"
	"fmt"
	"maps"
	"sync"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/plugin/connectpb"
	"github.com/penstockio/penstock/internal/plugin/wire"
)

// sinkCredit is how many bytes of rows may be on their way to a task and in its memory.
const sinkCredit = 4 << 20

// sinkTask runs a sink task for the worker. One goroutine reads the messages and calls the task's methods
// (messageLoop).
type sinkTask struct {
	taskStream
	task        connectapi.SinkTask
	isCommitter bool // the task itself says what is durable, see connectapi.Committer
	messages    messageReader
	durable     durableReporter
	failures    failures

	callingTask sync.Mutex // held while a method of the task runs
	isClosing   bool       // no method may be called any more; protected by callingTask

	// Only the goroutine that handles messages uses these:
	directory     *connectapi.Directory // of routes and schemas
	records       connectapi.Records    // of the current batch
	nextOffsets   connectapi.Offsets    // after the last batch, for all partitions that are assigned; -1: none yet
	sharedRows    sharedRows
	hasEnded      bool // the worker was told of a record for which it ends the task
	releasedBytes int  // rows that have left memory, and whose credit the worker has not got back yet
}

// errStopped ends the message loop when the worker has stopped the task.
var errStopped = errors.New("the worker has stopped the task")

// Sink runs a sink task until the worker stops it, it fails, or the stream breaks.
func (s *server) Sink(stream connectpb.Connector_SinkServer) error {
	s.beginTask()
	defer s.endTask()
	first := &connectpb.Frame{Msg: &connectpb.ToSink{}}
	if err := stream.RecvMsg(first); err != nil {
		return err
	}
	options := first.Msg.(*connectpb.ToSink).GetOpen()
	if options == nil {
		return status.Error(codes.InvalidArgument, "a stream begins with Open")
	}

	t := &sinkTask{directory: connectapi.NewDirectory(), nextOffsets: connectapi.Offsets{}}
	t.messages.init(&t.taskStream, func() *connectpb.Frame {
		return &connectpb.Frame{Field: connectpb.SinkBatchField, Msg: &connectpb.ToSink{}}
	})
	t.failures.init(options.EndsAtFailure, t.RequestCommit)
	t.durable.init(&t.taskStream, &t.failures)
	t.reports.send = func(r *connectpb.Report) {
		_ = t.send(&connectpb.FromSink{Msg: &connectpb.FromSink_Report{Report: r}})
	}
	defer t.messages.close()
	defer t.durable.close()

	if err := t.open(s, stream, options); err != nil {
		return err
	}
	defer t.cancel()
	if t.connector.OpenSink == nil {
		return status.Errorf(codes.InvalidArgument, "connector %s is not a sink", t.connector.Name)
	}
	return t.run()
}

func (t *sinkTask) run() error {
	if err := t.openTask(); err != nil {
		return t.sendFailure(err)
	}

	err := t.send(&connectpb.FromSink{Msg: &connectpb.FromSink_Opened{Opened: &connectpb.Done{}}})
	if err == nil {
		t.sharedRows.open(t.options.Shared, t.log)
		t.releasedBytes = sinkCredit // the worker begins without credit, so this grants all of it
		err = t.returnCredit()
	}
	if err == nil {
		err = t.handleMessages()
	}

	t.durable.close()
	if t.closeTask(t.task.Close) { // otherwise the task may still read the rows
		t.sharedRows.close()
	}

	var failure *taskError
	switch {
	case errors.Is(err, errStopped):
		return t.send(&connectpb.FromSink{Msg: &connectpb.FromSink_Closed{Closed: &connectpb.Done{}}})
	case errors.As(err, &failure):
		return t.sendFailure(failure.err)
	}
	return err
}

func (t *sinkTask) openTask() error {
	err := callConnector(func() (err error) {
		t.task, err = t.connector.OpenSink(t.ctx, t.options.Config.GetValues(), t)
		return err
	})
	if err == nil && t.task == nil {
		err = fmt.Errorf("connector %s opened no task", t.connector.Name)
	}
	_, t.isCommitter = t.task.(connectapi.Committer)
	return err
}

func (t *sinkTask) sendFailure(err error) error {
	t.logTrace(err)
	return t.send(&connectpb.FromSink{Msg: &connectpb.FromSink_Failure{Failure: encodeFailure(err)}})
}

// RequestCommit asks the worker for a flush.
func (t *sinkTask) RequestCommit() {
	_ = t.send(&connectpb.FromSink{Msg: &connectpb.FromSink_RequestCommit{RequestCommit: &connectpb.Done{}}})
}

// Seek asks the worker for records from other offsets.
func (t *sinkTask) Seek(to connectapi.Offsets) {
	_ = t.send(&connectpb.FromSink{Msg: &connectpb.FromSink_Seek{Seek: wire.EncodeOffsets(to)}})
}

// AwaitFailures sends the failed records, and waits until the worker confirms them. A worker that ends the task for one
// of them ends the stream instead.
func (t *sinkTask) AwaitFailures() error {
	if !t.failures.takeUnconfirmed() || !t.options.ConfirmsFailed {
		return t.ctx.Err()
	}

	err := t.durable.sendFailed()
	if err == nil {
		err = t.send(&connectpb.FromSink{Msg: &connectpb.FromSink_ConfirmFailed{ConfirmFailed: &connectpb.Done{}}})
	}
	if err != nil {
		t.cancel() // so that a second call does not succeed
		return err
	}

	t.messages.skipTo(func(f *connectpb.Frame) bool { return f.Msg.(*connectpb.ToSink).GetFailedConfirmed() != nil })
	return t.ctx.Err()
}

// EndsAtFailure reports whether the first failed record ends the task.
func (t *sinkTask) EndsAtFailure() bool {
	return t.options.EndsAtFailure
}

// Setting returns a value of the task's configuration. Package table reads the settings that all sinks have with it.
func (t *sinkTask) Setting(key string) string {
	return t.options.Config.GetValues()[key]
}

// Withhold keeps the durable offset of a partition from passing a record.
func (t *sinkTask) Withhold(origin connectapi.Origin) {
	t.failures.withhold(origin)
}

// handleMessages runs the message loop until the task ends, or the process should end. In the second case the
// loop may still wait for a message of the worker, which is why it has a goroutine of its own. It ends with
// the stream.
func (t *sinkTask) handleMessages() error {
	loopEnded := make(chan error, 1)
	go func() { loopEnded <- t.messageLoop() }()
	select {
	case err := <-loopEnded:
		return err
	case <-t.ctx.Done():
	}

	t.callingTask.Lock() // waits for the method that runs
	defer t.callingTask.Unlock()
	t.isClosing = true
	return t.ctx.Err()
}

func (t *sinkTask) messageLoop() error {
	for {
		f := t.messages.next()
		if f == nil {
			return t.ctx.Err()
		}
		if err := t.handle(f); err != nil {
			return err
		}
	}
}

func (t *sinkTask) handle(f *connectpb.Frame) error {
	t.callingTask.Lock()
	defer t.callingTask.Unlock()
	if t.isClosing {
		f.Release()
		return t.ctx.Err()
	}

	switch {
	case f.IsBatch && t.hasEnded:
		f.Release()
		return nil
	case f.IsBatch:
		return t.handleBatch(f)
	}
	return t.handleMessage(f.Msg.(*connectpb.ToSink))
}

func (t *sinkTask) handleMessage(message *connectpb.ToSink) error {
	switch m := message.Msg.(type) {
	case *connectpb.ToSink_Schema:
		return wire.AddSchema(t.directory, m.Schema)
	case *connectpb.ToSink_Route:
		return wire.AddRoute(t.directory, m.Route)
	}

	// The answer to any other message comes after the offsets that are durable by now.
	if err := t.durable.sendPending(); err != nil {
		return err
	}
	switch m := message.Msg.(type) {
	case *connectpb.ToSink_Assign:
		return t.assign(wire.DecodeOffsets(m.Assign))
	case *connectpb.ToSink_Revoke:
		return t.revoke(wire.DecodePartitions(m.Revoke), false)
	case *connectpb.ToSink_Lost:
		return t.revoke(wire.DecodePartitions(m.Lost), true)
	case *connectpb.ToSink_Flush:
		return t.flush(m.Flush.GetAll())
	case *connectpb.ToSink_Stop:
		return errStopped
	}
	return nil
}

// handleBatch writes the records of a batch, and returns its credit.
func (t *sinkTask) handleBatch(f *connectpb.Frame) error {
	if !t.worker.waitUntilHeard(t.ctx) {
		f.Release()
		return t.ctx.Err()
	}

	rows, isShared, err := t.sharedRows.of(f)
	if err == nil {
		err = t.write(f, rows, isShared)
	}
	if err != nil {
		return &taskError{err}
	}

	for _, n := range f.NextOffsets {
		t.nextOffsets[connectapi.TopicPartition{Topic: n.Topic, Partition: n.Partition}] = n.Offset
	}
	if t.failures.isEnding() {
		return t.endAtFailure()
	}
	if !t.isCommitter {
		if err := t.durable.add(f.NextOffsets); err != nil {
			return err
		}
	}

	// Credit is returned in large pieces, to save messages. The worker still has the rest.
	t.releasedBytes += len(rows)
	if t.releasedBytes >= sinkCredit/2 || t.sharedRows.hasManyReleased() {
		return t.returnCredit()
	}
	return nil
}

// write passes the rows of a batch to the task, and then releases their memory.
func (t *sinkTask) write(f *connectpb.Frame, rows []byte, isShared bool) error {
	t.failures.beginBatch()
	t.records.Reset(rows, int(f.Count), f.BaseTimestamp, t.directory, t.failures.add)
	if t.failures.endTask {
		t.records.EndAfter(t.failures.has)
	}
	if isShared {
		t.records.SetShared()
	}

	var err error
	if f.Count > 0 {
		err = t.callWithRetries(func() error { return t.task.Write(t.ctx, &t.records) })
		if err == nil {
			err = t.records.Err()
		}
	}
	if t.failures.isEnding() {
		t.failures.excludeRest(connectapi.NewRecords(rows, int(f.Count), f.BaseTimestamp, t.directory, nil))
	}

	isRetained := t.records.Retained()
	switch {
	case f.Slot != 0:
		t.sharedRows.release(f.Slot, isRetained)
	case isRetained:
		f.KeepRows()
	default:
		f.Release()
	}
	return err
}

// returnCredit lets the worker send as many bytes, and use the slots, that the task has released.
func (t *sinkTask) returnCredit() error {
	credit := &connectpb.Credit{Bytes: uint64(t.releasedBytes), Slots: t.sharedRows.takeReleased()}
	t.releasedBytes = 0
	return t.send(&connectpb.FromSink{Msg: &connectpb.FromSink_Credit{Credit: credit}})
}

// flush reports which offsets are durable. A Committer is asked for them.
func (t *sinkTask) flush(all bool) error {
	if !t.worker.waitUntilHeard(t.ctx) {
		return t.ctx.Err()
	}

	if !t.failures.isEnding() {
		durable, err := t.commit(all)
		if err == nil {
			err = t.durable.send(durable)
		}
		if err != nil {
			return err
		}
	}

	if t.failures.isEnding() { // also if a record has failed in this commit
		if err := t.endAtFailure(); err != nil {
			return err
		}
	}
	return t.send(&connectpb.FromSink{Msg: &connectpb.FromSink_Flushed{Flushed: &connectpb.Done{}}})
}

// endAtFailure makes the records before a failed one durable, and only then tells the worker of it, which ends the task.
func (t *sinkTask) endAtFailure() error {
	if t.hasEnded {
		return nil
	}
	t.hasEnded = true

	durable, err := t.commit(true)
	if err != nil {
		t.log.Warn("the records before a failed one could not be made durable", "error", err.Error())
	}
	if err := t.durable.sendPending(); err != nil {
		return err
	}
	if err := t.durable.send(durable); err != nil {
		return err
	}
	return t.durable.sendFailed()
}

// commit returns the durable offsets. A Committer is asked for them, but only those of assigned partitions count.
func (t *sinkTask) commit(all bool) (connectapi.Offsets, error) {
	if !t.isCommitter {
		return t.nextOffsets, nil
	}

	var durable connectapi.Offsets
	err := t.callWithRetries(func() (err error) {
		durable, err = t.task.(connectapi.Committer).Commit(t.ctx, all)
		return err
	})
	if err != nil {
		return nil, &taskError{err}
	}

	durable = maps.Clone(durable) // the task may go on using its map
	maps.DeleteFunc(durable, func(tp connectapi.TopicPartition, _ int64) bool {
		_, isAssigned := t.nextOffsets[tp]
		return !isAssigned
	})
	return durable, nil
}

// assign adds partitions. An Assigner may choose other offsets to begin at.
func (t *sinkTask) assign(offsets connectapi.Offsets) error {
	t.failures.release(offsets)
	start := maps.Clone(offsets)
	if assigner, ok := t.task.(connectapi.Assigner); ok {
		var chosen connectapi.Offsets
		err := t.callWithRetries(func() (err error) {
			chosen, err = assigner.Assigned(t.ctx, offsets)
			return err
		})
		if err != nil {
			return &taskError{err}
		}
		for tp, offset := range chosen {
			if _, isAssigned := offsets[tp]; isAssigned {
				start[tp] = offset
			}
		}
	}

	maps.Copy(t.nextOffsets, start)
	return t.send(&connectpb.FromSink{Msg: &connectpb.FromSink_Assigned{Assigned: wire.EncodeOffsets(start)}})
}

// revoke removes partitions. If they are lost, another worker may have them already.
func (t *sinkTask) revoke(partitions []connectapi.TopicPartition, areLost bool) error {
	if assigner, ok := t.task.(connectapi.Assigner); ok {
		err := callConnector(func() error { return assigner.Revoked(t.ctx, partitions, areLost) })
		if err != nil {
			return &taskError{err}
		}
	}

	for _, tp := range partitions {
		delete(t.nextOffsets, tp)
	}
	return t.send(&connectpb.FromSink{Msg: &connectpb.FromSink_Revoked{Revoked: wire.EncodePartitions(partitions)}})
}
