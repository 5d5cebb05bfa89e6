package broker

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/penstockio/penstock/broker/batch"
	"github.com/penstockio/penstock/broker/commitlog"
	"github.com/penstockio/penstock/broker/internal/queue"
	"github.com/penstockio/penstock/broker/internal/store"
	"github.com/penstockio/penstock/broker/topic"
	"github.com/penstockio/penstock/internal/access"
	"github.com/penstockio/penstock/internal/wait"
)

// accessTopic is the log of the broker's users and rules. It is an ordinary compacted topic, so that workers in other processes
// can follow and change it as they would on Kafka. It is created with the first user.
type accessTopic struct {
	store  *store.Store
	topics *topic.Registry
	access *access.Store

	exists  wait.Signal // is set when the topic may have been created
	reading wait.Mutex
	next    int64 // the offset of the first record that was not applied; under reading
}

const (
	maxAccessBatchBytes = 256 << 10
	maxAccessReadBytes  = 16 << 20 // more than one change can have, so that it is applied as a whole
)

func newAccessTopic(s *store.Store, topics *topic.Registry, a *access.Store) *accessTopic {
	return &accessTopic{store: s, topics: topics, access: a, exists: wait.NewSignal(), reading: wait.NewMutex()}
}

// queue returns the queue of the topic, or false if there is no such topic.
func (t *accessTopic) queue() (queue.ID, bool) {
	if existing := t.topics.Get(t.access.Topic()); existing != nil {
		return existing.Queue(0)
	}
	return 0, false
}

// create creates the topic, unless it exists.
func (t *accessTopic) create(ctx context.Context) (queue.ID, error) {
	if q, exists := t.queue(); exists {
		return q, nil
	}

	spec := topic.Spec{Name: t.access.Topic(), Partitions: 1, Settings: map[string]string{topic.CleanupPolicy: "compact"}}
	result := t.topics.Create(ctx, []topic.Spec{spec}, topic.Apply)[0]
	if result.Err != nil {
		return 0, result.Err
	}
	t.exists.Set()
	q, _ := result.Topic.Queue(0)
	return q, nil
}

// Append implements access.Log.
func (t *accessTopic) Append(ctx context.Context, records []access.Record) error {
	q, err := t.create(ctx)
	if err != nil {
		return err
	}

	var entries []store.Entry
	builder, size := &batch.Builder{}, 0
	for i, r := range records {
		builder.Add(batch.Record{Time: time.Now().UnixMilli(), Key: []byte(r.Key), Value: r.Value})
		if size += len(r.Key) + len(r.Value); size < maxAccessBatchBytes && i < len(records)-1 {
			continue
		}

		b, err := builder.Build()
		if err != nil {
			return err
		}
		entries = append(entries, store.Entry{Kind: commitlog.KindData, Queue: q, Batch: b})
		builder, size = &batch.Builder{}, 0
	}

	pending := t.store.Append(store.Durable, entries...)
	if err := pending.Wait(); err != nil {
		return err
	}
	for _, result := range pending.Results() {
		err = errors.Join(err, result.Err)
	}
	return errors.Join(err, t.catchUp(context.WithoutCancel(ctx)))
}

// catchUp applies all records that are durable.
func (t *accessTopic) catchUp(ctx context.Context) error {
	q, exists := t.queue()
	if !exists {
		return nil
	}
	if err := t.reading.Lock(ctx); err != nil {
		return err
	}
	defer t.reading.Unlock()

	for {
		records, next, err := t.read(ctx, q)
		if err != nil {
			return fmt.Errorf("reading users and ACLs from topic %s at offset %d: %w", t.access.Topic(), t.next, err)
		}
		if next == t.next {
			return nil
		}

		t.next = next
		if len(records) > 0 {
			t.access.Apply(records...)
		}
	}
}

// read returns the next records, and the offset after them.
func (t *accessTopic) read(ctx context.Context, q queue.ID) (records []access.Record, next int64, err error) {
	result, err := t.store.Read(ctx, maxAccessReadBytes, store.Cursor{Queue: q, Offset: t.next, MaxBytes: maxAccessReadBytes})
	if err != nil {
		return nil, 0, err
	}
	defer result.Release()
	part := &result.Parts[0]
	if part.Err != nil {
		return nil, 0, part.Err
	}
	if len(part.Batches) == 0 {
		return nil, part.HighWatermark, ctx.Err() // unless the read was cancelled, compaction has removed the last ones
	}

	for rest := part.Batches; len(rest) > 0 && err == nil; rest = rest[batch.Batch(rest).Size():] {
		b := batch.Batch(rest[:batch.Batch(rest).Size()])
		next = b.LastOffset() + 1
		if b.Control() {
			continue
		}

		err = b.EachRaw(maxAccessReadBytes, func(r batch.Raw) error {
			if b.BaseOffset()+int64(r.Delta) >= t.next {
				records = append(records, access.Record{Key: string(r.Key), Value: bytes.Clone(r.Value)})
			}
			return nil
		})
	}
	return records, next, err
}

// follow applies what others write to the topic, until ctx ends. It gives report the outcome of each attempt.
func (t *accessTopic) follow(ctx context.Context, report func(error)) {
	for ctx.Err() == nil {
		q, exists := t.queue()
		if !exists {
			select {
			case <-t.exists:
			case <-ctx.Done():
			}
			continue
		}

		err := t.awaitRecords(ctx, q)
		if err == nil {
			err = t.catchUp(ctx)
		}
		if ctx.Err() == nil {
			report(err)
		}
		if err != nil {
			wait.Sleep(ctx, time.Second)
		}
	}
}

func (t *accessTopic) awaitRecords(ctx context.Context, q queue.ID) error {
	if err := t.reading.Lock(ctx); err != nil {
		return err
	}
	cursor := store.Cursor{Queue: q, Offset: t.next, MaxBytes: maxAccessReadBytes}
	t.reading.Unlock()

	return t.store.Wait(ctx, 1, cursor)
}
