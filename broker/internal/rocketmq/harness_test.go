package rocketmq

import (
	"context"
	"crypto/rand"
	"log/slog"
	mathrand "math/rand/v2"
	"net"
	"sync"
	"testing"
	"time"

	v2 "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/prometheus/client_golang/prometheus"
	"go.uber.org/goleak"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/metadata"

	"github.com/penstockio/penstock/broker/batch"
	"github.com/penstockio/penstock/broker/datadir"
	"github.com/penstockio/penstock/broker/disk"
	"github.com/penstockio/penstock/broker/internal/drain"
	"github.com/penstockio/penstock/broker/internal/group"
	"github.com/penstockio/penstock/broker/internal/kafka"
	"github.com/penstockio/penstock/broker/internal/keyindex"
	"github.com/penstockio/penstock/broker/internal/parked"
	"github.com/penstockio/penstock/broker/internal/store"
	"github.com/penstockio/penstock/broker/internal/trace"
	"github.com/penstockio/penstock/broker/sharegroup"
	"github.com/penstockio/penstock/broker/topic"
	"github.com/penstockio/penstock/internal/access"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// harness runs a server on a disk in memory. It has the topic orders with one partition.
type harness struct {
	*Server
	t            *testing.T
	cfg          Config
	shareConfig  sharegroup.Config
	parkedConfig parked.Config
	logger       *slog.Logger
	users        *access.Store
	disk         *disk.Mem
	address      string
	registry     *prometheus.Registry
	stop         func()

	editBackend    func(*Backend) // may be nil
	expectedPanics float64
}

// newHarness starts a server. The options may change the harness before that.
func newHarness(t *testing.T, options ...func(*harness)) *harness {
	h := &harness{
		t:           t,
		shareConfig: sharegroup.Config{MaxSize: 1000, MaxMemory: 64 << 20, MaxDelayed: 1 << 20, MaxDeadLetters: 1 << 20},
		logger:      slog.New(slog.DiscardHandler),
		users:       access.NewStore(access.Config{}),
		disk:        disk.NewMem(),
	}
	h.parkedConfig = parked.Config{
		MaxMessages:    1 << 20,
		MaxBytes:       1 << 30,
		MaxDelay:       400 * 24 * time.Hour,
		MaxAppendBytes: 8 << 20,
		CheckInterval:  time.Hour,
		MaxChecks:      15,
	}
	for _, option := range options {
		option(h)
	}

	h.start()
	t.Cleanup(func() { h.stop() })
	h.createTopic("orders", 1, nil)
	return h
}

// start starts on a new port, and with a new index, which is built from the log.
func (h *harness) start() {
	h.t.Helper()
	log := h.logger
	st, err := store.Open("/data", store.Options{
		Directory: datadir.Options{Disk: h.disk, IndexFS: vfs.NewMem(), SegmentBytes: 32 << 20, MaxMessageBytes: 5 << 20},
	}, log, nil)
	must(h.t, err)
	topics := topic.New(st, topic.NewDefaults(nil), log, nil)
	groups := group.New(st, group.Config{MaxSize: 100, MaxMemory: 64 << 20, OffsetsRetention: time.Hour}, log, nil)
	shareGroups := sharegroup.New(st, topics, h.shareConfig, log, nil)
	waiting := parked.New(st, topics, h.parkedConfig, log, nil)
	keys := keyindex.New(st, topics, log, nil)
	traces := trace.New(trace.Backend{Store: st, Topics: topics, Index: keys, ShareGroups: shareGroups}, 1<<30, log, nil)
	h.registry = prometheus.NewRegistry()
	backend := Backend{
		Store:       st,
		Topics:      topics,
		Groups:      groups,
		ShareGroups: shareGroups,
		Parked:      waiting,
		Keys:        keys,
		Traces:      traces,
		Transit:     drain.NewTransit(st, topics, nil, log, nil),
		Access:      h.users,
		Meter:       kafka.New(kafka.Config{}, kafka.Backend{Topics: topics}, log, nil),
	}
	if h.editBackend != nil {
		h.editBackend(&backend)
	}
	server := New(h.cfg, backend, log, h.registry)

	must(h.t, st.Start(h.t.Context()))
	topics.Start()
	groups.Start(func(topic.ID) (string, bool) { return "", true })
	must(h.t, shareGroups.Start())
	must(h.t, keys.Start())
	traces.Start()
	must(h.t, waiting.Start())

	listener, err := net.Listen("tcp", "127.0.0.1:0")
	must(h.t, err)
	served := make(chan error)
	go func() { served <- server.Serve(listener) }()

	h.Server, h.address = server, listener.Addr().String()
	h.stop = sync.OnceFunc(func() {
		ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
		defer cancel()
		drainError, serveError := server.Drain(ctx), <-served
		panics := h.metric("penstock_rocketmq_panics_total", "")
		if drainError != nil || serveError != nil || panics != h.expectedPanics {
			h.t.Errorf("the server has ended with %v, %v and %v panics", drainError, serveError, panics)
		}

		waiting.Close()
		traces.Close()
		keys.Close()
		groups.Close()
		shareGroups.Close()
		_ = st.Close(context.Background()) // its disk may have failed
	})
}

// cutPower loses what is not synced, and starts again. Clients have to be made anew.
func (h *harness) cutPower(random *mathrand.Rand) {
	survivor := h.disk.Crash(random)
	h.stop()
	h.disk = survivor
	h.start()
}

func (h *harness) createTopic(name string, partitions int32, settings map[string]string) *topic.Topic {
	h.t.Helper()
	spec := topic.Spec{Name: name, Partitions: partitions, Settings: settings}
	result := h.Topics.Create(h.t.Context(), []topic.Spec{spec}, topic.Apply)[0]
	must(h.t, result.Err)
	return result.Topic
}

// metric returns the sum of the series of a counter or a gauge that have a value for one of their labels; "" for all.
func (h *harness) metric(name, labelValue string) (sum float64) {
	families, err := h.registry.Gather()
	must(h.t, err)

	for _, family := range families {
		for _, m := range family.Metric {
			matches := labelValue == ""
			for _, label := range m.Label {
				matches = matches || label.GetValue() == labelValue
			}
			if matches && family.GetName() == name {
				sum += m.GetCounter().GetValue() + m.GetGauge().GetValue()
			}
		}
	}
	return sum
}

// records returns the records of a partition.
func (h *harness) records(topicName string, partition int32) (records []batch.Record) {
	h.t.Helper()
	const limit = 64 << 20
	q, _ := h.Topics.Get(topicName).Queue(partition)
	result, err := h.Store.Read(h.t.Context(), limit, store.Cursor{Queue: q, MaxBytes: limit})
	must(h.t, err)
	defer result.Release()

	for rest := batch.Batch(result.Parts[0].Batches); len(rest) > 0; rest = rest[rest.Size():] {
		some, err := rest[:rest.Size()].Records(limit)
		must(h.t, err)
		records = append(records, some...)
	}
	return records
}

// client is a raw client of the protocol, with its own connection. Its requests take ctx, which has the metadata.
type client struct {
	v2.MessagingServiceClient
	t    *testing.T
	ctx  context.Context
	conn *grpc.ClientConn
}

// client returns a client with an id. More metadata may follow as pairs of key and value.
func (h *harness) client(id string, pairs ...string) *client {
	return h.dial(grpc.WithTransportCredentials(insecure.NewCredentials()), id, pairs...)
}

func (h *harness) dial(transport grpc.DialOption, id string, pairs ...string) *client {
	h.t.Helper()
	conn, err := grpc.NewClient(h.address, transport, grpc.WithDefaultCallOptions(grpc.MaxCallRecvMsgSize(64<<20)))
	must(h.t, err)
	h.t.Cleanup(func() { conn.Close() })

	ctx := metadata.AppendToOutgoingContext(h.t.Context(), append(pairs, clientIDKey, id)...)
	return &client{MessagingServiceClient: v2.NewMessagingServiceClient(conn), t: h.t, ctx: ctx, conn: conn}
}

func resource(name string) *v2.Resource { return &v2.Resource{Name: name} }

// newMessage returns a normal message with a random id.
func newMessage(topicName, body string) *v2.Message {
	return &v2.Message{
		Topic:            resource(topicName),
		SystemProperties: &v2.SystemProperties{MessageId: rand.Text()},
		Body:             []byte(body),
	}
}

// trySend sends messages in one request.
func (c *client) trySend(messages ...*v2.Message) *v2.SendMessageResponse {
	c.t.Helper()
	resp, err := c.SendMessage(c.ctx, &v2.SendMessageRequest{Messages: messages})
	must(c.t, err)
	return resp
}

// send sends a message that must be accepted.
func (c *client) send(m *v2.Message) *v2.SendResultEntry {
	c.t.Helper()
	resp := c.trySend(m)
	expectCode(c.t, resp.Status, v2.Code_OK)
	return resp.Entries[0]
}

// openTelemetry sends settings on a new stream, and returns it with the settings that the server answers.
func (c *client) openTelemetry(settings *v2.Settings) (v2.MessagingService_TelemetryClient, *v2.Settings, error) {
	c.t.Helper()
	stream, err := c.Telemetry(c.ctx)
	must(c.t, err)
	_ = stream.Send(&v2.TelemetryCommand{Command: &v2.TelemetryCommand_Settings{Settings: settings}}) // Recv has the error

	answer, err := stream.Recv()
	return stream, answer.GetSettings(), err
}

func settingsOfProducer(topics ...string) *v2.Settings {
	publishing := &v2.Publishing{}
	for _, name := range topics {
		publishing.Topics = append(publishing.Topics, resource(name))
	}
	return &v2.Settings{ClientType: v2.ClientType_PRODUCER.Enum(), PubSub: &v2.Settings_Publishing{Publishing: publishing}}
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func expectCode(t testing.TB, status *v2.Status, want v2.Code) {
	t.Helper()
	if status.GetCode() != want {
		t.Fatalf("the status is %v, want %v", status, want)
	}
}

// eventually waits until a condition holds.
func eventually(t testing.TB, what string, holds func() bool) {
	t.Helper()
	for deadline := time.Now().Add(30 * time.Second); !holds(); time.Sleep(2 * time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatalf("waited in vain until %s", what)
		}
	}
}
