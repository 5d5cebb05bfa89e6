package serve

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/plugin/connectpb"
	"github.com/penstockio/penstock/internal/plugin/wire"
	"github.com/penstockio/penstock/internal/wait"
)

const (
	readTimeout    = 10 * time.Second // for Read to return after its context has ended
	lastAckTimeout = 30 * time.Second // for the last acknowledgement after everything was sent (I3)
)

// sourceTask runs a source task for the worker. See doc.go for its goroutines.
type sourceTask struct {
	taskStream
	task            connectapi.SourceTask
	committed       map[connectapi.Partition]connectapi.Offset
	maxBatchBytes   int
	maxMessageBytes int
	queue           sendQueue
	acks            ackTracker
	produced        producedRows
	topicReads      topicReads

	stopOnce      sync.Once
	stopRequested chan struct{} // closed when the worker has asked the task to stop
	readingEnded  chan struct{} // closed when the read loop has ended
	readError     error         // why it ended; nil after a stop. Valid when readingEnded is closed.

	sendingBatch sync.Mutex // held while a batch is taken from the queue and sent, so that batches keep their order
	lastBatchID  uint64     // protected by sendingBatch
}

// Source runs a source task until the worker stops it, it fails, or the stream breaks.
func (s *server) Source(stream connectpb.Connector_SourceServer) error {
	s.beginTask()
	defer s.endTask()
	first := &connectpb.Frame{Msg: &connectpb.ToSource{}}
	if err := stream.RecvMsg(first); err != nil {
		return err
	}
	options := first.Msg.(*connectpb.ToSource).GetOpen()
	if options == nil {
		return status.Error(codes.InvalidArgument, "a stream begins with Open")
	}

	maxMessageBytes := uint64(s.maxMessageBytes)
	t := newSourceTask(
		int(cmp.Or(min(options.MaxBatchBytes, maxMessageBytes), 1<<20)),
		int(cmp.Or(min(options.MaxMessageBytes, maxMessageBytes), maxMessageBytes)),
	)
	t.queue.limitBatches(int(options.MaxBatches))
	t.reports.send = func(r *connectpb.Report) {
		_ = t.send(&connectpb.FromSource{Msg: &connectpb.FromSource_Report{Report: r}})
	}
	if err := t.open(s, stream, options); err != nil {
		return err
	}
	defer t.cancel()
	if t.connector.OpenSource == nil {
		return status.Errorf(codes.InvalidArgument, "connector %s is not a source", t.connector.Name)
	}
	return t.run(func() { s.offerScans(t.ctx, t.connector.Name, t.task) })
}

func newSourceTask(maxBatchBytes, maxMessageBytes int) *sourceTask {
	t := &sourceTask{
		maxBatchBytes:   maxBatchBytes,
		maxMessageBytes: maxMessageBytes,
		stopRequested:   make(chan struct{}),
		readingEnded:    make(chan struct{}),
	}
	t.queue.init(maxBatchBytes)
	t.queue.maxMessageBytes = maxMessageBytes
	t.acks.init()
	t.produced.reported = wait.NewSignal()
	t.topicReads.init(t)
	return t
}

func (t *sourceTask) run(onOpen func()) error {
	readCtx, stopReading := context.WithCancel(t.ctx)
	defer stopReading()
	if err := t.openTask(stopReading); err != nil {
		return t.sendFailure(err)
	}
	onOpen()
	t.askForProduced()
	if err := t.send(&connectpb.FromSource{Msg: &connectpb.FromSource_Opened{Opened: &connectpb.Done{}}}); err != nil {
		t.closeTask(t.task.Close)
		return err
	}

	var running sync.WaitGroup
	running.Go(t.ackLoop)
	go t.readLoop(readCtx) // not part of running, since Read may never return

	err := t.sendLoop()
	if err == nil {
		err = t.finish()
	}

	stopReading()
	hasReadReturned := t.waitForRead()
	t.cancel()
	t.acks.close()
	running.Wait()
	if hasReadReturned {
		t.closeTask(t.task.Close)
	}

	var failure *taskError
	switch {
	case err == nil:
		return t.send(&connectpb.FromSource{Msg: &connectpb.FromSource_Closed{Closed: &connectpb.Done{}}})
	case errors.As(err, &failure):
		return t.sendFailure(failure.err)
	}
	return err
}

func (t *sourceTask) sendFailure(err error) error {
	t.logTrace(err)
	return t.send(&connectpb.FromSource{Msg: &connectpb.FromSource_Failure{Failure: encodeFailure(err)}})
}

// openTask starts the receive loop and opens the connector's task, which may already read topics then.
func (t *sourceTask) openTask(stopReading context.CancelFunc) error {
	positions, err := wire.DecodePositions(t.options.Committed)
	if err != nil {
		return err
	}
	t.committed = make(map[connectapi.Partition]connectapi.Offset, len(positions))
	for _, p := range positions {
		t.committed[p.Partition] = p.Offset
	}

	go t.receiveLoop(stopReading)
	err = callConnector(func() (err error) {
		t.task, err = t.connector.OpenSource(t.ctx, t.options.Config.GetValues(), t)
		return err
	})
	if err == nil && t.task == nil {
		err = fmt.Errorf("connector %s opened no task", t.connector.Name)
	}
	return err
}

// Committed returns the source offsets that were committed when the task was opened.
func (t *sourceTask) Committed() map[connectapi.Partition]connectapi.Offset {
	return t.committed
}

// IsExactlyOnce reports whether the worker writes the task's rows in transactions, which it ends at positions.
func (t *sourceTask) IsExactlyOnce() bool {
	return t.options.GetExactlyOnce()
}

// receiveLoop handles the worker's messages until the stream ends.
func (t *sourceTask) receiveLoop(stopReading context.CancelFunc) {
	defer t.cancel()
	for {
		f := &connectpb.Frame{Msg: &connectpb.ToSource{}}
		if err := t.stream.RecvMsg(f); err != nil {
			return
		}

		switch m := f.Msg.(*connectpb.ToSource).Msg.(type) {
		case *connectpb.ToSource_Credit:
			t.queue.addCredit(int(m.Credit.Bytes), int(m.Credit.Batches))
		case *connectpb.ToSource_Ack:
			t.acks.setDurable(m.Ack.Batch)
		case *connectpb.ToSource_Produced:
			t.handleProduced(m.Produced)
		case *connectpb.ToSource_Stop:
			t.stopOnce.Do(func() { close(t.stopRequested) })
			stopReading() // here, so that the task knows of the stop when it gets the next acknowledgement
		case *connectpb.ToSource_TopicRecords:
			t.topicReads.receive(m.TopicRecords)
		case *connectpb.ToSource_Schema:
			_ = wire.AddSchema(t.topicReads.directory, m.Schema) // if that fails, rows with the schema do, too
		case *connectpb.ToSource_Route:
			_ = wire.AddRoute(t.topicReads.directory, m.Route)
		}
	}
}

// readLoop calls Read, and queues the rows that it adds, until the task fails or ctx ends.
func (t *sourceTask) readLoop(ctx context.Context) {
	defer close(t.readingEnded)
	catalog := connectapi.NewCatalog()
	batch := connectapi.NewBatch(catalog)
	batch.SetLimit(t.maxBatchBytes)
	read := func() error { return t.task.Read(ctx, batch) }
	retrier := t.newRetrier()
	idlePause := wait.Backoff{First: time.Millisecond, Max: 100 * time.Millisecond}

	for t.waitForProduced(ctx) {
		startedAt := time.Now()
		err := retrier.callRead(read)
		wasEmpty, hasRows := isEmpty(batch), batch.Len() > 0
		t.produced.awaited.Add(int64(batch.Len()))

		if !isPanic(err) { // a panic may leave a position without its rows
			if sizeErr := t.checkRowSizes(batch); sizeErr != nil {
				err = sizeErr
			} else if isBatchDue := t.queue.add(t.ctx, batch, catalog); isBatchDue {
				if _, _, sendErr := t.sendDueBatch(); sendErr != nil {
					return // the send loop will get the same error
				}
			}
		}

		if err == nil || hasRows {
			retrier.reset()
		}
		if err != nil {
			if err = retrier.pauseAfter(ctx, err); err == nil {
				continue
			}
			isStopped := ctx.Err() != nil && (errors.Is(err, context.Canceled) || connectapi.KindOf(err) == connectapi.Transient)
			if !isStopped {
				t.readError = err
			}
			return
		}

		// Read should wait for data. If it returns at once without any, wait here.
		if !wasEmpty || time.Since(startedAt) > time.Millisecond {
			idlePause.Reset()
		} else if !wait.Sleep(ctx, idlePause.Next()) {
			return
		}
	}
}

// isEmpty reports whether a batch has neither rows nor positions.
func isEmpty(b *connectapi.Batch) bool {
	return b.Len() == 0 && len(b.Marks()) == 0
}

// isPanic reports whether an error has a stack trace, which callConnector gives to that of a panic.
func isPanic(err error) bool {
	e := connectapi.AsError(err)
	return e != nil && e.Trace != ""
}

// checkRowSizes returns an error if a row is too large for any message.
func (t *sourceTask) checkRowSizes(b *connectapi.Batch) error {
	if b.Size() <= t.maxMessageBytes {
		return nil
	}
	r := connectapi.NewReader(b.Encoded())
	for i := 0; r.Len() > 0; i++ {
		start := r.Offset()
		r.SkipRow()
		if size := r.Offset() - start; size > t.maxMessageBytes {
			return connectapi.DataError(fmt.Errorf("record %d of the batch has %d bytes, above the limit of %d bytes "+
				"a message between worker and plugin: raise the limit, or leave such records out",
				i, size, t.maxMessageBytes))
		}
	}
	return nil
}

// waitForRead reports whether Read returns in time after its context has ended.
func (t *sourceTask) waitForRead() bool {
	select {
	case <-t.readingEnded:
		return true
	case <-time.After(readTimeout):
		t.log.Error(fmt.Sprintf("Read did not return within %v of the end of its context", readTimeout))
		return false
	}
}

// finish is called when everything that was read has been sent. It returns when the task may be closed: after
// the last acknowledgement, or when that takes too long.
func (t *sourceTask) finish() error {
	if err := t.readError; err != nil {
		if connectapi.KindOf(err) != connectapi.EndOfInput {
			return &taskError{err}
		}

		// The source has no more data. The worker still acknowledges what it got, and then stops the task.
		if err := t.sendFailure(err); err != nil {
			return err
		}
		select {
		case <-t.stopRequested:
		case <-t.ctx.Done():
			return t.ctx.Err()
		}
	}

	select {
	case <-t.acks.delivered(t.lastBatchID):
	case <-time.After(lastAckTimeout):
		t.log.Warn(fmt.Sprintf("closing the task without its last ack: it did not come within %v", lastAckTimeout))
	case <-t.ctx.Done():
		return t.ctx.Err()
	}
	return nil
}
