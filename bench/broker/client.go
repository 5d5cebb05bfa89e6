package main

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// benchClient measures producing with two ordinary franz-go clients. The clients are the bottleneck, so the broker's
// CPU time is more informative than the rate.
func benchClient(opts options, arms *armSet) error {
	for _, size := range []int{100, 1000} {
		t := newTable(fmt.Sprintf("produce acks=all, two franz-go clients, %d B, partitions 3, linger 5 ms", size))
		if err := opts.runRounds(arms.brokers(), t, func(a *arm) (sample, error) {
			return clientProduce(a, size, opts.window)
		}); err != nil {
			return err
		}
		t.print(rateColumn, cpuColumn, rssColumn)
	}
	return nil
}

// brokers returns the arms that speak the Kafka protocol, which excludes the floor.
func (arms *armSet) brokers() *armSet {
	b := &armSet{}
	for _, a := range arms.list {
		if a.name != floorArm {
			b.list = append(b.list, a)
		}
	}
	return b
}

func clientProduce(a *arm, size int, window time.Duration) (sample, error) {
	name := nextTopicName()
	deleteTopic, err := a.createTopic(name, 3)
	if err != nil {
		return sample{}, err
	}
	defer deleteTopic()

	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	// Each value is a different slice of a large random buffer, so that batches do not compress.
	const stride = 7919 // a prime larger than any value
	values := randomBytes(4 << 20)

	var acked atomic.Int64
	var produceErr atomic.Pointer[error]
	var wg sync.WaitGroup
	for range 2 {
		cl, err := kgo.NewClient(
			kgo.SeedBrokers(a.srv.addr),
			kgo.DefaultProduceTopic(name),
			kgo.ProducerLinger(5*time.Millisecond),
			kgo.MaxBufferedRecords(50000),
		)
		if err != nil {
			return sample{}, err
		}
		defer cl.Close()
		wg.Go(func() {
			for i := 0; ctx.Err() == nil; i += stride {
				start := i % (len(values) - size)
				cl.Produce(ctx, &kgo.Record{Value: values[start : start+size]}, func(_ *kgo.Record, err error) {
					if err == nil {
						acked.Add(1)
					} else if ctx.Err() == nil {
						produceErr.Store(&err)
					}
				})
			}
		})
	}

	time.Sleep(produceWarmUp)
	s := measureWindow(a, window, acked.Load)

	cancel()
	wg.Wait()
	if e := produceErr.Load(); e != nil {
		return s, *e
	}
	return s, nil
}
