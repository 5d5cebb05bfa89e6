package store

import (
	"context"
	"fmt"
	"log/slog"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/penstockio/penstock/broker/batch"
	"github.com/penstockio/penstock/broker/commitlog"
	"github.com/penstockio/penstock/broker/datadir"
	"github.com/penstockio/penstock/broker/disk"
	"github.com/penstockio/penstock/broker/internal/queue"
	"github.com/penstockio/penstock/broker/internal/store/maintenance"
)

// ID keeps tests short.
type ID = queue.ID

// forever is the policy of a queue that keeps everything.
var forever = Policy{RetentionMs: -1, RetentionBytes: -1}

func quiet() *slog.Logger { return slog.New(slog.DiscardHandler) }

// noMaintenance leaves all work in the background to the test.
func noMaintenance() maintenance.Options {
	return maintenance.Options{
		RetentionInterval:  time.Hour,
		CompactionInterval: time.Hour,
		MaintenanceRate:    -1,
		ScrubRate:          -1,
		MinCompactionBytes: 1,
	}
}

// memOptions puts everything into memory, with small segments.
func memOptions(d *disk.Mem, x vfs.FS) Options {
	return Options{
		Directory: datadir.Options{
			SegmentBytes:    1 << 20,
			MaxMessageBytes: 256 << 10,
			TailBytes:       1 << 20,
			MemTableBytes:   1 << 20,
			CacheBytes:      1 << 20,
			ZeroFillAfter:   64 << 10,
			ZeroFillAhead:   2 << 20,
			Disk:            d,
			IndexFS:         x,
		},
		Maintenance:        noMaintenance(),
		MaxDeferredEntries: 40,
	}
}

// start opens and starts a store, and closes it with the test.
func start(t testing.TB, dir string, o Options) *Store {
	t.Helper()
	s, err := Open(dir, o, quiet(), nil)
	if err != nil {
		t.Fatal(err)
	}
	if err := s.Start(context.Background()); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := s.Close(context.Background()); err != nil {
			t.Errorf("closing: %v", err)
		}
	})
	return s
}

func stop(t testing.TB, s *Store) {
	t.Helper()
	if err := s.Close(context.Background()); err != nil {
		t.Fatal(err)
	}
}

func open(t testing.TB, s *Store, p Policy, qs ...queue.ID) {
	t.Helper()
	if err := s.OpenQueues(p, qs...); err != nil {
		t.Fatal(err)
	}
}

// newBatch returns a batch of records with these values, 1 ms apart from ms on.
func newBatch(t testing.TB, ms int64, values ...string) batch.Batch {
	t.Helper()
	var builder batch.Builder
	for i, v := range values {
		builder.Add(batch.Record{Time: ms + int64(i), Key: []byte("k"), Value: []byte(v)})
	}
	return build(t, &builder)
}

func build(t testing.TB, builder *batch.Builder) batch.Batch {
	t.Helper()
	b, err := builder.Build()
	if err != nil {
		t.Fatal(err)
	}
	return b
}

func batchEntry(q queue.ID, b batch.Batch) Entry {
	return Entry{Kind: commitlog.KindData, Queue: q, Batch: b}
}

// put appends one batch durably and returns its base offset.
func put(t testing.TB, s *Store, q queue.ID, b batch.Batch) int64 {
	t.Helper()
	offset, err := tryPut(t, s, q, b)
	if err != nil {
		t.Fatal(err)
	}
	return offset
}

// tryPut appends one batch durably and returns its base offset, or why the batch was refused.
func tryPut(t testing.TB, s *Store, q queue.ID, b batch.Batch) (int64, error) {
	t.Helper()
	pending := s.Append(Durable, batchEntry(q, b))
	if err := pending.Wait(); err != nil {
		t.Fatal(err)
	}
	r := pending.Results()[0]
	return r.BaseOffset, r.Err
}

// values reads a queue from an offset to its end, as "offset=value".
func values(t testing.TB, s *Store, q queue.ID, from int64) []string {
	t.Helper()
	var all []string
	for {
		result, err := s.Read(context.Background(), 1<<20, Cursor{Queue: q, Offset: from, MaxBytes: 1 << 20})
		if err != nil {
			t.Fatal(err)
		}
		part := result.Parts[0]
		if part.Err != nil {
			t.Fatal(part.Err)
		}
		if len(part.Batches) == 0 {
			result.Release()
			return all
		}

		for _, b := range splitBatches(part.Batches) {
			records, err := b.Records(16 << 20)
			if err != nil {
				t.Fatal(err)
			}
			for i, r := range records {
				all = append(all, fmt.Sprintf("%d=%s", b.BaseOffset()+int64(i), r.Value))
			}
			from = b.LastOffset() + 1
		}
		result.Release()
	}
}

// splitBatches returns the batches that stand one after the other.
func splitBatches(b []byte) (all []batch.Batch) {
	for len(b) > 0 {
		size := batch.Batch(b).Size()
		all = append(all, b[:size])
		b = b[size:]
	}
	return all
}

func highWatermark(t testing.TB, s *Store, q queue.ID) int64 {
	t.Helper()
	bounds, err := s.Bounds(q)
	if err != nil {
		t.Fatal(err)
	}
	return bounds.HighWatermark
}

// waitUntil waits for what another goroutine does.
func waitUntil(t *testing.T, what string, isTrue func() bool) {
	t.Helper()
	for deadline := time.Now().Add(30 * time.Second); !isTrue(); time.Sleep(time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatalf("waited in vain until %s", what)
		}
	}
}
