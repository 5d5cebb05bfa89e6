package table

import (
	"context"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"golang.org/x/sync/semaphore"

	"github.com/penstockio/penstock/runtime/kafka"
)

// Spec describes a table.
type Spec struct {
	// Topic is created as described if it does not exist. Its cleanup policy is always compact.
	Topic kafka.TopicSpec

	// ExactPartitions makes Open refuse an existing topic whose number of partitions is not Topic.Partitions.
	ExactPartitions bool

	// Apply is called with every record, also with tombstones. It must not change the record.
	Apply func(*kgo.Record)

	// MaxTailBytes limits what [Table.Tail] reads. With 0 there is no limit.
	MaxTailBytes int
}

// Table is an open table. It is safe for concurrent use.
type Table struct {
	topic   string
	brokers []string // bootstrap.servers, for errors
	client  *kgo.Client
	admin   *kadm.Client
	log     *slog.Logger
	apply   func(*kgo.Record)
	tail    tailReader

	// writing is held by one write at a time, so that a context which ends cuts off the records of its own call only.
	writing *semaphore.Weighted

	mu       sync.Mutex
	next     map[int32]int64 // for each partition, the offset after the last record that was applied
	advanced chan struct{}   // closed and replaced when next changes
	problem  error           // see Problem

	stopReading context.CancelFunc
	done        chan struct{} // closed when the reading goroutine has ended
}

// Open opens a table and applies everything that its topic holds. If the cluster can't be reached, it tries again for
// as long as its clients do, and then returns an error.
func Open(ctx context.Context, clients *kafka.Clients, spec Spec, log *slog.Logger) (*Table, error) {
	if err := prepareTopic(ctx, clients, spec, log); err != nil {
		return nil, err
	}
	next, err := load(ctx, clients, spec, log)
	if err != nil {
		return nil, err
	}

	topic := spec.Topic.Name
	startOffsets := map[int32]kgo.Offset{}
	for partition, offset := range next {
		startOffsets[partition] = kgo.NewOffset().At(offset)
	}
	client, err := clients.Internal("table-"+topic,
		kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{topic: startOffsets}),
		kgo.KeepControlRecords(),
		kgo.FetchIsolationLevel(kgo.ReadCommitted()),
		kgo.FetchMaxWait(5*time.Second),
		kgo.AllowIdempotentProduceCancellation(), // a write ends with its context, even if its records may have been sent
	)
	if err != nil {
		return nil, err
	}

	readCtx, stopReading := context.WithCancel(context.Background())
	t := &Table{
		topic:       topic,
		brokers:     clients.Bootstrap(),
		client:      client,
		admin:       kadm.NewClient(client),
		log:         log.With("topic", topic),
		apply:       spec.Apply,
		tail:        newTailReader(clients, spec.MaxTailBytes),
		writing:     semaphore.NewWeighted(1),
		next:        next,
		advanced:    make(chan struct{}),
		stopReading: stopReading,
		done:        make(chan struct{}),
	}
	go t.read(readCtx)

	if err := t.ReadToEnd(ctx); err != nil {
		t.Close()
		return nil, err
	}
	return t, nil
}

// Close stops reading the topic. No record is applied after it has returned.
func (t *Table) Close() {
	t.stopReading()
	t.client.Close()
	<-t.done
}

// Topic returns the name of the table's topic.
func (t *Table) Topic() string { return t.topic }

// NextOffset returns the offset after the last record of a partition that was applied.
func (t *Table) NextOffset(partition int32) int64 {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.next[partition]
}

// ReadToEnd waits until every record has been applied that readers of committed records can see now. Records that come
// after the beginning of an open transaction are not among them; see Tail.
func (t *Table) ReadToEnd(ctx context.Context) error {
	bounds, err := listBounds(ctx, t.admin, t.topic)
	if err != nil {
		return fmt.Errorf("reading topic %s to its end: %w", t.topic, err)
	}
	return t.awaitApplied(ctx, bounds.areReached)
}

// awaitApplied waits until isEnough reports that enough has been applied. It is called with the next offset
// of each partition.
func (t *Table) awaitApplied(ctx context.Context, isEnough func(next map[int32]int64) bool) error {
	for {
		t.mu.Lock()
		reached, advanced := isEnough(t.next), t.advanced
		t.mu.Unlock()
		if reached {
			return nil
		}

		select {
		case <-advanced:
		case <-t.done:
			return fmt.Errorf("reading topic %s to its end: the table is closed", t.topic)
		case <-ctx.Done():
			return fmt.Errorf("reading topic %s to its end: %w", t.topic, context.Cause(ctx))
		}
	}
}
