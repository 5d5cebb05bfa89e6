package store

import (
	"context"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/penstockio/penstock/broker/batch"
	"github.com/penstockio/penstock/broker/commitlog"
	"github.com/penstockio/penstock/broker/datadir"
	"github.com/penstockio/penstock/broker/disk"
	"github.com/penstockio/penstock/broker/internal/index"
)

// holdSyncs makes every fsync wait until the returned function is called.
func holdSyncs(d *disk.Mem) (release func()) {
	hold := make(chan struct{})
	d.SetFault(func(op disk.Op, _ string) error {
		if op == disk.OpSync {
			<-hold
		}
		return nil
	})
	return func() { close(hold) }
}

// TestDurabilities: an append with acks=0 or acks=1 is answered while the sync still runs, and readers see
// its records only afterwards.
func TestDurabilities(t *testing.T) {
	d := disk.NewMem()
	s := start(t, "/data", memOptions(d, vfs.NewMem()))
	open(t, s, forever, 1)
	release := holdSyncs(d)

	written := s.Append(Written, batchEntry(1, newBatch(t, 1, "a")))
	<-written.Done()
	buffered := s.Append(Buffered, batchEntry(1, newBatch(t, 1, "b")))
	<-buffered.Done()
	durable := s.Append(Durable, batchEntry(1, newBatch(t, 1, "c")))

	bounds, err := s.Bounds(1)
	if err != nil || bounds.HighWatermark != 0 || bounds.End != 3 {
		t.Errorf("before the sync the bounds are %+v: %v", bounds, err)
	}
	result, err := s.Read(t.Context(), 1000, Cursor{Queue: 1, Offset: 1, MaxBytes: 1000})
	if err != nil {
		t.Fatal(err)
	}
	if p := result.Parts[0]; p.Err != nil || len(p.Batches) != 0 {
		t.Errorf("before the sync a reader gets %+v", p)
	}
	result.Release()
	select {
	case <-durable.Done():
		t.Error("an append was durable before the sync returned")
	default:
	}

	release()
	<-durable.Done()
	if got := values(t, s, 1, 0); len(got) != 3 {
		t.Errorf("after the sync a reader gets %v", got)
	}
}

// lockingMachine appends and applies under the same lock, as coordinators do.
type lockingMachine struct {
	names
	mu sync.Mutex
}

func (m *lockingMachine) Apply(f commitlog.Frame, b *index.Batch) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.names.Apply(f, b)
}

// TestMetadataDoesNotWaitForMemory: a state machine appends while it holds the lock that applying needs. If it had to
// wait for memory that is full of data, nothing would ever be applied again.
func TestMetadataDoesNotWaitForMemory(t *testing.T) {
	d := disk.NewMem()
	o := memOptions(d, vfs.NewMem())
	o.Directory.SegmentBytes = 16 << 20
	s, err := Open("/data", o, quiet(), nil)
	if err != nil {
		t.Fatal(err)
	}
	m := &lockingMachine{}
	s.Register(m, index.PrefixTopic, commitlog.KindTopic)
	if err := s.Start(t.Context()); err != nil {
		t.Fatal(err)
	}
	defer stop(t, s)
	open(t, s, forever, 1)

	// The first record is being synced, and data fills the memory to the last 48 bytes.
	release := holdSyncs(d)
	first := s.Append(Written, Entry{Kind: commitlog.KindTopic, Payload: []byte("first")})
	<-first.Done()
	const smallFrame = 48
	const room = 1<<20 - 3*smallFrame // without the first record, and the frames that begin the two sync batches
	large := newBatch(t, 1, strings.Repeat("x", room/10&^7-commitlog.HeaderSize-batch.HeaderSize-12))
	if left := room - 10*commitlog.FrameSize(len(large)); left < 0 || left >= smallFrame {
		t.Fatalf("ten batches of %d bytes leave %d", len(large), left)
	}
	for range 10 {
		s.Append(Buffered, batchEntry(1, large))
	}
	var waiting sync.WaitGroup
	for range 5 {
		waiting.Go(func() { <-s.Append(Durable, batchEntry(1, large)).Done() })
	}

	m.mu.Lock()
	second := s.Append(Durable, Entry{Kind: commitlog.KindTopic, Payload: []byte("second")})
	release() // the first record is applied now, or waits for the lock
	third := s.Append(Durable, Entry{Kind: commitlog.KindTopic, Payload: []byte("third")})
	m.mu.Unlock()

	for _, pending := range []*PendingAppend{first, second, third} {
		if err := pending.Wait(); err != nil {
			t.Fatal(err)
		}
	}
	waiting.Wait()
	if len(m.state) != 3 {
		t.Fatalf("the machine has %v", m.state)
	}
}

// TestWatchersSeeEveryAdvance: each call continues where the last one ended.
func TestWatchersSeeEveryAdvance(t *testing.T) {
	s := start(t, "/data", memOptions(disk.NewMem(), vfs.NewMem()))
	open(t, s, forever, 1, 2)
	var mu sync.Mutex
	ends := map[ID]int64{}
	s.Watch(func(advances []Advance) {
		mu.Lock()
		defer mu.Unlock()
		for _, a := range advances {
			if a.From != ends[a.Queue] || a.To <= a.From {
				t.Errorf("queue %d advanced from %d to %d, it was at %d", a.Queue, a.From, a.To, ends[a.Queue])
			}
			ends[a.Queue] = a.To
		}
	})

	for range 50 {
		put(t, s, 1, newBatch(t, 1, "a", "b"))
		put(t, s, 2, newBatch(t, 1, "c"))
	}

	mu.Lock()
	defer mu.Unlock()
	if ends[1] != 100 || ends[2] != 50 {
		t.Fatalf("the queues advanced to %v", ends)
	}
}

// TestReadersFollowWriters: readers get everything in order while it is written, also what is no longer in memory.
func TestReadersFollowWriters(t *testing.T) {
	const batches = 3000
	s := start(t, t.TempDir(), Options{
		Directory: datadir.Options{SegmentBytes: 4 << 20, MaxMessageBytes: 1 << 20, TailBytes: 1 << 20},
	})
	open(t, s, forever, 1, 2)
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	b := newBatch(t, 1, strings.Repeat("v", 3000))

	var all sync.WaitGroup
	for _, q := range []ID{1, 2} {
		all.Go(func() {
			for range batches {
				s.Append(Written, batchEntry(q, b))
			}
		})
		for range 2 {
			all.Go(func() { follow(ctx, t, s, q, b, batches) })
		}
	}
	all.Wait()
}

// follow reads a queue until it has got so many copies of a batch of one record.
func follow(ctx context.Context, t *testing.T, s *Store, q ID, want batch.Batch, count int64) {
	for next := int64(0); next < count; {
		if err := s.Wait(ctx, 1, Cursor{Queue: q, Offset: next}); err != nil {
			t.Errorf("waiting for offset %d of queue %d: %v", next, q, err)
			return
		}
		result, err := s.Read(ctx, 1<<20, Cursor{Queue: q, Offset: next, MaxBytes: 200 << 10})
		if err == nil {
			err = result.Parts[0].Err
		}
		if err != nil {
			t.Errorf("reading offset %d of queue %d: %v", next, q, err)
			return
		}

		for _, b := range splitBatches(result.Parts[0].Batches) {
			if b.BaseOffset() != next || b.SumCRC() != want.CRC() {
				t.Errorf("read the batch at offset %d of queue %d, want the one at %d", b.BaseOffset(), q, next)
				return
			}
			next++
		}
		result.Release()
	}
}
