package kafka

import (
	"log/slog"
	"maps"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	connectapi "github.com/penstockio/penstock/connect-api"

	"github.com/penstockio/penstock/internal/kafkaclient"
)

// clientMakers returns a function for each kind of client that makes one with some overrides.
func clientMakers(clients *Clients) map[string]func(overrides map[string]string) (*kgo.Client, error) {
	return map[string]func(map[string]string) (*kgo.Client, error){
		"producer": func(overrides map[string]string) (*kgo.Client, error) {
			return clients.Producer("p", overrides)
		},
		"consumer": func(overrides map[string]string) (*kgo.Client, error) {
			return clients.Consumer("c", "g", overrides)
		},
		"admin": func(overrides map[string]string) (*kgo.Client, error) {
			return clients.newAdmin("a", overrides)
		},
	}
}

func newTestClients(t *testing.T) *Clients {
	t.Helper()
	clients, err := New(Config{Bootstrap: []string{"127.0.0.1:1"}}, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	return clients
}

// TestEveryClientKeyHasAnEffect overrides each setting that ClientKeys names, and compares the option that the setting
// is for with that of a client without overrides.
func TestEveryClientKeyHasAnEffect(t *testing.T) {
	type override struct {
		value  string
		option any
	}
	overrides := map[string]override{
		"bootstrap.servers":           {"127.0.0.1:2", kgo.SeedBrokers},
		"metadata.max.age.ms":         {"77000", kgo.MetadataMaxAge},
		"connections.max.idle.ms":     {"77000", kgo.ConnIdleTimeout},
		"request.timeout.ms":          {"7700", kgo.RequestTimeoutOverhead},
		"producer request.timeout.ms": {"7700", kgo.ProduceRequestTimeout},

		"acks":                {"1", kgo.RequiredAcks},
		"enable.idempotence":  {"false", kgo.DisableIdempotentWrite},
		"compression.type":    {"zstd", kgo.ProducerBatchCompression},
		"linger.ms":           {"77", kgo.ProducerLinger},
		"delivery.timeout.ms": {"77000", kgo.RecordDeliveryTimeout},
		"max.request.size":    {"77000", kgo.ProducerBatchMaxBytes},
		"buffer.memory":       {"77000", kgo.MaxBufferedBytes},

		"transaction.timeout.ms": {"77000", kgo.TransactionTimeout},

		"group.id":                  {"other", kgo.ConsumerGroup},
		"auto.offset.reset":         {"latest", kgo.ConsumeStartOffset},
		"isolation.level":           {"read_committed", kgo.FetchIsolationLevel},
		"session.timeout.ms":        {"7700", kgo.SessionTimeout},
		"heartbeat.interval.ms":     {"770", kgo.HeartbeatInterval},
		"max.poll.interval.ms":      {"77000", kgo.RebalanceTimeout},
		"fetch.max.wait.ms":         {"77", kgo.FetchMaxWait},
		"fetch.max.bytes":           {"77000", kgo.FetchMaxBytes},
		"fetch.min.bytes":           {"77", kgo.FetchMinBytes},
		"max.partition.fetch.bytes": {"77000", kgo.FetchMaxPartitionBytes},
	}

	for kind, newClient := range clientMakers(newTestClients(t)) {
		original, err := newClient(nil)
		if err != nil {
			t.Fatal(err)
		}
		defer original.Close()

		keys := ClientKeys(kind)
		for name := range commonParsers {
			if !slices.ContainsFunc(keys, func(key connectapi.ConfigKey) bool { return key.Name == name }) {
				t.Errorf("%s: %s is missing", kind, name)
			}
		}

		for _, key := range keys {
			if key.SelectsData { // see TestEverySecurityKeyIsRead
				continue
			}
			o, ok := overrides[kind+" "+key.Name]
			if !ok {
				o, ok = overrides[key.Name]
			}
			if !ok {
				t.Errorf("%s: this test does not know %s", kind, key.Name)
				continue
			}

			client, err := newClient(map[string]string{key.Name: o.value})
			if err != nil {
				t.Errorf("%s: %s=%s: %v", kind, key.Name, o.value, err)
				continue
			}
			if reflect.DeepEqual(client.OptValue(o.option), original.OptValue(o.option)) {
				t.Errorf("%s: %s=%s has no effect: %v", kind, key.Name, o.value, client.OptValue(o.option))
			}
			client.Close()
		}
	}
}

// TestEverySecurityKeyIsRead gives each of the keys a value that can't be right.
func TestEverySecurityKeyIsRead(t *testing.T) {
	valid := map[string]string{
		"security.protocol": "SASL_SSL",
		"sasl.mechanism":    "PLAIN",
		"sasl.jaas.config":  `Module required username="u" password="p";`,
	}

	for kind, newClient := range clientMakers(newTestClients(t)) {
		for _, key := range kafkaclient.SecurityKeys {
			if strings.HasSuffix(key, ".password") { // see TestWrongPasswordOfStoreIsNamed
				continue
			}
			overrides := maps.Clone(valid)
			if key == TokenURLKey {
				overrides["sasl.mechanism"] = "OAUTHBEARER"
			} else if strings.HasPrefix(key, "sasl.oauthbearer.") { // only an identity provider can tell that they are wrong
				continue
			}
			overrides[key] = "/wrong"

			_, err := newClient(overrides)
			if err == nil || !strings.Contains(err.Error(), key) {
				t.Errorf("%s: %s: got %v", kind, key, err)
			}
		}
	}
}

func TestEmptyBootstrapAddressesAreLeftOut(t *testing.T) {
	clients, err := New(Config{Bootstrap: []string{"", "127.0.0.1:1", " ", ""}}, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}

	if got := clients.Bootstrap(); !slices.Equal(got, []string{"127.0.0.1:1"}) {
		t.Errorf("got %q", got)
	}
}
