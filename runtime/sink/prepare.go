package sink

import (
	"bytes"
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"

	"github.com/twmb/franz-go/pkg/kgo"

	connectapi "github.com/penstockio/penstock/connect-api"
)

// Some records need slow work before the plugin can have them, such as a request to an embedding model. If fetchLoop waited for that,
// all other partitions would wait too. So it holds such a record back, together with all later ones of its partition, and a goroutine
// for that partition has them prepared. A held record does not count as read, so its offset is never committed. A partition is not
// fetched while many of its records are held.

const (
	maxHeldBytes      = 32 << 20 // above it, no partition with held records is fetched
	maxPartitionBytes = 4 << 20
	heldRecordBytes   = 200 // besides its value
)

// Preparer changes the values of records before the plugin gets them. It must be safe for concurrent use.
type Preparer interface {
	// Needs reports whether a value has to be prepared. It is called for each record.
	Needs(value []byte) bool

	// Prepare returns the new values for the first one or more of some successive records of a topic. Not all of them may need it.
	// It may wait until ctx ends. Any other error fails the task. ctx also ends when the new values are passed on or dropped.
	Prepare(ctx context.Context, topic string, values [][]byte) ([][]byte, error)

	// Conditions returns what the task's status should show.
	Conditions() []connectapi.Condition
}

// heldRecords are those of all partitions.
type heldRecords struct {
	// sending is held while records go to the plugin. The client only keeps rebalances away after a poll that has returned records.
	sending sync.Mutex

	mu        sync.Mutex
	queues    map[connectapi.TopicPartition]*heldQueue
	bytes     int
	interrupt context.CancelFunc // of the poll that is under way, if any
}

// heldQueue has the held records of a partition. Its first ones are either being prepared, or wait for fetchLoop.
type heldQueue struct {
	records  []*kgo.Record
	bytes    int
	isPaused bool
	cancel   context.CancelFunc // of the preparation

	prepared [][]byte // the values of the first records
	err      error
}

func (q *heldQueue) isPrepared() bool { return q.prepared != nil || q.err != nil }

// hold takes the records of a partition that have to wait, and returns the others.
func (t *Task) hold(ctx context.Context, p kgo.FetchTopicPartition) kgo.FetchTopicPartition {
	if t.cfg.Preparer == nil || len(p.Records) == 0 {
		return p
	}

	h, tp := &t.held, connectapi.TopicPartition{Topic: p.Topic, Partition: p.Partition}
	h.mu.Lock()
	defer h.mu.Unlock()

	q, first := h.queues[tp], 0
	if q == nil {
		if first = slices.IndexFunc(p.Records, func(r *kgo.Record) bool { return t.cfg.Preparer.Needs(r.Value) }); first < 0 {
			return p
		}
		if h.queues == nil {
			h.queues = map[connectapi.TopicPartition]*heldQueue{}
		}
		q, tp.Topic = &heldQueue{}, strings.Clone(tp.Topic)
		h.queues[tp] = q
		defer t.prepare(ctx, tp, q)
	}

	for _, r := range p.Records[first:] {
		q.records = append(q.records, cloneRecord(r))
		q.bytes, h.bytes = q.bytes+heldSize(r), h.bytes+heldSize(r)
		r.Recycle()
	}
	if q.bytes > maxPartitionBytes || h.bytes > maxHeldBytes {
		t.setFetchPaused(tp, q, true)
	}

	p.Records = p.Records[:first]
	return p
}

func heldSize(r *kgo.Record) int { return heldRecordBytes + len(r.Value) }

// cloneRecord returns a record that does not keep the memory of its fetch.
func cloneRecord(r *kgo.Record) *kgo.Record {
	clone := *r
	clone.Context, clone.Topic = context.Background(), strings.Clone(r.Topic)
	clone.Key, clone.Value, clone.Headers = bytes.Clone(r.Key), bytes.Clone(r.Value), nil
	for _, h := range r.Headers {
		clone.Headers = append(clone.Headers, kgo.RecordHeader{Key: strings.Clone(h.Key), Value: bytes.Clone(h.Value)})
	}
	return &clone
}

func (t *Task) setFetchPaused(tp connectapi.TopicPartition, q *heldQueue, isPaused bool) {
	if q.isPaused == isPaused {
		return
	}

	partitions := map[string][]int32{tp.Topic: {tp.Partition}}
	if q.isPaused = isPaused; isPaused {
		t.client.PauseFetchPartitions(partitions)
	} else {
		t.client.ResumeFetchPartitions(partitions)
	}
}

// prepare begins to prepare the first records of a queue. The caller holds the lock.
func (t *Task) prepare(ctx context.Context, tp connectapi.TopicPartition, q *heldQueue) {
	values := make([][]byte, len(q.records))
	for i, r := range q.records {
		values[i] = r.Value
	}

	ctx, cancel := context.WithCancel(ctx)
	q.cancel = cancel
	go func() {
		prepared, err := t.cfg.Preparer.Prepare(ctx, tp.Topic, values)

		h := &t.held
		h.mu.Lock()
		defer h.mu.Unlock()
		if ctx.Err() == nil {
			q.prepared, q.err = prepared, err
			h.interrupt()
		}
	}()
}

// interruptWhenPrepared has a poll interrupted as soon as there are prepared records.
func (h *heldRecords) interruptWhenPrepared(interrupt context.CancelFunc) {
	h.mu.Lock()
	defer h.mu.Unlock()

	h.interrupt = interrupt
	for _, q := range h.queues {
		if q.isPrepared() {
			interrupt()
		}
	}
}

// addPrepared adds the records that have been prepared to the batch.
func (t *Task) addPrepared(ctx context.Context, batch *outgoingBatch) error {
	partitions, err := t.takePrepared(ctx)
	for i := 0; i < len(partitions) && err == nil; i++ {
		err = t.addRecords(ctx, batch, partitions[i])
	}
	return err
}

// takePrepared removes the prepared records from their queues, and begins to prepare the next ones.
func (t *Task) takePrepared(ctx context.Context) (taken []kgo.FetchTopicPartition, _ error) {
	h := &t.held
	h.mu.Lock()
	defer h.mu.Unlock()

	for tp, q := range h.queues {
		if q.err != nil {
			return nil, fmt.Errorf("preparing the records of topic %s: %w", tp.Topic, q.err)
		}
		if !q.isPrepared() {
			continue
		}

		q.cancel()
		records := slices.Clone(q.records[:len(q.prepared)])
		for i, r := range records {
			q.bytes, h.bytes = q.bytes-heldSize(r), h.bytes-heldSize(r)
			r.Value = q.prepared[i]
		}
		q.records, q.prepared = slices.Delete(q.records, 0, len(records)), nil
		partition := kgo.FetchPartition{Partition: tp.Partition, Records: records}
		taken = append(taken, kgo.FetchTopicPartition{Topic: tp.Topic, FetchPartition: partition})

		if len(q.records) == 0 || q.bytes < maxPartitionBytes && h.bytes < maxHeldBytes {
			t.setFetchPaused(tp, q, false)
		}
		if len(q.records) == 0 {
			delete(h.queues, tp)
		} else {
			t.prepare(ctx, tp, q)
		}
	}
	return taken, nil
}

// dropHeldOf forgets the held records of partitions that the task is losing.
func (t *Task) dropHeldOf(partitions map[string][]int32) {
	t.dropHeld(func(tp connectapi.TopicPartition) bool { return slices.Contains(partitions[tp.Topic], tp.Partition) })
}

// dropHeld forgets the held records of some partitions. None of them goes to the plugin after it has returned.
func (t *Task) dropHeld(matches func(connectapi.TopicPartition) bool) {
	if t.cfg.Preparer == nil {
		return
	}

	h := &t.held
	h.sending.Lock()
	defer h.sending.Unlock()
	h.mu.Lock()
	defer h.mu.Unlock()

	for tp, q := range h.queues {
		if matches(tp) {
			q.cancel()
			t.setFetchPaused(tp, q, false)
			h.bytes -= q.bytes
			delete(h.queues, tp)
		}
	}
}
