package txn

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/twmb/franz-go/pkg/kerr"
	"go.uber.org/goleak"

	"github.com/penstockio/penstock/broker/batch"
	"github.com/penstockio/penstock/broker/commitlog"
	"github.com/penstockio/penstock/broker/datadir"
	"github.com/penstockio/penstock/broker/disk"
	"github.com/penstockio/penstock/broker/internal/group"
	"github.com/penstockio/penstock/broker/internal/queue"
	"github.com/penstockio/penstock/broker/internal/store"
	"github.com/penstockio/penstock/broker/topic"
	"github.com/penstockio/penstock/internal/test/testenv"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// testBroker is a store with the coordinators of groups and transactions.
type testBroker struct {
	store   *store.Store
	groups  *group.Coordinator
	txns    *Coordinator
	metrics *prometheus.Registry
}

// testDisk is what is left of a testBroker when it is closed. It is in memory.
type testDisk struct {
	log   *disk.Mem
	index vfs.FS
}

func newTestDisk() testDisk { return testDisk{disk.NewMem(), vfs.NewMem()} }

// withoutIndex returns the same disk without the index, which has to be built again from the log.
func (d testDisk) withoutIndex() testDisk { return testDisk{d.log, vfs.NewMem()} }

// testTopic has all partitions of the tests. The queue of partition 1 is queue 1, and so on.
var testTopic = topic.ID{1}

func partition(q queue.ID) Partition { return Partition{testTopic, int32(q), q} }

func partitions(queues ...queue.ID) []Partition {
	all := make([]Partition, len(queues))
	for i, q := range queues {
		all[i] = partition(q)
	}
	return all
}

func start(d testDisk, cfg Config) (*testBroker, error) {
	log := slog.New(slog.NewTextHandler(io.Discard, nil))
	st, err := store.Open("/data", store.Options{Directory: datadir.Options{
		SegmentBytes:    1 << 20,
		MaxMessageBytes: 256 << 10,
		TailBytes:       1 << 20,
		MemTableBytes:   1 << 20,
		CacheBytes:      1 << 20,
		ZeroFillAfter:   -1,
		Disk:            d.log,
		IndexFS:         d.index,
	}}, log, nil)
	if err != nil {
		return nil, err
	}

	b := &testBroker{store: st, metrics: prometheus.NewRegistry()}
	b.groups = group.New(st, group.Config{}, log, nil)
	if cfg.MaxTimeoutMs == 0 {
		cfg.MaxTimeoutMs = 900_000
	}
	b.txns = New(st, b.groups, cfg, log, b.metrics)
	if err := st.Start(context.Background()); err != nil {
		return nil, err
	}
	b.groups.Start(func(topic.ID) (string, bool) { return "t", true })
	b.txns.Start()
	return b, nil
}

func (b *testBroker) close() error {
	b.txns.Close()
	b.groups.Close()
	return b.store.Close(context.Background())
}

// mustStart starts a broker and makes queues. The caller closes it with mustClose.
func mustStart(t testing.TB, d testDisk, cfg Config, queues ...queue.ID) *testBroker {
	t.Helper()
	b, err := start(d, cfg)
	if err != nil {
		t.Fatal(err)
	}
	if len(queues) > 0 {
		if err := b.store.OpenQueues(store.Policy{RetentionMs: -1, RetentionBytes: -1}, queues...); err != nil {
			t.Fatal(err)
		}
	}
	return b
}

func (b *testBroker) mustClose(t testing.TB) {
	t.Helper()
	if err := b.close(); err != nil {
		t.Fatal(err)
	}
}

// newcomer is a producer that asks for its first producer id.
func newcomer(transactionalID string) Producer {
	return Producer{TransactionalID: transactionalID, ProducerID: -1, Epoch: -1}
}

func (b *testBroker) initProducer(p Producer, timeoutMs int32) (Producer, error) {
	return b.txns.InitProducerID(context.Background(), p, timeoutMs)
}

// mustInitProducer asks again while the coordinator is aborting a transaction that has timed out, as clients do.
func (b *testBroker) mustInitProducer(t testing.TB, p Producer, timeoutMs int32) (holder Producer) {
	t.Helper()
	var err error
	testenv.Eventually(t, time.Minute, "no other change is under way", func() bool {
		holder, err = b.initProducer(p, timeoutMs)
		return !errors.Is(err, kerr.ConcurrentTransactions)
	})
	if err != nil {
		t.Fatalf("becoming the holder of %q: %v", p.TransactionalID, err)
	}
	return holder
}

// produce appends a record of a transaction, and returns its offset.
func (b *testBroker) produce(q queue.ID, p Producer, sequence int32, value string) (int64, error) {
	builder := batch.Builder{Transactional: true}
	builder.Producer(p.ProducerID, p.Epoch, sequence)
	return b.appendRecord(q, &builder, value)
}

// produceIdempotent appends a record that belongs to no transaction, though its producer may have one.
func (b *testBroker) produceIdempotent(q queue.ID, p Producer, sequence int32, value string) (int64, error) {
	builder := batch.Builder{}
	builder.Producer(p.ProducerID, p.Epoch, sequence)
	return b.appendRecord(q, &builder, value)
}

// producePlain appends a record without a producer id.
func (b *testBroker) producePlain(q queue.ID, value string) (int64, error) {
	return b.appendRecord(q, &batch.Builder{}, value)
}

func (b *testBroker) appendRecord(q queue.ID, builder *batch.Builder, value string) (int64, error) {
	built, err := builder.Add(batch.Record{Time: 1, Value: []byte(value)}).Build()
	if err != nil {
		return -1, err
	}
	pending := b.store.Append(store.Durable, store.Entry{Kind: commitlog.KindData, Queue: q, Batch: built})
	if err := pending.Wait(); err != nil {
		return -1, err
	}
	result := pending.Results()[0]
	return result.BaseOffset, result.Err
}

// finish calls what a method of the coordinator returned, unless that failed.
func finish(waitDone func() error, err error) error {
	if err != nil {
		return err
	}
	return waitDone()
}

func (b *testBroker) addPartitions(p Producer, queues ...queue.ID) error {
	return finish(b.txns.AddPartitions(p, "", partitions(queues...)))
}

func (b *testBroker) addGroup(p Producer, groupID string) error {
	return finish(b.txns.AddGroup(p, groupID))
}

func (b *testBroker) commitTransaction(p Producer) error {
	return finish(b.txns.EndTransaction(p, true))
}

func (b *testBroker) abortTransaction(p Producer) error {
	return finish(b.txns.EndTransaction(p, false))
}

// commitOffset commits an offset of a group with the producer's transaction.
func (b *testBroker) commitOffset(p Producer, groupID string, q queue.ID, offset int64) error {
	return finish(b.txns.CommitOffsets(p, group.CommitRequest{
		Group:      groupID,
		Generation: -1,
		Offsets: []group.PartitionOffset{{
			Topic:             testTopic,
			Partition:         int32(q),
			OffsetAndMetadata: group.OffsetAndMetadata{Offset: offset, LeaderEpoch: -1},
		}},
	}))
}

// committedOffset returns the offset that a group has committed, -1 if there is none.
func (b *testBroker) committedOffset(groupID string, q queue.ID) int64 {
	if o, exists := b.groups.FetchOffset(groupID, testTopic, int32(q)); exists {
		return o.Offset
	}
	return -1
}

// readCommitted returns what a consumer with isolation.level=read_committed reads from a queue: the offset of
// each record, "=" and its value.
func (b *testBroker) readCommitted(t testing.TB, q queue.ID) []string {
	t.Helper()
	records := []string{}
	for next := int64(0); ; {
		cursor := store.Cursor{Queue: q, Offset: next, MaxBytes: 1 << 20, ReadCommitted: true}
		result, err := b.store.Read(context.Background(), 1<<20, cursor)
		if err != nil {
			t.Fatal(err)
		}
		part := result.Parts[0]
		if part.Err != nil {
			t.Fatal(part.Err)
		}
		if len(part.Batches) == 0 {
			result.Release()
			return records
		}

		read, lastOffset := withoutAborted(t, &part)
		records = append(records, read...)
		next = lastOffset + 1
		result.Release()
	}
}

// withoutAborted returns the records of batches without those of aborted transactions, as a consumer does it.
func withoutAborted(t testing.TB, part *store.Part) (records []string, lastOffset int64) {
	t.Helper()
	isAborting := map[int64]bool{} // by producer id
	upcoming := part.Aborted
	for rest := part.Batches; len(rest) > 0; {
		b := batch.Batch(rest[:batch.Batch(rest).Size()])
		rest, lastOffset = rest[len(b):], b.LastOffset()
		for len(upcoming) > 0 && upcoming[0].FirstOffset <= b.LastOffset() {
			isAborting[upcoming[0].ProducerID] = true
			upcoming = upcoming[1:]
		}

		if b.Control() {
			delete(isAborting, b.ProducerID())
			continue
		}
		if b.Transactional() && isAborting[b.ProducerID()] {
			continue
		}
		decoded, err := b.Records(1 << 20)
		if err != nil {
			t.Fatal(err)
		}
		for i, r := range decoded {
			records = append(records, fmt.Sprintf("%d=%s", b.BaseOffset()+int64(i), r.Value))
		}
	}
	return records, lastOffset
}

func (b *testBroker) bounds(t testing.TB, q queue.ID) store.Bounds {
	t.Helper()
	bounds, err := b.store.Bounds(q)
	if err != nil {
		t.Fatal(err)
	}
	return bounds
}

// checkNoOpenTransaction fails the test if readers of committed records wait for the end of a transaction in a queue.
func (b *testBroker) checkNoOpenTransaction(t testing.TB, q queue.ID) {
	t.Helper()
	if bounds := b.bounds(t, q); bounds.LastStable != bounds.HighWatermark {
		t.Errorf("queue %d can be read up to %d of %d", q, bounds.LastStable, bounds.HighWatermark)
	}
}

// metric returns the value of a counter or gauge.
func (b *testBroker) metric(t testing.TB, name string) float64 {
	t.Helper()
	families, err := b.metrics.Gather()
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range families {
		if f.GetName() == "penstock_broker_"+name {
			return f.GetMetric()[0].GetCounter().GetValue() + f.GetMetric()[0].GetGauge().GetValue()
		}
	}
	t.Fatalf("there is no metric %s", name)
	return 0
}

// firstError runs steps until one of them fails.
func firstError(steps ...func() error) error {
	for _, step := range steps {
		if err := step(); err != nil {
			return err
		}
	}
	return nil
}

// run runs steps that must not fail.
func run(t testing.TB, steps ...func() error) {
	t.Helper()
	if err := firstError(steps...); err != nil {
		t.Fatal(err)
	}
}
