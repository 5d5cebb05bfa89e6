package kafkatest

import (
	"log/slog"
	"testing"

	"github.com/twmb/franz-go/pkg/kfake"

	"github.com/penstockio/penstock/runtime/kafka"
)

// NewCluster starts a cluster with one fake broker in this process, and returns clients for it. The cluster stops when
// the test ends.
func NewCluster(t testing.TB, opts ...kfake.Opt) (*kfake.Cluster, *kafka.Clients) {
	t.Helper()
	cluster, err := kfake.NewCluster(append([]kfake.Opt{kfake.NumBrokers(1)}, opts...)...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(cluster.Close)
	return cluster, NewClients(t, cluster.ListenAddrs()...)
}

// NewClients returns clients for some brokers. They log nothing.
func NewClients(t testing.TB, brokers ...string) *kafka.Clients {
	t.Helper()
	clients, err := kafka.New(kafka.Config{Bootstrap: brokers}, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	return clients
}
