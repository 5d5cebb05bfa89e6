package store

import (
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/penstockio/penstock/broker/batch"
	"github.com/penstockio/penstock/broker/disk"
)

// TestOffsetForTime compares with a linear search: timestamps are out of order, batches have all codecs, and records
// are deleted in between.
func TestOffsetForTime(t *testing.T) {
	rng := rand.New(rand.NewPCG(7, 7))
	s := start(t, "/data", memOptions(disk.NewMem(), vfs.NewMem()))
	open(t, s, forever, 1)
	var timestamps []int64 // by offset
	for i := range 120 {
		builder := batch.Builder{Codec: batch.Codec(i % 5)}
		for range 1 + rng.IntN(5) {
			ms := int64(i*10) + rng.Int64N(200) - 100
			if i == 40 {
				ms = 5000 // the clock of the producer was ahead
			}
			timestamps = append(timestamps, ms)
			builder.Add(batch.Record{Time: ms, Value: []byte("v")})
		}
		put(t, s, 1, build(t, &builder))
	}

	count := int64(len(timestamps))
	for _, logStart := range []int64{0, 1, 57, 150, count - 1, count} {
		if _, err := s.DeleteRecords(1, logStart); err != nil {
			t.Fatal(err)
		}
		kept := timestamps[logStart:]
		expect := func(index int) (offset, ms int64) {
			if index < 0 {
				return -1, -1
			}
			return logStart + int64(index), kept[index]
		}

		for ms := int64(-200); ms < 5100; ms += 7 {
			wantOffset, wantMs := expect(slices.IndexFunc(kept, func(x int64) bool { return x >= ms }))
			offset, found, err := s.OffsetForTime(t.Context(), 1, ms)
			if err != nil || offset != wantOffset || found != wantMs {
				t.Fatalf("log start %d, time %d: offset %d with timestamp %d, want %d with %d: %v",
					logStart, ms, offset, found, wantOffset, wantMs, err)
			}
		}

		highest := -1
		if len(kept) > 0 {
			highest = slices.Index(kept, slices.Max(kept))
		}
		wantOffset, wantMs := expect(highest)
		if offset, ms, err := s.MaxTimestamp(t.Context(), 1); err != nil || offset != wantOffset || ms != wantMs {
			t.Fatalf("log start %d: the highest timestamp is %d at offset %d, want %d at %d: %v",
				logStart, ms, offset, wantMs, wantOffset, err)
		}
	}
}
