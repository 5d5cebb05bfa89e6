package host

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/plugin/connectpb"
	"github.com/penstockio/penstock/internal/plugin/wire"
)

// maxQueuedBatches is how many batches may wait for Recv. Their bytes are limited by the credit (I4).
const maxQueuedBatches = 32

// batchCredit is how many batches a plugin should send ahead of Recv. More would block the receiving goroutine, and with it
// the reports of a task that is paused or waits for the broker. One place in the queue is kept for the end of the input.
const batchCredit = maxQueuedBatches - 1

// SourceOptions configure a source task.
type SourceOptions struct {
	Connector string // name of the connector in the plugin
	Task      int
	Config    map[string]string
	Committed []connectapi.Position // where the task resumes

	ExactlyOnce bool // the caller writes in transactions

	MaxBatchBytes     int           // size at which the plugin completes a batch; 0: 1 MiB
	Credit            int           // bytes of rows that may be on their way and in memory (I4); 0: 4 MiB
	RetryTimeout      time.Duration // how long the plugin retries after transient errors; 0: never; -1 ms: forever
	RetryMaxDelay     time.Duration // between two attempts; 0: a minute
	AckResendInterval time.Duration // after which an idle stream repeats the last acknowledgement; 0: 5 s

	// ReadTopic is called in a goroutine of its own when the task wants to read a topic. It writes the
	// records of the topic from its start, and returns at its end. With follow, it goes on with later records
	// until ctx ends. Nil: the task can't read topics.
	ReadTopic func(ctx context.Context, topic string, follow bool, w *TopicWriter) error
}

// Source is a source task that runs in a plugin. One goroutine calls Recv. The other methods are safe for
// concurrent use.
type Source struct {
	taskStream
	opts            SourceOptions
	batches         chan *SourceBatch // received, but not yet returned by Recv
	credit          sourceCredit
	acks            ackSender
	topicReads      topicReads
	stopOnce        sync.Once
	wantsProduced   atomic.Bool
	announcedMemory atomic.Int64 // of announcements, for MemorySize

	directory     *connectapi.Directory // of routes and schemas
	announcements *wire.Announcements   // fill the directory; only used by the receiving goroutine
	receiving     *SourceBatch          // what the receiving goroutine receives into
	emptyMessage  proto.Message         // left over from a frame that turned out to be a batch; for the next frame

	// Only the goroutine that calls Recv uses these:
	lastBatchID  uint64
	takenBatches int // whose credit the plugin has not got back yet
	partitions   sourcePartitions
}

// OpenSource opens a source task, and waits until the plugin has opened it.
func (p *Process) OpenSource(ctx context.Context, opts SourceOptions) (*Source, error) {
	opts.MaxBatchBytes = cmp.Or(opts.MaxBatchBytes, 1<<20)
	opts.Credit = cmp.Or(opts.Credit, 4<<20)
	opts.AckResendInterval = cmp.Or(opts.AckResendInterval, 5*time.Second)

	s := newSource(opts)
	err := s.open(ctx, p, connectpb.Connector_Source_FullMethodName, fmt.Sprintf("%s/%d", opts.Connector, opts.Task),
		&connectpb.ToSource{Msg: &connectpb.ToSource_Open{Open: &connectpb.Open{
			Connector:       opts.Connector,
			Task:            uint32(opts.Task),
			Config:          wire.EncodeConfig(ctx, opts.Connector, opts.Config),
			Committed:       wire.EncodePositions(opts.Committed),
			MaxBatchBytes:   uint64(opts.MaxBatchBytes),
			MaxMessageBytes: uint64(p.opts.MaxMessageBytes),
			RetryTimeoutMs:  opts.RetryTimeout.Milliseconds(),
			RetryMaxDelayMs: opts.RetryMaxDelay.Milliseconds(),
			ExactlyOnce:     opts.ExactlyOnce,
			MaxBatches:      batchCredit,
			TakesConditions: true,
		}}})
	if err != nil {
		return nil, err
	}

	go s.receiveLoop(s.newFrame, s.handle)
	err = s.waitUntilOpened(ctx)
	if err == nil {
		err = s.grantCredit(opts.Credit)
	}
	if err != nil {
		s.Close()
		return nil, err
	}
	s.acks.start()
	return s, nil
}

func newSource(opts SourceOptions) *Source {
	s := &Source{
		opts:      opts,
		batches:   make(chan *SourceBatch, maxQueuedBatches),
		directory: connectapi.NewDirectory(),
	}
	s.announcements = wire.NewAnnouncements(s.directory, maxAnnouncedMemory)
	s.partitions.init(opts.Committed)
	s.acks.source = s
	s.topicReads.init(s)
	return s
}

// newFrame returns the frame for the next message. If it is a batch, the frame goes to Recv with the
// SourceBatch that it is part of, and the message stays empty for the next frame.
func (s *Source) newFrame() *connectpb.Frame {
	message := s.emptyMessage
	s.emptyMessage = nil
	if message == nil {
		message = &connectpb.FromSource{}
	}
	s.receiving = &SourceBatch{
		source: s,
		frame:  connectpb.Frame{Field: connectpb.SourceBatchField, Msg: message, DecodeLater: true},
	}
	return &s.receiving.frame
}

// handle handles a message. An error ends the stream; io.EOF means that the plugin has closed the task.
func (s *Source) handle(f *connectpb.Frame) error {
	if f.IsBatch {
		return s.handleBatch(f)
	}

	defer func() { s.announcedMemory.Store(int64(s.announcements.MemorySize())) }()
	switch m := f.Msg.(*connectpb.FromSource).Msg.(type) {
	case *connectpb.FromSource_Opened:
		s.setOpened()
	case *connectpb.FromSource_WantsProduced:
		s.wantsProduced.Store(true)
	case *connectpb.FromSource_Schema:
		return s.protocolError(s.announcements.AddSchema(m.Schema))
	case *connectpb.FromSource_Route:
		return s.protocolError(s.announcements.AddRoute(m.Route))
	case *connectpb.FromSource_Report:
		return s.setReport(m.Report)
	case *connectpb.FromSource_Failure:
		err := wire.DecodeError(m.Failure)
		if connectapi.KindOf(err) != connectapi.EndOfInput {
			return err
		}
		return s.queue(&SourceBatch{failure: err, isReleased: true}) // the stream goes on, see Recv
	case *connectpb.FromSource_ReadTopic:
		return s.protocolError(s.topicReads.handleRequest(m.ReadTopic))
	case *connectpb.FromSource_Credit:
		bytes, err := creditBytes(m.Credit)
		if err != nil {
			return s.protocolError(err)
		}
		s.topicReads.credit.grant(bytes)
	case *connectpb.FromSource_Closed:
		return io.EOF
	}
	return nil
}

// handleBatch queues a batch for Recv, which decodes it.
func (s *Source) handleBatch(f *connectpb.Frame) error {
	b := s.receiving
	s.emptyMessage, f.Msg = f.Msg, nil
	b.memory = f.MemorySize()

	largestBatch := max(s.process.opts.MaxMessageBytes, s.opts.MaxBatchBytes) + messageOverhead
	limit := s.opts.Credit + largestBatch // since the last batch may take more credit than there is
	if s.credit.addReceived(b.memory) > limit {
		f.Release()
		return s.protocolError(fmt.Errorf("it sent more than its credit of %d bytes: upgrade the plugin, or configure "+
			"the connector to read fewer records at a time", s.opts.Credit))
	}
	return s.queue(b)
}

func (s *Source) queue(b *SourceBatch) error {
	select {
	case s.batches <- b:
		return nil
	case <-s.ctx.Done():
		b.frame.Release()
		return context.Cause(s.ctx)
	}
}

// Recv returns the next batch. The caller must release it.
//
// It returns io.EOF when the plugin has closed the task after Stop, a [*connectapi.Error] when the task has
// failed, an [*ExitError] when the process has ended, and the cause of ctx's end. An error of kind EndOfInput
// means that there will be no more batches, but the stream goes on: the caller acknowledges what it got, and
// then stops the task as usual.
func (s *Source) Recv(ctx context.Context) (*SourceBatch, error) {
	b, err := receiveNext(ctx, s.batches, &s.taskStream)
	if err != nil {
		return nil, err
	}
	if b.failure != nil {
		return nil, b.failure
	}
	if err := s.decode(b); err != nil {
		return nil, err
	}
	s.returnBatchCredit()
	return b, nil
}

// returnBatchCredit is called for each batch that has left the queue. To save messages, it waits for half of the credit.
func (s *Source) returnBatchCredit() {
	if s.takenBatches++; s.takenBatches < batchCredit/2 {
		return
	}

	credit := &connectpb.Credit{Batches: uint32(s.takenBatches)}
	s.takenBatches = 0
	_ = s.send(&connectpb.ToSource{Msg: &connectpb.ToSource_Credit{Credit: credit}}) // the next Recv returns the error
}

// receiveNext returns the next element of a channel that a stream's receiving goroutine fills. What came
// before the end of the stream is returned before its error.
func receiveNext[T any](ctx context.Context, received <-chan T, s *taskStream) (next T, err error) {
	select {
	case next = <-received:
		return next, nil
	default:
	}

	select {
	case next = <-received:
		return next, nil
	case <-s.ended:
	case <-ctx.Done():
		return next, context.Cause(ctx)
	}

	select {
	case next = <-received:
		return next, nil
	default:
		return next, s.err
	}
}

// WantsProduced reports whether the plugin wants to know where its rows were written.
func (s *Source) WantsProduced() bool { return s.wantsProduced.Load() }

// SendProduced tells the plugin where its next rows were written. The caller passes each row once and in order, before it
// acknowledges the row's batch.
func (s *Source) SendProduced(rows []connectapi.ProducedRow) error {
	const maxRows = 2048 // so that a message stays below 1 MiB even if each row has another topic
	for part := range slices.Chunk(rows, maxRows) {
		message := &connectpb.ToSource_Produced{Produced: wire.EncodeProduced(part)}
		if err := s.send(&connectpb.ToSource{Msg: message}); err != nil {
			return err
		}
	}
	return nil
}

// Stop asks the plugin to stop reading. The caller goes on with Recv and Ack until Recv returns io.EOF.
func (s *Source) Stop() error {
	var err error
	s.stopOnce.Do(func() {
		err = s.send(&connectpb.ToSource{Msg: &connectpb.ToSource_Stop{Stop: &connectpb.Done{}}})
	})
	return err
}

// Close aborts the task if it has not ended yet, and waits for the stream's goroutines.
func (s *Source) Close() {
	s.close()
	s.acks.stop()
	s.topicReads.wait()
	for {
		select {
		case b := <-s.batches:
			b.frame.Release()
		default:
			return
		}
	}
}

func (s *Source) grantCredit(bytes int) error {
	credit := &connectpb.Credit{Bytes: uint64(bytes)}
	return s.send(&connectpb.ToSource{Msg: &connectpb.ToSource_Credit{Credit: credit}})
}

// sourceCredit tracks how much of its credit the plugin has used, and how much it gets back.
type sourceCredit struct {
	mu            sync.Mutex
	heldMemory    int // bytes of memory that batches take which were not released
	releasedBytes int // of rows that were released, and whose credit the plugin has not got back yet
}

// addReceived returns how much memory is held with another batch.
func (c *sourceCredit) addReceived(memory int) int {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.heldMemory += memory
	return c.heldMemory
}

// release returns how much credit to grant. To save messages that is 0 until half of the credit was released;
// the plugin still has the rest.
func (c *sourceCredit) release(memory, rowBytes, totalCredit int) (toGrant int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.heldMemory -= memory
	c.releasedBytes += rowBytes
	if c.releasedBytes < totalCredit/2 {
		return 0
	}
	toGrant, c.releasedBytes = c.releasedBytes, 0
	return toGrant
}
