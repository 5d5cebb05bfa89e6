package host

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"

	"github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/plugin/connectpb"
	"github.com/penstockio/penstock/internal/plugin/wire"
)

const (
	maxTopicReads       = 8         // topics that a task may read at once; further reads fail, and the task goes on
	topicBatchThreshold = 256 << 10 // bytes of records that are sent without waiting for a Flush
)

// topicReads handles the requests of a source task to read topics. The MySQL connector reads its schema history
// this way.
type topicReads struct {
	source  *Source
	readers sync.WaitGroup
	credit  credit // for all topics together

	mu      sync.Mutex
	running map[uint32]context.CancelFunc // by the id of the request

	// unanswered counts the requests whose end has not been sent yet. They pile up if a plugin receives nothing.
	unanswered atomic.Int64

	// sending protects the catalog. It is also held while a batch is sent together with the schemas and
	// routes that have to be announced before it.
	sending sync.Mutex
	catalog *connectapi.Catalog

	catalogMemory atomic.Int64 // for Source.MemorySize
}

func (t *topicReads) init(s *Source) {
	t.source, t.running, t.catalog = s, map[uint32]context.CancelFunc{}, connectapi.NewCatalog()
	t.credit.init()
}

// wait waits until all reads have ended. They end with the stream.
func (t *topicReads) wait() {
	t.readers.Wait()
}

// handleRequest starts or cancels a read. It returns an error if the plugin sends more requests than it may.
func (t *topicReads) handleRequest(m *connectpb.ReadTopic) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	cancelRead, isRunning := t.running[m.Id]
	if m.Cancel {
		if isRunning {
			cancelRead()
		}
		return nil
	}
	if isRunning {
		return nil
	}
	if len(m.Topic) > maxNameBytes {
		return fmt.Errorf("it asked for a topic with a name of %d bytes, where at most %d are allowed",
			len(m.Topic), maxNameBytes)
	}
	if t.unanswered.Load() >= maxTopicRequests {
		return fmt.Errorf("it asked for more than %d topics at once", maxTopicRequests)
	}

	isAllowed := len(t.running) < maxTopicReads
	ctx, cancel := context.WithCancel(t.source.ctx)
	t.running[m.Id] = cancel
	t.unanswered.Add(1)
	t.readers.Go(func() {
		defer t.unanswered.Add(-1)
		defer cancel()
		err := fmt.Errorf("a task may read %d topics at once", maxTopicReads)
		if isAllowed {
			err = t.read(ctx, m)
		}
		t.finish(m.Id, err)
	})
	return nil
}

func (t *topicReads) read(ctx context.Context, m *connectpb.ReadTopic) error {
	if t.source.opts.ReadTopic == nil {
		return errors.New("this worker cannot read topics for a task")
	}
	w := &TopicWriter{
		ctx:    ctx,
		reads:  t,
		id:     m.Id,
		topic:  m.Topic,
		batch:  connectapi.NewBatch(t.catalog),
		routes: map[int32]*connectapi.Route{},
	}
	if err := t.source.opts.ReadTopic(ctx, m.Topic, m.Follow, w); err != nil {
		return err
	}
	return w.Flush()
}

// finish ends a read. The task learns that no more records come, and why.
func (t *topicReads) finish(id uint32, err error) {
	t.mu.Lock()
	delete(t.running, id)
	t.mu.Unlock()
	_ = t.send(&connectpb.TopicRecords{Id: id, End: true, Failure: wire.EncodeError(err)})
}

func (t *topicReads) send(m *connectpb.TopicRecords) error {
	return t.source.send(&connectpb.ToSource{Msg: &connectpb.ToSource_TopicRecords{TopicRecords: m}})
}

// TopicWriter sends the records of a topic to a task that reads it. It is not safe for concurrent use.
type TopicWriter struct {
	ctx    context.Context
	reads  *topicReads
	id     uint32 // of the request
	topic  string
	batch  *connectapi.Batch
	routes map[int32]*connectapi.Route // by topic partition
}

// Append adds a record. It waits while the task does not take any. The timestamp is in milliseconds.
func (w *TopicWriter) Append(partition int32, offset, timestamp int64, key, value []byte) error {
	route := w.routes[partition]
	if route == nil {
		route = connectapi.NewRoute(w.topic, connectapi.OptionalBytesSchema, connectapi.OptionalBytesSchema)
		route.Partition = partition
		w.routes[partition] = route
	}

	w.reads.sending.Lock()
	w.batch.AppendConsumed(route, timestamp, offset, key, value, connectapi.Headers{})
	w.reads.sending.Unlock()
	if w.batch.Size() >= topicBatchThreshold {
		return w.Flush()
	}
	return nil
}

// Flush sends the records that were added.
func (w *TopicWriter) Flush() error {
	if w.batch.Len() == 0 {
		return nil
	}
	if err := w.waitForCredit(); err != nil {
		return err
	}
	w.reads.sending.Lock()
	defer w.reads.sending.Unlock()

	source := w.reads.source
	w.reads.catalogMemory.Store(int64(w.reads.catalog.MemorySize()))
	schemas, routes := w.reads.catalog.Announce()
	for _, s := range schemas {
		message := &connectpb.ToSource_Schema{Schema: wire.EncodeSchema(s.ID, s.Schema)}
		if err := source.send(&connectpb.ToSource{Msg: message}); err != nil {
			return err
		}
	}
	for _, r := range routes {
		message := &connectpb.ToSource_Route{Route: wire.EncodeRoute(r)}
		if err := source.send(&connectpb.ToSource{Msg: message}); err != nil {
			return err
		}
	}

	err := w.reads.send(&connectpb.TopicRecords{Id: w.id, Batch: &connectpb.Batch{
		Count:         uint32(w.batch.Len()),
		BaseTimestamp: w.batch.Base(),
		Rows:          w.batch.Encoded(),
	}})
	w.batch.Reset()
	return err
}

func (w *TopicWriter) waitForCredit() error {
	for {
		ok, granted := w.reads.credit.take(w.batch.Size())
		if ok {
			return nil
		}
		select {
		case <-granted:
		case <-w.ctx.Done():
			return context.Cause(w.ctx)
		}
	}
}
