package kafka

import (
	"context"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/runtime/budget"
	"github.com/penstockio/penstock/runtime/waiting"
)

func TestConsumerWaitsWhileAnotherOneOfItsOwnerHoldsTheRoom(t *testing.T) {
	codecs := map[string]kgo.CompressionCodec{"small answer": kgo.SnappyCompression(), "large answer": kgo.NoCompression()}
	for name, codec := range codecs {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			clients := clientsWithRecord(t, codec, 5<<20)
			budgets := budget.New(budget.Config{Bytes: 16 << 20, Tasks: 200}, prometheus.NewRegistry())
			consume := func(group string) (*kgo.Client, *budget.Account) {
				account, _ := budgets.OpenTask("eve", 0, func(err error) { t.Error(err) })
				t.Cleanup(account.Close)
				client, err := clients.ChargedTo(account).Consumer(group, group, nil, kgo.ConsumeTopics("t"))
				if err != nil {
					t.Fatal(err)
				}
				t.Cleanup(client.CloseAllowingRebalance)
				return client, account
			}

			first, _ := consume("first")
			if n := Poll(ctx, first, 0).NumRecords(); n != 1 {
				t.Fatalf("the first consumer got %d records", n)
			}
			second, account := consume("second")
			testenv.Eventually(t, time.Minute, "the second consumer waits", func() bool {
				return account.Waits(waiting.Reason{}).For != ""
			})

			go Poll(ctx, first, 0) // which shows that it is done with its record
			if n := Poll(ctx, second, 0).NumRecords(); n != 1 {
				t.Errorf("the second consumer got %d records", n)
			}
		})
	}
}

func TestAnswerWithMorePartitionsThanFitIsNotRead(t *testing.T) {
	cluster, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.SeedTopics(1, "narrow"), kfake.SeedTopics(2000, "wide"))
	if err != nil {
		t.Fatal(err)
	}
	defer cluster.Close()
	clients, err := New(Config{Bootstrap: cluster.ListenAddrs()}, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	ctx, stop := context.WithCancelCause(t.Context())
	account, _ := budget.New(budget.Config{Bytes: 1 << 20}, prometheus.NewRegistry()).OpenTask("eve", 0, stop)
	defer account.Close()
	admin, err := clients.ChargedTo(account).Admin("test", nil)
	if err != nil {
		t.Fatal(err)
	}
	defer admin.Close()

	_, narrowErr := admin.ListTopics(ctx, "narrow")
	topics, wideErr := admin.ListTopics(ctx, "wide")

	if narrowErr != nil || wideErr == nil || len(topics) > 0 {
		t.Errorf("the errors are %v and %v", narrowErr, wideErr)
	}
	if cause := context.Cause(ctx); cause == nil || !strings.Contains(cause.Error(), "no room for the partitions") {
		t.Errorf("the task was stopped with %v", cause)
	}
}

// clientsWithRecord returns the clients of a cluster whose topic t has one record.
func clientsWithRecord(t *testing.T, codec kgo.CompressionCodec, size int) *Clients {
	t.Helper()
	cluster, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.SeedTopics(1, "t"),
		kfake.BrokerConfigs(map[string]string{"message.max.bytes": "16000000"}))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(cluster.Close)
	clients, err := New(Config{Bootstrap: cluster.ListenAddrs()}, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}

	producer, err := clients.Raw("producer", kgo.ProducerBatchCompression(codec), kgo.ProducerBatchMaxBytes(int32(2*size)))
	if err != nil {
		t.Fatal(err)
	}
	defer producer.Close()
	if err := producer.ProduceSync(t.Context(), &kgo.Record{Topic: "t", Value: make([]byte, size)}).FirstErr(); err != nil {
		t.Fatal(err)
	}
	return clients
}
