package kafka_test

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/penstockio/penstock/internal/test/kafkatest"
	"github.com/penstockio/penstock/runtime/kafka"
)

func TestLastCountsRecordsAndNotOffsets(t *testing.T) {
	_, clients := kafkatest.NewCluster(t)
	admin, err := clients.Admin("test", nil)
	if err != nil {
		t.Fatal(err)
	}
	defer admin.Close()
	if _, err := admin.CreateTopic(t.Context(), 2, 1, nil, "t"); err != nil {
		t.Fatal(err)
	}
	producer, err := clients.TransactionalProducer("test", nil, "test")
	if err != nil {
		t.Fatal(err)
	}
	defer producer.Close()
	for _, value := range []string{"a", "b", "c", "d"} { // the end of each transaction takes an offset
		err := errors.Join(producer.BeginTransaction(),
			producer.ProduceSync(t.Context(), &kgo.Record{Topic: "t", Value: []byte(value)}).FirstErr(),
			kafka.CommitTransaction(t.Context(), producer, "t"))
		if err != nil {
			t.Fatal(err)
		}
	}

	err = errors.Join(producer.BeginTransaction(), producer.ProduceSync(t.Context(), &kgo.Record{Topic: "t"}).FirstErr())
	if err != nil { // this transaction stays open
		t.Fatal(err)
	}

	for last, want := range map[int64]string{1: "d", 3: "bcd", 100: "abcd"} {
		got := ""
		err := clients.ReadTopic(t.Context(), admin, "t", kafka.ReadOptions{Last: last, SkipsOpenTransactions: true}, func(r *kgo.Record) error {
			if r != nil {
				got += string(r.Value)
			}
			return nil
		})
		if got != want || err != nil {
			t.Errorf("the last %d records are %q (%v), want %q", last, got, err, want)
		}
	}
}

func TestOnlyAMissingTopicIsReadAsEmpty(t *testing.T) {
	cluster, clients := kafkatest.NewCluster(t, kfake.SeedTopics(1, "broken"))
	cluster.ControlKey(int16(kmsg.ListOffsets), func(req kmsg.Request) (kmsg.Response, error, bool) {
		cluster.KeepControl()
		resp := req.ResponseKind().(*kmsg.ListOffsetsResponse)
		resp.Topics = []kmsg.ListOffsetsResponseTopic{{
			Topic:      "broken",
			Partitions: []kmsg.ListOffsetsResponseTopicPartition{{ErrorCode: kerr.UnknownServerError.Code}},
		}}
		return resp, nil, true
	})
	admin, err := clients.Admin("test", nil)
	if err != nil {
		t.Fatal(err)
	}
	defer admin.Close()

	for topic, want := range map[string]error{"missing": nil, "broken": kerr.UnknownServerError} {
		err := clients.ReadTopic(t.Context(), admin, topic, kafka.ReadOptions{}, func(*kgo.Record) error { return nil })
		if !errors.Is(err, want) {
			t.Errorf("reading the %s topic: got %v, want %v", topic, err, want)
		}
	}
}

func TestFollowingAMissingTopicAsksRarelyAndDoesNotCreateIt(t *testing.T) {
	t.Parallel()
	cluster, clients := kafkatest.NewCluster(t, kfake.AllowAutoTopicCreation())
	var requests atomic.Int32
	cluster.ControlKey(int16(kmsg.Metadata), func(kmsg.Request) (kmsg.Response, error, bool) {
		requests.Add(1)
		return nil, nil, false
	})
	admin, err := clients.Admin("test", nil)
	if err != nil {
		t.Fatal(err)
	}
	defer admin.Close()

	ctx, cancel := context.WithTimeout(t.Context(), 1500*time.Millisecond)
	defer cancel()
	err = clients.ReadTopic(ctx, admin, "t", kafka.ReadOptions{Follow: true}, func(*kgo.Record) error { return nil })

	if !errors.Is(err, context.DeadlineExceeded) || requests.Load() > 4 {
		t.Errorf("got %v after %d requests", err, requests.Load())
	}
	if topics, err := admin.ListTopics(t.Context()); err != nil || topics.Has("t") {
		t.Errorf("the topics are %v (%v)", topics.Names(), err)
	}
}
