package datadir

import (
	"context"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/penstockio/penstock/broker"
	"github.com/penstockio/penstock/internal/test/tier"
	"github.com/penstockio/penstock/runtime/providers"
)

func TestARestoreChecksItsKeyFileBeforeItClaimsTheBucket(t *testing.T) {
	tier.In(t, tier.Full)
	t.Setenv("PENSTOCK_CONFIG_STORAGE_TOPIC", "configs")
	t.Setenv("PENSTOCK_BROKER_LOG_SEGMENT_BYTES", "262144")
	t.Setenv("PENSTOCK_BROKER_MESSAGE_MAX_BYTES", "65536")
	bucket, present, former, foreign := t.TempDir(), newKeyFile(t), newKeyFile(t), newKeyFile(t)
	uploadConfigs(t, bucket, sealedConnector(t, "orders", present), sealedConnector(t, "stale", former))
	before, _ := os.ReadDir(bucket)
	dataDir := t.TempDir()
	restore := func(args ...string) (string, error) {
		return runCommand(append([]string{"restore", "--from", "file://" + bucket, "--data-dir", dataDir}, args...)...)
	}

	for _, flag := range []string{"--start-connectors=false", "--start-connectors"} {
		output, err := restore("--key-file", foreign, flag)
		if err == nil || !strings.Contains(err.Error(), foreign) || !strings.Contains(err.Error(), "without --key-file") {
			t.Fatalf("with a foreign key and %s: %v\n%s", flag, err, output)
		}
	}
	if after, _ := os.ReadDir(bucket); len(after) != len(before) {
		t.Errorf("the bucket had %v, and has %v", before, after)
	}

	output, err := restore("--key-file", present)
	if err != nil || !strings.Contains(output, `lacks the key for the secrets of the connectors ["stale"]`) {
		t.Errorf("with the key of one connector: %v\n%s", err, output)
	}
}

func newKeyFile(t *testing.T) string {
	t.Helper()
	file := filepath.Join(t.TempDir(), "secrets.key")
	if err := providers.EnsureKeyFile(file); err != nil {
		t.Fatal(err)
	}
	return file
}

// sealedConnector returns the record of a connector with a sealed password, for the topic configs.
func sealedConnector(t *testing.T, name, keyFile string) *kgo.Record {
	t.Helper()
	ring, err := providers.ReadKeyring(keyFile)
	if err != nil {
		t.Fatal(err)
	}
	sealed := ring.Seal(name, map[string]string{"password": "onlyfortests"}, nil)["password"]
	value := `{"properties":{"password":"` + sealed + `"}}`
	return &kgo.Record{Topic: "configs", Key: []byte("connector-" + name), Value: []byte(value)}
}

// uploadConfigs leaves tiered storage in a folder, with records in the topic configs.
func uploadConfigs(t *testing.T, folder string, records ...*kgo.Record) {
	t.Helper()
	b, err := broker.Open(broker.Config{
		DataDir:   t.TempDir(),
		Listeners: []broker.Listener{{Name: "PLAINTEXT", Host: "127.0.0.1"}},
		Settings: map[string]string{
			broker.TierURL:      "file://" + folder,
			"log.segment.bytes": "262144",
			"message.max.bytes": "65536",
		},
	}, slog.New(slog.DiscardHandler), nil)
	if err != nil {
		t.Fatal(err)
	}
	defer b.Close(context.Background())
	if err := b.Start(t.Context()); err != nil {
		t.Fatal(err)
	}

	client, err := kgo.NewClient(kgo.SeedBrokers(b.Addr()))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	compacted := map[string]*string{"cleanup.policy": kadm.StringPtr("compact")}
	if _, err := kadm.NewClient(client).CreateTopic(t.Context(), 1, 1, compacted, "configs"); err != nil {
		t.Fatal(err)
	}
	if err := client.ProduceSync(t.Context(), records...).FirstErr(); err != nil {
		t.Fatal(err)
	}
}
