package rocketmq

import (
	"errors"
	"runtime"
	"slices"
	"sync"
	"time"

	v2 "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"

	"github.com/penstockio/penstock/broker/batch"
	"github.com/penstockio/penstock/broker/buffer"
	"github.com/penstockio/penstock/broker/internal/message"
	"github.com/penstockio/penstock/broker/store"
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

// sender is a request with one message, whose handler has returned.
type sender struct {
	*caller
	message *outgoing
}

// round is the batches of one append. It has a goroutine, and its requests have none.
type round struct {
	batches []*sharedBatch
	open    map[batchKey]*sharedBatch
	bytes   int

	previous <-chan struct{}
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
	senders   []sender
	bytes     int

	// These are valid when the round is done.
	baseOffset int64
	err        error
	isRefused  bool // no record was appended, but some may be if they go alone
}

// sizeInBatch returns an upper bound for the bytes that a record takes in a batch.
func sizeInBatch(r *batch.Record) int {
	const overheadOfRecord, overheadOfHeader = 32, 10

	size := overheadOfRecord + len(r.Key) + len(r.Value)
	for _, h := range r.Headers {
		size += overheadOfHeader + len(h.Key) + len(h.Value)
	}
	return size
}

// canShare reports whether a message may be in a batch with those of other requests.
func canShare(m *outgoing) bool {
	messageType := message.Type(m.Message)
	isParked := messageType == v2.MessageType_DELAY || messageType == v2.MessageType_TRANSACTION
	return !isParked && sizeInBatch(&m.record) <= maxSharedBatchBytes/4
}

// appendShared adds the one message of a request to the current round, which responds to it.
func (s *Server) appendShared(c *caller, m *outgoing) {
	if r, isNew := s.gatherer.add(sender{c, m}); isNew {
		go func() {
			s.gatherer.finish(r)
			s.appendRound(r)
			close(r.done)
			s.respondToRound(r)
		}()
	}
}

// add adds a message to the current round. If that is new, the caller must have it appended.
func (g *gatherer) add(from sender) (r *round, isNew bool) {
	size := sizeInBatch(&from.message.record)
	g.mu.Lock()
	defer g.mu.Unlock()

	if isNew = g.current == nil || g.current.bytes >= maxGatherBytes; isNew {
		g.current = &round{open: map[batchKey]*sharedBatch{}, previous: g.lastDone, done: make(chan struct{})}
		g.lastDone = g.current.done
	}

	b := g.batchFor(from.message, size)
	b.senders = append(b.senders, from)
	b.bytes += size
	g.current.bytes += size
	return g.current, isNew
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

// appendRound appends the batches of a round, and waits until they are durable.
func (s *Server) appendRound(r *round) {
	pooled := roundBuffers.Take(r.bytes + len(r.batches)*batch.HeaderSize)

	free := pooled[:cap(pooled)]
	entries, appended := make([]store.Entry, 0, len(r.batches)), make([]*sharedBatch, 0, len(r.batches))
	var records []batch.Record
	for _, b := range r.batches {
		records = slices.Grow(records[:0], len(b.senders))
		for _, from := range b.senders {
			records = append(records, from.message.record)
		}
		encoded, err := encodeBatch(free, b.topic, records...)
		if b.isRefused = err != nil; b.isRefused {
			continue
		}

		q, _ := b.topic.Queue(b.partition)
		entries = append(entries, entryOf(q, encoded))
		appended = append(appended, b)
		b.bytes = len(encoded)
		free = free[min(len(encoded), len(free)):]
	}

	pending := s.Store.Append(store.Durable, entries...)
	roundBuffers.Give(pooled)
	s.noteResults(appended, pending)
}

// noteResults waits for an append, sets the offset or the error of each batch, and counts those that were stored.
func (s *Server) noteResults(batches []*sharedBatch, pending *store.PendingAppend) {
	err := pending.Wait()
	for i, b := range batches {
		if err != nil {
			b.err = err
			b.isRefused = errors.Is(err, store.ErrTooLarge) // the log's segments are too small for the round
			continue
		}

		result := pending.Results()[i]
		b.baseOffset, b.err = result.BaseOffset, result.Err
		if b.err == nil {
			s.countProduced(b.topic, len(b.senders), b.bytes)
		}
	}
}

// respondToRound responds to the requests of a round that is done.
func (s *Server) respondToRound(r *round) {
	for _, b := range r.batches {
		for i, from := range b.senders {
			switch m := from.message; {
			case b.isRefused:
				go func() { from.reply(s.sendAlone(from.caller, []outgoing{*m})) }()
			case b.err != nil:
				from.reply(nil, b.err)
			default:
				m.partition = b.partition
				entry := m.entryAt(b.baseOffset + int64(i))
				from.reply(from.noteSent([]outgoing{*m}, []*v2.SendResultEntry{entry}), nil)
			}
		}
	}
}

// reply ends the request with a response, or else with the status of an error.
func (from sender) reply(resp *v2.SendMessageResponse, err error) {
	if err != nil {
		resp = &v2.SendMessageResponse{Status: from.server.statusOf(err)}
	}
	from.server.metrics.countSend(resp.Status.Code)
	from.memory.release()

	buffer := responseBuffers.Get().(*responseBuffer)
	defer responseBuffers.Put(buffer)
	data, _ := buffer.encode(resp) // it fails only for a text that is not UTF-8, and those of requests are checked
	from.stream.Reply(data)
}
