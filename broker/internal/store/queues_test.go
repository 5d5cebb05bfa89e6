package store

import (
	"context"
	"errors"
	"slices"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/penstockio/penstock/broker/batch"
	"github.com/penstockio/penstock/broker/commitlog"
	"github.com/penstockio/penstock/broker/disk"
)

func TestDeletedRecordsStayDeleted(t *testing.T) {
	o := memOptions(disk.NewMem(), vfs.NewMem())
	s := start(t, "/data", o)
	open(t, s, forever, 1)
	for i := range 10 {
		put(t, s, 1, newBatch(t, int64(100+i), string(rune('a'+i))))
	}
	fullSize, err := s.Size(1)
	if err != nil {
		t.Fatal(err)
	}

	if logStart, err := s.DeleteRecords(1, 4); err != nil || logStart != 4 {
		t.Fatalf("the log start is %d, want 4: %v", logStart, err)
	}
	if logStart, err := s.DeleteRecords(1, 2); err != nil || logStart != 4 {
		t.Fatalf("the log start went back to %d: %v", logStart, err)
	}
	var outOfRange *OffsetError
	if _, err := s.DeleteRecords(1, 11); !errors.As(err, &outOfRange) {
		t.Fatalf("deleting behind the end: %v", err)
	}

	for _, restart := range []string{"running", "restarted", "rebuilt"} {
		if restart != "running" {
			stop(t, s)
		}
		if restart == "rebuilt" {
			o.Directory.IndexFS = vfs.NewMem()
		}
		if restart != "running" {
			s = start(t, "/data", o)
		}
		checkFirstFourDeleted(t, s, fullSize)
	}

	if logStart, err := s.DeleteRecords(1, -1); err != nil || logStart != 10 {
		t.Fatalf("after deleting everything the log start is %d: %v", logStart, err)
	}
	if size, err := s.Size(1); err != nil || size != 0 {
		t.Fatalf("after deleting everything there are %d bytes: %v", size, err)
	}
	if offset, at, err := s.MaxTimestamp(t.Context(), 1); offset != -1 || at != -1 || err != nil {
		t.Fatalf("after deleting everything the highest timestamp is %d at %d: %v", at, offset, err)
	}
}

// checkFirstFourDeleted checks queue 1, which had ten records and so many bytes.
func checkFirstFourDeleted(t *testing.T, s *Store, fullSize int64) {
	t.Helper()
	below, behind := Cursor{Queue: 1, Offset: 3, MaxBytes: 1000}, Cursor{Queue: 1, Offset: 11, MaxBytes: 1000}
	result, err := s.Read(t.Context(), 1000, below, behind)
	if err != nil {
		t.Fatal(err)
	}
	defer result.Release()
	for _, p := range result.Parts {
		if !errors.As(p.Err, new(*OffsetError)) || p.LogStart != 4 || p.HighWatermark != 10 {
			t.Fatalf("reading out of range returned %+v", p)
		}
	}

	if got := values(t, s, 1, 4); len(got) != 6 || got[0] != "4=e" {
		t.Fatalf("read %v", got)
	}
	if offset, at, err := s.OffsetForTime(t.Context(), 1, 0); offset != 4 || at != 104 || err != nil {
		t.Fatalf("the first record is at %d with timestamp %d: %v", offset, at, err)
	}
	if size, err := s.Size(1); err != nil || size != fullSize/10*6 {
		t.Fatalf("there are %d of %d bytes: %v", size, fullSize, err)
	}
}

func TestDroppedQueueIsGoneForGood(t *testing.T) {
	o := memOptions(disk.NewMem(), vfs.NewMem())
	s := start(t, "/data", o)
	open(t, s, forever, 1, 2)
	put(t, s, 1, newBatch(t, 1, "a"))
	put(t, s, 2, newBatch(t, 1, "b"))
	waited := make(chan error, 1)
	go func() { waited <- s.Wait(t.Context(), 1, Cursor{Queue: 1, Offset: 1}) }()

	if err := s.DropQueue(1); err != nil {
		t.Fatal(err)
	}

	if err := <-waited; err != nil {
		t.Fatalf("who waited for the queue got %v", err)
	}
	if err := s.DropQueue(1); !errors.Is(err, ErrNoQueue) {
		t.Fatalf("dropping it again: %v", err)
	}
	pending := s.Append(Durable, batchEntry(1, newBatch(t, 1, "x")), batchEntry(2, newBatch(t, 2, "c")))
	if err := pending.Wait(); err != nil {
		t.Fatal(err)
	}
	if r := pending.Results(); !errors.Is(r[0].Err, ErrNoQueue) || r[1].BaseOffset != 1 {
		t.Fatalf("appending to it and to another queue: %+v", r)
	}

	for _, indexFS := range []vfs.FS{o.Directory.IndexFS, vfs.NewMem()} {
		stop(t, s)
		o.Directory.IndexFS = indexFS
		s = start(t, "/data", o)
		if _, err := s.Bounds(1); !errors.Is(err, ErrNoQueue) {
			t.Fatalf("after a restart: %v", err)
		}
		if got := values(t, s, 2, 0); !slices.Equal(got, []string{"0=b", "1=c"}) {
			t.Fatalf("after a restart the other queue has %v", got)
		}
	}
}

// TestDropInAnAppend: a queue is dropped together with the rest of an append, and data behind the drop is refused.
func TestDropInAnAppend(t *testing.T) {
	s := start(t, "/data", memOptions(disk.NewMem(), vfs.NewMem()))
	open(t, s, forever, 1, 2)
	const neverOpened = 7
	entries := AppendDropEntries(nil, 1, neverOpened)
	entries = append(entries, batchEntry(1, newBatch(t, 1, "late")), batchEntry(2, newBatch(t, 1, "a")))

	pending := s.Append(Durable, entries...)

	if err := pending.Wait(); err != nil {
		t.Fatal(err)
	}
	if r := pending.Results(); !errors.Is(r[0].Err, ErrNoQueue) || r[1].Err != nil {
		t.Fatalf("the results are %+v", r)
	}
	if _, err := s.Bounds(1); !errors.Is(err, ErrNoQueue) {
		t.Fatalf("the queue is still there: %v", err)
	}
}

// TestLogAppendTime: records get the time of their append, and a duplicate is answered with the time of the original,
// also after a restart.
func TestLogAppendTime(t *testing.T) {
	o := memOptions(disk.NewMem(), vfs.NewMem())
	s := start(t, "/data", o)
	byAppendTime := forever
	byAppendTime.LogAppendTime = true
	open(t, s, byAppendTime, 1)
	open(t, s, forever, 2)
	var builder batch.Builder
	b := build(t, builder.Producer(5, 0, 0).Add(batch.Record{Time: 1}))

	pending := s.Append(Durable, batchEntry(1, b), batchEntry(2, newBatch(t, 1, "a")))
	if err := pending.Wait(); err != nil {
		t.Fatal(err)
	}
	appended := pending.Results()[0].AppendTime
	if appended < 1_600_000_000_000 || pending.Results()[1].AppendTime != -1 {
		t.Fatalf("the results are %+v", pending.Results())
	}

	for range 2 {
		result, err := s.Read(t.Context(), 1000, Cursor{Queue: 1, MaxBytes: 1000})
		if err != nil {
			t.Fatal(err)
		}
		stored := batch.Batch(result.Parts[0].Batches)
		if !stored.AppendTime() || stored.MaxTime() != appended || stored.SumCRC() != stored.CRC() {
			t.Fatalf("stored with append time %v at %d, CRC %x", stored.AppendTime(), stored.MaxTime(), stored.CRC())
		}
		result.Release()

		duplicate := s.Append(Durable, batchEntry(1, b))
		if err := duplicate.Wait(); err != nil {
			t.Fatal(err)
		}
		if r := duplicate.Results()[0]; !r.Duplicate || r.AppendTime != appended {
			t.Fatalf("the duplicate was answered with %+v", r)
		}
		stop(t, s)
		s = start(t, "/data", o)
	}
}

func TestReadLimits(t *testing.T) {
	s := start(t, "/data", memOptions(disk.NewMem(), vfs.NewMem()))
	open(t, s, forever, 1, 2, 3)
	b := newBatch(t, 1, string(make([]byte, 1000)))
	for range 10 {
		put(t, s, 1, b)
		put(t, s, 2, b)
	}

	size := len(b)
	for _, c := range []struct {
		name    string
		budget  int
		cursors []Cursor
		batches []int
	}{
		{
			"first batch although too large", 10,
			[]Cursor{{Queue: 1, MaxBytes: 10}, {Queue: 2, MaxBytes: 10}},
			[]int{1, 0},
		},
		{
			"by cursor", 100 * size,
			[]Cursor{{Queue: 1, MaxBytes: 3*size + 5}, {Queue: 2, MaxBytes: 2 * size}},
			[]int{3, 2},
		},
		{
			"by budget", 4 * size,
			[]Cursor{{Queue: 1, MaxBytes: 3 * size}, {Queue: 2, MaxBytes: 9 * size}},
			[]int{3, 1},
		},
		{
			"first queue is empty", 10,
			[]Cursor{{Queue: 3, MaxBytes: 100}, {Queue: 2, MaxBytes: 10}},
			[]int{0, 1},
		},
		{
			"at the end", 1000 * size,
			[]Cursor{{Queue: 1, Offset: 10, MaxBytes: size}, {Queue: 2, Offset: 9, MaxBytes: size}},
			[]int{0, 1},
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			result, err := s.Read(t.Context(), c.budget, c.cursors...)
			if err != nil {
				t.Fatal(err)
			}
			defer result.Release()

			for i, p := range result.Parts {
				if p.Err != nil || len(p.Batches) != c.batches[i]*size {
					t.Errorf("part %d has %d bytes, want %d batches: %v", i, len(p.Batches), c.batches[i], p.Err)
				}
			}
		})
	}
}

// TestDamagedBatchFailsOnlyItsReaders: other batches of the queue, and other queues, can be read.
func TestDamagedBatchFailsOnlyItsReaders(t *testing.T) {
	d := disk.NewMem()
	o := memOptions(d, vfs.NewMem())
	s := start(t, "/data", o)
	open(t, s, forever, 1, 2)
	put(t, s, 1, newBatch(t, 1, "fine"))
	put(t, s, 1, newBatch(t, 1, "damaged"))
	put(t, s, 2, newBatch(t, 1, "other"))
	position := positionOf(t, s, 1, 1)
	stop(t, s)
	overwrite(t, d, "/data/log/00000000000000000000.log", 4096+position+commitlog.HeaderSize+65, "\xff")

	s = start(t, "/data", o) // the index is complete, so the damage is no reason to refuse the start
	result, err := s.Read(context.Background(), 1<<20,
		Cursor{Queue: 1, MaxBytes: 1 << 20},
		Cursor{Queue: 1, Offset: 1, MaxBytes: 1 << 20},
		Cursor{Queue: 2, MaxBytes: 1 << 20})
	if err != nil {
		t.Fatal(err)
	}
	defer result.Release()

	if p := result.Parts[0]; p.Err != nil || len(p.Batches) == 0 {
		t.Errorf("the batch before the damage: %+v", p)
	}
	var corrupt *commitlog.CorruptError
	if p := result.Parts[1]; !errors.As(p.Err, &corrupt) || corrupt.Position != position || len(p.Batches) != 0 {
		t.Errorf("the damaged batch: %+v", p)
	}
	if p := result.Parts[2]; p.Err != nil || len(p.Batches) == 0 {
		t.Errorf("the other queue: %+v", p)
	}
}

// positionOf returns where the batch that holds an offset is in its log.
func positionOf(t *testing.T, s *Store, q ID, offset int64) int64 {
	t.Helper()
	it := s.batches.Iterator()
	ok, err := it.Seek(q, offset)
	if err := errors.Join(err, it.Close()); !ok || err != nil {
		t.Fatalf("looking for offset %d of queue %d: found %v, %v", offset, q, ok, err)
	}
	return it.Entry.Position
}
