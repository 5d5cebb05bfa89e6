package server

import (
	"math"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"testing"
	"time"
)

func TestASmallHeapMayGrowByAFixedAmount(t *testing.T) {
	for _, test := range []struct {
		liveBytes uint64
		want      int
	}{
		{0, 1000},
		{1 << 20, 1000},
		{12 << 20, 200},
		{24 << 20, 100},
		{25 << 20, 90},
		{120 << 20, 40},
		{1 << 40, 40},
	} {
		if got := gcPercent(test.liveBytes, 0); got != test.want {
			t.Errorf("%d bytes in use: got %d %%, want %d", test.liveBytes, got, test.want)
		}
	}
}

func TestAHeapWithManyPointersMayGrowMore(t *testing.T) {
	if got := gcPercent(100<<20, 50<<20); got != 200 {
		t.Errorf("got %d %%, want 200", got)
	}
}

// TestEachCollectionSetsThePercentage lets the heap grow and shrink.
func TestEachCollectionSetsThePercentage(t *testing.T) {
	percentBefore, limitBefore := debug.SetGCPercent(100), debug.SetMemoryLimit(-1)
	t.Cleanup(func() {
		debug.SetGCPercent(percentBefore)
		debug.SetMemoryLimit(limitBefore)
	})
	t.Setenv("GOGC", "")
	tuneMemory(workerParts, memoryLimit)

	for _, size := range []int{0, 64 << 20, 0} {
		inUse := make([]byte, size)
		isSmall := size == 0
		deadline := time.Now().Add(time.Minute)
		for {
			runtime.GC()
			percent := currentGCPercent()
			if isSmall == (percent > 100) {
				break
			}
			if time.Now().After(deadline) {
				t.Fatalf("with %d bytes in use the percentage stays %d", size, percent)
			}
			time.Sleep(time.Millisecond)
		}
		runtime.KeepAlive(inUse)
	}
}

func TestMemoryLimitThatTheUserHasTurnedOffStaysOff(t *testing.T) {
	limitBefore := debug.SetMemoryLimit(math.MaxInt64) // as the runtime does for GOMEMLIMIT=off
	t.Cleanup(func() { debug.SetMemoryLimit(limitBefore) })
	t.Setenv("GOMEMLIMIT", "off")
	t.Setenv("GOGC", "100")

	tuneMemory(brokerParts, memoryLimit)

	if limit := debug.SetMemoryLimit(-1); limit != math.MaxInt64 {
		t.Errorf("the limit is %d bytes", limit)
	}
}

func currentGCPercent() int {
	sample := []metrics.Sample{{Name: "/gc/gogc:percent"}}
	metrics.Read(sample)
	return int(sample[0].Value.Uint64())
}

func TestTheLimitFollowsOnlyALargeHeap(t *testing.T) {
	if small, large := limitFor(300<<20, 0, memoryLimit), limitFor(2<<30, 0, memoryLimit); small != memoryLimit || large < 3<<30 {
		t.Errorf("the limits are %d and %d bytes", small, large)
	}
}
