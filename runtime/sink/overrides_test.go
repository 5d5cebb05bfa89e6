package sink

import (
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/runtime/kafka"
)

func newTestClients(t *testing.T, workerSettings map[string]string) *kafka.Clients {
	t.Helper()
	cluster, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.SeedTopics(1, "t"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(cluster.Close)

	clients, err := kafka.New(kafka.Config{
		Bootstrap: cluster.ListenAddrs(),
		Props:     workerSettings,
	}, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	return clients
}

func TestSessionTimeoutCanBeOverridden(t *testing.T) {
	for _, c := range []struct {
		name           string
		workerSettings map[string]string
		overrides      map[string]string

		wantSession   time.Duration
		wantHeartbeat time.Duration
	}{
		{
			name:          "the worker's session timeout",
			wantSession:   9 * time.Second,
			wantHeartbeat: 3 * time.Second,
		},
		{
			name:          "override of the session timeout",
			overrides:     map[string]string{"session.timeout.ms": "6000"},
			wantSession:   6 * time.Second,
			wantHeartbeat: 2 * time.Second,
		},
		{
			name:           "worker's setting for consumers, and override of the heartbeats",
			workerSettings: map[string]string{"consumer.session.timeout.ms": "30000"},
			overrides:      map[string]string{"heartbeat.interval.ms": "1000"},
			wantSession:    30 * time.Second,
			wantHeartbeat:  time.Second,
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			task := &Task{cfg: Config{
				Clients:           newTestClients(t, c.workerSettings),
				ConsumerOverrides: c.overrides,
				SessionTimeout:    9 * time.Second,
			}}

			client, err := task.cfg.Clients.Consumer("c", "g", c.overrides, task.sessionOptions()...)
			if err != nil {
				t.Fatal(err)
			}
			defer client.Close()

			if got := client.OptValue(kgo.SessionTimeout); got != c.wantSession {
				t.Errorf("session timeout: got %v, want %v", got, c.wantSession)
			}
			if got := client.OptValue(kgo.HeartbeatInterval); got != c.wantHeartbeat {
				t.Errorf("heartbeat interval: got %v, want %v", got, c.wantHeartbeat)
			}
		})
	}
}

// TestFailedRecordIsReadAgainFromItsOwnCluster has a sink that reads from another cluster than the worker's.
func TestFailedRecordIsReadAgainFromItsOwnCluster(t *testing.T) {
	other := newTestClients(t, nil)
	producer, err := other.Producer("p", nil)
	if err != nil {
		t.Fatal(err)
	}
	defer producer.Close()
	if err := producer.ProduceSync(t.Context(), &kgo.Record{Topic: "t", Value: []byte("bad")}).FirstErr(); err != nil {
		t.Fatal(err)
	}
	task := &Task{cfg: Config{
		Clients:           newTestClients(t, nil),
		ConsumerOverrides: map[string]string{"bootstrap.servers": strings.Join(other.Bootstrap(), ",")},
	}}

	record, err := task.readAgain(t.Context(), connectapi.Origin{Topic: "t"})
	if err != nil {
		t.Fatal(err)
	}
	if string(record.Value) != "bad" {
		t.Errorf("got %q", record.Value)
	}
}

// TestDeadLetterQueueHasTheConnectorsOverrides overrides settings with values that are refused when a client gets them.
func TestDeadLetterQueueHasTheConnectorsOverrides(t *testing.T) {
	clients := newTestClients(t, nil)

	for _, key := range []string{"admin.override.request.timeout.ms", "producer.override.linger.ms"} {
		cfg := map[string]string{
			"errors.deadletterqueue.topic.name":               "failed",
			"errors.deadletterqueue.topic.replication.factor": "1",
			key: "soon",
		}

		queue, err := OpenDeadLetterQueue(t.Context(), cfg, clients, "c", 0)
		queue.Close()
		if err == nil || !strings.Contains(err.Error(), `"soon"`) {
			t.Errorf("%s: got %v", key, err)
		}
	}
}
