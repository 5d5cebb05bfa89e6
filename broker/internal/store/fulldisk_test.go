package store

import (
	"errors"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"github.com/penstockio/penstock/broker/commitlog"
	"github.com/penstockio/penstock/broker/disk"
	"github.com/penstockio/penstock/broker/internal/queue"
)

// impatientClock moves on with every look at it, so that a full disk is asked for space each time.
func impatientClock() func() time.Time {
	var now atomic.Int64
	now.Store(time.Now().UnixMilli())
	return func() time.Time { return time.UnixMilli(now.Add(200)) }
}

func isNoSpace(err error) bool {
	var problem *StorageError
	return errors.As(err, &problem) && problem.Reason == NoSpace
}

// TestFullDisk: appends are refused with a typed error, reads go on, a refused batch leaves no trace in its
// producer's sequence, and writing resumes.
func TestFullDisk(t *testing.T) {
	d := disk.NewMem()
	o := memOptions(d, vfs.NewMem())
	var clock atomic.Int64
	clock.Store(time.Now().UnixMilli())
	o.Directory.Now = func() time.Time { return time.UnixMilli(clock.Load()) }
	s := start(t, "/data", o)
	open(t, s, forever, 1)

	var isFull atomic.Bool
	isFull.Store(true)
	d.SetFault(func(op disk.Op, _ string) error {
		if op == disk.OpAllocate && isFull.Load() {
			return disk.ErrNoSpace
		}
		return nil
	})
	large := strings.Repeat("x", 200<<10)
	appended := int32(0)
	var err error
	for ; ; appended++ {
		err = s.Append(Durable,
			batchEntry(1, newIdempotentBatch(t, 9, 0, appended, 1)),
			batchEntry(1, newBatch(t, 1, large))).Wait()
		if err != nil {
			break
		}
	}
	if !isNoSpace(err) || !errors.Is(err, ErrStorage) || !errors.Is(err, disk.ErrNoSpace) {
		t.Fatalf("the append was refused with %v", err)
	}
	if err := s.Health(); !errors.Is(err, ErrStorage) {
		t.Fatalf("health is %v", err)
	}
	if got := values(t, s, 1, 0); len(got) != 2*int(appended) {
		t.Fatalf("%d records can be read while the disk is full, want %d", len(got), 2*appended)
	}

	isFull.Store(false)
	clock.Add(1000)
	pending := s.Append(Durable,
		batchEntry(1, newIdempotentBatch(t, 9, 0, appended+1, 1)), // skips the refused batch
		batchEntry(1, newIdempotentBatch(t, 9, 0, appended, 1)))   // retries it
	if err := pending.Wait(); err != nil {
		t.Fatal(err)
	}
	if r := pending.Results(); r[0].Err == nil || r[1].Err != nil {
		t.Fatalf("with space again, the results are %+v", r)
	}
	if err := s.Health(); err != nil {
		t.Fatalf("with space again, health is %v", err)
	}
}

// TestFullDiskFreesItself: a disk that clients have filled to the last byte with records that may go becomes usable
// again without help. What frees space can be written where data can't.
func TestFullDiskFreesItself(t *testing.T) {
	for name, free := range map[string]func(*Store) error{
		"retention":      func(s *Store) error { return s.maintenance.Retain(t.Context()) },
		"delete records": func(s *Store) error { _, err := s.DeleteRecords(1, -1); return err },
		"drop queue":     func(s *Store) error { return s.DropQueue(1) },
	} {
		t.Run(name, func(t *testing.T) {
			d := disk.NewMem()
			o := memOptions(d, vfs.NewMem())
			o.Directory.Now = impatientClock()
			d.SetFault(func(op disk.Op, name string) error {
				if op != disk.OpAllocate || filepath.Ext(name) != ".log" {
					return nil
				}
				if names, err := d.List("/data/log"); err != nil || len(names) > 4 { // the new one is among them
					return disk.ErrNoSpace
				}
				return nil
			})
			s := start(t, "/data", o)
			open(t, s, Policy{Delete: true, RetentionMs: -1, RetentionBytes: 0}, 1)
			open(t, s, forever, 2)
			fillUp(t, s, 1, 200<<10)

			if err := free(s); err != nil {
				t.Fatalf("on the full disk: %v", err)
			}
			if err := s.maintenance.ReclaimSpace(t.Context()); err != nil {
				t.Fatalf("on the full disk: %v", err)
			}

			// Freeing space may have taken the reserve, which is refilled in the background.
			waitUntil(t, "the reserve is refilled", func() bool { return !s.dir.Reserve.IsInUse() })
			put(t, s, 2, newBatch(t, 1, strings.Repeat("y", 200<<10)))
			if err := s.Health(); err != nil {
				t.Fatal(err)
			}
		})
	}
}

// fillUp appends values until there is no room for one byte more, beginning with a size.
func fillUp(t *testing.T, s *Store, q ID, size int) {
	t.Helper()
	for _, size := range []int{size, 10 << 10, 1000, 1} {
		for value := strings.Repeat("x", size); appendValue(t, s, q, value) == nil; {
			continue
		}
	}
}

// TestIndexOnFullDisk: while there is no space for the index, appends are refused instead of blocked, and
// they go on by themselves.
func TestIndexOnFullDisk(t *testing.T) {
	var isFull atomic.Bool
	indexFS := errorfs.Wrap(vfs.NewMem(), errorfs.InjectorFunc(func(op errorfs.Op) error {
		if isFull.Load() && op.Kind == errorfs.OpCreate {
			return syscall.ENOSPC
		}
		return nil
	}))
	o := memOptions(disk.NewMem(), indexFS)
	o.FlushLogBytes = 1000
	s := start(t, "/data", o)
	open(t, s, forever, 1)

	isFull.Store(true)
	appended := int64(0)
	waitUntil(t, "the index can't be written", func() bool {
		if appendValue(t, s, 1, "a") == nil {
			appended++
		}
		return s.Health() != nil
	})
	if err := appendValue(t, s, 1, "b"); !errors.Is(err, ErrStorage) {
		t.Fatalf("an append afterwards: %v", err)
	}
	if got := values(t, s, 1, 0); len(got) != int(appended) {
		t.Fatalf("%d of %d records can be read", len(got), appended)
	}

	isFull.Store(false)
	waitUntil(t, "the index can be written again", func() bool { return s.Health() == nil })
	if offset := put(t, s, 1, newBatch(t, 1, "c")); offset != appended {
		t.Fatalf("the next record is at offset %d, want %d", offset, appended)
	}
}

// TestReserveOnFullDisk: a snapshot of many queues, and what is left in segments, need more room than the log leaves
// free. They get it from the reserve. Meanwhile data is refused, and in the end the disk is not full any more.
func TestReserveOnFullDisk(t *testing.T) {
	d := disk.NewMem()
	d.SetSize(20 << 20)
	o := memOptions(d, vfs.NewMem())
	o.Directory.Now = impatientClock()
	s := start(t, "/data", o)
	waitUntil(t, "the reserve is made", func() bool { return s.dir.Reserve.Size() == 4<<20 })
	many := make([]queue.ID, 3000)
	for i := range many {
		many[i] = queue.ID(100 + i)
	}
	for some := range slices.Chunk(many, 500) {
		open(t, s, forever, some...)
	}

	// Queue 1 fills the disk, and others take what is left of it. Queue 2 has a record in every segment.
	open(t, s, forever, 1, 2)
	large := strings.Repeat("x", 200<<10)
	kept := 0
	for appendValue(t, s, 1, large) == nil {
		if appendValue(t, s, 2, "kept") == nil {
			kept++
		}
	}
	fillUp(t, s, 1, 10<<10)
	free, _ := d.Free("/")
	d.SetSize(20<<20 - free)

	if err := s.DropQueue(1); err != nil {
		t.Fatalf("on the full disk: %v", err)
	}
	if err := s.Health(); !isNoSpace(err) {
		t.Fatalf("health is %v", err)
	}
	waitUntil(t, "there is space", func() bool {
		if err := s.maintenance.ReclaimSpace(t.Context()); err != nil && !errors.Is(err, disk.ErrNoSpace) {
			t.Fatal(err)
		}
		err := s.Health()
		if err != nil && !isNoSpace(err) {
			t.Fatal(err)
		}
		return err == nil
	})

	isShort := func(x commitlog.Segment) bool { return x.End-x.First < o.Directory.SegmentBytes/2 }
	if !slices.ContainsFunc(slices.Concat(s.dir.Log.Segments(), s.dir.ColdLog.Segments()), isShort) {
		t.Error("no log got a short segment")
	}
	if last := s.applier.lastSnapshot.Load(); last == nil || last.Size < o.Directory.SegmentBytes/64 {
		t.Errorf("the snapshot was too small to need the reserve: %+v", last)
	}
	put(t, s, 2, newBatch(t, 1, large))
	for range 2 {
		if got := values(t, s, 2, 0); len(got) != kept+1 {
			t.Fatalf("read %d records, want %d", len(got), kept+1)
		}
		stop(t, s)
		s = start(t, "/data", o)
	}
}

// TestStartOnFullDisk: a broker that was killed on a full disk starts there, and accepts no data until there
// is space.
func TestStartOnFullDisk(t *testing.T) {
	d := disk.NewMem()
	d.SetSize(8 << 20)
	o := memOptions(d, vfs.NewMem())
	s := start(t, "/data", o)
	waitUntil(t, "the reserve is made", func() bool { return s.dir.Reserve.Size() == 4<<20 })
	open(t, s, forever, 1)
	put(t, s, 1, newBatch(t, 1, "a"))

	free, _ := d.Free("/")
	killed := d.Clone()
	killed.SetSize(8<<20 - free)
	o.Directory.Disk, o.Directory.IndexFS = killed, vfs.NewMem()
	s = start(t, "/data", o)

	// What the log's file was made longer by before the kill may still be written.
	records, large := 1, strings.Repeat("b", 200<<10)
	var err error
	for err == nil && int64(records)*int64(len(large)) < 2*o.Directory.ZeroFillAhead {
		if err = appendValue(t, s, 1, large); err == nil {
			records++
		}
	}
	if !isNoSpace(err) {
		t.Fatalf("appending after %d records: %v", records, err)
	}
	if got := values(t, s, 1, 0); len(got) != records || got[0] != "0=a" {
		t.Fatalf("read %d records, want %d", len(got), records)
	}

	killed.SetSize(8 << 20)
	waitUntil(t, "there is space again", func() bool { return s.Health() == nil })
	put(t, s, 1, newBatch(t, 2, "b"))
}

// TestCurrentSegmentIsLeftOnFullDisk: a disk with room for hardly more than the segment that is being written
// gets its space back when what filled it is dropped.
func TestCurrentSegmentIsLeftOnFullDisk(t *testing.T) {
	d := disk.NewMem()
	o := memOptions(d, vfs.NewMem())
	o.Directory.SegmentBytes = 16 << 20
	s := start(t, "/data", o)
	open(t, s, forever, 1, 2)
	put(t, s, 2, newBatch(t, 1, "stays"))
	waitUntil(t, "the reserve is made", s.dir.Reserve.IsFull)
	d.SetSize(1 << 30)
	free, _ := d.Free("/")
	d.SetSize(1<<30 - free + 1<<20)

	large := strings.Repeat("x", 200<<10)
	err := appendValue(t, s, 1, large)
	for err == nil {
		err = appendValue(t, s, 1, large)
	}
	if !errors.Is(err, ErrStorage) {
		t.Fatal(err)
	}
	if n := len(s.dir.Log.Segments()); n != 1 {
		t.Fatalf("the log has %d segments, want 1", n)
	}

	if err := s.DropQueue(1); err != nil {
		t.Fatal(err)
	}
	waitUntil(t, "there is room again", func() bool {
		if err := s.maintenance.ReclaimSpace(t.Context()); err != nil && !errors.Is(err, ErrStorage) {
			t.Fatal(err)
		}
		return s.Health() == nil && appendValue(t, s, 2, large) == nil
	})
	if got := values(t, s, 2, 0); len(got) != 2 || got[0] != "0=stays" {
		t.Fatalf("read %.40q", got)
	}
}
