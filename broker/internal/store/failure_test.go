package store

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/penstockio/penstock/broker/disk"
	"github.com/penstockio/penstock/broker/internal/queue"
)

// TestFailedSyncFencesWriting: appends in progress get an error, nothing is accepted any more, and what was
// synced can be read. After a restart everything that was acknowledged is there.
func TestFailedSyncFencesWriting(t *testing.T) {
	d := disk.NewMem()
	o := memOptions(d, vfs.NewMem())
	s := start(t, "/data", o)
	open(t, s, forever, 1)
	put(t, s, 1, newBatch(t, 1, "a"))
	d.SetFault(func(op disk.Op, _ string) error {
		if op == disk.OpSync {
			return disk.ErrIO
		}
		return nil
	})

	err := s.Append(Durable, batchEntry(1, newBatch(t, 1, "b"))).Wait()
	if !errors.Is(err, ErrStorage) || !errors.Is(err, disk.ErrIO) {
		t.Fatalf("the append whose sync failed: %v", err)
	}

	d.SetFault(nil)
	if err := s.Append(Durable, batchEntry(1, newBatch(t, 1, "c"))).Wait(); !errors.Is(err, ErrStorage) {
		t.Errorf("an append afterwards: %v", err)
	}
	if err := s.OpenQueues(forever, 2); !errors.Is(err, ErrStorage) {
		t.Errorf("opening a queue afterwards: %v", err)
	}
	var problem *StorageError
	if err := s.Health(); !errors.As(err, &problem) || problem.Reason != Failed {
		t.Errorf("health is %v", err)
	}
	if got := values(t, s, 1, 0); !slices.Equal(got, []string{"0=a"}) {
		t.Errorf("read %v", got)
	}

	stop(t, s)
	s = start(t, "/data", o)
	if got := values(t, s, 1, 0); got[0] != "0=a" || slices.Contains(got, "1=c") {
		t.Errorf("after a restart read %v", got)
	}
	if err := s.Health(); err != nil {
		t.Errorf("after a restart health is %v", err)
	}
}

// refusingReason returns the reasons that metrics show for refused writes, "" for none.
func refusingReason(t *testing.T, registry *prometheus.Registry) (reasons Reason) {
	t.Helper()
	families, err := registry.Gather()
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range families {
		if f.GetName() != "penstock_store_refusing" {
			continue
		}
		for _, m := range f.GetMetric() {
			if m.GetGauge().GetValue() == 1 {
				reasons += Reason(m.GetLabel()[0].GetValue())
			}
		}
	}
	return reasons
}

// TestReasonsOfRefusedWrites: missing space, missing permission and a failing device each have their own reason in
// errors, health and metrics, whether the log or the index meets them. What may heal heals by itself.
func TestReasonsOfRefusedWrites(t *testing.T) {
	for errno, want := range map[syscall.Errno]Reason{
		syscall.ENOSPC: NoSpace,
		syscall.EDQUOT: NoSpace,
		syscall.EACCES: NoPermission,
		syscall.EPERM:  NoPermission,
		syscall.EROFS:  NoPermission,
		syscall.EIO:    Failed,
	} {
		t.Run("log/"+errno.Error(), func(t *testing.T) {
			d := disk.NewMem()
			var isBroken atomic.Bool
			d.SetFault(func(op disk.Op, name string) error {
				if isBroken.Load() && op == disk.OpCreate && strings.HasSuffix(name, ".log") {
					return errno
				}
				return nil
			})
			canHeal := want != Failed
			testRefusedWrites(t, memOptions(d, vfs.NewMem()), &isBroken, errno, want, canHeal)
		})
		t.Run("index/"+errno.Error(), func(t *testing.T) {
			var isBroken atomic.Bool
			x := errorfs.Wrap(vfs.NewMem(), errorfs.InjectorFunc(func(op errorfs.Op) error {
				if isBroken.Load() && op.Kind == errorfs.OpCreate {
					return errno
				}
				return nil
			}))
			testRefusedWrites(t, memOptions(disk.NewMem(), x), &isBroken, errno, want, true)
		})
	}
}

func testRefusedWrites(
	t *testing.T, o Options, isBroken *atomic.Bool, cause syscall.Errno, want Reason, canHeal bool,
) {
	o.FlushLogBytes, o.Directory.ReserveBytes = 1000, -1
	registry := prometheus.NewRegistry()
	s, err := Open("/data", o, quiet(), registry)
	if err != nil {
		t.Fatal(err)
	}
	if err := s.Start(t.Context()); err != nil {
		t.Fatal(err)
	}
	defer s.Close(t.Context())
	open(t, s, forever, 1)
	put(t, s, 1, newBatch(t, 1, "a"))
	if r := refusingReason(t, registry); r != "" {
		t.Fatalf("at first, metrics show %q", r)
	}

	isBroken.Store(true)
	var refusal *StorageError
	waitUntil(t, "appends are refused", func() bool {
		return errors.As(appendValue(t, s, 1, strings.Repeat("x", 200<<10)), &refusal)
	})

	if refusal.Reason != want || !errors.Is(refusal, cause) || !errors.Is(refusal, ErrStorage) {
		t.Errorf("appends are refused with %v", refusal)
	}
	var problem *StorageError
	if err := s.Health(); !errors.As(err, &problem) || problem.Reason != want || !errors.Is(err, cause) {
		t.Errorf("health is %v", err)
	}
	if r := refusingReason(t, registry); r != want {
		t.Errorf("metrics show %q", r)
	}
	if got := values(t, s, 1, 0); got[0] != "0=a" {
		t.Errorf("read %.100q", got)
	}

	isBroken.Store(false)
	if !canHeal {
		if err := s.Health(); !errors.As(err, &problem) || problem.Reason != Failed {
			t.Errorf("writing is not fenced: %v", err)
		}
		return
	}
	waitUntil(t, "writing resumes", func() bool { return s.Health() == nil })
	put(t, s, 1, newBatch(t, 2, "b"))
}

func appendValue(t *testing.T, s *Store, q queue.ID, value string) error {
	t.Helper()
	return s.Append(Durable, batchEntry(q, newBatch(t, 1, value))).Wait()
}

// TestRefusedDropIsRetried: a drop that is refused has changed nothing, and is done later in the background.
func TestRefusedDropIsRetried(t *testing.T) {
	s := start(t, "/data", memOptions(disk.NewMem(), vfs.NewMem()))
	open(t, s, forever, 1, 2, 3)
	put(t, s, 1, newBatch(t, 1, "a"))

	s.onIndexFailing(syscall.EROFS) // appends are refused from now on
	var refusal *StorageError
	if err := s.DropQueue(1); !errors.As(err, &refusal) || refusal.Reason != NoPermission {
		t.Fatalf("dropping one queue: %v", err)
	}
	if err := s.DropQueues(2, 3); !errors.As(err, &refusal) || !strings.Contains(err.Error(), "tried again") {
		t.Fatalf("dropping several queues: %v", err)
	}
	if err := s.maintenance.Clean(t.Context()); !errors.As(err, &refusal) {
		t.Fatalf("trying again while it is refused: %v", err)
	}

	s.onIndexFailing(nil)
	put(t, s, 1, newBatch(t, 2, "b"))
	put(t, s, 2, newBatch(t, 1, "not dropped yet"))
	if got := values(t, s, 1, 0); !slices.Equal(got, []string{"0=a", "1=b"}) {
		t.Fatalf("read %v", got)
	}

	if err := s.maintenance.Clean(t.Context()); err != nil {
		t.Fatal(err)
	}
	for _, q := range []ID{2, 3} {
		if _, err := s.Bounds(q); !errors.Is(err, ErrNoQueue) {
			t.Errorf("queue %d is still there: %v", q, err)
		}
	}
	if err := s.DropQueue(1); err != nil {
		t.Errorf("dropping a queue that DropQueue could not drop before: %v", err)
	}
}

// TestFailingColdLog: when nothing can be relocated, health says so, and everything else goes on. Compaction works
// again after a restart, or when there is space.
func TestFailingColdLog(t *testing.T) {
	for op, fault := range map[disk.Op]error{
		disk.OpCreate:   disk.ErrIO,
		disk.OpWrite:    disk.ErrIO,
		disk.OpSync:     disk.ErrIO,
		disk.OpAllocate: disk.ErrNoSpace,
	} {
		t.Run(string(op), func(t *testing.T) {
			d := disk.NewMem()
			o := memOptions(d, vfs.NewMem())
			s := start(t, "/data", o)
			open(t, s, Policy{Compact: true, RetentionMs: -1, RetentionBytes: -1, DeleteRetentionMs: 1}, 1)
			for i := range 10 {
				put(t, s, 1, newBatch(t, int64(i), fmt.Sprint("v", i)))
			}

			d.SetFault(func(x disk.Op, name string) error {
				if x == op && strings.Contains(name, "/cold/") {
					return fault
				}
				return nil
			})
			if err := s.maintenance.Compact(t.Context()); err == nil {
				t.Fatal("compaction succeeded without a cold log")
			}
			if got := values(t, s, 1, 0); len(got) != 10 {
				t.Fatalf("read %v", got)
			}
			put(t, s, 1, newBatch(t, 1, "goes on"))
			if err := s.Health(); err == nil || !strings.Contains(err.Error(), "the cold log cannot be written") {
				t.Fatalf("health is %v", err)
			}

			d.SetFault(nil)
			if errors.Is(fault, disk.ErrNoSpace) {
				waitUntil(t, "there is space", func() bool { return s.Health() == nil })
			} else {
				stop(t, s)
				s = start(t, "/data", o)
			}
			if err := errors.Join(s.Health(), s.maintenance.Compact(t.Context())); err != nil {
				t.Fatal(err)
			}
			if got := values(t, s, 1, 0); len(got) != 2 {
				t.Fatalf("after compaction read %v", got)
			}
		})
	}
}
