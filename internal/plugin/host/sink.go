package host

import (
	"context"
	"fmt"
	"io"
	"sync"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/plugin/connectpb"
	"github.com/penstockio/penstock/internal/plugin/wire"
)

const (
	maxQueuedEvents = 64       // that wait for Recv
	largeEventBytes = 64 << 10 // of a message; only one event that is larger waits for Recv
)

// queuedEvent is an event that waits for Recv.
type queuedEvent struct {
	SinkEvent
	isLarge bool
}

// SinkOptions configure a sink task.
type SinkOptions struct {
	Connector     string // name of the connector in the plugin
	Task          int
	Config        map[string]string
	RetryTimeout  time.Duration // how long the plugin retries after transient errors; 0: never; -1 ms: forever
	RetryMaxDelay time.Duration // between two attempts; 0: a minute

	// EndsAtFailure tells the plugin that the caller ends the task at the first [Failed]. The plugin then makes the records
	// before that one durable first.
	EndsAtFailure bool
}

// Sink is a sink task that runs in a plugin. One goroutine calls Recv, and one other calls NewBatch, Send and
// the methods of batches. The other methods are safe for concurrent use.
type Sink struct {
	taskStream
	events   chan queuedEvent
	large    chan struct{} // is full while a large event is in events
	credit   credit
	slots    sharedSlots
	stopOnce sync.Once

	// Only the goroutine that sends batches uses these:
	catalog     *connectapi.Catalog // of routes and schemas
	lastBatchID uint64
	frame       connectpb.Frame // for the batch that is being sent
	canceller   sendCanceller
}

// OpenSink opens a sink task, and waits until the plugin has opened it.
func (p *Process) OpenSink(ctx context.Context, opts SinkOptions) (*Sink, error) {
	s := newSink()
	err := s.open(ctx, p, connectpb.Connector_Sink_FullMethodName, fmt.Sprintf("%s/%d", opts.Connector, opts.Task),
		&connectpb.ToSink{Msg: &connectpb.ToSink_Open{Open: &connectpb.Open{
			Connector:       opts.Connector,
			Task:            uint32(opts.Task),
			Config:          wire.EncodeConfig(ctx, opts.Connector, opts.Config),
			MaxMessageBytes: uint64(p.opts.MaxMessageBytes),
			RetryTimeoutMs:  opts.RetryTimeout.Milliseconds(),
			RetryMaxDelayMs: opts.RetryMaxDelay.Milliseconds(),
			Shared:          s.slots.create(p.log()),
			ConfirmsFailed:  true,
			EndsAtFailure:   opts.EndsAtFailure,
			TakesConditions: true,
		}}})
	if err != nil {
		s.slots.closeFile()
		return nil, err
	}

	newFrame := func() *connectpb.Frame { return &connectpb.Frame{Msg: &connectpb.FromSink{}} }
	go s.receiveLoop(newFrame, s.handle)
	if err := s.waitUntilOpened(ctx); err != nil {
		s.Close()
		return nil, err
	}
	return s, nil
}

func newSink() *Sink {
	s := &Sink{
		events:  make(chan queuedEvent, maxQueuedEvents),
		large:   make(chan struct{}, 1),
		catalog: connectapi.NewCatalog(),
	}
	s.credit.init()
	return s
}

// handle handles a message. An error ends the stream; io.EOF means that the plugin has closed the task.
func (s *Sink) handle(f *connectpb.Frame) error {
	switch m := f.Msg.(*connectpb.FromSink).Msg.(type) {
	case *connectpb.FromSink_Opened:
		s.setOpened()
	case *connectpb.FromSink_Credit:
		return s.protocolError(s.handleCredit(m.Credit))
	case *connectpb.FromSink_Report:
		return s.setReport(m.Report)

	case *connectpb.FromSink_Assigned:
		return s.queue(f, &Assigned{From: wire.DecodeOffsets(m.Assigned)})
	case *connectpb.FromSink_Durable:
		return s.queue(f, &Durable{Offsets: wire.DecodeOffsets(m.Durable)})
	case *connectpb.FromSink_Failed:
		record := m.Failed.GetRecord()
		return s.queue(f, &Failed{
			Record: connectapi.TopicPartition{Topic: record.GetTopic(), Partition: record.GetPartition()},
			Offset: record.GetOffset(),
			Err:    wire.DecodeError(m.Failed.GetFailure()),
		})
	case *connectpb.FromSink_Flushed:
		return s.queue(f, &Flushed{})
	case *connectpb.FromSink_Revoked:
		return s.queue(f, &Revoked{Partitions: wire.DecodePartitions(m.Revoked)})
	case *connectpb.FromSink_Seek:
		return s.queue(f, &Seek{To: wire.DecodeOffsets(m.Seek)})
	case *connectpb.FromSink_RequestCommit:
		return s.queue(f, &CommitRequested{})
	case *connectpb.FromSink_ConfirmFailed:
		return s.queue(f, &confirmationRequested{})

	case *connectpb.FromSink_Failure:
		return wire.DecodeError(m.Failure)
	case *connectpb.FromSink_Closed:
		return io.EOF
	}
	return nil
}

func (s *Sink) handleCredit(m *connectpb.Credit) error {
	bytes, err := creditBytes(m)
	if err != nil {
		return err
	}
	if err := s.slots.release(m.Slots); err != nil {
		return err
	}
	s.credit.grant(bytes)
	return nil
}

// queue waits until there is room for the event that was made of a frame.
func (s *Sink) queue(f *connectpb.Frame, e SinkEvent) error {
	isLarge := proto.Size(f.Msg) > largeEventBytes
	if isLarge {
		select {
		case s.large <- struct{}{}:
		case <-s.ctx.Done():
			return context.Cause(s.ctx)
		}
	}

	select {
	case s.events <- queuedEvent{e, isLarge}:
		return nil
	case <-s.ctx.Done():
		return context.Cause(s.ctx)
	}
}

// Recv returns the next event. Some goroutine must always be in Recv, since the stream also receives credit
// only as long as events are taken. The caller must have dealt with a [Failed] for good before it calls Recv again.
//
// It returns io.EOF when the plugin has closed the task after Stop, a [*connectapi.Error] when the task has
// failed, an [*ExitError] when the process has ended, and the cause of ctx's end.
func (s *Sink) Recv(ctx context.Context) (SinkEvent, error) {
	for {
		event, err := receiveNext(ctx, s.events, &s.taskStream)
		if event.isLarge {
			<-s.large
		}
		if _, isForUs := event.SinkEvent.(*confirmationRequested); !isForUs {
			return event.SinkEvent, err
		}

		// If the stream is broken, the next round returns why.
		_ = s.send(&connectpb.ToSink{Msg: &connectpb.ToSink_FailedConfirmed{FailedConfirmed: &connectpb.Done{}}})
	}
}

// Send waits until the plugin has granted credit, sends the batch, and empties it. nextOffsets are the
// offsets that follow the batch, as consumed. They also count records that transforms have filtered out, so a
// batch without rows can be useful.
//
// Batches should have about 1 MiB. For one that is larger than a message may be, Send returns a [*TooLargeError].
func (s *Sink) Send(ctx context.Context, b *SinkBatch, nextOffsets connectapi.Offsets) error {
	if limit := s.process.opts.MaxMessageBytes; b.Size() > limit {
		return fmt.Errorf("writing to task %s: %w", s.name, &TooLargeError{Size: b.Size(), Limit: limit})
	}
	if err := s.waitForCredit(ctx, b.Size()); err != nil {
		return fmt.Errorf("writing to task %s: %w", s.name, err)
	}
	if err := s.announce(); err != nil {
		return err
	}

	s.lastBatchID++
	s.frame = connectpb.Frame{
		Field:         connectpb.SinkBatchField,
		IsBatch:       true,
		ID:            s.lastBatchID,
		Count:         uint32(b.Len()),
		BaseTimestamp: b.batch.Base(),
		NextOffsets:   wire.AppendNextOffsets(s.frame.NextOffsets[:0], nextOffsets),
	}
	b.moveRowsTo(&s.frame)

	s.canceller.begin(ctx, s.cancel)
	defer s.canceller.end()
	return s.sendFrame(&s.frame)
}

func (s *Sink) waitForCredit(ctx context.Context, bytes int) error {
	for {
		ok, granted := s.credit.take(bytes)
		if ok {
			return nil
		}
		select {
		case <-granted:
		case <-s.ended:
			return s.err
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
}

// MaxSinkSchemaMemory is about how many bytes the schemas and routes of a sink's stream should take, on each side.
// That is enough for the change events of 10,000 tables with 20 columns.
const MaxSinkSchemaMemory = 2 * wire.MaxAnnounced

// IsFullOfSchemas reports whether the batches have used more schemas and routes than a stream should keep. Only a new stream
// forgets them, so the caller should finish the batch that it has begun and open the task again.
func (s *Sink) IsFullOfSchemas() bool { return s.catalog.MemorySize() > MaxSinkSchemaMemory }

// announce sends the schemas and routes that batches have used since it was last called.
func (s *Sink) announce() error {
	schemas, routes := s.catalog.Announce()
	for _, schema := range schemas {
		message := &connectpb.ToSink_Schema{Schema: wire.EncodeSchema(schema.ID, schema.Schema)}
		if err := s.send(&connectpb.ToSink{Msg: message}); err != nil {
			return err
		}
	}
	for _, route := range routes {
		message := &connectpb.ToSink_Route{Route: wire.EncodeRoute(route)}
		if err := s.send(&connectpb.ToSink{Msg: message}); err != nil {
			return err
		}
	}
	return nil
}

// Assign adds partitions to those of the task, with the offsets at which it would begin, or -1 for partitions without a
// committed offset. It is answered by Assigned. No rows of these partitions may be sent before the answer.
func (s *Sink) Assign(offsets connectapi.Offsets) error {
	return s.send(&connectpb.ToSink{Msg: &connectpb.ToSink_Assign{Assign: wire.EncodeOffsets(offsets)}})
}

// Revoke removes partitions from the task, after a flush of everything. It is answered by Revoked.
func (s *Sink) Revoke(partitions []connectapi.TopicPartition) error {
	return s.send(&connectpb.ToSink{Msg: &connectpb.ToSink_Revoke{Revoke: wire.EncodePartitions(partitions)}})
}

// Lost removes partitions from the task that another worker already has. It is answered by Revoked.
func (s *Sink) Lost(partitions []connectapi.TopicPartition) error {
	return s.send(&connectpb.ToSink{Msg: &connectpb.ToSink_Lost{Lost: wire.EncodePartitions(partitions)}})
}

// Flush asks what is durable. With all, the task must make everything durable that it has. It is answered by Flushed,
// which comes after a Durable if there are durable offsets.
//
// Since it is called regularly, it also frees the shared memory of a task that was idle since the last call (I4).
func (s *Sink) Flush(all bool) error {
	s.slots.discardUnused()
	return s.send(&connectpb.ToSink{Msg: &connectpb.ToSink_Flush{Flush: &connectpb.Flush{All: all}}})
}

// Stop asks the plugin to close the task. The caller goes on with Recv until it returns io.EOF.
func (s *Sink) Stop() error {
	var err error
	s.stopOnce.Do(func() {
		err = s.send(&connectpb.ToSink{Msg: &connectpb.ToSink_Stop{Stop: &connectpb.Done{}}})
	})
	return err
}

// Close aborts the task if it has not ended yet, and waits for the stream's goroutine.
func (s *Sink) Close() {
	s.close()
	s.canceller.stop()
	s.slots.closeFile()
}
