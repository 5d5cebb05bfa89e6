package keyindex

import (
	"context"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"go.uber.org/goleak"

	"github.com/penstockio/penstock/broker/batch"
	"github.com/penstockio/penstock/broker/commitlog"
	"github.com/penstockio/penstock/broker/datadir"
	"github.com/penstockio/penstock/broker/disk"
	"github.com/penstockio/penstock/broker/internal/index"
	"github.com/penstockio/penstock/broker/internal/store"
	"github.com/penstockio/penstock/broker/internal/store/maintenance"
	"github.com/penstockio/penstock/broker/topic"
	"github.com/penstockio/penstock/internal/test/golden"
	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// machine has an index that does nothing in the background, and the topic orders with one partition.
type machine struct {
	*Index
	t       testing.TB
	path    string
	options store.Options
}

func newMachine(t testing.TB) *machine {
	m := &machine{t: t, path: "/data"}
	m.options.Directory = datadir.Options{Disk: disk.NewMem(), IndexFS: vfs.NewMem(), SegmentBytes: 64 << 20, ReserveBytes: -1}
	m.options.Maintenance = maintenance.Options{CompactionInterval: 10 * time.Millisecond, MaintenanceRate: -1}
	m.start()
	return m
}

func (m *machine) start() {
	log := slog.New(slog.DiscardHandler)
	st, err := store.Open(m.path, m.options, log, nil)
	must(m.t, err)
	m.Index = New(st, topic.New(st, topic.NewDefaults(nil), log, nil), log, nil)
	must(m.t, st.Start(m.t.Context()))
	m.t.Cleanup(func() { must(m.t, st.Close(context.Background())) })

	m.topics.Start()
	must(m.t, m.loadMarks())
	m.topics.Create(m.t.Context(), []topic.Spec{{Name: "orders", Partitions: 1}}, topic.Apply)
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func (m *machine) orders() *topic.Topic { return m.topics.Get("orders") }

func (m *machine) source() Source {
	s, _ := m.Partition(m.orders(), 0)
	return s
}

func (m *machine) set(name, value string) {
	must(m.t, m.topics.AlterSettings(m.t.Context(), "orders", topic.Apply, func(own map[string]string) error {
		own[name] = value
		return nil
	}))
}

func (m *machine) append(d store.Durability, b batch.Batch) {
	must(m.t, m.store.Append(d, store.Entry{Kind: commitlog.KindData, Queue: m.source().Queue, Batch: b}).Wait())
}

func recordWith(id, keys string) batch.Record {
	return batch.Record{Headers: []batch.Header{{Key: "UNIQ_KEY", Value: []byte(id)}, {Key: "KEYS", Value: []byte(keys)}}}
}

// send appends records as the listener for RocketMQ does.
func (m *machine) send(records ...batch.Record) {
	must(m.t, m.Include(m.orders()))
	m.append(store.Durable, batch.Encode(nil, time.Now().UnixMilli(), records...))
}

// produce appends a compressed batch with a record for each key, as a Kafka producer does.
func (m *machine) produce(value string, keys ...string) {
	builder := batch.Builder{Codec: batch.Snappy}
	for _, key := range keys {
		builder.Add(batch.Record{Time: time.Now().UnixMilli(), Key: []byte(key), Value: []byte(value)})
	}
	b, err := builder.Build()
	must(m.t, err)
	m.append(store.Durable, b)
}

// expect catches up, and checks at which offsets a term is found.
func (m *machine) expect(kind TermKind, text string, want ...int64) {
	m.t.Helper()
	behind, err := m.CatchUp(m.t.Context(), m.source())
	must(m.t, err)

	var got []int64
	must(m.t, m.Search(m.t.Context(), All(m.source().Queue, Term{kind, []byte(text)}), func(offset int64, _ *batch.Raw) bool {
		got = append(got, offset)
		return true
	}))
	if slices.Reverse(got); !slices.Equal(got, want) || behind > 0 {
		m.t.Fatalf("%s is found at %d offsets, want %d; %d are left out:\n%v\n%v", text, len(got), len(want), behind, got, want)
	}
}

// stored returns the keys and values of the marks and the blocks, and the ends of the blocks.
func (m *machine) stored() (lines []string, ends []int64) {
	for _, prefix := range []index.Prefix{index.PrefixIndexedTopic, index.PrefixKeys} {
		it, err := m.db.Iter(index.PrefixRange(prefix))
		must(m.t, err)
		for ok := it.First(); ok; ok = it.Next() {
			lines = append(lines, fmt.Sprintf("%x %x\n", it.Key(), it.Value()))
			if prefix == index.PrefixKeys && len(it.Key()) > len(progressKey(0)) {
				h, err := decodeChunk(it.Value(), nil)
				must(m.t, err)
				ends = append(ends, h.end)
			}
		}
		must(m.t, it.Close())
	}
	return lines, slices.Compact(ends)
}

func (m *machine) sweepNow() { must(m.t, m.sweep(m.t.Context(), m.topicsThatAsk())) }

func TestStoredBytes(t *testing.T) {
	m := newMachine(t)
	m.set(topic.RocketMQIndexKeys, "true")
	m.append(store.Durable, batch.Encode(nil, 1_800_000_000_000, recordWith("a", "x y"), recordWith("b", "x")))

	m.expect(Key, "x", 0, 1)

	lines, _ := m.stored()
	golden.Compare(t, "blocks.txt", []byte(strings.Join(lines, "")))
	golden.Compare(t, "mark.bin", mark{topic.ID{1, 2}, 1_800_000_000_000}.entry().Payload)
}

// TestAgainstModel sends batches of all sizes, searches, deletes records and rebuilds the index.
func TestAgainstModel(t *testing.T) {
	tier.In(t, tier.Full, tier.Seeds)
	m, random := newMachine(t), rand.New(rand.NewPCG(testenv.Seed(t), 1))
	var keys []string // by offset
	start := 0

	for round := range 120 {
		records := make([]batch.Record, 1+random.IntN([]int{2, 2, 30, 3000}[random.IntN(4)]))
		if round == 60 {
			records = make([]batch.Record, maxStepTerms/2+100) // it is indexed in two steps
		}
		for i := range records {
			keys = append(keys, fmt.Sprint("key", random.IntN(40)))
			records[i] = recordWith(fmt.Sprint(len(keys)-1), keys[len(keys)-1])
		}
		m.send(records...)

		switch random.IntN(40) {
		case 0, 1:
			start += random.IntN(len(keys) - start)
			_, err := m.store.DeleteRecords(m.source().Queue, int64(start))
			must(t, err)
			m.sweepNow()
		case 2:
			must(t, m.store.Close(t.Context()))
			m.options.Directory.IndexFS = vfs.NewMem()
			m.start()
		}

		offset := start + random.IntN(len(keys)-start)
		m.expect(ID, fmt.Sprint(offset), int64(offset))
		if round%20 == 19 {
			var want []int64
			for i := start; i < len(keys); i++ {
				if keys[i] == keys[offset] {
					want = append(want, int64(i))
				}
			}
			m.expect(Key, keys[offset], want...)
		}
	}

	if _, ends := m.stored(); len(ends) > 20 || ends[0] <= int64(start) {
		t.Errorf("the records from %d to %d have blocks that end at %v", start, len(keys), ends)
	}
}

func TestRecordsOfKafkaProducersAreIndexedOnlyIfTheTopicAsks(t *testing.T) {
	m := newMachine(t)
	m.produce("", "a")
	if sources := m.sources(m.topicsThatAsk()); len(sources) > 0 {
		t.Fatalf("without RocketMQ's clients these are indexed: %v", sources)
	}

	m.send(recordWith("a", "a"))
	m.produce("", "b", "a")
	m.expect(Key, "a", 1)

	m.set(topic.RocketMQIndexKeys, "true")
	m.expect(Key, "a", 0, 1, 3)
	m.set(topic.RocketMQIndexKeys, "false")
	m.expect(Key, "a", 1)
}

func TestDeletedTopicLeavesNothing(t *testing.T) {
	m := newMachine(t)
	m.send(recordWith("a", "a"))
	m.expect(ID, "a", 0)

	must(t, m.topics.Delete(t.Context(), []topic.ID{m.orders().ID})[0])
	m.sweepNow()

	testenv.Eventually(t, time.Minute, "the index has no key", func() bool {
		lines, _ := m.stored()
		return len(lines) == 0
	})
}

func TestBlocksOfCompactedRecordsAreMadeAgain(t *testing.T) {
	m := newMachine(t)
	m.set(topic.RocketMQIndexKeys, "true")
	noise := make([]byte, 100<<10)
	_, _ = rand.NewChaCha8([32]byte{}).Read(noise)
	var all []int64
	for offset := range int64(30) {
		m.produce(string(noise), "a")
		all = append(all, offset)
	}
	m.expect(Key, "a", all...)

	m.set(topic.CleanupPolicy, "compact")
	testenv.Eventually(t, time.Minute, "the topic is compacted", func() bool {
		size, _ := m.store.Size(m.source().Queue)
		return size < 250<<10
	})
	m.expect(Key, "a", 28, 29)
	m.sweepNow()

	if lines, _ := m.stored(); len(lines) > 0 {
		t.Errorf("the index still has %d keys", len(lines))
	}
	m.expect(Key, "a", 28, 29)
}

func TestIndexFollowsInTheBackground(t *testing.T) {
	m := newMachine(t)
	m.send(recordWith("a", "a"))

	must(t, m.Start())
	defer m.Close()

	testenv.Eventually(t, time.Minute, "there is a block", func() bool {
		_, ends := m.stored()
		return len(ends) == 1
	})
}

// BenchmarkIndex indexes messages of 1 KB with an id and a key, each in a batch of its own, and then finds some.
func BenchmarkIndex(b *testing.B) {
	const messages = 300_000
	m := &machine{t: b, path: b.TempDir()}
	m.start()
	m.send(recordWith("first", "first"))
	for i := range messages {
		r := recordWith(fmt.Sprintf("%034d", i), fmt.Sprint("order-", i))
		r.Value = make([]byte, 1000)
		m.append(store.Buffered, batch.Encode(nil, time.Now().UnixMilli(), r))
	}
	m.send(recordWith("last", "last"))

	began := time.Now()
	m.expect(ID, "last", messages+1)
	perMessage := time.Since(began) / messages

	for b.Loop() {
		i := rand.Int64N(messages)
		m.expect(Key, fmt.Sprint("order-", i), i+1)
	}
	lines, _ := m.stored()
	b.ReportMetric(float64(perMessage.Nanoseconds()), "index-ns/message")
	b.ReportMetric(float64(len(strings.Join(lines, ""))/2)/messages, "index-B/message")
}

// stalledStore holds appends up until resume is closed.
type stalledStore struct {
	store.API
	entered, resume chan struct{}
}

func (s stalledStore) Append(d store.Durability, entries ...store.Entry) *store.PendingAppend {
	close(s.entered)
	<-s.resume
	return s.API.Append(d, entries...)
}

func TestFirstMessageOfATopicHoldsUpNoOtherTopic(t *testing.T) {
	m := newMachine(t)
	must(t, m.Include(m.orders()))
	fresh := m.topics.Create(t.Context(), []topic.Spec{{Name: "fresh", Partitions: 1}}, topic.Apply)[0].Topic
	stalled := stalledStore{m.store, make(chan struct{}), make(chan struct{})}
	m.store = stalled
	first, other := make(chan error, 1), make(chan error, 1)

	go func() { first <- m.Include(fresh) }()
	<-stalled.entered
	go func() { other <- m.Include(m.orders()) }()

	select {
	case err := <-other:
		must(t, err)
	case <-time.After(30 * time.Second):
		t.Error("a topic that has its mark waits for the mark of another")
	}
	close(stalled.resume)
	must(t, <-first)
}
