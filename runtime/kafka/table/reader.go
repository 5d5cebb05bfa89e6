package table

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/penstockio/penstock/internal/wait"
	"github.com/penstockio/penstock/runtime/kafka"
)

// Waits after a failed attempt to read the topic.
const (
	firstRetryWait = 100 * time.Millisecond
	maxRetryWait   = 10 * time.Second
)

// load applies everything that the topic holds now, and returns the offset at which each partition is to be read on.
//
// It has a client of its own whose fetches return at once: a fetch that waits for new records in one
// partition would hold back the others, of which there may still be much to read.
func load(ctx context.Context, clients *kafka.Clients, spec Spec, log *slog.Logger) (next map[int32]int64, err error) {
	topic := spec.Topic.Name
	client, err := clients.Internal("load-"+topic,
		kgo.ConsumeTopics(topic),
		kgo.ConsumeStartOffset(kgo.NewOffset().AtStart()),
		kgo.KeepControlRecords(),
		kgo.FetchIsolationLevel(kgo.ReadCommitted()),
		kgo.FetchMaxWait(10*time.Millisecond),
	)
	if err != nil {
		return nil, err
	}
	defer client.Close()

	var bounds offsetBounds
	err = retryWhileUnknown(ctx, func() (err error) {
		bounds, err = listBounds(ctx, kadm.NewClient(client), topic)
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("reading topic %s: %w", topic, err)
	}

	next = map[int32]int64{}
	bounds.starts.Each(func(start kadm.ListedOffset) { next[start.Partition] = start.Offset })
	reader := boundedReader{client: client, log: log, bounds: bounds, next: next, handle: func(r *kgo.Record) {
		if !r.Attrs.IsControl() {
			spec.Apply(r)
		}
	}}
	if err := reader.read(ctx); err != nil {
		return nil, fmt.Errorf("reading topic %s to its end: %w", topic, err)
	}
	return next, nil
}

// read applies new records until ctx ends.
func (t *Table) read(ctx context.Context) {
	defer close(t.done)

	backoff := wait.Backoff{First: firstRetryWait, Max: maxRetryWait}
	for {
		fetches := kafka.Poll(ctx, t.client, 0)
		if ctx.Err() != nil || fetches.IsClientClosed() {
			return
		}

		skipped, err := skipLargeBatches(t.client, fetches, t.log)
		next := t.applyAll(fetches)
		for partition, offset := range skipped {
			next[partition] = max(next[partition], offset)
		}
		t.advance(next)

		if err != nil {
			t.setProblem(err)
			if !wait.Sleep(ctx, backoff.Next()) {
				return
			}
			continue
		}
		if len(next) > 0 {
			t.setProblem(nil)
			backoff.Reset()
		}
	}
}

// applyAll applies the records of a poll. It returns the next offset of each partition that had some.
func (t *Table) applyAll(fetches kgo.Fetches) map[int32]int64 {
	next := map[int32]int64{}
	fetches.EachRecord(func(r *kgo.Record) {
		if !r.Attrs.IsControl() {
			t.apply(r)
		}
		next[r.Partition] = r.Offset + 1
	})
	return next
}

// advance notes new next offsets and wakes everybody who waits for them.
func (t *Table) advance(next map[int32]int64) {
	if len(next) == 0 {
		return
	}

	t.mu.Lock()
	defer t.mu.Unlock()
	maps.Copy(t.next, next)
	close(t.advanced)
	t.advanced = make(chan struct{})
}

// Problem returns why reading the topic failed, or nil if records have been read since.
func (t *Table) Problem() error {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.problem
}

// setProblem notes why the topic can't be read, or nil, and logs it when that has changed.
func (t *Table) setProblem(err error) {
	switch {
	case kafka.IsTopicRecreated(err):
		err = fmt.Errorf("the internal topic %s was deleted, or created again, while the worker used it. "+
			"The worker goes on with what it knows, but can't write there. "+
			"Restore the topic if you can, then restart all workers: they begin with what it holds then", t.topic)
	case err != nil:
		err = fmt.Errorf("reading the internal topic %s: %w", t.topic, err)
	}

	t.mu.Lock()
	before := t.problem
	t.problem = err
	t.mu.Unlock()

	switch {
	case err == nil && before != nil:
		t.log.Info("the internal topic is read again")
	case err != nil && (before == nil || before.Error() != err.Error()):
		t.log.Warn("an internal topic can't be read, trying again", "error", err)
	}
}

// offsetBounds are the first offset of each partition and the offset after its last record.
type offsetBounds struct {
	starts, ends kadm.ListedOffsets
}

// listBounds returns the bounds of what readers of committed records see of a topic now.
func listBounds(ctx context.Context, admin *kadm.Client, topic string) (offsetBounds, error) {
	ends, err := admin.ListCommittedOffsets(ctx, topic)
	if err == nil {
		err = ends.Error()
	}
	if err != nil {
		return offsetBounds{}, err
	}

	starts, err := admin.ListStartOffsets(ctx, topic)
	if err == nil {
		err = starts.Error()
	}
	return offsetBounds{starts: starts, ends: ends}, err
}

// areReached reports whether somebody who reads on at these offsets has read everything within the bounds.
func (b offsetBounds) areReached(next map[int32]int64) bool {
	reached := true
	b.ends.Each(func(end kadm.ListedOffset) {
		start, ok := b.starts.Lookup(end.Topic, end.Partition)
		isEmpty := ok && start.Offset >= end.Offset
		if !isEmpty && next[end.Partition] < end.Offset {
			reached = false
		}
	})
	return reached
}

// boundedReader reads a topic up to an end that is known from the start.
type boundedReader struct {
	client *kgo.Client
	log    *slog.Logger
	bounds offsetBounds
	next   map[int32]int64   // the offset at which each partition is read on
	handle func(*kgo.Record) // called with every record, also with control records
}

// read returns when everything within the bounds has been handled.
func (r *boundedReader) read(ctx context.Context) error {
	for !r.bounds.areReached(r.next) {
		fetches := kafka.Poll(ctx, r.client, 0)
		if err := ctx.Err(); err != nil {
			return err
		}

		skipped, err := skipLargeBatches(r.client, fetches, r.log)
		if err != nil && !kafka.IsTransient(err) {
			return err
		}
		if err != nil && !wait.Sleep(ctx, firstRetryWait) {
			return err
		}

		fetches.EachRecord(func(record *kgo.Record) {
			r.handle(record)
			r.next[record.Partition] = record.Offset + 1
		})
		for partition, offset := range skipped {
			r.next[partition] = max(r.next[partition], offset)
		}
	}
	return nil
}

// skipLargeBatches moves the client past batches that unpack to more bytes, records or headers than it
// accepts. No worker writes such a batch, and the client would never read on by itself. It returns the offset
// after the skipped batch for each partition that had one, and the first other error of the poll.
func skipLargeBatches(client *kgo.Client, fetches kgo.Fetches, log *slog.Logger) (skipped map[int32]int64, err error) {
	skipped = map[int32]int64{}
	fetches.EachError(func(topic string, partition int32, fetchErr error) {
		var large *kgo.ErrDecompressTooLarge
		switch {
		case errors.As(fetchErr, &large):
			log.Error("skipping a batch that unpacks to more bytes, records or headers than a worker accepts; no worker wrote it",
				"topic", topic, "partition", partition,
				"offset", large.Offset, "next", large.NextOffset, "limit", kafka.MaxDecompressed)
			next := kgo.EpochOffset{Epoch: large.Epoch, Offset: large.NextOffset}
			client.SetOffsets(map[string]map[int32]kgo.EpochOffset{topic: {partition: next}})
			skipped[partition] = large.NextOffset

		case err == nil && !errors.Is(fetchErr, context.Canceled):
			err = fmt.Errorf("partition %d: %w", partition, fetchErr)
		}
	})
	return skipped, err
}
