package main

import (
	"context"
	"slices"
	"syscall"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"golang.org/x/sync/errgroup"
)

// measureDelay commits a row each millisecond. It returns how long it takes from sending the statement until a consumer
// has the event. The first of these events will have the given offset.
func (c *contestant) measureDelay(firstOffset int64) (p50, p99 time.Duration, err error) {
	const rows, warmUpRows = 12_000, 2000
	sent, received := make([]time.Time, rows), make([]time.Time, rows)

	// The database does not sync, so hundreds of MB of the earlier phases are still in the page cache. When the kernel
	// writes them, each fsync on that disk waits for some 300 ms, and so does the broker.
	syscall.Sync()

	ctx, cancel := context.WithTimeout(context.Background(), 2*time.Minute)
	defer cancel()
	group, ctx := errgroup.WithContext(ctx)
	group.Go(func() error { return c.commitRows(sent) })
	group.Go(func() error { return c.receiveRows(ctx, firstOffset, received) })
	if err := group.Wait(); err != nil {
		return 0, 0, err
	}

	var delays []time.Duration
	for i := warmUpRows; i < rows; i++ {
		delays = append(delays, received[i].Sub(sent[i]))
	}
	slices.Sort(delays)
	return delays[len(delays)/2], delays[len(delays)*99/100], nil
}

func (c *contestant) commitRows(times []time.Time) error {
	exec, closeSession, err := c.database.connect()
	if err != nil {
		return err
	}
	defer closeSession()

	start := time.Now()
	for i := range times {
		time.Sleep(time.Until(start.Add(time.Duration(i) * time.Millisecond)))
		times[i] = time.Now()
		if err := exec("update shop.changes set customer = customer + 1 where id = 1"); err != nil {
			return err
		}
	}
	return nil
}

func (c *contestant) receiveRows(ctx context.Context, firstOffset int64, times []time.Time) error {
	from := map[string]map[int32]kgo.Offset{changesTopic: {0: kgo.NewOffset().At(firstOffset)}}
	consumer, err := kgo.NewClient(kgo.SeedBrokers(c.broker), kgo.ConsumePartitions(from))
	if err != nil {
		return err
	}
	defer consumer.Close()

	for len(times) > 0 {
		fetches := consumer.PollRecords(ctx, len(times))
		if err := fetches.Err(); err != nil {
			return err
		}
		for range fetches.NumRecords() {
			times[0], times = time.Now(), times[1:]
		}
	}
	return nil
}
