package batches

import (
	"maps"
	"math/rand/v2"
	"testing"

	"github.com/penstockio/penstock/broker/internal/index"
	"github.com/penstockio/penstock/broker/internal/queue"
	"github.com/penstockio/penstock/internal/test/testenv"
)

// TestBlocksAgainstModel changes more blocks than stay in memory, while segments begin and the cache is made anew.
func TestBlocksAgainstModel(t *testing.T) {
	type place struct {
		segment int64
		queue   queue.ID
	}
	r, random := newReader(t), rand.New(rand.NewPCG(testenv.Seed(t), 1))
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	cache, want, newest := newBlockCache(r), map[place]int64{}, int64(0)

	for round := range 30 {
		for range 2000 {
			at := place{max(newest-random.Int64N(4), 0), queue.ID(random.IntN(1000)*index.QueuesPerSegmentKey + random.IntN(3))}
			b, err := cache.get(Segment{First: at.segment}, at.queue)
			must(err)
			usage := cache.change(b, at.queue)
			if usage.Bytes != want[at] {
				t.Fatalf("%+v has %d bytes, want %d", at, usage.Bytes, want[at])
			}

			want[at] = (want[at] + 1) % 3
			usage.Batches, usage.Bytes = want[at], want[at]
			if random.IntN(4000) == 0 {
				newest++
				cache.beginSegment(Segment{First: newest}, true)
			}
		}

		batch := r.Index.NewBatch()
		must(cache.writeTo(batch))
		must(r.Index.Commit(batch))
		if round%10 == 5 { // a restart
			cache = newBlockCache(r)
			_, err := cache.get(Segment{First: newest}, 0)
			must(err)
			cache.beginSegment(Segment{First: newest}, false)
		}
	}

	got := map[place]int64{}
	for segment := range newest + 1 {
		must(NewUsage(r).EachQueue(Segment{First: segment}, func(q queue.ID, u index.SegmentUsage) bool {
			got[place{segment, q}] = u.Bytes
			return true
		}))
	}
	maps.DeleteFunc(want, func(_ place, bytes int64) bool { return bytes == 0 })
	if !maps.Equal(got, want) {
		t.Errorf("the index has %d usages, the model %d, and they differ", len(got), len(want))
	}
}
