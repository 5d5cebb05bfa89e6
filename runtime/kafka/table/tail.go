package table

import (
	"cmp"
	"context"
	"encoding/binary"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"golang.org/x/sync/semaphore"

	"github.com/penstockio/penstock/runtime/kafka"
)

// openTransactionPatience is how long Tail waits for open transactions to end by themselves, as most of them do.
const openTransactionPatience = 200 * time.Millisecond

// tailReader reads committed records that come after the beginning of an open transaction. One read serves all
// callers that waited for it to begin.
type tailReader struct {
	clients  *kafka.Clients
	maxBytes int // see Spec.MaxTailBytes

	reading *semaphore.Weighted // held by one read at a time, which alone uses the fields below

	lastRead time.Time // when the last read began
	records  []*kgo.Record
}

func newTailReader(clients *kafka.Clients, maxBytes int) tailReader {
	return tailReader{clients: clients, maxBytes: maxBytes, reading: semaphore.NewWeighted(1)}
}

// Tail returns the committed records that readers of committed records can't see yet, because an open transaction
// began before them. Tombstones are included. They are in the order of their offsets within a partition. Mostly
// there are none. Some of them may have been applied by the time Tail returns.
//
// A process that was stopped in the midst of a transaction leaves it open for up to the transaction's timeout. Until
// then others can't see what was committed after its beginning. A caller that has fenced the writers on which it
// depends has no need to wait for that.
func (t *Table) Tail(ctx context.Context) ([]*kgo.Record, error) {
	ends, err := t.listLastOffsets(ctx)
	if err != nil {
		return nil, fmt.Errorf("reading the end of topic %s: %w", t.topic, err)
	}
	if t.awaitBriefly(ctx, offsetBounds{ends: ends}) {
		return nil, nil
	}

	called := time.Now()
	if err := t.tail.reading.Acquire(ctx, 1); err != nil {
		return nil, fmt.Errorf("reading the end of topic %s: waiting for an earlier read to end: %w", t.topic, err)
	}
	defer t.tail.reading.Release(1)
	if t.tail.lastRead.After(called) {
		return t.tail.records, nil
	}

	began := time.Now()
	records, err := t.readTail(ctx)
	if err != nil {
		return nil, fmt.Errorf("reading topic %s after the beginning of an open transaction: %w", t.topic, err)
	}
	t.tail.lastRead, t.tail.records = began, records
	return records, nil
}

// listLastOffsets returns the offset after the last record of each partition, committed or not.
func (t *Table) listLastOffsets(ctx context.Context) (kadm.ListedOffsets, error) {
	ends, err := t.admin.ListEndOffsets(ctx, t.topic)
	if err == nil {
		err = ends.Error()
	}
	return ends, err
}

// awaitBriefly waits a moment until everything within the bounds has been applied, and reports whether that is so.
func (t *Table) awaitBriefly(ctx context.Context, bounds offsetBounds) bool {
	ctx, cancel := context.WithTimeout(ctx, openTransactionPatience)
	defer cancel()
	return t.awaitApplied(ctx, bounds.areReached) == nil
}

// readTail reads from the last record that was applied to the end of the topic, and returns what has been committed
// there.
func (t *Table) readTail(ctx context.Context) ([]*kgo.Record, error) {
	t.mu.Lock()
	next := maps.Clone(t.next)
	t.mu.Unlock()
	ends, err := t.listLastOffsets(ctx)
	if err != nil {
		return nil, err
	}

	startOffsets := map[int32]kgo.Offset{}
	ends.Each(func(end kadm.ListedOffset) {
		if next[end.Partition] < end.Offset {
			startOffsets[end.Partition] = kgo.NewOffset().At(next[end.Partition])
		}
	})
	if len(startOffsets) == 0 {
		return nil, nil
	}

	client, err := t.tail.clients.Internal("tail-"+t.topic,
		kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{t.topic: startOffsets}),
		kgo.KeepControlRecords(),
		kgo.FetchIsolationLevel(kgo.ReadUncommitted()),
		kgo.FetchMaxWait(10*time.Millisecond),
	)
	if err != nil {
		return nil, err
	}
	defer client.Close()

	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)

	var transactions transactionFilter
	size := 0
	reader := boundedReader{
		client: client,
		log:    t.log,
		bounds: offsetBounds{ends: ends},
		next:   next,
		handle: func(r *kgo.Record) {
			if size += recordSize(r); t.tail.maxBytes > 0 && size > t.tail.maxBytes {
				cancel(fmt.Errorf("more than %d MiB follow it; wait until it has ended", t.tail.maxBytes>>20))
				return
			}
			transactions.add(r)
		},
	}
	if err := reader.read(ctx); err != nil || ctx.Err() != nil {
		return nil, cmp.Or(context.Cause(ctx), err)
	}
	return transactions.committedRecords(), nil
}

// recordSize returns about how much memory a record takes.
func recordSize(r *kgo.Record) int {
	const recordOverhead, headerOverhead = 200, 48

	size := recordOverhead + len(r.Key) + len(r.Value)
	for _, header := range r.Headers {
		size += headerOverhead + len(header.Key) + len(header.Value)
	}
	return size
}

// transactionFilter finds out which of the records that it is given were committed. It keeps the records of a
// transaction until the marker comes that ends it.
type transactionFilter struct {
	open      map[transaction][]*kgo.Record
	committed []*kgo.Record
}

// transaction identifies an open transaction: a producer has at most one in a partition.
type transaction struct {
	partition  int32
	producerID int64
}

func (f *transactionFilter) add(r *kgo.Record) {
	id := transaction{r.Partition, r.ProducerID}
	switch {
	case r.Attrs.IsControl():
		if isCommitMarker(r.Key) {
			f.committed = append(f.committed, f.open[id]...)
		}
		delete(f.open, id)

	case r.Attrs.IsTransactional():
		if f.open == nil {
			f.open = map[transaction][]*kgo.Record{}
		}
		f.open[id] = append(f.open[id], r)

	default:
		f.committed = append(f.committed, r)
	}
}

// isCommitMarker reports whether the key of a control record commits a transaction. The key is a version and
// a type, of 16 bits each; type 1 commits.
func isCommitMarker(key []byte) bool {
	return len(key) >= 4 && binary.BigEndian.Uint16(key[2:]) == 1
}

// committedRecords returns the committed records, sorted by partition and offset.
func (f *transactionFilter) committedRecords() []*kgo.Record {
	slices.SortStableFunc(f.committed, func(a, b *kgo.Record) int {
		return cmp.Or(cmp.Compare(a.Partition, b.Partition), cmp.Compare(a.Offset, b.Offset))
	})
	return f.committed
}
