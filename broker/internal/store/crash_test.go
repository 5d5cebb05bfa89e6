package store

import (
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/penstockio/penstock/broker/batch"
	"github.com/penstockio/penstock/broker/commitlog"
	"github.com/penstockio/penstock/broker/disk"
	"github.com/penstockio/penstock/broker/internal/queue"
	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

// client is an idempotent producer of numbered records into one queue. It has up to four batches in flight.
type client struct {
	queue      queue.ID
	producerID int64

	mu         sync.Mutex
	next       int           // number of the next new record
	acked      map[int]int64 // offsets, by number
	unanswered map[int]bool  // numbers that were sent
}

func newClient(q queue.ID, producerID int64) *client {
	return &client{queue: q, producerID: producerID, acked: map[int]int64{}, unanswered: map[int]bool{}}
}

// send appends the record with a number, and notes the answer.
func (c *client) send(t testing.TB, s *Store, number int) *PendingAppend {
	t.Helper()
	var builder batch.Builder
	builder.Producer(c.producerID, 0, int32(number))
	builder.Add(batch.Record{
		Time:  int64(number),
		Key:   []byte("k"),
		Value: fmt.Appendf(nil, "%d/%d", c.producerID, number),
	})

	pending := s.Append(Durable, batchEntry(c.queue, build(t, &builder)))
	pending.OnDone(func() {
		if pending.Err() != nil || pending.Results()[0].Err != nil {
			return
		}
		offset := pending.Results()[0].BaseOffset
		c.mu.Lock()
		defer c.mu.Unlock()
		if old, ok := c.acked[number]; ok && old != offset {
			t.Errorf("record %d of producer %d was answered with offsets %d and %d", number, c.producerID, old, offset)
		}
		c.acked[number] = offset
		delete(c.unanswered, number)
	})
	return pending
}

// run sends new records until the store refuses them or ctx ends.
func (c *client) run(ctx context.Context, t testing.TB, s *Store) {
	var inFlight []*PendingAppend
	for ctx.Err() == nil {
		c.mu.Lock()
		number := c.next
		c.next++
		c.unanswered[number] = true
		c.mu.Unlock()

		inFlight = append(inFlight, c.send(t, s, number))
		if len(inFlight) >= 4 {
			if inFlight[0].Wait() != nil {
				return
			}
			inFlight = inFlight[1:]
		}
	}
}

// retry sends what had no answer again, in order, as a client does after a reconnect.
func (c *client) retry(t testing.TB, s *Store) {
	t.Helper()
	c.mu.Lock()
	unanswered := slices.Sorted(maps.Keys(c.unanswered))
	c.mu.Unlock()

	for _, number := range unanswered {
		pending := c.send(t, s, number)
		if err := pending.Wait(); err != nil {
			t.Fatal(err)
		}
		if err := pending.Results()[0].Err; err != nil {
			t.Fatalf("retrying record %d of producer %d: %v", number, c.producerID, err)
		}
	}
}

// ackedNow copies what is acknowledged at a moment that the caller chooses by holding the lock.
func (c *client) ackedNow() map[int]int64 { return maps.Clone(c.acked) }

// forgetAcks sets what is acknowledged. Everything else that was sent has no answer.
func (c *client) forgetAcks(acked map[int]int64) {
	c.acked = acked
	for number := range c.next {
		if _, ok := acked[number]; !ok {
			c.unanswered[number] = true
		}
	}
}

// checkClients checks that a queue has each record of its clients once, in order, and where it was acknowledged.
func checkClients(t testing.TB, s *Store, q queue.ID, clients []*client) {
	t.Helper()
	type recordID struct {
		producerID int64
		number     int
	}
	found := map[recordID]int64{}
	next := map[int64]int{}
	for _, v := range values(t, s, q, 0) {
		var offset int64
		var id recordID
		if _, err := fmt.Sscanf(v, "%d=%d/%d", &offset, &id.producerID, &id.number); err != nil {
			t.Fatal(err)
		}
		if offset != int64(len(found)) {
			t.Fatalf("queue %d: offset %d follows %d records", q, offset, len(found))
		}
		if id.number != next[id.producerID] {
			t.Fatalf("producer %d: found record %d, want %d", id.producerID, id.number, next[id.producerID])
		}
		found[id] = offset
		next[id.producerID]++
	}

	for _, c := range clients {
		if c.queue != q {
			continue
		}
		c.mu.Lock()
		for number, acked := range c.acked {
			if offset, ok := found[recordID{c.producerID, number}]; !ok || offset != acked {
				t.Fatalf("record %d of producer %d was acknowledged at %d, found %v at %d",
					number, c.producerID, acked, ok, offset)
			}
		}
		c.mu.Unlock()
	}
}

// TestPowerCuts crashes the disk under load at random moments: writes that were not synced are kept or lost
// at random.
func TestPowerCuts(t *testing.T) {
	tier.In(t, tier.Quick, tier.Seeds)
	rng := rand.New(rand.NewPCG(testenv.Seed(t), 1))
	d, indexFS := disk.NewMem(), vfs.NewCrashableMem()
	clients := []*client{newClient(1, 100), newClient(1, 101), newClient(2, 102), newClient(2, 103)}

	for crash := range 25 {
		o := memOptions(d, indexFS)
		o.FlushLogBytes = 200 << 10
		o.MaxProducers = 2 // so that producers' states come from the index, too
		s, err := Open("/data", o, quiet(), nil)
		if err != nil {
			t.Fatal(err)
		}
		if err := s.Start(t.Context()); err != nil {
			t.Fatalf("starting after %d crashes: %v", crash, err)
		}
		open(t, s, forever, 1, 2)
		for _, c := range clients {
			c.retry(t, s)
		}
		checkClients(t, s, 1, clients)
		checkClients(t, s, 2, clients)

		ctx, cancel := context.WithCancel(t.Context())
		var running sync.WaitGroup
		for _, c := range clients {
			running.Go(func() { c.run(ctx, t, s) })
		}
		waitForAcks(ctx, t, s, clients, (crash+1)*100+rng.IntN(300))

		// What is acknowledged before the crash must survive it. The clients can't learn more while it is taken.
		acked := make([]map[int]int64, len(clients))
		for i, c := range clients {
			c.mu.Lock()
			acked[i] = c.ackedNow()
		}
		crashedIndex := indexFS.CrashClone(vfs.CrashCloneCfg{UnsyncedDataPercent: rng.IntN(100), RNG: rng})
		crashedDisk := d.Crash(rng)
		for _, c := range clients {
			c.mu.Unlock()
		}

		cancel()
		running.Wait()
		stop(t, s)
		for i, c := range clients {
			c.forgetAcks(acked[i])
		}
		d, indexFS = crashedDisk, crashedIndex
	}
}

// waitForAcks waits until the clients have so many acknowledged records together.
func waitForAcks(ctx context.Context, t *testing.T, s *Store, clients []*client, enough int) {
	t.Helper()
	for {
		acked := 0
		for _, c := range clients {
			c.mu.Lock()
			acked += len(c.acked)
			c.mu.Unlock()
		}
		if acked >= enough {
			return
		}
		if err := s.Wait(ctx, 1, Cursor{Queue: 1, Offset: highWatermark(t, s, 1)}); err != nil {
			t.Fatal(err)
		}
	}
}

// TestPowerCutsKeepAppendsWhole crashes the disk under appends of two batches and a metadata record. After each start
// all three have come equally far.
func TestPowerCutsKeepAppendsWhole(t *testing.T) {
	tier.In(t, tier.Quick, tier.Seeds)
	rng := rand.New(rand.NewPCG(testenv.Seed(t), 3))
	d, indexFS := disk.NewMem(), vfs.NewCrashableMem()
	acked := 0
	for range 20 {
		o := memOptions(d, indexFS)
		o.FlushLogBytes = 50 << 10
		m := &names{}
		s := startWith(t, o, m)
		open(t, s, forever, 1, 2)
		first, second := len(values(t, s, 1, 0)), len(values(t, s, 2, 0))
		if first != second || first != len(m.state) || first < acked {
			t.Fatalf("there are %d and %d batches and %d metadata records, %d were acknowledged",
				first, second, len(m.state), acked)
		}

		last := first + 20 + rng.IntN(60)
		lastIsDurable := make(chan struct{})
		for i := first; i < last+20; i++ {
			value := fmt.Sprint(i)
			pending := s.Append(Durable,
				batchEntry(1, newBatch(t, 1, value)),
				Entry{Kind: commitlog.KindTopic, Payload: []byte(value)},
				batchEntry(2, newBatch(t, 1, value+string(make([]byte, rng.IntN(9000))))))
			if i == last {
				pending.OnDone(func() { close(lastIsDurable) })
			}
		}
		<-lastIsDurable
		acked = last + 1

		crashedIndex := indexFS.CrashClone(vfs.CrashCloneCfg{UnsyncedDataPercent: rng.IntN(100), RNG: rng})
		crashedDisk := d.Crash(rng)
		stop(t, s)
		d, indexFS = crashedDisk, crashedIndex
	}
}
