package table

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"go.uber.org/goleak"

	"github.com/penstockio/penstock/internal/test/kafkatest"
	"github.com/penstockio/penstock/runtime/kafka"
)

// openTable opens the table of topic "tab".
func openTable(t *testing.T, clients *kafka.Clients, partitions int32, apply func(*kgo.Record)) *Table {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()

	topic := kafka.TopicSpec{Name: "tab", Partitions: partitions, Replication: 1}
	table, err := Open(ctx, clients, Spec{Topic: topic, Apply: apply}, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	return table
}

// rows collects what a table holds.
type rows struct {
	mu     sync.Mutex
	values map[string]string
}

func (r *rows) apply(record *kgo.Record) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.values == nil {
		r.values = map[string]string{}
	}
	r.values[string(record.Key)] = string(record.Value)
}

func (r *rows) get() map[string]string {
	r.mu.Lock()
	defer r.mu.Unlock()
	return maps.Clone(r.values)
}

func TestWritesAreAppliedAndSurviveReopening(t *testing.T) {
	_, clients := kafkatest.NewCluster(t)
	var written []Record
	for i := range 50 {
		written = append(written, Record{Key: fmt.Appendf(nil, "k%d", i%10), Value: fmt.Appendf(nil, "v%d", i)})
	}

	var live rows
	table := openTable(t, clients, 3, live.apply)
	if err := table.WriteApplied(t.Context(), written...); err != nil {
		t.Fatal(err)
	}
	if got := live.get(); got["k3"] != "v43" || len(got) != 10 {
		t.Fatalf("after WriteApplied the table holds %v", got)
	}
	table.Close()

	var reopened rows
	table = openTable(t, clients, 3, reopened.apply)
	defer table.Close()
	if got := reopened.get(); len(got) != 10 || got["k9"] != "v49" {
		t.Fatalf("after reopening the table holds %v", got)
	}
}

func TestAnUncompactedTopicIsRefused(t *testing.T) {
	_, clients := kafkatest.NewCluster(t)
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	admin, err := clients.Admin("test", nil)
	if err != nil {
		t.Fatal(err)
	}
	defer admin.Close()
	topic := kafka.TopicSpec{
		Name:        "tab",
		Partitions:  1,
		Replication: 1,
		Settings:    map[string]string{"cleanup.policy": "delete"},
	}
	if _, err := kafka.EnsureTopic(ctx, admin, topic); err != nil {
		t.Fatal(err)
	}

	_, err = Open(ctx, clients, Spec{Topic: topic, Apply: func(*kgo.Record) {}}, slog.New(slog.DiscardHandler))

	if err == nil || !strings.Contains(err.Error(), "cleanup.policy=delete") {
		t.Fatalf("got %v, want an error that names the policy", err)
	}
}

func TestATopicWithOtherPartitionsIsRefused(t *testing.T) {
	_, clients := kafkatest.NewCluster(t, kfake.SeedTopics(3, "tab"))
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	admin, err := clients.Admin("test", nil)
	if err != nil {
		t.Fatal(err)
	}
	defer admin.Close()
	compact := kadm.AlterConfig{Name: "cleanup.policy", Value: kadm.StringPtr("compact")}
	if _, err := admin.AlterTopicConfigs(ctx, []kadm.AlterConfig{compact}, "tab"); err != nil {
		t.Fatal(err)
	}

	_, err = Open(ctx, clients, Spec{
		Topic:           kafka.TopicSpec{Name: "tab", Partitions: 1, Replication: 1},
		ExactPartitions: true,
		Apply:           func(*kgo.Record) {},
	}, slog.New(slog.DiscardHandler))

	if err == nil || !strings.Contains(err.Error(), "topic tab has 3 partitions but must have exactly 1") {
		t.Fatalf("got %v, want an error that names both numbers of partitions", err)
	}
}

func TestCloseLeavesNoGoroutine(t *testing.T) {
	_, clients := kafkatest.NewCluster(t)
	before := goleak.IgnoreCurrent()

	table := openTable(t, clients, 1, func(*kgo.Record) {})
	if err := table.WriteApplied(t.Context(), Record{Key: []byte("a")}); err != nil {
		t.Fatal(err)
	}
	table.Close()

	goleak.VerifyNone(t, before,
		goleak.IgnoreAnyFunction("github.com/twmb/franz-go/pkg/kfake.(*clientConn).read"),
		goleak.IgnoreAnyFunction("github.com/twmb/franz-go/pkg/kfake.(*clientConn).write"))
}

// TestReadingTheTailEndsWithItsContext has an open transaction, and another read of the tail that hangs.
func TestReadingTheTailEndsWithItsContext(t *testing.T) {
	_, clients := kafkatest.NewCluster(t)
	table := openTable(t, clients, 1, func(*kgo.Record) {})
	defer table.Close()
	producer, err := clients.TransactionalProducer("writer", nil, "writer")
	if err != nil {
		t.Fatal(err)
	}
	defer producer.Close()
	if err := producer.BeginTransaction(); err != nil {
		t.Fatal(err)
	}
	if err := producer.ProduceSync(t.Context(), &kgo.Record{Topic: "tab", Key: []byte("k")}).FirstErr(); err != nil {
		t.Fatal(err)
	}
	if err := table.tail.reading.Acquire(t.Context(), 1); err != nil {
		t.Fatal(err)
	}

	ctx, cancel := context.WithTimeout(t.Context(), time.Second)
	defer cancel()
	if _, err := table.Tail(ctx); !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("the read ended with %v", err)
	}
}
