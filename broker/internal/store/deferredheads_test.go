package store

import (
	"errors"
	"maps"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/penstockio/penstock/broker/commitlog"
	"github.com/penstockio/penstock/broker/disk"
	"github.com/penstockio/penstock/broker/internal/index"
	"github.com/penstockio/penstock/broker/internal/queue"
	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

// queueHeads returns the state of all queues as the store has it in memory.
func queueHeads(s *Store) map[queue.ID]index.Head {
	heads := map[queue.ID]index.Head{}
	for _, q := range s.queues.IDs() {
		state, policy, _ := s.queues.Get(q)
		heads[q] = encodeHead(&state, policy)
	}
	return heads
}

// deferredEntries returns how many entries a start would have to add to the heads.
func deferredEntries(t *testing.T, s *Store) (n int) {
	t.Helper()
	err := s.batches.EachHead(func(_ queue.ID, _ *index.Head, added []index.Entry) error {
		n += len(added)
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return n
}

// TestPowerCutsWithDeferredHeads flushes the index at random moments: while some heads are deferred, others are due, and
// the usage of segments is behind. After each power cut, the store has the state that it had before.
func TestPowerCutsWithDeferredHeads(t *testing.T) {
	tier.In(t, tier.Quick, tier.Seeds)
	rng := rand.New(rand.NewPCG(testenv.Seed(t), 5))
	d, indexFS := disk.NewMem(), vfs.NewCrashableMem()
	startAgain := func() *Store { return startWith(t, smallSegments(memOptions(d, indexFS)), &names{}) }
	m := newModel(t, rng, startAgain())
	for range 20 {
		m.openQueue(Policy{RetentionMs: -1, RetentionBytes: -1, Delete: true})
	}

	deferred := 0
	for range testenv.Rounds(15, 50) {
		steps := 1 + rng.IntN(100)
		flushAfter := rng.IntN(steps)
		for step := range steps {
			if err := m.maintainOrAppend(t.Context(), rng.IntN(1000)); err != nil {
				t.Fatal(err)
			}
			if step != flushAfter {
				continue
			}
			deferred += deferredEntries(t, m.store)
			if err := m.store.batches.Index.Flush(t.Context()); err != nil {
				t.Fatal(err)
			}
		}
		heads, live := queueHeads(m.store), m.store.usage.Live()

		indexFS, d = indexFS.CrashClone(vfs.CrashCloneCfg{}), d.Crash(rng)
		stop(t, m.store)
		m.store = startAgain()

		if got := queueHeads(m.store); !maps.Equal(got, heads) {
			t.Fatalf("the queues are %+v, they were %+v", got, heads)
		}
		if got := m.store.usage.Live(); !maps.Equal(got, live) {
			t.Fatalf("in the segments live %v bytes, before %v", got, live)
		}
	}
	m.check()
	if deferred == 0 {
		t.Fatal("no flush has met a deferred head")
	}
}

func TestDeferredEntriesAreBoundedOverRestarts(t *testing.T) {
	o := memOptions(disk.NewMem(), vfs.NewMem())
	s := start(t, "/data", o)
	open(t, s, forever, 1, 2, 3)

	for i := range 5 * o.MaxDeferredEntries {
		put(t, s, ID(1+i%3), newBatch(t, 1, "x"))
		if i%(o.MaxDeferredEntries/2) == 0 {
			stop(t, s)
			s = start(t, "/data", o)
		}

		if n := deferredEntries(t, s); n > 2*o.MaxDeferredEntries {
			t.Fatalf("after %d batches, %d are deferred", i, n)
		}
	}
}

// TestDroppingManyQueuesLeavesTheirNeighbors drops queues in runs of successive ids, whose keys are removed together. Some
// of their batches are in the same append.
func TestDroppingManyQueuesLeavesTheirNeighbors(t *testing.T) {
	o := smallSegments(memOptions(disk.NewMem(), vfs.NewMem()))
	s := start(t, "/data", o)
	isKept := func(q ID) bool { return q%100 == 1 || q == 103 }
	var all, dropped []ID
	for q := ID(1); q <= 301; q++ {
		all = append(all, q)
		if !isKept(q) {
			dropped = append(dropped, q)
		}
	}
	open(t, s, forever, all...)
	for _, q := range all {
		put(t, s, q, newBatch(t, 1, strings.Repeat("x", 2000)))
	}
	for range 200 { // more entries than it is worth to look at
		put(t, s, 2, newBatch(t, 1, "x"))
	}

	last := []Entry{batchEntry(3, newBatch(t, 1, strings.Repeat("x", 30_000))), batchEntry(102, newBatch(t, 1, "x"))}
	if err := s.Append(Durable, AppendDropEntries(last, dropped...)...).Wait(); err != nil {
		t.Fatal(err)
	}

	for range 2 {
		checkUsage(t, s)
		for _, q := range all {
			_, err := s.Bounds(q)
			if isKept(q) && len(values(t, s, q, 0)) != 1 || !isKept(q) && !errors.Is(err, ErrNoQueue) {
				t.Fatalf("queue %d is wrong: %v", q, err)
			}
		}
		if got, want := len(dumpIndex(t, s)), 4*(len(all)-len(dropped))-1; got != want {
			t.Fatalf("the index has %d keys, want %d: a head, an epoch, an entry and a usage for each queue, "+
				"but one usage for 101 and 103", got, want)
		}
		stop(t, s)
		s = start(t, "/data", o)
	}
}

func TestLostSegmentWithDeferredEntriesIsReported(t *testing.T) {
	d := disk.NewMem()
	o := smallSegments(memOptions(d, vfs.NewMem()))
	o.MaxDeferredEntries = 1000
	s := start(t, "/data", o)
	open(t, s, forever, 1)
	for range 40 {
		put(t, s, 1, newBatch(t, 1, strings.Repeat("x", 20_000)))
	}
	stop(t, s)
	lost := findFrame(t, o, commitlog.KindData, 1, 15)
	if err := d.Remove(lost.file()); err != nil {
		t.Fatal(err)
	}

	s = start(t, "/data", o)

	if err := s.Health(); !isDamage(err, lost.file()) || highWatermark(t, s, 1) != 40 {
		t.Errorf("health is %v, and the queue ends at %d", err, highWatermark(t, s, 1))
	}
}
