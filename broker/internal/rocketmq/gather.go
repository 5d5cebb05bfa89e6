package rocketmq

import (
	"errors"
	"runtime"
	"sync"
	"time"

	"github.com/penstockio/penstock/broker/batch"
	"github.com/penstockio/penstock/broker/internal/buffer"
	"github.com/penstockio/penstock/broker/internal/message"
	"github.com/penstockio/penstock/broker/internal/store"
	"github.com/penstockio/penstock/broker/topic"
)

const (
	// A consumer reads a whole batch for one message that comes again, so shared batches are small.
	maxSharedBatchBytes = 32 << 10

	// maxGatherBytes is the size at which a round takes no further message.
	maxGatherBytes = 1 << 20

	// maxGatherTime is how long a round waits for the one before it.
	maxGatherTime = 20 * time.Millisecond
)

// roundBuffers hold the batches of a round until the log has copied them.
var roundBuffers = buffer.NewPool(4 * maxGatherBytes)

// gatherer lets the small messages of concurrent requests share record batches. Clients send a request for each message,
// and most work of the log, the indexes and consumers is for a batch. It is safe for concurrent use.
//
// While one round is made durable, the next one gathers. So a message that comes alone does not wait.
type gatherer struct {
	mu       sync.Mutex
	current  *round // nil if none takes messages
	lastDone <-chan struct{}

	// turns advance once for each batch. If they advanced for each message, batches of equal size could all get the same
	// partition.
	turns turns
}

// round is the batches of one append. The request whose message came first makes that append.
type round struct {
	batches []*sharedBatch
	open    map[batchKey]*sharedBatch
	bytes   int

	previous <-chan struct{}
	appended chan struct{} // is closed when the log has copied the batches
	done     chan struct{}
}

// batchKey is the destination of a message. Messages with the same one may share a batch.
type batchKey struct {
	topic     *topic.Topic
	partition int32 // anyPartition for messages without a key
}

const anyPartition = -1

type sharedBatch struct {
	topic     *topic.Topic
	partition int32
	records   []batch.Record
	bytes     int

	// These are valid when the round is done.
	baseOffset int64
	err        error
	isRefused  bool // no record was appended, but some may be if they go alone
}

// appendShared appends a message in a batch with others, and waits until it is durable. It reports false, and has appended
// nothing, if the message has to go alone.
func (s *Server) appendShared(c *caller, m *outgoing) (offset int64, isAppended bool, err error) {
	size := message.SizeInBatch(m.record)
	if size > maxSharedBatchBytes/4 {
		return 0, false, nil
	}

	r, b, index, isFirst := s.gather(m, size)
	if isFirst {
		s.gatherer.finish(r)
		s.appendRound(r)
	}
	if err := c.await(r.done); err != nil {
		<-r.appended // until then the message takes memory, which has to stay reserved
		return 0, true, err
	}

	m.partition = b.partition
	return b.baseOffset + int64(index), !b.isRefused, b.err
}

// gather adds a message to the current round, and returns its place. If it is the first, the caller must append the round.
func (s *Server) gather(m *outgoing, size int) (r *round, b *sharedBatch, index int, isFirst bool) {
	g := &s.gatherer
	g.mu.Lock()
	defer g.mu.Unlock()

	if isFirst = g.current == nil || g.current.bytes >= maxGatherBytes; isFirst {
		g.current = &round{
			open:     map[batchKey]*sharedBatch{},
			previous: g.lastDone,
			appended: make(chan struct{}),
			done:     make(chan struct{}),
		}
		g.lastDone = g.current.done
	}
	r = g.current

	b = g.batchFor(m, size)
	b.records = append(b.records, m.record)
	b.bytes += size
	r.bytes += size
	return r, b, len(b.records) - 1, isFirst
}

// batchFor returns the batch of the current round that has room for a message, and begins one if there is none. The
// caller holds g.mu.
func (g *gatherer) batchFor(m *outgoing, size int) *sharedBatch {
	r, key := g.current, batchKey{m.topic, m.partition}
	if m.record.Key == nil {
		key.partition = anyPartition
	}
	if b := r.open[key]; b != nil && b.bytes+size <= min(maxSharedBatchBytes, m.topic.Config.MaxMessageBytes) {
		return b
	}

	b := &sharedBatch{topic: m.topic, partition: m.partition, bytes: batch.HeaderSize}
	if key.partition == anyPartition {
		b.partition = g.turns.next(m.topic)
	}
	r.open[key] = b
	r.batches = append(r.batches, b)
	return b
}

// finish lets a round gather until the previous one is done. Afterwards no message joins it.
func (g *gatherer) finish(r *round) {
	if r.previous != nil {
		select {
		case <-r.previous:
		case <-time.After(maxGatherTime):
		}
	}
	runtime.Gosched() // so that the requests which have been read already get in

	g.mu.Lock()
	defer g.mu.Unlock()
	if g.current == r {
		g.current = nil
	}
}

// appendRound appends the batches of a round. It does not wait until they are durable.
func (s *Server) appendRound(r *round) {
	defer close(r.appended)

	pending, appended, err := s.beginRound(r)
	if err != nil {
		r.end(err)
		return
	}
	pending.OnDone(func() { r.end(s.noteResults(appended, pending)) })
}

// end wakes the requests of a round. If err is not nil, all of them fail with it.
func (r *round) end(err error) {
	if err != nil {
		for _, b := range r.batches {
			b.err, b.isRefused = err, false
		}
	}
	close(r.done)
}

// beginRound gives the batches of a round to the store, and returns those that were valid. The error is that of a panic.
func (s *Server) beginRound(r *round) (_ *store.PendingAppend, _ []*sharedBatch, err error) {
	defer s.catchPanic(&err)
	pooled := roundBuffers.Take(r.bytes + len(r.batches)*batch.HeaderSize)
	defer roundBuffers.Give(pooled)

	free := pooled[:cap(pooled)]
	entries, appended := make([]store.Entry, 0, len(r.batches)), make([]*sharedBatch, 0, len(r.batches))
	for _, b := range r.batches {
		encoded, err := encodeBatch(free, b.topic, b.records...)
		if b.isRefused = err != nil; b.isRefused {
			continue
		}

		q, _ := b.topic.Queue(b.partition)
		entries = append(entries, entryOf(q, encoded))
		appended = append(appended, b)
		b.bytes = len(encoded)
		free = free[min(len(encoded), len(free)):]
	}

	return s.Store.Append(store.Durable, entries...), appended, nil
}

// noteResults sets the offset or the error of each batch of an append that is done, and counts those that were stored.
// It returns the error of a panic, which would otherwise end the process: it runs in a goroutine of the store.
func (s *Server) noteResults(batches []*sharedBatch, pending *store.PendingAppend) (panicked error) {
	defer s.catchPanic(&panicked)

	err := pending.Err()
	for i, b := range batches {
		if err != nil {
			b.err = err
			b.isRefused = errors.Is(err, store.ErrTooLarge) // the log's segments are too small for the round
			continue
		}

		result := pending.Results()[i]
		b.baseOffset, b.err = result.BaseOffset, result.Err
		if b.err == nil {
			s.countProduced(b.topic, len(b.records), b.bytes)
		}
	}
	return nil
}
