package mqtt

import (
	"context"
	"log/slog"
	"math/rand/v2"
	"net"
	"sync"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/prometheus/client_golang/prometheus"
	"go.uber.org/goleak"

	"github.com/penstockio/penstock/broker/batch"
	"github.com/penstockio/penstock/broker/commitlog"
	"github.com/penstockio/penstock/broker/datadir"
	"github.com/penstockio/penstock/broker/disk"
	"github.com/penstockio/penstock/broker/internal/store"
	"github.com/penstockio/penstock/broker/topic"
	"github.com/penstockio/penstock/internal/access"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

const patience = 30 * time.Second

// harness runs a server on a disk in memory. Names below cmd are in the topic commands, and all others in devices, except for those
// that begin with $ and are not below $app.
type harness struct {
	*Server
	t        *testing.T
	cfg      Config
	users    *access.Store
	disk     *disk.Mem
	store    *store.Store
	address  string
	registry *prometheus.Registry
	shutDown func()
}

func newHarness(t *testing.T, options ...func(*harness)) *harness {
	routes, err := ParseTopicMap("cmd/+/set=>commands, #=>devices, $app/#=>devices")
	must(t, err)
	h := &harness{
		t:     t,
		cfg:   Config{TopicMap: routes, AllowsPlainPasswords: true},
		users: access.NewStore(access.Config{}),
		disk:  disk.NewMem(),
	}
	for _, option := range options {
		option(h)
	}

	h.start()
	t.Cleanup(func() { h.shutDown() })
	return h
}

// start starts on a new port, and with a new index, which is built from the log.
func (h *harness) start() {
	h.t.Helper()
	log := slog.New(slog.DiscardHandler)
	st, err := store.Open("/data", store.Options{
		Directory: datadir.Options{Disk: h.disk, IndexFS: vfs.NewMem(), SegmentBytes: 8 << 20, MaxMessageBytes: 2 << 20},
	}, log, nil)
	must(h.t, err)
	topics := topic.New(st, topic.NewDefaults(nil), log, nil)
	h.registry = prometheus.NewRegistry()
	server := New(h.cfg, Backend{Store: st, State: NewState(st), Topics: topics, Access: h.users, Meter: noMeter{}}, log, h.registry)
	must(h.t, st.Start(h.t.Context()))
	topics.Start()
	must(h.t, server.Start(h.t.Context()))

	listener, err := net.Listen("tcp", "127.0.0.1:0")
	must(h.t, err)
	served := make(chan error)
	go func() { served <- server.Serve(listener) }()

	h.Server, h.store, h.address = server, st, listener.Addr().String()
	h.shutDown = sync.OnceFunc(func() {
		ctx, cancel := context.WithTimeout(context.Background(), patience)
		defer cancel()
		if drainError, serveError := server.Drain(ctx), <-served; drainError != nil || serveError != nil {
			h.t.Errorf("the server has ended with %v and %v", drainError, serveError)
		}
		isFree := server.incoming.free.TryAcquire(server.incoming.size) && server.outgoing.free.TryAcquire(server.outgoing.size)
		if server.liveBytes != 0 || server.clientBytes != 0 || !isFree {
			h.t.Errorf("%d and %d bytes are left; the budgets are free: %v", server.liveBytes, server.clientBytes, isFree)
		}
		_ = st.Close(context.Background()) // its disk may have failed
	})
}

type noMeter struct{}

func (noMeter) ChargeQuota(access.ClientLimit, float64) time.Duration { return 0 }
func (noMeter) CountFetched(string, int)                              {}
func (noMeter) CountProduced(string, int, int)                        {}

// cutPower loses what is not synced, and starts again.
func (h *harness) cutPower(random *rand.Rand) {
	survivor := h.disk.Crash(random)
	h.shutDown()
	h.disk = survivor
	h.start()
}

// produce appends a batch to the first partition of a topic, as a Kafka producer does.
func (h *harness) produce(topicName string, builder *batch.Builder) {
	h.t.Helper()
	b, err := builder.Build()
	must(h.t, err)
	h.append(topicName, b)
}

func (h *harness) append(topicName string, b batch.Batch) {
	h.t.Helper()
	q, _ := h.Topics.Get(topicName).Queue(0)
	pending := h.store.Append(store.Durable, store.Entry{Kind: commitlog.KindData, Queue: q, Batch: b})
	must(h.t, pending.Wait())
	must(h.t, pending.Results()[0].Err)
}

// records returns the records of the first partition of a topic.
func (h *harness) records(topicName string) (records []batch.Record) {
	h.t.Helper()
	const limit = 64 << 20
	q, _ := h.Topics.Get(topicName).Queue(0)
	result, err := h.store.Read(h.t.Context(), limit, store.Cursor{Queue: q, MaxBytes: limit})
	must(h.t, err)
	defer result.Release()

	for rest := batch.Batch(result.Parts[0].Batches); len(rest) > 0; rest = rest[rest.Size():] {
		some, err := rest[:rest.Size()].Records(limit)
		must(h.t, err)
		records = append(records, some...)
	}
	return records
}

// metric returns the sum of the series of a counter or a gauge that have a value for one of their labels; "" for all.
func (h *harness) metric(name, labelValue string) (sum float64) {
	families, err := h.registry.Gather()
	must(h.t, err)

	for _, family := range families {
		for _, m := range family.Metric {
			matches := labelValue == "" || len(m.Label) > 0 && m.Label[0].GetValue() == labelValue
			if matches && family.GetName() == "penstock_mqtt_"+name {
				sum += m.GetCounter().GetValue() + m.GetGauge().GetValue()
			}
		}
	}
	return sum
}

// countKeys returns how many keys of a kind the index has, once all changes are in it.
func (h *harness) countKeys(kind byte) (count int) {
	<-h.storeAll(false).done
	must(h.t, h.State.scanAll(keyOf(kind), func(key, []byte) error {
		count++
		return nil
	}))
	return count
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func eventually(t testing.TB, what string, holds func() bool) {
	t.Helper()
	for deadline := time.Now().Add(patience); !holds(); time.Sleep(2 * time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatalf("waited in vain until %s", what)
		}
	}
}
