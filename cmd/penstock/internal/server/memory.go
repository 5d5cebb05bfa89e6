package server

import (
	"os"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
)

// These values apply unless the environment variables GOMEMLIMIT and GOGC are set.
const (
	// memoryLimit is the amount of memory above which the garbage collector works harder, instead of letting the process
	// grow. It is not a hard limit.
	memoryLimit = 512 << 20

	// smallMemoryLimit is the same for the server of penstock sync.
	smallMemoryLimit = 80 << 20

	// minGCPercent lets the heap grow by less than half before it is collected, where Go's default would let
	// it double. Most of the heap are large buffers without pointers, which cost a collection next to
	// nothing.
	minGCPercent = 40

	// minHeapGrowth is about how many bytes the heap of a worker may grow before it is collected, or more if
	// minGCPercent allows more. The records that a sink reads come in buffers of a megabyte that are soon garbage. The
	// rest of a worker's heap is small compared with them, so with a percentage alone the collector would use more
	// CPU than the sink. The same holds for a broker with many small requests.
	minHeapGrowth = 24 << 20

	// scanFactor lets the heap grow by so many times its bytes with pointers, since those are what a collection costs.
	// It matters when there are many, as with a large schema registry.
	scanFactor = 4
)

// tuneMemory sets the parameters of the garbage collector, unless the user has set them.
func tuneMemory(p parts, limit int64) {
	hasOwnLimit := os.Getenv("GOMEMLIMIT") != ""
	if os.Getenv("GOGC") == "" {
		debug.SetGCPercent(minGCPercent)
		if p.worker || p.hasSmallRequests {
			adjustAfterEachCollection(&collectionSentinel{leastLimit: limit, isLimitFixed: hasOwnLimit})
		}
	}
	if !hasOwnLimit {
		debug.SetMemoryLimit(limit)
	}
}

// adjustAfterEachCollection makes the process set its GC percentage and its limit anew after each garbage collection.
// They depend on how much of the heap is in use then.
func adjustAfterEachCollection(s *collectionSentinel) {
	s.percent, s.limit = minGCPercent, s.leastLimit
	s.heap = []metrics.Sample{{Name: "/gc/heap/live:bytes"}, {Name: "/gc/scan/heap:bytes"}}
	runtime.SetFinalizer(s, (*collectionSentinel).collected)
}

// collectionSentinel is an object that nothing refers to. So the next garbage collection calls its finalizer, which is the
// method collected. That sets the finalizer again, for the collection after that.
type collectionSentinel struct {
	percent           int
	limit, leastLimit int64
	isLimitFixed      bool
	heap              []metrics.Sample
}

func (s *collectionSentinel) collected() {
	metrics.Read(s.heap)
	if percent := gcPercent(s.heap[0].Value.Uint64(), s.heap[1].Value.Uint64()); percent != s.percent {
		s.percent = percent
		debug.SetGCPercent(percent)
	}
	if limit := limitFor(s.heap[0].Value.Uint64(), s.heap[1].Value.Uint64(), s.leastLimit); limit != s.limit && !s.isLimitFixed {
		s.limit = limit
		debug.SetMemoryLimit(limit)
	}
	runtime.SetFinalizer(s, (*collectionSentinel).collected)
}

// limitFor returns the memory limit for a heap. It stays well above what is in use. Otherwise one user's large connectors
// would keep the collector running all the time, and slow everybody down.
func limitFor(liveBytes, scannedBytes uint64, least int64) int64 {
	const besideHeap = 32 << 20 // stacks, and what the runtime keeps for itself
	step, growth := least/4, int64(liveBytes)/2
	if least <= smallMemoryLimit { // there is no other user
		step, growth = least/16, growth/2
	}

	// Thousands of tables fill the heap with pointers, which make each collection costly. Such a heap may grow by about their size.
	growth = max(growth, int64(scannedBytes)-besideHeap/2)
	return max(least, ((int64(liveBytes)+growth+besideHeap)/step+1)*step)
}

// gcPercent returns the percentage by which a heap may grow: the most that one of the constants above allows. It
// is a multiple of ten, so that it changes less often: setting the percentage stops the program for a moment.
func gcPercent(liveBytes, scannedBytes uint64) int {
	const step, maxPercent = 10, 1000
	if liveBytes == 0 {
		return maxPercent
	}
	growth := max(minHeapGrowth, scanFactor*scannedBytes)
	percent := int(min(100*growth/liveBytes, maxPercent))
	return max(minGCPercent, percent/step*step)
}
