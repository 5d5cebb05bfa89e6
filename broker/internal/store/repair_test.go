package store

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/penstockio/penstock/broker/batch"
	"github.com/penstockio/penstock/broker/commitlog"
	"github.com/penstockio/penstock/broker/datadir"
	"github.com/penstockio/penstock/broker/disk"
	"github.com/penstockio/penstock/broker/repair"
)

// filledDirectory returns the options of a stopped store that was started twice, with its disk. Its log has several
// segments. Queue 1 has 40 records of 100 bytes, queue 2 has 40 of 30 KiB, each in a batch of its own.
func filledDirectory(t *testing.T) (Options, *disk.Mem) {
	t.Helper()
	d := disk.NewMem()
	o := memOptions(d, vfs.NewMem())
	o.Directory.SegmentBytes, o.Directory.MaxMessageBytes = 256<<10, 64<<10
	for range 2 {
		s := start(t, "/data", o)
		open(t, s, forever, 1, 2)
		for i := range 20 {
			put(t, s, 1, newBatch(t, int64(i), strings.Repeat("a", 100)))
			put(t, s, 2, newBatch(t, int64(i), strings.Repeat("b", 30<<10)))
		}
		stop(t, s)
	}
	return o, d
}

// frames returns the log positions of the frames of a kind and a queue in the main log of a stopped store, and the
// segments of that log.
func frames(t *testing.T, o Options, kind commitlog.Kind, q ID) (positions []int64, segments []commitlog.Segment) {
	t.Helper()
	dir, err := datadir.OpenExisting("/data", o.Directory, quiet())
	if err != nil {
		t.Fatal(err)
	}
	_, err = dir.Log.Verify(t.Context(), func(f commitlog.Frame) {
		if f.Kind == kind && ID(f.Queue) == q {
			positions = append(positions, f.Position)
		}
	})
	segments = dir.Log.Segments()
	if err := errors.Join(err, dir.Close()); err != nil {
		t.Fatal(err)
	}
	return positions, segments
}

// frameAt is a frame in its segment.
type frameAt struct {
	position int64
	segment  commitlog.Segment
}

// findFrame returns the n-th frame of a kind and a queue in the main log of a stopped store.
func findFrame(t *testing.T, o Options, kind commitlog.Kind, q ID, n int) frameAt {
	t.Helper()
	positions, segments := frames(t, o, kind, q)
	i := slices.IndexFunc(segments, func(s commitlog.Segment) bool { return positions[n] < s.End })
	return frameAt{positions[n], segments[i]}
}

func (f frameAt) file() string { return segmentFile(f.segment) }

// offset returns where the frame begins in its file.
func (f frameAt) offset() int64 { return fileOffset(f.segment, f.position) }

func segmentFile(s commitlog.Segment) string { return fmt.Sprintf("/data/log/%020d.log", s.First) }

// fileOffset returns where a log position is in its segment's file.
func fileOffset(s commitlog.Segment, position int64) int64 { return 4096 + position - s.First }

// overwrite writes over a part of a file.
func overwrite(t *testing.T, d *disk.Mem, file string, offset int64, b string) {
	t.Helper()
	f, err := d.Open(file)
	if err != nil {
		t.Fatal(err)
	}
	_, err = f.WriteAt([]byte(b), offset)
	if err := errors.Join(err, f.Close()); err != nil {
		t.Fatal(err)
	}
}

func verifyDirectory(t *testing.T, o Options) repair.Report {
	t.Helper()
	report, err := repair.Verify(t.Context(), "/data", o.Directory, quiet())
	if err != nil {
		t.Fatal(err)
	}
	return report
}

func repairDirectory(t *testing.T, o Options) repair.Result {
	t.Helper()
	result, err := repair.Repair(t.Context(), "/data", o.Directory, quiet())
	if err != nil {
		t.Fatal(err)
	}
	return result
}

// TestRepairTakesOutDamage: damage is named by Verify, refuses a start that needs it, and is taken out by Repair.
// Everything else is there afterwards.
func TestRepairTakesOutDamage(t *testing.T) {
	o, d := filledDirectory(t)
	damaged := findFrame(t, o, commitlog.KindData, 2, 12)
	epoch := findFrame(t, o, commitlog.KindEpoch, 0, 1) // of the second start
	lost := []repair.LostRange{{Queue: 2, From: 12, To: 13}}

	for _, c := range []struct {
		name    string
		damage  func(d *disk.Mem)
		problem string
		lost    []repair.LostRange // nil: not checked
	}{
		{
			"a byte of a batch",
			func(d *disk.Mem) { overwrite(t, d, damaged.file(), damaged.offset()+1000, "X") },
			fmt.Sprintf("log positions %d to ", damaged.position), lost,
		},
		{
			"the header of a frame",
			func(d *disk.Mem) { overwrite(t, d, damaged.file(), damaged.offset(), "nonsense") },
			fmt.Sprintf("log positions %d to ", damaged.position), lost,
		},
		{
			"the frame of a writer epoch",
			func(d *disk.Mem) { overwrite(t, d, epoch.file(), epoch.offset()+50, "nonsense") },
			fmt.Sprintf("log positions %d to ", epoch.position), nil,
		},
		{
			"the header of a segment",
			func(d *disk.Mem) { overwrite(t, d, damaged.file(), 20, "nonsense") },
			"header block", nil,
		},
		{
			"a missing segment",
			func(d *disk.Mem) {
				if err := d.Remove(damaged.file()); err != nil {
					t.Fatal(err)
				}
			},
			"are missing", nil,
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			o, d := o, d.Clone()
			o.Directory.Disk, o.Directory.IndexFS = d, vfs.NewMem()
			c.damage(d)

			if problems := strings.Join(verifyDirectory(t, o).Problems, "; "); !strings.Contains(problems, c.problem) {
				t.Fatalf("the problems are %q, want one with %q", problems, c.problem)
			}
			s, err := Open("/data", o, quiet(), nil)
			if err != nil {
				t.Fatal(err)
			}
			if err := s.Start(t.Context()); err == nil {
				t.Fatal("the damaged log was accepted")
			}

			result := repairDirectory(t, o)
			if result.History != 1 || c.lost != nil && !slices.Equal(result.Lost, c.lost) {
				t.Fatalf("the repair did %+v, want to lose %v", result, c.lost)
			}
			for _, x := range slices.Concat(result.Log, result.ColdLog) {
				if x.From < x.To && x.Kept == "" {
					t.Errorf("the bytes of %v were not kept", x)
				}
			}
			if problems := verifyDirectory(t, o).Problems; len(problems) > 0 {
				t.Errorf("after the repair there are problems: %v", problems)
			}
			if again := repairDirectory(t, o); !reflect.DeepEqual(again, repair.Result{}) {
				t.Errorf("a second repair did %+v", again)
			}

			s = start(t, "/data", o)
			if h := s.Meta().History; h != 1 {
				t.Errorf("the history is %d, want 1", h)
			}
			checkOnlyLostAreMissing(t, s, result.Lost)
			put(t, s, 1, newBatch(t, 1, "goes on"))
		})
	}
}

// checkOnlyLostAreMissing checks both queues of a filledDirectory.
func checkOnlyLostAreMissing(t *testing.T, s *Store, lost []repair.LostRange) {
	t.Helper()
	for _, q := range []ID{1, 2} {
		got := consume(t, s, q, 0)
		for offset := range int64(40) {
			_, isThere := got[offset]
			isLost := slices.ContainsFunc(lost, func(l repair.LostRange) bool {
				return l.Queue == q && l.From <= offset && offset < l.To
			})
			if isThere == isLost {
				t.Errorf("offset %d of queue %d: it is there: %v, reported as lost: %v", offset, q, isThere, isLost)
			}
		}
	}
}

// TestReplacedBatchesAreNotLost: damaged bytes whose records were compacted or relocated are taken out like
// others, but nothing is reported as lost, because nothing is.
func TestReplacedBatchesAreNotLost(t *testing.T) {
	d := disk.NewMem()
	o := memOptions(d, vfs.NewMem())
	s := start(t, "/data", o)
	open(t, s, Policy{Compact: true, RetentionMs: -1, RetentionBytes: -1}, 1)
	for i := range 6 {
		put(t, s, 1, newBatch(t, int64(i), fmt.Sprint("v", i)))
	}
	compactNow(t, s)
	want := consume(t, s, 1, 0)
	stop(t, s)
	if len(want) == 0 || len(want) == 6 {
		t.Fatalf("compaction has left %v", want)
	}

	replaced := findFrame(t, o, commitlog.KindData, 1, 1)
	overwrite(t, d, replaced.file(), replaced.offset()+commitlog.HeaderSize+70, "X")
	result := repairDirectory(t, o)

	if len(result.Log) != 1 || len(result.Lost) != 0 {
		t.Fatalf("the repair did %+v", result)
	}
	s = start(t, "/data", o)
	if got := consume(t, s, 1, 0); !reflect.DeepEqual(got, want) {
		t.Fatalf("read %v, want %v", got, want)
	}
}

// TestScrubberFindsDamage: health names it, and only the damaged batch can't be read.
func TestScrubberFindsDamage(t *testing.T) {
	o, d := filledDirectory(t)
	damaged := findFrame(t, o, commitlog.KindData, 2, 3)
	s := start(t, "/data", o)
	if err := errors.Join(s.maintenance.Scrub(t.Context()), s.Health()); err != nil {
		t.Fatal(err)
	}

	overwrite(t, d, damaged.file(), damaged.offset()+500, "X")
	if err := s.maintenance.Scrub(t.Context()); err != nil {
		t.Fatal(err)
	}

	if err := s.Health(); !isDamage(err, fmt.Sprint(damaged.position)) {
		t.Fatalf("health is %v", err)
	}
	put(t, s, 1, newBatch(t, 1, "writes go on"))
	result, err := s.Read(t.Context(), 1<<20,
		Cursor{Queue: 2, Offset: 3, MaxBytes: 1 << 20},
		Cursor{Queue: 1, MaxBytes: 1 << 20},
		Cursor{Queue: 2, Offset: 4, MaxBytes: 1 << 20})
	if err != nil {
		t.Fatal(err)
	}
	defer result.Release()
	if p := result.Parts[0]; !errors.As(p.Err, new(*commitlog.CorruptError)) {
		t.Errorf("the damaged batch: %v", p.Err)
	}
	if err := errors.Join(result.Parts[1].Err, result.Parts[2].Err); err != nil {
		t.Errorf("other batches: %v", err)
	}

	stop(t, s)
	start(t, "/data", o) // the index is complete, so the damage is no reason to refuse the start
}

// TestScrubberReadsTheColdLogAfterARestart: also when nothing was relocated since.
func TestScrubberReadsTheColdLogAfterARestart(t *testing.T) {
	d := disk.NewMem()
	o := smallSegments(memOptions(d, vfs.NewMem()))
	s := start(t, "/data", o)
	open(t, s, compacted, 1)
	for i := range 40 { // each batch loses one record to the next, and so is copied
		var builder batch.Builder
		builder.Add(batch.Record{Time: 1, Key: fmt.Append(nil, i), Value: make([]byte, 10<<10)})
		builder.Add(batch.Record{Time: 1, Key: []byte("replaced")})
		put(t, s, 1, build(t, &builder))
	}
	if err := s.maintenance.Compact(t.Context()); err != nil {
		t.Fatal(err)
	}
	if n := len(s.dir.ColdLog.Segments()); n < 2 {
		t.Fatalf("the cold log has %d segments", n)
	}
	stop(t, s)

	overwrite(t, d, "/data/log/cold/00000000000000000000.log", 50_000, "damage")
	s = start(t, "/data", o)
	if err := s.maintenance.Scrub(t.Context()); err != nil {
		t.Fatal(err)
	}

	if err := s.Health(); !isDamage(err, "/log/cold/") {
		t.Fatalf("health is %v", err)
	}
}

// isDamage reports whether an error of Health says that something is damaged, and names it.
func isDamage(err error, name string) bool {
	var problem *StorageError
	return errors.As(err, &problem) && problem.Reason == Damaged && strings.Contains(err.Error(), name)
}

func TestVerifyRefusesOtherDirectories(t *testing.T) {
	o := memOptions(disk.NewMem(), vfs.NewMem())
	_, err := repair.Verify(t.Context(), "/nothing", o.Directory, quiet())
	if err == nil || !strings.Contains(err.Error(), "is no data directory") {
		t.Fatalf("a directory that is not there: %v", err)
	}

	start(t, "/data", o)
	if _, err := repair.Verify(t.Context(), "/data", o.Directory, quiet()); !errors.Is(err, disk.ErrLocked) {
		t.Fatalf("the directory of a running store: %v", err)
	}
}

// TestRepairedQueueGivesNoOffsetTwice: the last record of a queue is lost, and the index knows that its offset was
// given.
func TestRepairedQueueGivesNoOffsetTwice(t *testing.T) {
	o, d := filledDirectory(t)
	last := findFrame(t, o, commitlog.KindData, 2, 39)
	overwrite(t, d, last.file(), last.offset()+1000, "X")

	result := repairDirectory(t, o)

	if want := []repair.LostRange{{Queue: 2, From: 39, To: 40}}; !slices.Equal(result.Lost, want) {
		t.Fatalf("lost are %v, want %v", result.Lost, want)
	}
	for i, indexFS := range []vfs.FS{o.Directory.IndexFS, vfs.NewMem()} {
		o.Directory.IndexFS = indexFS
		s := start(t, "/data", o)
		if ends := s.Meta().MinNextOffsets; len(ends) > 0 {
			t.Fatalf("the ends that the repair noted are still there: %v", ends)
		}
		if i == 0 {
			checkReaderWaitsAtLostOffset(t, s)
		}
		if offset := put(t, s, 2, newBatch(t, 1, "new")); offset != 40+int64(i) {
			t.Fatalf("the next record is at offset %d, want %d", offset, 40+i)
		}
		stop(t, s)
	}
}

// checkReaderWaitsAtLostOffset checks that a reader waits for the next record, and does not ask again and again.
func checkReaderWaitsAtLostOffset(t *testing.T, s *Store) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Millisecond)
	defer cancel()
	err := s.Wait(ctx, 1, Cursor{Queue: 2, Offset: 39, MaxBytes: 1 << 20})
	if !errors.Is(err, context.DeadlineExceeded) {
		t.Fatalf("waiting at the lost offset: %v", err)
	}
}

// TestDamageDoesNotStopMaintenance: a batch that can't be read is left alone. What is beside it is compacted and
// relocated, and other segments are deleted.
func TestDamageDoesNotStopMaintenance(t *testing.T) {
	d := disk.NewMem()
	o := memOptions(d, vfs.NewMem())
	o.Directory.SegmentBytes, o.Directory.MaxMessageBytes = 256<<10, 32<<10
	s := start(t, "/data", o)
	const compactedQueue, expiringQueue, keptQueue = 1, 2, 3
	open(t, s, compacted, compactedQueue)
	open(t, s, Policy{Delete: true, RetentionMs: -1, RetentionBytes: 0}, expiringQueue)
	open(t, s, forever, keptQueue)
	for i := range 100 {
		put(t, s, compactedQueue, newKeyedBatch(t, int64(i), fmt.Sprint("k", i%7), "v"))
		put(t, s, expiringQueue, newKeyedBatch(t, int64(i), "k", strings.Repeat("x", 20<<10)))
		put(t, s, keptQueue, newKeyedBatch(t, int64(i), "k", fmt.Sprint("stays ", i)))
	}
	for q, offset := range map[ID]int64{compactedQueue: 5, keptQueue: 8} {
		position := positionOf(t, s, q, offset)
		segment, _ := s.dir.Log.SegmentOf(position)
		overwrite(t, d, segmentFile(segment), fileOffset(segment, position)+60, "damage")
	}

	for range 2 {
		if err := errors.Join(s.maintenance.Retain(t.Context()), s.maintenance.Clean(t.Context())); err != nil {
			t.Fatal(err)
		}
	}

	if n := len(s.dir.Log.Segments()); n != 2 { // the damaged one, and the one that is being written
		t.Errorf("the log has %d segments, want 2", n)
	}
	if err := s.Health(); !isDamage(err, "") {
		t.Errorf("health is %v", err)
	}
	if got := len(consume(t, s, compactedQueue, 6)); got < 7 || got > 8 { // the last of each key, and of the queue
		t.Errorf("the compacted queue has %d records behind the damage", got)
	}
	if got := len(consume(t, s, keptQueue, 9)); got != 91 {
		t.Errorf("the other queue has %d records behind the damage, want 91", got)
	}
}

func TestRepairTakesOutDamageThatSpansTwoSegments(t *testing.T) {
	o, d := filledDirectory(t)
	_, segments := frames(t, o, commitlog.KindData, 2)
	first, second := segments[0], segments[1]
	overwrite(t, d, segmentFile(first), fileOffset(first, first.End-8), "nonsense")
	overwrite(t, d, segmentFile(second), fileOffset(second, second.First), "nonsense")

	result := repairDirectory(t, o)

	if problems := verifyDirectory(t, o).Problems; len(problems) > 0 {
		t.Fatalf("after the repair there are problems: %v", problems)
	}
	checkOnlyLostAreMissing(t, start(t, "/data", o), result.Lost)
}

func TestTwoRepairsWithoutAStartBetweenGiveNoOffsetTwice(t *testing.T) {
	o, d := filledDirectory(t)
	for _, n := range []int{39, 12} {
		f := findFrame(t, o, commitlog.KindData, 2, n)
		overwrite(t, d, f.file(), f.offset()+1000, "X")
		repairDirectory(t, o)
	}

	offset := put(t, start(t, "/data", o), 2, newBatch(t, 1, "new"))

	if offset != 40 {
		t.Fatalf("the next record is at offset %d, want 40", offset)
	}
}
