package replicator

import (
	"log/slog"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	connectapi "github.com/penstockio/penstock/connect-api"
)

// quietHost is a worker that has no offsets, and drops reports.
type quietHost struct{ connectapi.SourceContext }

func (quietHost) Committed() map[connectapi.Partition]connectapi.Offset { return nil }
func (quietHost) Log() *slog.Logger                                     { return slog.New(slog.DiscardHandler) }
func (quietHost) Report(string, map[string]float64)                     {}
func (quietHost) ReportActivity(string)                                 {}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func startCluster(t *testing.T) (address string) {
	cluster, err := kfake.NewCluster(kfake.NumBrokers(1))
	must(t, err)
	t.Cleanup(cluster.Close)
	return cluster.ListenAddrs()[0]
}

// createOrders creates the topic orders with so many records, in place of an earlier one.
func createOrders(t *testing.T, address string, count int) {
	client, err := kgo.NewClient(kgo.SeedBrokers(address), kgo.DefaultProduceTopic("orders"))
	must(t, err)
	defer client.Close()

	admin := kadm.NewClient(client)
	_, err = admin.DeleteTopics(t.Context(), "orders")
	must(t, err)
	_, err = admin.CreateTopic(t.Context(), 1, 1, nil, "orders")
	must(t, err)
	for range count {
		must(t, client.ProduceSync(t.Context(), kgo.StringRecord("order")).FirstErr())
	}
}

// The topic is created again after the copier has listed it, so the new consumer knows only the new topic.
func TestATopicThatIsCreatedAgainWhileTheCopierConnectsIsCopiedFromItsStart(t *testing.T) {
	source := startCluster(t)
	f, err := flowOf(t, "source.cluster.bootstrap.servers", source, "target.cluster.bootstrap.servers", startCluster(t),
		"task.assigned.partitions", "orders-0")
	must(t, err)
	c, err := newCopier(f, quietHost{}, connectapi.NewStatus(quietHost{}), nil)
	must(t, err)
	defer c.disconnect()

	batch := connectapi.NewBatch(connectapi.NewCatalog())
	readRows := func(count int) {
		for deadline := time.Now().Add(time.Minute); batch.Len() < count; {
			if time.Now().After(deadline) {
				t.Fatalf("the copier has read %d rows, want %d", batch.Len(), count)
			}
			must(t, c.read(t.Context(), batch))
		}
	}
	createOrders(t, source, 3)
	readRows(3)

	c.disconnect()
	listed, err := f.source.describe(t.Context(), "orders")
	must(t, err)
	createOrders(t, source, 10)
	must(t, c.connect(t.Context(), batch, listed))
	c.checkedAt = time.Now().Add(time.Hour) // so that the copier's regular check does not find the new topic first

	readRows(4)

	if first := c.spans[0].first; first != 0 {
		t.Errorf("the new topic is copied from offset %d", first)
	}
}
