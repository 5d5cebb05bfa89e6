package broker

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/penstockio/penstock/internal/test/testenv"
)

// BenchmarkShareGroupAgainstKafka lets the same consumers accept all messages of a topic, on this broker and on Apache
// Kafka in turn. It reports the medians of its rounds. The first two are not counted, since they warm up Java.
func BenchmarkShareGroupAgainstKafka(b *testing.B) {
	const warmUps, rounds = 2, 3
	ours := startBenchProcess(b).addr
	kafka := testenv.StartKafkaForBenchmarks(b)

	for _, load := range []shareLoad{
		{partitions: 1, consumers: 1, perBatch: 100, messages: 300_000},
		{partitions: 8, consumers: 8, perBatch: 100, messages: 1_500_000},
		{partitions: 8, consumers: 8, perBatch: 1, messages: 200_000},
	} {
		b.Run(load.topic(), func(b *testing.B) {
			load.produce(b, ours)
			load.produce(b, kafka)

			rates, waits := map[string][]float64{}, map[string][]float64{}
			for round := range warmUps + rounds {
				for _, addr := range []string{ours, kafka} {
					rate, wait := load.consume(b, addr, fmt.Sprint(load.topic(), "-", round))
					if round >= warmUps {
						rates[addr], waits[addr] = append(rates[addr], rate), append(waits[addr], wait.Seconds()*1000)
					}
				}
			}

			median := func(values []float64) float64 { return slices.Sorted(slices.Values(values))[len(values)/2] }
			b.ReportMetric(0, "ns/op")
			b.ReportMetric(median(rates[ours]), "messages/s")
			b.ReportMetric(median(rates[kafka]), "kafka-messages/s")
			b.ReportMetric(median(rates[ours])/median(rates[kafka]), "x-kafka")
			b.ReportMetric(median(waits[ours]), "first-ms")
			b.ReportMetric(median(waits[kafka]), "kafka-first-ms")
		})
	}
}

// shareLoad describes a topic with messages of 100 bytes, and its consumers.
type shareLoad struct{ partitions, consumers, perBatch, messages int }

func (l shareLoad) topic() string {
	return fmt.Sprintf("%d-partitions-%d-consumers-%d-in-a-batch", l.partitions, l.consumers, l.perBatch)
}

func (l shareLoad) produce(b *testing.B, addr string) {
	b.Helper()
	client, err := kgo.NewClient(kgo.SeedBrokers(addr), kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerLinger(0),
		kgo.ManualFlushing())
	if err != nil {
		b.Fatal(err)
	}
	defer client.Close()
	if _, err := kadm.NewClient(client).CreateTopic(b.Context(), int32(l.partitions), 1, nil, l.topic()); err != nil {
		b.Fatal(err)
	}

	random := rand.NewChaCha8([32]byte{})
	for i := range l.messages {
		r := &kgo.Record{Topic: l.topic(), Partition: int32(i % l.partitions), Value: make([]byte, 100)}
		_, _ = random.Read(r.Value[:50])
		client.Produce(b.Context(), r, func(_ *kgo.Record, err error) {
			if err != nil {
				b.Error(err)
			}
		})
		if (i+1)%(l.perBatch*l.partitions) == 0 || i == l.messages-1 {
			if err := client.Flush(b.Context()); err != nil {
				b.Fatal(err)
			}
		}
	}
}

// consume returns how many messages a new group accepts in a second, counted from its first one, and how long that one
// has taken to arrive.
func (l shareLoad) consume(b *testing.B, addr, group string) (rate float64, firstAfter time.Duration) {
	b.Helper()
	if err := dialAddr(b, addr).alterGroup(group, "share.auto.offset.reset=earliest"); err != nil {
		b.Fatal(err)
	}

	ctx, stop := context.WithTimeout(b.Context(), 5*time.Minute)
	defer stop()
	var received atomic.Int64
	var first, last time.Time
	var consumers sync.WaitGroup
	began := time.Now()
	for range l.consumers {
		consumers.Go(func() {
			client, err := kgo.NewClient(kgo.SeedBrokers(addr), kgo.ShareGroup(group), kgo.ConsumeTopics(l.topic()))
			if err != nil {
				b.Error(err)
				return
			}
			defer client.Close()

			for ctx.Err() == nil {
				n := int64(client.PollFetches(ctx).NumRecords())
				client.MarkAcks(kgo.AckAccept)
				switch total := received.Add(n); {
				case n == 0:
				case total == n:
					first = time.Now()
				case total == int64(l.messages):
					last = time.Now()
					stop()
				}
			}
		})
	}
	consumers.Wait()

	if received.Load() != int64(l.messages) {
		b.Fatalf("%d of %d messages have arrived from %s", received.Load(), l.messages, addr)
	}
	return float64(l.messages) / last.Sub(first).Seconds(), first.Sub(began)
}
