package gctune

import (
	"os"
	"runtime/debug"
	"runtime/metrics"
	"sync"
	"time"
)

const (
	minPercent, maxPercent = 40, 100

	// minGrowth counts for small heaps. The Avro library allocates a megabyte for each manifest, so that busy tables cause many collections.
	minGrowth = 64 << 20
)

// ForScannedHeap lets the heap grow between two collections by about as much as a collection has to scan, unless GOGC is set.
//
// While rows are written, most of the heap are buffers without pointers. Collections are cheap then, so the heap need not double
// between them. With thousands of small tables, most of the heap is metadata, and frequent collections would be costly.
func ForScannedHeap() { followScannedHeap() }

var followScannedHeap = sync.OnceFunc(func() {
	if os.Getenv("GOGC") != "" {
		return
	}

	debug.SetGCPercent(minPercent)
	go func() {
		const step = 20 // a change stops all goroutines for a moment
		samples := []metrics.Sample{{Name: "/gc/scan/heap:bytes"}, {Name: "/gc/heap/live:bytes"}}
		present := minPercent
		for range time.Tick(2 * time.Second) {
			metrics.Read(samples)
			share := int(100 * max(samples[0].Value.Uint64(), minGrowth) / max(samples[1].Value.Uint64(), 1))
			if wanted := min(max(share/step*step, minPercent), maxPercent); wanted != present {
				debug.SetGCPercent(wanted)
				present = wanted
			}
		}
	}()
})
