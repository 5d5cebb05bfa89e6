package store

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/penstockio/penstock/broker/batch"
	"github.com/penstockio/penstock/broker/disk"
	"github.com/penstockio/penstock/broker/internal/queue"
)

// compacted is the policy of a compacted queue that keeps tombstones for ever.
var compacted = Policy{Compact: true, RetentionMs: -1, RetentionBytes: -1, DeleteRetentionMs: 1 << 40}

func compactNow(t testing.TB, s *Store) {
	t.Helper()
	if err := s.maintenance.Compact(t.Context()); err != nil {
		t.Fatal(err)
	}
}

// keptOffsets returns the offsets of the records that a queue still has.
func keptOffsets(t testing.TB, s *Store, q queue.ID) []int64 {
	t.Helper()
	return slices.Sorted(maps.Keys(consume(t, s, q, 0)))
}

func TestWhatIsCompacted(t *testing.T) {
	with := func(change func(*Policy)) Policy {
		p := compacted
		change(&p)
		return p
	}
	for _, c := range []struct {
		name     string
		policy   Policy
		minBytes int64
		ages     []int64 // of records of one key, in hours
		kept     []int64
	}{
		{"not the last batch", compacted, 1, []int64{0, 0, 0, 0}, []int64{2, 3}},
		{
			"not what is younger than min.compaction.lag.ms",
			with(func(p *Policy) { p.MinCompactionLagMs = 2 * hourMs }),
			1,
			[]int64{5, 4, 3, 1, 0},
			[]int64{2, 3, 4},
		},
		{
			"everything is new",
			with(func(p *Policy) { p.MinDirtyPermille = 1000 }),
			1,
			[]int64{0, 0, 0},
			[]int64{1, 2},
		},
		{"not a few bytes", compacted, 1 << 20, []int64{0, 0, 0}, []int64{0, 1, 2}},
		{
			"a few bytes that are older than max.compaction.lag.ms",
			with(func(p *Policy) { p.MaxCompactionLagMs = 2 * hourMs }),
			1 << 20,
			[]int64{3, 0, 0},
			[]int64{1, 2},
		},
		{
			"the largest max.compaction.lag.ms",
			with(func(p *Policy) { p.MaxCompactionLagMs = 1<<63 - 1 }),
			1 << 20,
			[]int64{3, 0, 0},
			[]int64{0, 1, 2},
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			s, now := startWithClock(t, func(o *Options) { o.Maintenance.MinCompactionBytes = c.minBytes })
			open(t, s, c.policy, 1)
			for i, age := range c.ages {
				put(t, s, 1, newKeyedBatch(t, now.UnixMilli()-age*hourMs, "k", fmt.Sprint(i)))
			}

			compactNow(t, s)

			if got := keptOffsets(t, s, 1); !slices.Equal(got, c.kept) {
				t.Fatalf("offsets %v are kept, want %v", got, c.kept)
			}
		})
	}
}

// TestMinDirtyRatio: a compacted queue is not compacted again before enough has come.
func TestMinDirtyRatio(t *testing.T) {
	s, now := startWithClock(t)
	half := compacted
	half.MinDirtyPermille = 500
	open(t, s, half, 1)
	for i := range 20 {
		put(t, s, 1, newKeyedBatch(t, now.UnixMilli(), fmt.Sprint("k", i), "v"))
	}
	compactedTo := func() int64 {
		state, _, _ := s.queues.Get(1)
		return state.CompactedTo
	}
	compactNow(t, s)
	if got := compactedTo(); got != 19 {
		t.Fatalf("compacted up to %d, want 19", got)
	}

	for i := range 25 {
		put(t, s, 1, newKeyedBatch(t, now.UnixMilli(), "again", fmt.Sprint(i)))
		compactNow(t, s)
		if got := compactedTo(); i < 15 && got != 19 {
			t.Fatalf("after %d records compacted up to %d", i+1, got)
		}
	}

	if got := compactedTo(); got <= 19 {
		t.Fatal("it was never compacted again")
	}
	if got := keptOffsets(t, s, 1); len(got) < 21 || len(got) > 42 {
		t.Fatalf("%d records are kept", len(got))
	}
}

// TestCompactionWithLittleMemory: more keys than fit into memory take more passes, and the result is the
// same. Only the keys of one batch must fit.
func TestCompactionWithLittleMemory(t *testing.T) {
	s, now := startWithClock(t, func(o *Options) { o.Maintenance.CompactionMemory = 1 }) // 48 keys, the least
	open(t, s, compacted, 1)
	for i := range 600 {
		put(t, s, 1, newKeyedBatch(t, now.UnixMilli(), fmt.Sprint("k", i%200), fmt.Sprint(i)))
	}
	put(t, s, 1, newKeyedBatch(t, now.UnixMilli(), "end", "end"))

	compactNow(t, s)
	if got := keptOffsets(t, s, 1); len(got) != 201 || got[0] != 400 {
		t.Fatalf("%d records are kept, from offset %d on", len(got), got[0])
	}

	var builder batch.Builder
	for i := range 100 {
		builder.Add(batch.Record{Time: now.UnixMilli(), Key: fmt.Append(nil, "m", i), Value: []byte("v")})
	}
	put(t, s, 1, build(t, &builder))
	put(t, s, 1, newKeyedBatch(t, now.UnixMilli(), "end", "end"))
	err := s.maintenance.Compact(t.Context())
	if err == nil || !strings.Contains(err.Error(), "log.cleaner.dedupe.buffer.size") {
		t.Fatalf("compacting a batch with too many keys: %v", err)
	}
	if got := keptOffsets(t, s, 1); len(got) != 302 {
		t.Fatalf("%d records are kept, want 302", len(got))
	}
}

// TestTombstonesExpire: tombstones and markers go after their time, though nothing is appended, and not before.
func TestTombstonesExpire(t *testing.T) {
	now := time.Now()
	passed := time.Duration(0) // by the monotonic clock, beside the time that the test takes
	o := memOptions(disk.NewMem(), vfs.NewMem())
	o.Directory.Now = func() time.Time { return now }
	o.Maintenance.Since = func(t time.Time) time.Duration { return time.Since(t) + passed }
	s := start(t, "/data", o)
	hourly := compacted
	hourly.DeleteRetentionMs = hourMs
	open(t, s, hourly, 1)
	put(t, s, 1, newKeyedBatch(t, 1, "a", "1"))
	put(t, s, 1, newKeyedBatch(t, 1, "a", ""))
	put(t, s, 1, newTransactionalBatch(t, 7, 0, 0, 1))
	put(t, s, 1, newMarker(7, 0, false))
	put(t, s, 1, newKeyedBatch(t, 1, "b", "1"))

	for range 2 {
		compactNow(t, s)
		if got := keptOffsets(t, s, 1); !slices.Equal(got, []int64{1, 3, 4}) {
			t.Fatalf("offsets %v are kept, want the tombstone, the marker and the last record", got)
		}
		if aborted, err := abortedBelow(s, 1, 10); err != nil || len(aborted) != 1 {
			t.Fatalf("aborted transactions are %v: %v", aborted, err)
		}
	}

	now = now.Add(2 * time.Hour)
	passed = 2 * time.Hour
	compactNow(t, s)

	if got := keptOffsets(t, s, 1); !slices.Equal(got, []int64{4}) {
		t.Fatalf("after two hours offsets %v are kept, want the last one", got)
	}
	if aborted, err := abortedBelow(s, 1, 10); err != nil || len(aborted) != 0 {
		t.Fatalf("after two hours aborted transactions are %v: %v", aborted, err)
	}
}

// TestNewPolicyIsCompactedSoon: a queue whose policy changes is looked at, though nothing is appended.
func TestNewPolicyIsCompactedSoon(t *testing.T) {
	s, now := startWithClock(t)
	p := Policy{Delete: true, RetentionMs: -1, RetentionBytes: -1, DeleteRetentionMs: 1 << 40}
	open(t, s, p, 1)
	for i := range 4 {
		put(t, s, 1, newKeyedBatch(t, now.UnixMilli(), "k", fmt.Sprint(i)))
	}

	for _, c := range []struct {
		name   string
		change func()
		kept   int
	}{
		{"not compacted", func() {}, 4},
		{"compacted after an hour", func() { p.Compact, p.MinCompactionLagMs = true, hourMs }, 4},
		{"compacted at once", func() { p.MinCompactionLagMs = 0 }, 2},
	} {
		c.change()
		open(t, s, p, 1)
		compactNow(t, s)
		if got := keptOffsets(t, s, 1); len(got) != c.kept {
			t.Fatalf("%s: offsets %v are kept, want %d", c.name, got, c.kept)
		}
	}
}

func TestRaisedMinCompactionLagProtectsRecordsThatWaitAlready(t *testing.T) {
	s, now := startWithClock(t, func(o *Options) { o.Maintenance.MinCompactionBytes = 1 << 20 })
	p := compacted
	open(t, s, p, 1)
	for _, age := range []int64{5, 4, 1, 1, 0} {
		put(t, s, 1, newKeyedBatch(t, now.UnixMilli()-age*hourMs, "k", "v"))
	}
	compactNow(t, s) // it finds too few bytes

	p.MinCompactionLagMs, p.MaxCompactionLagMs = 2*hourMs, 3*hourMs
	open(t, s, p, 1)
	compactNow(t, s)

	if got, want := keptOffsets(t, s, 1), []int64{1, 2, 3, 4}; !slices.Equal(got, want) {
		t.Fatalf("offsets %v are kept, want %v", got, want)
	}
}
