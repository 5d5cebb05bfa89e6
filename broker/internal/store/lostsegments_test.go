package store

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/penstockio/penstock/broker/commitlog"
	"github.com/penstockio/penstock/broker/internal/index"
)

// TestMissingSegmentIsReported: with its index, the store starts without a segment, and health names the file.
func TestMissingSegmentIsReported(t *testing.T) {
	o, d := filledDirectory(t)
	lost := findFrame(t, o, commitlog.KindData, 2, 3)
	if err := d.Remove(lost.file()); err != nil {
		t.Fatal(err)
	}

	s := start(t, "/data", o)

	for range 2 { // also after scrubbing
		if err := s.Health(); !isDamage(err, lost.file()) {
			t.Fatalf("health is %v", err)
		}
		if err := s.maintenance.Scrub(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
	result, err := s.Read(t.Context(), 1<<20,
		Cursor{Queue: 2, Offset: 3, MaxBytes: 1 << 20},
		Cursor{Queue: 2, Offset: 30, MaxBytes: 1 << 20})
	if err != nil {
		t.Fatal(err)
	}
	defer result.Release()
	if p := result.Parts[0]; !errors.As(p.Err, new(*commitlog.CorruptError)) {
		t.Errorf("reading a lost record: %v", p.Err)
	}
	if p := result.Parts[1]; p.Err != nil {
		t.Errorf("reading a later record: %v", p.Err)
	}
}

func TestScrubKeepsDamageInTheSegmentThatItDoesNotRead(t *testing.T) {
	o, _ := filledDirectory(t)
	s := start(t, "/data", o)
	current, _ := s.dir.Log.SegmentOf(s.dir.Log.Durable() - 1)
	file := s.dir.SegmentPath(index.StoreMain, current.First)
	s.damage.Note(commitlog.Damage{File: file, From: current.First, Reason: "a reader has found it"})

	if err := s.maintenance.Scrub(t.Context()); err != nil {
		t.Fatal(err)
	}

	if err := s.Health(); !isDamage(err, file) {
		t.Errorf("health is %v", err)
	}
}

// TestSegmentLostWithTheIndex: a snapshot makes a segment dispensable but for the records in it. When it is
// lost together with the index, it is not taken for one that was deleted. A repair accepts the loss, and
// everything else is there.
func TestSegmentLostWithTheIndex(t *testing.T) {
	for name, n := range map[string]int{"the first segment": 0, "one in the middle": 12, "a later one": 25} {
		t.Run(name, func(t *testing.T) {
			o, d := filledDirectory(t)
			s := start(t, "/data", o)
			if err := s.maintenance.Snapshot(t.Context()); err != nil {
				t.Fatal(err)
			}
			stop(t, s)
			lost := findFrame(t, o, commitlog.KindData, 2, n)
			if err := d.Remove(lost.file()); err != nil {
				t.Fatal(err)
			}

			o.Directory.IndexFS = vfs.NewMem()
			for range 2 { // the second start refuses, too
				checkStartNamesLoss(t, o, lost)
			}
			if result := repairDirectory(t, o); result.History == 0 {
				t.Fatal("the repair did nothing")
			}
			if again := repairDirectory(t, o); again.History != 0 {
				t.Fatalf("a second repair did %+v", again)
			}

			for range 2 { // the second time without an index again
				s = start(t, "/data", o)
				for _, q := range []ID{1, 2} {
					got := consume(t, s, q, 0)
					missing := 0
					for offset := range int64(40) {
						if _, ok := got[offset]; !ok {
							missing++
						}
					}
					if missing == 0 || missing > 20 {
						t.Fatalf("queue %d: %d of 40 records are missing", q, missing)
					}
				}
				put(t, s, 2, newBatch(t, 1, "goes on"))
				stop(t, s)
				o.Directory.IndexFS = vfs.NewMem()
			}
		})
	}
}

func TestRepairFillsInForASegmentInWhichTheStoreWasStarted(t *testing.T) {
	o, d := filledDirectory(t)
	s := start(t, "/data", o)
	for range 40 {
		put(t, s, 2, newBatch(t, 1, strings.Repeat("x", int(o.Directory.SegmentBytes/10))))
	}
	stop(t, s)
	if err := d.Remove(findFrame(t, o, commitlog.KindEpoch, 0, 1).file()); err != nil {
		t.Fatal(err)
	}
	o.Directory.IndexFS = vfs.NewMem()

	if result := repairDirectory(t, o); len(result.Filled) != 1 {
		t.Fatalf("the repair did %+v", result)
	}

	got := consume(t, start(t, "/data", o), 2, 0)
	if _, hasLast := got[79]; !hasLast || len(got) < 40 {
		t.Fatalf("%d of 80 records are left", len(got))
	}
}

// checkStartNamesLoss checks that a start is refused because of a lost segment, and what the error says.
func checkStartNamesLoss(t *testing.T, o Options, lost frameAt) {
	t.Helper()
	s, err := Open("/data", o, quiet(), nil)
	if err != nil {
		t.Fatal(err)
	}
	err = s.Start(t.Context())

	var loss *commitlog.CorruptError
	if !errors.As(err, &loss) || loss.File != lost.file() || loss.Position != lost.segment.First {
		t.Fatalf("the start returned %v", err)
	}
	for _, hint := range []string{"offsets", "log repair"} {
		if !strings.Contains(err.Error(), hint) {
			t.Fatalf("the start returned %v, which does not mention %q", err, hint)
		}
	}
}

// TestCompactedRecordsAreNotTakenForLost, whatever segments are missing.
func TestCompactedRecordsAreNotTakenForLost(t *testing.T) {
	o, _ := filledDirectory(t)
	s := start(t, "/data", o)
	open(t, s, compacted, 3)
	for i := range 200 {
		put(t, s, 3, newKeyedBatch(t, int64(i), fmt.Sprint("k", i%3), strings.Repeat("v", 5<<10)))
	}
	compactNow(t, s)
	if err := errors.Join(s.DropQueue(1), s.DropQueue(2), s.maintenance.Clean(t.Context())); err != nil {
		t.Fatal(err)
	}
	kept := len(consume(t, s, 3, 0))
	if !hasMissingSegments(s.dir.Log) || kept > 20 {
		t.Fatalf("no segment was deleted, or too many records are left: %d", kept)
	}

	stop(t, s)
	o.Directory.IndexFS = vfs.NewMem()
	s = start(t, "/data", o)

	if got := len(consume(t, s, 3, 0)); got != kept {
		t.Fatalf("read %d records, before the index was lost %d", got, kept)
	}
}

func hasMissingSegments(log *commitlog.Log) bool {
	next := int64(0)
	for _, s := range log.Segments() {
		if s.First > next {
			return true
		}
		next = s.End
	}
	return false
}
