package store

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/penstockio/penstock/broker/batch"
	"github.com/penstockio/penstock/broker/disk"
	"github.com/penstockio/penstock/broker/internal/index"
)

const hourMs = 3600_000

// newKeyedBatch returns a batch of one record with a timestamp. The value "" is a tombstone.
func newKeyedBatch(t testing.TB, ms int64, key, value string) batch.Batch {
	t.Helper()
	r := batch.Record{Time: ms, Key: []byte(key), Value: []byte(value)}
	if value == "" {
		r.Value = nil
	}
	var builder batch.Builder
	return build(t, builder.Add(r))
}

// startWithClock returns a store whose wall clock the test sets.
func startWithClock(t *testing.T, configure ...func(*Options)) (*Store, *time.Time) {
	t.Helper()
	now := time.UnixMilli(1_000_000_000)
	o := memOptions(disk.NewMem(), vfs.NewMem())
	o.Directory.Now = func() time.Time { return now }
	for _, f := range configure {
		f(&o)
	}
	return start(t, "/data", o), &now
}

func retain(t testing.TB, s *Store) {
	t.Helper()
	if err := s.maintenance.Retain(t.Context()); err != nil {
		t.Fatal(err)
	}
}

func TestRetention(t *testing.T) {
	byTime := Policy{Delete: true, RetentionMs: hourMs, RetentionBytes: -1}
	bySize := func(bytes int64) Policy { return Policy{Delete: true, RetentionMs: -1, RetentionBytes: bytes} }
	for _, c := range []struct {
		name     string
		policy   Policy
		ages     []int64 // of records of 1000 bytes, in hours
		logStart int64
	}{
		{"by time", byTime, []int64{3, 2, 0, 0}, 2},
		{"everything is old", byTime, []int64{3, 2}, 2},
		{"an old record behind a new one is kept", byTime, []int64{3, 0, 2, 0}, 1},
		{"the clock of a producer is ahead", byTime, []int64{3, -1000, 2}, 1},
		{"by size", bySize(2500), []int64{0, 0, 0, 0, 0}, 2},
		{"at least retention.bytes are kept", bySize(1), []int64{0, 0, 0}, 2},
		{"retention.bytes=0", bySize(0), []int64{0, 0, 0}, 3},
		{"by either", Policy{Delete: true, RetentionMs: hourMs, RetentionBytes: 1500}, []int64{2, 0, 0, 0}, 2},
		{"no limit", bySize(-1), []int64{250, 0}, 0},
		{"cleanup.policy=compact", Policy{Compact: true, RetentionMs: 1, RetentionBytes: 1}, []int64{1, 0}, 0},
		{
			"cleanup.policy=compact,delete",
			Policy{Compact: true, Delete: true, RetentionMs: hourMs, RetentionBytes: -1},
			[]int64{2, 0},
			1,
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			s, now := startWithClock(t)
			open(t, s, c.policy, 1)
			for i, age := range c.ages {
				ms := max(now.UnixMilli()-age*hourMs, 0)
				put(t, s, 1, newKeyedBatch(t, ms, fmt.Sprint(i), strings.Repeat("v", 930)))
			}

			for range 2 { // the second time changes nothing
				retain(t, s)
				bounds, err := s.Bounds(1)
				if err != nil || bounds.LogStart != c.logStart || bounds.HighWatermark != int64(len(c.ages)) {
					t.Fatalf("the bounds are %+v, want the log start %d: %v", bounds, c.logStart, err)
				}
			}

			want := int64(len(c.ages)) - c.logStart
			if size, err := s.Size(1); err != nil || size/1000 != want {
				t.Fatalf("%d bytes are left, want %d records of 1000: %v", size, want, err)
			}
		})
	}
}

// TestRetentionGoesOnAfterAQueueThatCannotBeRead: one damaged queue must not fill the disk with all others.
func TestRetentionGoesOnAfterAQueueThatCannotBeRead(t *testing.T) {
	s, now := startWithClock(t)
	open(t, s, Policy{Delete: true, RetentionMs: -1, RetentionBytes: 0}, 1, 2)
	put(t, s, 1, newBatch(t, now.UnixMilli(), "v"))
	put(t, s, 2, newBatch(t, now.UnixMilli(), "v"))
	b := s.batches.Index.NewBatch()
	if err := errors.Join(b.Set(index.BatchKey(1, 0), []byte("damaged")), s.batches.Index.Commit(b)); err != nil {
		t.Fatal(err)
	}

	err := s.maintenance.Retain(t.Context())

	if err == nil || !strings.Contains(err.Error(), "queue 1") {
		t.Errorf("retention returned %v", err)
	}
	if bounds, err := s.Bounds(2); err != nil || bounds.LogStart != 1 {
		t.Errorf("the other queue has the bounds %+v, want the log start 1: %v", bounds, err)
	}
}

// TestClockThatLeapsAheadExpiresNothing: retention follows the monotonic clock while the store runs.
func TestClockThatLeapsAheadExpiresNothing(t *testing.T) {
	s, now := startWithClock(t)
	open(t, s, Policy{Delete: true, RetentionMs: hourMs, RetentionBytes: -1}, 1)
	put(t, s, 1, newKeyedBatch(t, now.UnixMilli(), "k", "v"))
	retain(t, s)

	*now = now.AddDate(10, 0, 0)
	retain(t, s)

	if got := values(t, s, 1, 0); len(got) != 1 {
		t.Fatalf("the queue has %v, want one record", got)
	}
}

// TestClockThatIsSetBack: append times stay in order, also over a restart, nothing is deleted too early, and
// nothing is kept too long once the clock has caught up.
func TestClockThatIsSetBack(t *testing.T) {
	began := time.UnixMilli(1_700_000_000_000)
	now := began
	o := memOptions(disk.NewMem(), vfs.NewMem())
	o.Directory.Now = func() time.Time { return now }
	s := start(t, "/data", o)
	open(t, s, Policy{LogAppendTime: true, Delete: true, RetentionMs: 60_000, RetentionBytes: -1}, 1)
	appendAtBeginning := func(value string) {
		t.Helper()
		pending := s.Append(Durable, batchEntry(1, newBatch(t, 1, value)))
		if err := pending.Wait(); err != nil || pending.Results()[0].AppendTime != began.UnixMilli() {
			t.Fatalf("appending %s: %+v, %v", value, pending.Results(), err)
		}
	}

	appendAtBeginning("a")
	now = began.Add(-time.Hour)
	appendAtBeginning("b")
	stop(t, s)
	s = start(t, "/data", o)
	appendAtBeginning("c")
	retain(t, s)

	if got := values(t, s, 1, 0); !slices.Equal(got, []string{"0=a", "1=b", "2=c"}) {
		t.Fatalf("read %v", got)
	}
	offset, ms, err := s.OffsetForTime(t.Context(), 1, began.UnixMilli())
	if err != nil || offset != 0 || ms != began.UnixMilli() {
		t.Fatalf("the first record is at offset %d with timestamp %d: %v", offset, ms, err)
	}
	if offset, _, err := s.OffsetForTime(t.Context(), 1, began.UnixMilli()+1); err != nil || offset >= 0 {
		t.Fatalf("a later record is at offset %d: %v", offset, err)
	}

	stop(t, s)
	now = began.Add(2 * time.Minute)
	s = start(t, "/data", o)
	retain(t, s)
	if bounds, err := s.Bounds(1); err != nil || bounds.LogStart != 3 {
		t.Fatalf("expired records are kept: %+v, %v", bounds, err)
	}
}

func TestRecordsWithoutTimestampExpireByTheTimeOfTheirAppend(t *testing.T) {
	s, now := startWithClock(t)
	open(t, s, Policy{Delete: true, RetentionMs: hourMs, RetentionBytes: -1}, 1)
	put(t, s, 1, newKeyedBatch(t, -1, "k", "old"))
	*now = now.Add(2 * time.Hour)
	put(t, s, 1, newKeyedBatch(t, -1, "k", "new"))

	retain(t, s)

	if bounds, err := s.Bounds(1); err != nil || bounds.LogStart != 1 {
		t.Fatalf("the bounds are %+v, want the log start 1: %v", bounds, err)
	}
}
