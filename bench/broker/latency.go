package main

import (
	"context"
	"encoding/binary"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/penstockio/penstock/bench/process"
)

// benchLatency measures the time from produce to consume of 1 KB records at a steady rate, without linger.
func benchLatency(opts options, arms *armSet) error {
	for _, rate := range []int{1000, 20000} {
		t := newTable(fmt.Sprintf("produce to consume, 1 KB, no linger, %d records/s", rate))
		if err := opts.runRounds(arms.brokers(), t, func(a *arm) (sample, error) {
			return measureLatency(a, rate, opts.window+2*time.Second)
		}); err != nil {
			return err
		}
		t.print(p50Column, p99Column, cpuColumn)
	}
	return nil
}

// measureLatency produces rate records per second and measures how long each takes to reach a consumer. Each value
// starts with the time at which it was sent. The percentiles exclude the warm-up; the CPU time includes it.
func measureLatency(a *arm, rate int, window time.Duration) (sample, error) {
	name := nextTopicName()
	deleteTopic, err := a.createTopic(name, 3)
	if err != nil {
		return sample{}, err
	}
	defer deleteTopic()

	consumer, err := kgo.NewClient(
		kgo.SeedBrokers(a.srv.addr),
		kgo.ConsumeTopics(name),
		kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()),
	)
	if err != nil {
		return sample{}, err
	}
	defer consumer.Close()

	producer, err := kgo.NewClient(
		kgo.SeedBrokers(a.srv.addr),
		kgo.DefaultProduceTopic(name),
		kgo.ProducerLinger(0),
		kgo.ProducerBatchCompression(kgo.NoCompression()),
	)
	if err != nil {
		return sample{}, err
	}
	defer producer.Close()

	ctx, cancel := context.WithTimeout(context.Background(), window+30*time.Second)
	defer cancel()

	const (
		warmUp    = time.Second
		valueSize = 1000
	)
	start := time.Now()
	total := int(float64(rate) * (warmUp + window).Seconds())

	var latencies []time.Duration
	var wg sync.WaitGroup
	var consumeErr error
	wg.Go(func() {
		for n := 0; n < total; {
			fetches := consumer.PollFetches(ctx)
			if err := fetches.Err(); err != nil {
				consumeErr = err
				return
			}

			now := time.Since(start)
			fetches.EachRecord(func(r *kgo.Record) {
				if len(r.Value) < valueSize { // Skip the probe records of createTopic.
					return
				}
				n++
				if sentAt := time.Duration(binary.BigEndian.Uint64(r.Value)); sentAt > warmUp {
					latencies = append(latencies, now-sentAt)
				}
			})
		}
	})

	cpu := process.CPU(a.srv.pid())
	for i := 0; i < total; {
		for due := int(float64(rate) * time.Since(start).Seconds()); i < min(due, total); i++ {
			v := make([]byte, valueSize)
			binary.BigEndian.PutUint64(v, uint64(time.Since(start)))
			producer.Produce(ctx, &kgo.Record{Value: v}, nil)
		}
		time.Sleep(500 * time.Microsecond)
	}

	wg.Wait()
	cpu = process.CPU(a.srv.pid()) - cpu
	if consumeErr != nil {
		return sample{}, consumeErr
	}

	slices.Sort(latencies)
	quantileMs := func(q float64) float64 {
		return float64(latencies[int(q*float64(len(latencies)-1))].Microseconds()) / 1000
	}
	return sample{p50: quantileMs(0.5), p99: quantileMs(0.99), cpu: float64(cpu.Nanoseconds()) / 1000 / float64(total)}, nil
}
