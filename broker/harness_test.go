package broker

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"net"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"go.uber.org/goleak"

	"github.com/penstockio/penstock/internal/test/testenv"
)

func TestMain(m *testing.M) {
	if isBrokerProcess() {
		runBrokerProcess()
		return
	}
	goleak.VerifyTestMain(m)
}

// testSettings are the settings of brokers in tests: they use little disk space and allow short sessions.
var testSettings = map[string]string{
	"log.segment.bytes":            "8388608",
	"message.max.bytes":            "1048576",
	"group.min.session.timeout.ms": "100",
	"log.tail.bytes":               "2097152",
}

// anyPort is a listener on a free port.
var anyPort = []Listener{{Name: "PLAINTEXT", Host: "127.0.0.1"}}

// reservedAddr returns an address for a broker that is restarted. A port that the system has chosen could be given to
// another process in between.
func reservedAddr() string { return fmt.Sprint("127.0.0.1:", testenv.FreePort()) }

func discardLogs() *slog.Logger { return slog.New(slog.DiscardHandler) }

// startBroker runs a broker on a free port until the test ends. The settings are added to testSettings.
func startBroker(t testing.TB, dir string, settings map[string]string) *Broker {
	t.Helper()
	return startBrokerWith(t, Config{DataDir: dir, Settings: settings})
}

func startBrokerWith(t testing.TB, cfg Config) *Broker {
	t.Helper()
	return startBrokerWithMetrics(t, cfg, prometheus.NewRegistry())
}

func startBrokerWithMetrics(t testing.TB, cfg Config, metrics *prometheus.Registry) *Broker {
	t.Helper()
	settings := maps.Clone(testSettings)
	maps.Copy(settings, cfg.Settings)
	cfg.Settings = settings
	if cfg.Listeners == nil {
		cfg.Listeners = anyPort
	}

	b, err := Open(cfg, discardLogs(), metrics)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { stopBroker(t, b) })
	if err := b.Start(t.Context()); err != nil {
		t.Fatal(err)
	}
	return b
}

// stopBroker closes a broker. It may be closed already.
func stopBroker(t testing.TB, b *Broker) {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	if err := b.Close(ctx); err != nil {
		t.Error(err)
	}
}

// newClient returns a client of a broker, which is closed when the test ends.
func newClient(t testing.TB, b *Broker, opts ...kgo.Opt) *kgo.Client {
	t.Helper()
	opts = append([]kgo.Opt{kgo.SeedBrokers(b.Addr()), kgo.AllowAutoTopicCreation()}, opts...)
	client, err := kgo.NewClient(opts...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(client.Close)
	return client
}

func newAdmin(t testing.TB, b *Broker) *kadm.Client { return kadm.NewClient(newClient(t, b)) }

// createTopic creates a topic with settings, which come in pairs of name and value.
func createTopic(t testing.TB, b *Broker, name string, partitions int32, settings ...string) {
	t.Helper()
	configs := map[string]*string{}
	for i := 0; i < len(settings); i += 2 {
		configs[settings[i]] = &settings[i+1]
	}
	if _, err := newAdmin(t, b).CreateTopic(t.Context(), partitions, 1, configs, name); err != nil {
		t.Fatal(err)
	}
}

// inProcess makes a client connect inside the process.
func inProcess(b *Broker) kgo.Opt {
	return kgo.Dialer(func(ctx context.Context, _, _ string) (net.Conn, error) { return b.Dial(ctx, "User:test") })
}

// withTimeout returns a context for one step of a test.
func withTimeout(t testing.TB, timeout time.Duration) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), timeout)
	t.Cleanup(cancel)
	return ctx
}

// waitFor waits up to a minute until a condition holds.
func waitFor(t testing.TB, what string, condition func() bool) {
	t.Helper()
	testenv.Eventually(t, time.Minute, what, condition)
}

// produceNumbered produces records with the keys from, from+1 up to to, which is exclusive. The values are v0, v1 ...
func produceNumbered(t testing.TB, b *Broker, topic string, from, to int) {
	t.Helper()
	var records []*kgo.Record
	for i := from; i < to; i++ {
		records = append(records, &kgo.Record{Topic: topic, Key: fmt.Append(nil, i), Value: fmt.Append(nil, "v", i)})
	}
	if err := newClient(t, b).ProduceSync(withTimeout(t, time.Minute), records...).FirstErr(); err != nil {
		t.Fatal(err)
	}
}

// consume reads at least n records from the start of a topic.
func consume(t testing.TB, b *Broker, topic string, n int, opts ...kgo.Opt) []*kgo.Record {
	t.Helper()
	fromStart := []kgo.Opt{kgo.ConsumeTopics(topic), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart())}
	client := newClient(t, b, append(fromStart, opts...)...)
	defer client.Close()

	ctx := withTimeout(t, 30*time.Second)
	var records []*kgo.Record
	for len(records) < n {
		fetches := client.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			t.Fatalf("after %d of %d records: %v", len(records), n, err)
		}
		records = append(records, fetches.Records()...)
	}
	return records
}
