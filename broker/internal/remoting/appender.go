package remoting

import (
	"errors"
	"sync"
	"time"

	"github.com/penstockio/penstock/broker/batch"
	"github.com/penstockio/penstock/broker/commitlog"
	"github.com/penstockio/penstock/broker/internal/buffer"
	"github.com/penstockio/penstock/broker/internal/message"
	"github.com/penstockio/penstock/broker/internal/queue"
	"github.com/penstockio/penstock/broker/internal/store"
	"github.com/penstockio/penstock/broker/topic"
)

const (
	// A pull reads whole batches, so those that several sends share are small.
	maxSharedBatchBytes = 32 << 10

	// maxRoundBytes is the size at which an append takes no further send.
	maxRoundBytes = 1 << 20
)

// roundBuffers hold the batches of an append until the log has copied them.
var roundBuffers = buffer.NewPool(4 * maxRoundBytes)

// appender appends the sends of one connection in their order. It is safe for concurrent use.
//
// A client sends a request for each message, but most work of the log, the indexes and consumers is for a batch. So the
// sends that arrive while one append is made durable share the next append, and those for one queue share a batch. A
// send that comes alone does not wait.
type appender struct {
	mu        sync.Mutex
	waiting   []*outgoing
	isRunning bool
}

// add queues a send and returns at once. The appender responds to the client when the messages are durable.
func (a *appender) add(o *outgoing) {
	a.mu.Lock()
	defer a.mu.Unlock()

	a.waiting = append(a.waiting, o)
	if !a.isRunning {
		a.isRunning = true
		go a.run(o.server)
	}
}

func (a *appender) run(s *Server) {
	for {
		a.mu.Lock()
		sends := a.waiting
		a.waiting, a.isRunning = nil, len(sends) > 0
		a.mu.Unlock()
		if len(sends) == 0 {
			return
		}

		s.appendAll(sends)
	}
}

// appendAll appends sends and answers them. A panic ends these sends, and not the broker.
func (s *Server) appendAll(sends []*outgoing) {
	defer func() {
		if cause := recover(); cause != nil {
			err := s.notePanic(cause)
			for _, o := range sends {
				o.fail(err)
			}
		}
	}()

	for rest := sends; len(rest) > 0; {
		batches, count := planRound(rest)
		if !s.appendRound(batches) { // each send has to learn whether it is the cause
			for i := range count {
				alone, _ := planRound(rest[i : i+1])
				s.appendRound(alone)
			}
		}
		rest = rest[count:]
	}
}

// sharedBatch is the sends that go into one record batch.
type sharedBatch struct {
	to      partition
	sends   []*outgoing
	records []batch.Record
	bytes   int // at most
}

// planRound returns the batches for the first sends, and how many sends these have.
func planRound(sends []*outgoing) (batches []*sharedBatch, count int) {
	open, total := map[queue.ID]*sharedBatch{}, 0
	for _, o := range sends {
		size := message.SizeInBatch(o.records...)
		if total += size; count > 0 && total > maxRoundBytes {
			break
		}

		b := open[o.to.queue]
		if b == nil || b.bytes+size > min(maxSharedBatchBytes, o.to.topic.Config.MaxMessageBytes) {
			b = &sharedBatch{to: o.to, bytes: batch.HeaderSize}
			batches, open[o.to.queue] = append(batches, b), b
		}
		b.sends, b.records = append(b.sends, o), append(b.records, o.records...)
		b.bytes += size
		count++
	}
	return batches, count
}

// appendRound appends batches, waits until they are durable, and answers their sends. It returns false, and has done
// nothing, if several sends were refused together.
func (s *Server) appendRound(batches []*sharedBatch) bool {
	pending, err := s.beginRound(batches)
	if err == nil {
		err = pending.Wait()
	}

	isShared := len(batches) > 1 || len(batches[0].sends) > 1
	if isShared && (pending == nil || errors.Is(err, store.ErrTooLarge)) {
		return false
	}
	for i, b := range batches {
		result := store.AppendResult{Err: err}
		if err == nil {
			result = pending.Results()[i]
		}
		s.answer(b, result)
	}
	return true
}

// beginRound encodes batches and starts one append for all of them. If one is not valid, it appends none.
func (s *Server) beginRound(batches []*sharedBatch) (*store.PendingAppend, error) {
	size := 0
	for _, b := range batches {
		size += b.bytes
	}
	pooled := roundBuffers.Take(size)
	defer roundBuffers.Give(pooled)

	free, entries := pooled[:cap(pooled)], make([]store.Entry, len(batches))
	for i, b := range batches {
		encoded, err := encodeBatch(free, b.to.topic, b.records)
		if err != nil {
			return nil, err
		}
		entries[i] = store.Entry{Kind: commitlog.KindData, Queue: b.to.queue, Batch: encoded, GetsAppendTime: true}
		free, b.bytes = free[min(len(encoded), len(free)):], len(encoded)
	}
	return s.Store.Append(store.Durable, entries...), nil
}

// encodeBatch returns the batch of records for a topic, with the checks of Kafka's Produce. The buffer may be nil.
func encodeBatch(buffer []byte, t *topic.Topic, records []batch.Record) (batch.Batch, error) {
	rules := batch.Rules{MaxBytes: t.Config.MaxMessageBytes, AppendTime: true, Compacted: t.Config.Compact}
	return batch.Check(batch.Encode(buffer, time.Now().UnixMilli(), records...), rules)
}

func (s *Server) answer(b *sharedBatch, result store.AppendResult) {
	if result.Err != nil {
		for _, o := range b.sends {
			o.fail(result.Err)
		}
		return
	}

	s.Meter.CountProduced(b.to.topic.Name, len(b.records), b.bytes)
	if b.to.topic.Config.IsTransit() {
		s.Transit.NoteAppended(b.bytes)
	}
	offset := result.BaseOffset
	for _, o := range b.sends {
		o.write.Records = len(o.records)
		o.acknowledge(offset)
		offset += int64(len(o.records))
	}
}
