package store

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/penstockio/penstock/broker/commitlog"
	"github.com/penstockio/penstock/broker/disk"
	"github.com/penstockio/penstock/broker/internal/index"
	"github.com/penstockio/penstock/broker/internal/queue"
	"github.com/penstockio/penstock/broker/internal/store/maintenance"
	"github.com/penstockio/penstock/broker/internal/store/relocation"
	"github.com/penstockio/penstock/broker/internal/store/snapshot"
	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

// smallSegments makes the log begin a new segment after a few batches.
func smallSegments(o Options) Options {
	o.Directory.SegmentBytes, o.Directory.MaxMessageBytes = 256<<10, 16<<10
	return o
}

// TestRebuildWithoutOldSegments makes a random load with everything that relocates and deletes batches, over
// restarts. Then the index is deleted, and the one built from a snapshot, the segments that are left and the
// cold log equals the old one.
func TestRebuildWithoutOldSegments(t *testing.T) {
	tier.In(t, tier.Quick, tier.Seeds)
	o := smallSegments(memOptions(disk.NewMem(), vfs.NewMem()))
	o.FlushLogBytes = 300 << 10
	machine := &names{}
	rng := rand.New(rand.NewPCG(testenv.Seed(t), 3))
	m := newModel(t, rng, startWith(t, o, machine))
	policies := []Policy{
		{RetentionMs: -1, RetentionBytes: -1, Delete: true},
		{RetentionMs: -1, RetentionBytes: 200 << 10, Delete: true},
		{RetentionMs: -1, RetentionBytes: -1, Compact: true, DeleteRetentionMs: 1 << 40, MinDirtyPermille: 300},
		{RetentionMs: -1, RetentionBytes: 100 << 10, Compact: true, Delete: true, MinDirtyPermille: 100},
	}
	for _, p := range policies {
		m.openQueue(p)
	}

	steps := testenv.Rounds(1200, 3000)
	for step := range steps {
		switch k := rng.IntN(1000); {
		case k < 8:
			m.openQueue(policies[rng.IntN(len(policies))])
		case k < 10:
			stop(t, m.store)
			m.store = startWith(t, o, machine)
		default:
			if err := m.maintainOrAppend(t.Context(), k); err != nil {
				t.Fatalf("step %d: %v", step, err)
			}
		}
		if step%(steps/10) == 0 {
			m.check()
		}
	}
	m.maintainUntilSegmentsAreDeleted(t.Context())
	for range 100 {
		m.append(m.anyQueue())
	}
	m.check()
	log, coldLog := m.store.dir.Log, m.store.dir.ColdLog
	if log.First() == 0 || len(coldLog.Segments()) == 0 {
		t.Fatalf("the log begins at %d, and the cold log has %d segments", log.First(), len(coldLog.Segments()))
	}

	stop(t, m.store)
	m.store = startWith(t, o, machine)
	old, oldState := dumpIndex(t, m.store), maps.Clone(machine.state)
	stop(t, m.store)
	o.Directory.IndexFS = vfs.NewMem()
	machine = &names{}
	m.store = startWith(t, o, machine)

	checkSameKeys(t, withoutHints(t, old), withoutHints(t, dumpIndex(t, m.store)))
	if !maps.Equal(machine.state, oldState) {
		t.Fatalf("the state machine has %v, rebuilt %v", oldState, machine.state)
	}
	m.check()
}

// maintainOrAppend does what a random number below 1000 stands for: mostly it appends.
func (m *model) maintainOrAppend(ctx context.Context, k int) (err error) {
	switch {
	case k < 15 && len(m.queues) > 4:
		q := m.anyQueue()
		delete(m.queues, q)
		return m.store.DropQueue(q)
	case k < 25:
		mq, q := m.randomQueue()
		if n := int64(len(mq.records)) - mq.logStart; n > 0 {
			mq.logStart, err = m.store.DeleteRecords(q, mq.logStart+m.rng.Int64N(n)/4)
		}
		return err
	case k < 52:
		return m.store.Append(Durable, m.randomName()).Wait()
	case k < 55:
		return m.store.maintenance.Retain(ctx)
	case k < 60:
		return m.store.maintenance.Compact(ctx)
	case k < 63:
		return m.store.maintenance.ReclaimSpace(ctx)
	case k < 64:
		return m.store.maintenance.Snapshot(ctx)
	}
	m.append(m.anyQueue())
	return nil
}

func (m *model) randomQueue() (*modelQueue, queue.ID) {
	q := m.anyQueue()
	return m.queues[q], q
}

// maintainUntilSegmentsAreDeleted deletes records until that has an effect: by chance so much may live in the first
// segment that relocating it is not worth it yet.
func (m *model) maintainUntilSegmentsAreDeleted(ctx context.Context) {
	m.t.Helper()
	for range 10 {
		work := m.store.maintenance
		if err := errors.Join(work.Retain(ctx), work.Compact(ctx), work.ReclaimSpace(ctx)); err != nil {
			m.t.Fatal(err)
		}
		if m.store.dir.Log.First() > 0 && len(m.store.dir.ColdLog.Segments()) > 0 {
			return
		}
		for q, mq := range m.queues {
			var err error
			middle := (mq.logStart + int64(len(mq.records))) / 2
			if mq.logStart, err = m.store.DeleteRecords(q, middle); err != nil {
				m.t.Fatal(err)
			}
		}
	}
}

// TestMissingSegmentsWithoutSnapshotRefuseTheStart: the error says which segments are missing.
func TestMissingSegmentsWithoutSnapshotRefuseTheStart(t *testing.T) {
	d := disk.NewMem()
	o := memOptions(d, vfs.NewMem())
	s := start(t, "/data", o)
	open(t, s, forever, 1)
	for i := range 40 {
		put(t, s, 1, newBatch(t, int64(i), strings.Repeat("v", 100<<10)))
	}
	segments := s.dir.Log.Segments()
	stop(t, s)
	if err := d.Remove(segmentFile(segments[0])); err != nil {
		t.Fatal(err)
	}

	o.Directory.IndexFS = vfs.NewMem()
	s, err := Open("/data", o, quiet(), nil)
	if err != nil {
		t.Fatal(err)
	}
	err = s.Start(t.Context())

	if err == nil || !strings.Contains(err.Error(), fmt.Sprint("before position ", segments[1].First)) {
		t.Fatalf("the start returned %v", err)
	}
}

// TestDamagedSnapshotIsNotUsed: one that does not hold is ignored in favour of an older one, and so is one
// without its end.
func TestDamagedSnapshotIsNotUsed(t *testing.T) {
	s := start(t, "/data", memOptions(disk.NewMem(), vfs.NewMem()))
	open(t, s, forever, 1)
	put(t, s, 1, newBatch(t, 1, "a"))
	if err := s.maintenance.Snapshot(t.Context()); err != nil {
		t.Fatal(err)
	}
	good := *s.applier.lastSnapshot.Load()

	live := maintainedStore{s}
	write := func(id uint64, damage func(part []byte)) (end []byte) {
		at := s.batches.Index.Snapshot()
		defer at.Close()
		end, err := snapshot.Write(at, id, s.machines.snapshotOwners(), func(kind commitlog.Kind, payload []byte) error {
			if kind == commitlog.KindSnapshotPart {
				damage(payload)
			}
			return live.AppendSnapshotFrame(kind, payload)
		})
		if err != nil {
			t.Fatal(err)
		}
		return end
	}
	damagedEnd := write(99, func(part []byte) { part[len(part)-1]++ })
	if err := live.FinishSnapshot(t.Context(), damagedEnd); err != nil {
		t.Fatal(err)
	}
	write(100, func([]byte) {}) // its end is missing
	put(t, s, 1, newBatch(t, 1, "b"))

	newest, err := snapshot.FindNewest(t.Context(), s.dir.Log, 0, s.dir.Log.Durable(), quiet())

	if err != nil || newest == nil || newest.Position != good.Position || newest.End != good.End {
		t.Fatalf("found %+v, want the one at %d: %v", newest, good.End, err)
	}
}

// TestEmptySegmentsAreDeletedWithoutAnotherSnapshot: when no snapshot can be written, segments that do not need one are
// deleted all the same.
func TestEmptySegmentsAreDeletedWithoutAnotherSnapshot(t *testing.T) {
	machine := &names{}
	s := startWith(t, memOptions(disk.NewMem(), vfs.NewMem()), machine)
	open(t, s, forever, 1)
	open(t, s, forever, 2)
	putSegments := func() {
		for i := range 80 {
			put(t, s, 1, newBatch(t, int64(i), strings.Repeat("v", 100<<10)))
			put(t, s, 2, newBatch(t, int64(i), strings.Repeat("r", 20<<10)))
		}
	}
	deleteAll := func(q queue.ID) {
		if _, err := s.DeleteRecords(q, -1); err != nil {
			t.Fatal(err)
		}
	}
	putSegments()
	deleteAll(1)
	if err := s.maintenance.ReclaimSpace(t.Context()); err != nil { // moves queue 2 into the cold log
		t.Fatal(err)
	}
	oldestCold := s.dir.ColdLog.First()

	putSegments()
	if err := s.maintenance.Snapshot(t.Context()); err != nil {
		t.Fatal(err)
	}
	covered := s.applier.lastSnapshot.Load().Position
	putSegments()
	deleteAll(1)
	deleteAll(2)
	machine.snapshotErr = disk.ErrNoSpace
	err := s.maintenance.ReclaimSpace(t.Context())

	if !errors.Is(err, disk.ErrNoSpace) {
		t.Errorf("reclaiming space without a snapshot returned %v", err)
	}
	if segments := s.dir.Log.Segments(); segments[0].End <= covered {
		t.Errorf("the segment at %d is left, though the snapshot at %d covers it", segments[0].First, covered)
	}
	if s.dir.ColdLog.First() == oldestCold {
		t.Error("the oldest segment of the cold log is left")
	}
}

// TestSegmentsAreEmptiedBesideOneThatCannotBe: a queue that can't be read keeps only its own segment from being deleted.
func TestSegmentsAreEmptiedBesideOneThatCannotBe(t *testing.T) {
	s := start(t, "/data", memOptions(disk.NewMem(), vfs.NewMem()))
	open(t, s, forever, 1, 2, 3)
	put(t, s, 1, newBatch(t, 1, "damaged"))
	fillSegment(t, s, 3)
	put(t, s, 2, newBatch(t, 1, strings.Repeat("more than in the first segment", 10)))
	fillSegment(t, s, 3)
	if _, err := s.DeleteRecords(3, -1); err != nil {
		t.Fatal(err)
	}
	before := s.dir.Log.Segments()
	b := s.batches.Index.NewBatch()
	if err := errors.Join(b.Set(index.BatchKey(1, 0), []byte("damaged")), s.batches.Index.Commit(b)); err != nil {
		t.Fatal(err)
	}

	err := s.maintenance.ReclaimSpace(t.Context())

	if err == nil || !strings.Contains(err.Error(), "segment at 0") {
		t.Errorf("reclaiming space returned %v", err)
	}
	left := s.dir.Log.Segments()
	if left[0].First != before[0].First || left[1].First == before[1].First {
		t.Errorf("of the segments %v are left %v", before, left)
	}
}

// TestLargestBatchIsRelocated: max.message.bytes of a topic may be larger than the broker's message.max.bytes, so the
// cold log takes whatever the main log takes.
func TestLargestBatchIsRelocated(t *testing.T) {
	o := memOptions(disk.NewMem(), vfs.NewMem())
	o.Directory.MaxMessageBytes = 64 << 10
	s := start(t, "/data", o)
	open(t, s, forever, 1, 2)
	largest := int(o.Directory.SegmentBytes / 4)
	overhead := len(newBatch(t, 1, strings.Repeat("v", largest/2))) - largest/2
	value := strings.Repeat("v", largest-overhead)
	put(t, s, 1, newBatch(t, 1, value))
	fillSegment(t, s, 2)
	if _, err := s.DeleteRecords(2, -1); err != nil {
		t.Fatal(err)
	}

	if err := s.maintenance.ReclaimSpace(t.Context()); err != nil {
		t.Fatal(err)
	}

	if s.dir.Log.First() == 0 {
		t.Error("the segment of the large batch is left")
	}
	if got := values(t, s, 1, 0); !slices.Equal(got, []string{"0=" + value}) {
		t.Errorf("read %d records, and not the large one alone", len(got))
	}
}

// Each of these batches takes a file of the cold log for itself, and fills less than half of it.
func TestColdLogIsNotMovedForEverIfThatGainsNothing(t *testing.T) {
	o := memOptions(disk.NewMem(), vfs.NewMem())
	o.Directory.MaxMessageBytes = 64 << 10
	s := start(t, "/data", o)
	open(t, s, forever, 1, 2)
	for range 4 {
		put(t, s, 1, newBatch(t, 1, strings.Repeat("v", 250<<10)))
		fillSegment(t, s, 2)
	}
	if _, err := s.DeleteRecords(2, -1); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
	defer cancel()

	var ends []int64
	for range 4 {
		if err := s.maintenance.ReclaimSpace(ctx); err != nil {
			t.Fatal(err)
		}
		ends = append(ends, s.dir.ColdLog.Durable())
	}

	if ends[3] != ends[2] || len(values(t, s, 1, 0)) != 4 {
		t.Errorf("the cold log has ended at %v", ends)
	}
}

// TestSegmentsAreEmptiedBesideOneWithTooLargeBatch: log.segment.bytes was larger when that batch was written.
func TestSegmentsAreEmptiedBesideOneWithTooLargeBatch(t *testing.T) {
	o := memOptions(disk.NewMem(), vfs.NewMem())
	s := start(t, "/data", o)
	open(t, s, forever, 1, 2, 3)
	put(t, s, 1, newBatch(t, 1, strings.Repeat("v", 200<<10)))
	fillSegment(t, s, 3)
	for range 5 { // more than lives in the first segment, which is therefore emptied first
		put(t, s, 2, newBatch(t, 1, strings.Repeat("v", 50<<10)))
	}
	fillSegment(t, s, 3)
	if _, err := s.DeleteRecords(3, -1); err != nil {
		t.Fatal(err)
	}
	before := s.dir.Log.Segments()
	stop(t, s)
	s = start(t, "/data", smallSegments(o))

	err := s.maintenance.ReclaimSpace(t.Context())

	if !errors.Is(err, ErrTooLarge) {
		t.Errorf("reclaiming space returned %v", err)
	}
	left := s.dir.Log.Segments()
	if left[0].First != before[0].First || left[1].First == before[1].First {
		t.Errorf("of the segments %v are left %v", before, left)
	}
}

// fillSegment appends to a queue until the log begins a new segment.
func fillSegment(t *testing.T, s *Store, q queue.ID) {
	t.Helper()
	for before := len(s.dir.Log.Segments()); len(s.dir.Log.Segments()) == before; {
		put(t, s, q, newBatch(t, 1, strings.Repeat("v", 100<<10)))
	}
}

// TestReadersAreNotDisturbedByMaintenance: they go on while batches are relocated and their segments deleted.
func TestReadersAreNotDisturbedByMaintenance(t *testing.T) {
	s := start(t, "/data", memOptions(disk.NewMem(), vfs.NewMem()))
	open(t, s, forever, 1)
	open(t, s, Policy{RetentionMs: -1, RetentionBytes: 1, Delete: true}, 2)
	put(t, s, 1, newBatch(t, 0, "first"))

	ctx, cancel := context.WithCancel(t.Context())
	readerEnded := make(chan error, 1)
	go func() {
		var err error
		for ctx.Err() == nil && err == nil {
			err = readFirstBatches(s, 1)
		}
		readerEnded <- err
	}()
	for i := range 300 {
		put(t, s, 1, newBatch(t, int64(i), strings.Repeat("k", 2<<10)))
		put(t, s, 2, newBatch(t, int64(i), strings.Repeat("s", 60<<10)))
		if i%20 == 0 {
			if err := errors.Join(s.maintenance.Retain(t.Context()), s.maintenance.ReclaimSpace(t.Context())); err != nil {
				t.Fatal(err)
			}
		}
	}
	cancel()

	if err := <-readerEnded; err != nil {
		t.Fatal(err)
	}
	if s.dir.Log.First() == 0 {
		t.Fatal("no segment was deleted")
	}
	if got := values(t, s, 1, 0); len(got) != 301 {
		t.Fatalf("read %d records, want 301", len(got))
	}
}

func readFirstBatches(s *Store, q queue.ID) error {
	result, err := s.Read(context.Background(), 1<<20, Cursor{Queue: q, MaxBytes: 1 << 20})
	if err != nil {
		return err
	}
	defer result.Release()
	if len(result.Parts[0].Batches) == 0 {
		return errors.Join(errors.New("nothing was read"), result.Parts[0].Err)
	}
	return nil
}

// coldFrame is a frame for the cold log.
type coldFrame struct {
	kind    commitlog.Kind
	payload []byte
}

// appendToColdLog writes frames as one append group into the cold log of a store that has relocated nothing yet.
func appendToColdLog(t *testing.T, s *Store, frames ...coldFrame) {
	t.Helper()
	log := s.dir.ColdLog
	done := make(chan error, 2)
	epoch := commitlog.EpochRecord{Epoch: s.dir.Meta.Epoch}
	err := log.Start(commitlog.Recovery{}, epoch, commitlog.Hooks{
		Written: func(*commitlog.SyncBatch) {},
		Synced: func(b *commitlog.SyncBatch) {
			log.Release(b)
			if b.Tag != nil { // else it has only the frame of the writer epoch
				done <- nil
			}
		},
		Failed: func(_ *commitlog.SyncBatch, err error) { done <- err },
	})
	if err != nil {
		t.Fatal(err)
	}

	size := int64(0)
	for _, f := range frames {
		size += commitlog.FrameSize(len(f.payload))
	}
	if err := log.Begin(size, true); err != nil {
		t.Fatal(err)
	}
	for i, f := range frames {
		isLast := i == len(frames)-1
		log.Put(f.kind, 0, f.payload, !isLast)
	}
	log.Current().Tag = "the frames"
	log.Seal()
	log.End()
	if err := <-done; err != nil {
		t.Fatal(err)
	}
}

// TestReplacedRangesMayOverlap: what a relocation replaces is counted once, however often its ranges name it.
func TestReplacedRangesMayOverlap(t *testing.T) {
	o := memOptions(disk.NewMem(), vfs.NewMem())
	s := start(t, "/data", o)
	open(t, s, forever, 1)
	for i := range 10 {
		put(t, s, 1, newBatch(t, int64(i), fmt.Sprint("v", i)))
	}

	r := relocation.Relocation{Start: 1, AsOf: s.dir.Log.Durable(), Replaced: []relocation.OffsetRange{
		{Queue: 1, First: 3, Last: 4},
		{Queue: 1, First: 4, Last: 6},
		{Queue: 1, First: 3, Last: 3},
		{Queue: 1, First: 7, Last: 7},
		{Queue: 9, First: 0, Last: 5},
	}}
	appendToColdLog(t, s,
		coldFrame{commitlog.KindRelocation, r.EncodeBegin()},
		coldFrame{commitlog.KindRelocationCommit, relocation.EncodeCommit(r.Start, 0)})
	r.End = s.dir.ColdLog.Durable()
	if err := (maintainedStore{s}).ApplyRelocation(t.Context(), &r); err != nil {
		t.Fatal(err)
	}

	want := []string{"0=v0", "1=v1", "2=v2", "8=v8", "9=v9"}
	checkUsage(t, s)
	if got := values(t, s, 1, 0); !slices.Equal(got, want) {
		t.Fatalf("read %v, want %v", got, want)
	}

	stop(t, s)
	o.Directory.IndexFS = vfs.NewMem()
	s = start(t, "/data", o)
	checkUsage(t, s)
	if got := values(t, s, 1, 0); !slices.Equal(got, want) {
		t.Fatalf("read %v with a rebuilt index, want %v", got, want)
	}
}

// TestRelocationWithoutCommitChangesNothing: one that was cut short does not count.
func TestRelocationWithoutCommitChangesNothing(t *testing.T) {
	o := memOptions(disk.NewMem(), vfs.NewMem())
	s := start(t, "/data", o)
	open(t, s, forever, 1)
	put(t, s, 1, newBatch(t, 1, "stays"))

	r := relocation.Relocation{Start: 1, Replaced: []relocation.OffsetRange{{Queue: 1, First: 0, Last: 0}}}
	appendToColdLog(t, s, coldFrame{commitlog.KindRelocation, r.EncodeBegin()})
	stop(t, s)
	o.Directory.IndexFS = vfs.NewMem()
	s = start(t, "/data", o)

	if got := values(t, s, 1, 0); !slices.Equal(got, []string{"0=stays"}) {
		t.Fatalf("read %v", got)
	}
}

// TestDeletingManyBatches: more batches than one record deletes are deleted in steps, and all of them.
func TestDeletingManyBatches(t *testing.T) {
	s := start(t, "/data", memOptions(disk.NewMem(), vfs.NewMem()))
	open(t, s, forever, 1)
	const count = 2*maintenance.MaxBatchesAtOnce + 10
	var last *PendingAppend
	for i := range count {
		last = s.Append(Durable, batchEntry(1, newBatch(t, int64(i), "v")))
	}
	if err := last.Wait(); err != nil {
		t.Fatal(err)
	}

	logStart, err := s.DeleteRecords(1, -1)

	if err != nil || logStart != count {
		t.Fatalf("the log start is %d, want %d: %v", logStart, count, err)
	}
	if size, err := s.Size(1); size != 0 || err != nil {
		t.Fatalf("%d bytes are left: %v", size, err)
	}
}

func TestDeletedRecordsLeaveAnIdleBrokerWithinWeeks(t *testing.T) {
	s, now := startWithClock(t, func(o *Options) {
		o.Maintenance.Since = func(time.Time) time.Duration { return 365 * 24 * time.Hour }
	})
	for _, q := range []queue.ID{1, 2} {
		open(t, s, forever, q)
		put(t, s, q, newBatch(t, 0, "value"))
	}
	awaitRemoval := func(log *commitlog.Log) {
		first := log.First()
		*now = now.Add(8 * 24 * time.Hour)
		testenv.Eventually(t, time.Minute, "the segment is removed", func() bool {
			if err := s.maintenance.ReclaimSpace(t.Context()); err != nil {
				t.Fatal(err)
			}
			return log.First() > first
		})
	}

	awaitRemoval(s.dir.Log) // both records move into the cold log
	if _, err := s.DeleteRecords(1, -1); err != nil {
		t.Fatal(err)
	}
	awaitRemoval(s.dir.ColdLog)

	if main, cold := s.dir.Log.Segments(), s.dir.ColdLog.Segments(); len(main) > 2 || len(cold) != 1 {
		t.Errorf("the segments are %v and %v", main, cold)
	}
}

func TestFreeSpaceDeletesTheSegmentsOfADroppedQueueAtOnce(t *testing.T) {
	const dropped, kept = 100, 101
	s := start(t, "/data", smallSegments(memOptions(disk.NewMem(), vfs.NewMem())))
	open(t, s, Policy{RetentionMs: -1, RetentionBytes: -1, Delete: true}, dropped, kept)
	put(t, s, kept, newBatch(t, 1, "kept"))
	for range 200 {
		put(t, s, dropped, newBatch(t, 1, strings.Repeat("x", 10<<10)))
	}
	before := len(s.dir.Log.Segments())

	err := errors.Join(s.DropQueues(dropped), s.FreeSpace(t.Context()))

	if after := len(s.dir.Log.Segments()); err != nil || before < 8 || after != 1 {
		t.Errorf("%d of %d segments are left: %v", after, before, err)
	}
	if got := values(t, s, kept, 0); !slices.Equal(got, []string{"0=kept"}) {
		t.Errorf("the other queue has %v", got)
	}
}
